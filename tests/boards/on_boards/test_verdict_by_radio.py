"""`node.health()` on deployed boards without a router, one of whose tasks fails."""

import pytest

from host_tools.config.model import BOTH, ESPNOW
from tests.boards.outages import site_in

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("link", [ESPNOW, BOTH])
def test_every_board_sees_what_is_wrong_and_that_it_has_passed(tmp_path, link):
    def until_all_say(problems, ids=(1, 2, 3)):
        site.until(
            lambda: all(site.last(id, "verdict").get("problems") == problems for id in ids),
            problems,
        )

    with site_in(tmp_path, link=link, lost=0, app="checkup", is_released=link == BOTH) as site:
        site.expected = ["OSError: [Errno 19]"]
        site.power_on()
        until_all_say("none")
        site.router.is_on = False
        until_all_say("ended")
        until_all_say("none")
        site.watched[2].cut_power()
        until_all_say("unreachable", (1, 2))

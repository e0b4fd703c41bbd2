"""What `raftctl view` does and doesn't do for whoever speaks with it; without a browser."""

from http import HTTPStatus
from pathlib import Path
from urllib.error import HTTPError
from urllib.request import urlopen

import pytest
from websockets.exceptions import InvalidStatus

from host_tools.local.launcher import CPYTHON
from host_tools.local.supervisor import Processes
from tests.host_tools.web.viewed import heard, refusal, speaking, viewed
from tests.support.processes.clusters import INTERPRETERS, free_cluster


@pytest.mark.slow_variants
@pytest.mark.parametrize("interpreter", INTERPRETERS)
def test_only_its_own_page_may_speak_and_nonsense_is_refused(
    tmp_path: Path, interpreter: str
) -> None:
    options = ("--nodes", "3", "--slow", "1", "--interpreter", interpreter)
    with viewed(tmp_path, *options) as address:
        with pytest.raises(HTTPError) as refused:
            urlopen(address.rstrip("/") + "x/")
        assert refused.value.code == HTTPStatus.NOT_FOUND
        refused.value.close()
        with pytest.raises(InvalidStatus) as foreign, speaking(address, "http://example.org"):
            pass
        assert foreign.value.response.status_code == HTTPStatus.FORBIDDEN

        with speaking(address) as page:
            for asked in (
                {"do": "__init__"},
                {"do": "kill"},
                {"do": "kill", "with": {"node": "1; ls"}},
                {"do": "kill", "with": {"node": 99}},
                {"do": "sever", "with": {"pairs": [[1]]}},
                {"do": "put", "with": {"key": "", "value": "x"}},
                {"do": "world", "with": {"slow": 3}},
                ["kill"],
                "no JSON",
            ):
                assert refusal(page, asked), asked

            heard(page, lambda one: one[0] == "s" and one[3].get("role") == "leader")
            heard(page, lambda one: one[0] == "m" and one[4] == 7)


@pytest.mark.slow
def test_what_others_have_started_is_shown_and_left_alone(tmp_path: Path) -> None:
    cluster = free_cluster(tmp_path / "cluster.toml", 3)
    with Processes(cluster, CPYTHON, lambda node, line: None) as nodes:
        for node in (1, 2):
            nodes.start(node)
        with viewed(tmp_path) as address, speaking(address) as page:
            heard(page, lambda one: one[0] == "s" and one[3].get("role") == "leader")
            assert heard(page, lambda one: one[0] == "n" and one[2:4] == [1, "elsewhere"])[4]

            killing = refusal(page, {"do": "kill", "with": {"node": 1}})
            starting = refusal(page, {"do": "start", "with": {"node": 3}})

            assert "somebody else has started it" in killing
            assert not starting
            heard(page, lambda one: one[0] == "s" and one[2] == 3 and one[3].get("leader"))
        assert nodes.ended() == {}

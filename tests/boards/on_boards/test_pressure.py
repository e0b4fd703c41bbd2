"""The heap's gate, with an app at the boundary of the memory plan (boards/pressure.py)."""

import re
from itertools import combinations, count

import pytest

from host_tools.toolchain.firmware.module_names import flat
from host_tools.toolchain.memory import activities
from tests.boards import fixed_paths, pressure
from tests.boards.pressure import ACTIVITIES

pytestmark = pytest.mark.slow

OPTIONAL = [name for name in ACTIVITIES if name not in ("write", "snapshot")]
PATIENCE_MS, RUN_MS = 90_000, 60_000


@pytest.fixture(scope="module")
def described(tmp_path_factory):
    return pressure.starter(tmp_path_factory.mktemp("boundary"))


def wait_for_answers(site, names):
    site.answered.clear()
    for waited_ms in count(0, 1000):
        waiting = [(name, n) for name in names for n in (1, 2, 3) if not site.answered[name, n]]
        if not waiting:
            return
        # At the boundary, a board has no room for a verdict until its resumed run has ended.
        allowed_ms = min(PATIENCE_MS + RUN_MS * (name == "verdict") for name, _ in waiting)
        assert waited_ms < allowed_ms, f"no answer to {waiting}"
        site.run(1000)


@pytest.mark.parametrize("pair", list(combinations(ACTIVITIES, 2)), ids="+".join)
def test_each_pair_is_served_beside_a_takeover_and_a_full_store(described, pair):
    with pressure.running(described) as site, site.busy(pair):
        site.take_over()

        wait_for_answers(site, pair)


@pytest.mark.parametrize("seed", [1, 2, 3])
def test_takeovers_succeed_beside_all_activities_at_once(described, seed):
    with pressure.running(described, seed) as site, site.busy(ACTIVITIES):
        for _ in range(3):
            site.take_over()
            site.run(15_000)

        assert site.answered.total() > 100


def test_no_optional_code_is_loaded_without_the_gates_leave(described, monkeypatch):
    monkeypatch.setitem(fixed_paths.ENVIRONMENT, "BOARD_SHOWS_LOADS", "1")
    refusing = {"footprints": [100_000] * len(activities.OPTIONAL) + [0]}
    optional = {flat(module) for modules in activities.OPTIONAL.values() for module in modules}

    with pressure.running(described, config=refusing) as site:
        site.do(lambda client: client.put("settings/enabled", "true"))
        before = [len(board.log.read_text()) for board in site.boards]
        with site.busy([*OPTIONAL, "snapshot"]):
            site.run(20_000)

    said = "".join(board.log.read_text()[at:] for board, at in zip(site.boards, before))
    loaded = set(re.findall(r"loaded (\S+) leaving", said))
    assert flat("raft.storage.write_out") in loaded and not loaded & optional
    assert {name for name, _ in +site.answered} == {"snapshot"}


def test_browsers_that_stop_reading_leave_the_radio_its_minimum(described):
    with pressure.running(described) as site:
        with site.busy(["page"]):
            for _ in range(20):
                site.do(lambda _: [site.abandon(board) for board in site.boards])
        site.run(30_000)

        with site.busy(["page"]):
            wait_for_answers(site, ["page"])

"""The app of manual/library.md on simulated boards, as it is and with ordinary mistakes."""

import re
from contextlib import contextmanager

import pytest

from host_tools import manual
from host_tools.ops.diagnosis import verdict
from tests.product.harness.scenes import running, said, until

PAGE = manual.markdown("library", "state-machines")
SCRIPT = re.findall(r"```python\n(.*?)node.run\(\)", PAGE, re.S)[0]
APP = re.sub(r"ADDRESSES = .*\n.*\n.*", "node = Node.from_config()", SCRIPT)  # as the page says


@contextmanager
def voting(folder, right="", wrong=""):
    assert right in APP
    with running(folder, APP.replace(right, wrong, 1)) as scene:
        yield scene
        with scene.simulation.computer().client() as client:
            client.put("lamp", "on")
        assert not said(scene, " crash ")


def counts(scene):
    nodes = [board.node for board in scene.boards]
    return [node and node.sessions.machine.query(b"\5votestomatoes") for node in nodes]


def problems(scene):
    with scene.simulation.computer().client() as client:
        return {what for _, what in verdict.judge(client.statuses(), {}, (), {}).problems}


def compact(scene):
    for board in scene.boards:
        board.node.compaction.wanted = board.node.applied
    scene.simulation.run(2)
    return [board.node.store.snapshot.index for board in scene.boards]


def restart(scene):
    for board in scene.boards:
        board.cut_power()
        board.restore_power()


def test_the_example_counts_through_a_snapshot_and_a_restart(tmp_path):
    with voting(tmp_path) as scene:
        until(scene, lambda: said(scene, "tomatoes: 3") and counts(scene) == [b"3"] * 3)
        assert all(compact(scene))
        restart(scene)
        until(scene, lambda: counts(scene) == [b"6"] * 3)
        assert not problems(scene) and not said(scene, "machine_fault")
        assert "uncompared" not in scene.boards[0].node.status()


@pytest.mark.slow_variants
@pytest.mark.parametrize(
    "right, wrong, error",
    [
        ("1 <= len(payload)", "1 <= payload", "ValueError"),
        ("len(self.counts) < 10", "self.typo", "NotCommitted"),
        ("return self.query(name)", "return 1", "RuntimeError"),
        ("self.counts.get(name, 0)", "self.counts[name]", "RuntimeError"),
    ],
)
def test_the_caller_gets_the_error_and_the_nodes_agree(tmp_path, right, wrong, error):
    with voting(tmp_path, right, wrong) as scene:
        until(scene, lambda: said(scene, "error=" + error) and said(scene, "machine_fault"))
        until(scene, lambda: all(board.node.core.leader for board in scene.boards))
        assert not problems(scene)


@pytest.mark.slow
@pytest.mark.parametrize(
    "wrong, problem", [("+ node.id", "diverged"), ("+ (node.id != 2 or open('/no'))", "machine")]
)
def test_the_verdict_shows_a_node_that_applies_differently(tmp_path, wrong, problem):
    with voting(tmp_path, "+ 1", wrong) as scene:
        until(scene, lambda: len(said(scene, "tomatoes: ")) >= 2)
        scene.simulation.run(1)
        assert problems(scene) == {problem}


@pytest.mark.slow
def test_the_lead_moves_on_until_it_reaches_a_node_whose_machine_is_not_halted(tmp_path):
    with voting(tmp_path, "+ 1", "+ (node.id == 1 or open('/no'))") as scene:
        until(scene, lambda: len(said(scene, "machine_fault")) >= 2)

        until(scene, lambda: scene.boards[0].node.core.leading)


def test_the_verdict_shows_swapped_values_but_not_the_order_of_a_dict(tmp_path):
    with voting(tmp_path) as scene:
        until(scene, lambda: counts(scene) == [b"3"] * 3)
        scene.simulation.run(1)  # All nodes reach the same index.
        states = [b.node.sessions.machine._named[b"votes"].machine for b in scene.boards]
        for state in states:
            state.counts = {b"a": 1, b"b": 2}
        states[0].counts = {b"b": 2, b"a": 1}
        assert not problems(scene)
        states[0].counts = {b"a": 2, b"b": 1}
        assert problems(scene) == {"diverged"}


@pytest.mark.slow_variants
@pytest.mark.parametrize(
    "wrong",
    ["def unused(self):", "def checksum(self, data):", "def checksum(self):\n        return"],
)
def test_the_verdict_names_a_machine_that_it_cannot_compare(tmp_path, wrong):
    with voting(tmp_path, "def checksum(self):", wrong) as scene:
        until(scene, lambda: counts(scene) == [b"3"] * 3)
        with scene.simulation.computer().client() as client:
            judged = verdict.judge(client.statuses(), {}, (), {})

    assert not judged.problems and judged.text.endswith("aren't compared: votes.")


def test_the_log_stays_while_there_is_no_snapshot(tmp_path):
    with voting(tmp_path, 'b"%d " % count + name', "count") as scene:
        until(scene, lambda: len(said(scene, "call=snapshot")) == 3)
        assert not any(compact(scene)) and problems(scene) == {"machine"}


def test_a_snapshot_that_cannot_be_restored_is_not_overwritten(tmp_path):
    with voting(tmp_path, "int(count)", "int(name)") as scene:
        until(scene, lambda: counts(scene) == [b"3"] * 3)
        before = compact(scene)
        restart(scene)
        until(scene, lambda: said(scene, "NotCommitted: restore() of the state machine"))
        assert compact(scene) == before and problems(scene) == {"machine", "failing"}

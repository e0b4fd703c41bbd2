"""The scenes of the four take-overs show what they say, and the manual leads to them."""

import asyncio
import copy
import itertools
import json
import re

import pytest

from host_tools.folders import FIRMWARE, MANUAL_FOLDER
from host_tools.raftlib import messages
from host_tools.ui.web.controller import Stage
from host_tools.ui.web.scenes import SCENES, Scene
from tests.support.clusters import free_cluster


def write_at_cut(stage, number, is_cut_late):
    """Another client writes when the scene cuts links for the `number`th time. Returns its task.

    With `is_cut_late`, the nodes get the order to cut only after that write.
    """
    set_cuts, count, due = stage.set_cuts, itertools.count(1), asyncio.Future()

    def cut_and_count(cuts):
        if cuts and next(count) == number:
            due.set_result(cuts)
            if is_cut_late:
                return
        set_cuts(cuts)

    async def write():
        cuts = await due
        await stage.client.put("door", b"open")
        if is_cut_late:
            set_cuts(cuts)

    stage.set_cuts = cut_and_count
    return asyncio.create_task(write())


def played(folder, name, disturbed_cut=0, is_cut_late=False):
    """The states of the next leader and of its followers when the leader died, and all records."""
    records, at_death = [], {}

    async def play():
        cluster = free_cluster(folder / "cluster.toml", 5)
        async with Stage(
            cluster, True, "cpython", 1, lambda text: records.extend(json.loads(f"[{text}]"))
        ) as stage:
            kill = stage.kill

            def note_and_kill(node):
                at_death.update(copy.deepcopy(stage.facts))
                del at_death[node]
                kill(node)

            stage.kill = note_and_kill
            writes = [write_at_cut(stage, disturbed_cut, is_cut_late)] if disturbed_cut else []
            await asyncio.gather(stage.scene(name), *writes)
            scene = Scene(stage)
            await scene.until(lambda: at_death or scene._is_whole())
            return stage.leader()

    return at_death.pop(asyncio.run(play()), None), [*at_death.values()], records


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "last_cut", "more_entries", "more_commits"),
    [("fewer_committed", 2, 0, -1), ("more_committed", 1, 1, 1), ("more_uncommitted", 1, 1, 0)],
)
@pytest.mark.parametrize("other_write", ["none", "before the first cut", "at the last cut"])
def test_the_new_leader_differs_from_a_follower(
    tmp_path, name, last_cut, more_entries, more_commits, other_write
):
    cut = {"none": 0, "before the first cut": 1, "at the last cut": last_cut}[other_write]
    heir, followers, _ = played(tmp_path, name, cut, other_write == "before the first cut")

    leads = [(heir["last"] - one["last"], heir["commit"] - one["commit"]) for one in followers]
    assert (more_entries, more_commits) in leads


@pytest.mark.slow
def test_a_leader_that_was_cut_off_hands_over_its_uncommitted_entry(tmp_path):
    _, _, records = played(tmp_path, "cut_off_leader")

    assert [one for one in records if one[0] == "m" and one[4] == messages.RESCUE]


def test_each_point_of_the_manual_has_a_scene_and_a_test():
    page = (MANUAL_FOLDER / "raft.md").read_text("utf-8")
    rows = re.findall(r"\| \*([^*|]+)\* \|.*\| `(test_\w+)` \|", page)
    files = (FIRMWARE.parent / "tests" / "firmware").glob("*/test_*.py")
    tests = "".join(file.read_text("utf-8") for file in files)

    assert len(rows) == 14
    assert {scene for scene, _ in rows} <= {title for title, _, _ in SCENES.values()}
    assert [test for _, test in rows if f"def {test}(" not in tests] == []

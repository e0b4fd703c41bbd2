"""What a scenario tells: in a test's report, in the view's feed, and by its captions."""

import ast
import inspect
import os
import re
import subprocess
import sys

import pytest

from host_tools.folders import FIRMWARE, MANUAL_FOLDER
from host_tools.scenarios import PlainRaft, Scenario, recording, scenes
from host_tools.ui.web.feed import Feed, narrated
from host_tools.ui.web.scenario_report import as_text
from raft.consensus.raft import Raft
from tests.support.runner.needs import need_micropython

FAILING = """
from host_tools.scenarios import Scenario

def test_fails():
    s = Scenario(3)
    s.elect(1)
    s.isolate(1)
    s.write(1, "x=1")
    assert s[1].committed

def test_passes():
    Scenario(3).elect(2)

class TestTwin:
    def test_fails(self):
        assert Scenario(3).elect(2).term == 7

def test_has_no_scenario():
    assert False
"""


def lines(s):
    return [record[3] for record in narrated(s.recording.records())[0] if record[0] == "p"]


@pytest.mark.slow
def test_a_failed_test_ends_with_its_steps_its_logs_and_a_page(tmp_path):
    (tmp_path / "test_mine.py").write_text(FAILING)
    command = [sys.executable, "-m", "pytest", "--watch", "-p", "host_tools.ui.pytest_plugin"]

    report = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True).stdout

    assert report.count("- Scenario -") == 2
    assert re.search(r"Node 1 leads in term 1\.(?s:.*)\nentry 2 +t1  x=1 +- +-\n", report)
    pages = sorted((tmp_path / "build" / "scenarios").iterdir())
    assert sorted(re.findall(r"-m webbrowser (\S+)", report)) == [page.as_uri() for page in pages]
    texts = [page.read_text("utf-8") for page in pages]
    none, twin, first = sorted(re.search('"failure">([^<]*)', text)[1] for text in texts)
    assert none == "" and first.startswith("test_mine.py:9: assert s[1].committed\nAssertionError")
    assert "assert 1 == 7" in twin


def test_micropython_plays_all_scenes_in_its_default_heap():
    source = "from host_tools.scenarios.scenes import *; "
    source += "Scenario(7).run(3000); print(sum([bool(scene()) for scene in SCENES.values()]))"
    path = {"MICROPYPATH": ".frozen:.:firmware"}

    command = [*need_micropython(), "-c", source]
    printed = subprocess.check_output(command, cwd=FIRMWARE.parent, env=os.environ | path)

    assert int(printed) == len(scenes.SCENES)


def test_each_vote_and_a_commit_under_a_later_term_get_a_line():
    s = Scenario(3)
    s.elect(1)
    s.write(1, "x=1")
    s.lose()
    s.restart(1)
    s.elect(1)

    votes = "Node 2 votes for node 1, which now has 2 of 3 votes."
    assert lines(s).count(votes) == 2 and "Node 1 commits entry 2 (x=1)." in lines(s)


def test_many_entries_that_commit_at_once_get_one_line():
    commits = [line for line in lines(scenes.SCENES["Figure 7"]()) if "commits" in line]

    assert commits == ["Node 1 commits entries 1 to 11."]


def test_a_report_tells_the_time_that_passes_and_the_messages_that_are_lost():
    s = Scenario(3)
    s.elect(1)
    s.tick(3, 20)
    s.timeout(2)
    s.lose()

    told = as_text(s.recording.records())
    assert "20 ms pass on node 3 alone.\n150 ms pass on all nodes, without a heartbeat." in told
    assert "What node 2 has sent to nodes 1 and 3 is lost." in told


def test_a_removed_leaders_vote_is_not_counted():
    s = Scenario(3)
    s.elect(1)
    s.change(1, 1, "out")
    s.deliver_all()

    assert [line for line in lines(s) if " votes for node 2" in line] == [
        "Node 3 votes for node 2, which now has 2 of 2 votes.",
        "Node 1 votes for node 2, but isn't one of its voters.",
    ]


def test_a_change_of_the_voters_is_told_of_its_node_and_so_is_its_undoing():
    s = Scenario(3)
    s.elect(1)
    s.isolate(1)
    s.change(1, 3, "out")
    s.elect(2)
    s.heal()
    s.beat(2)

    assert [line for line in lines(s) if "as the voters" in line] == [
        "Node 1 now counts nodes 1 and 2 as the voters.",
        "Node 1 now counts nodes 1, 2 and 3 as the voters.",
    ]


def test_a_handover_is_told_as_one():
    s = Scenario(3)
    s.elect(1)
    s.transfer(1, 2)
    s.deliver_all()

    assert "Node 2 stands for election in term 2 as node 1 hands over" in "".join(lines(s))


def test_a_leader_without_a_majority_says_so_and_a_deposed_or_restarted_one_does_not():
    s = Scenario(3)
    s.elect(1)
    s.isolate(1)
    s.elect(2)
    s.heal()
    s.beat(2)
    s.restart(2)
    s.elect(3)
    s.isolate(3)
    s.run(700)

    steps_down = "Node 3 steps down in term 3: it hears from no majority."
    assert [line for line in lines(s) if "steps down" in line] == [steps_down]


@pytest.mark.parametrize(("core", "words"), [(Raft, "wouldn't elect"), (PlainRaft, "refuses")])
def test_only_a_vote_is_called_refused_and_not_a_pre_vote(core, words):
    s = Scenario(3, core)
    s.isolate(3)
    s.elect(1)
    s.heal()
    s.crash(1)
    for _ in range(2):  # The first attempt only brings node 3 to the present term.
        s.timeout(3)
        s.deliver_all()

    older = [line for line in lines(s) if "log is older" in line]
    assert older and all(line.startswith(f"Node 2 {words} node 3") for line in older)


def test_a_client_that_asks_the_other_side_again_is_told():
    told = []
    feed = Feed(3, lambda node, line, topic: told.append(line))
    for node in 1, 2:
        feed.take(["s", 0, node, {"role": "leader", "term": node, "commit": 4}])
    feed.take(["e", 0, 5, 1, "put lamp blue", 3, 7])
    feed.take(["e", 0, 6, 2, "put lamp blue", 3, 8])
    assert not told

    feed.take(["e", 0, 7, 2, "put lamp blue", 3, 7])

    assert "no reply from node 1, and asks node 2 again: entry 7 (put lamp blue)" in told[0]


def test_a_long_run_keeps_its_end(monkeypatch):
    monkeypatch.setattr(recording, "MAX_RECORDS", 200)
    s = Scenario(3)
    s.elect(1)
    s.run(2000)
    s.crash(2)

    assert len(s.recording.records()) < 450
    assert re.search("leader, term 1 +down, term 1", as_text(s.recording.records()))


@pytest.mark.parametrize("scene", scenes.SCENES.values())
def test_each_caption_ends_with_an_assertion_on_the_nodes(scene):
    steps = [ast.unparse(one) for one in ast.parse(inspect.getsource(scene)).body[0].body[1:-1]]
    ends = [i - 1 for i, step in enumerate(steps) if step.startswith("s.say(")]

    assert ends[0] == -1 and all(steps[i].startswith("assert ") for i in ends)


def test_the_manual_shows_a_tested_scenario_and_each_point_has_a_scene_and_a_test():
    page = (MANUAL_FOLDER / "how-it-works.md").read_text("utf-8")
    design = (FIRMWARE / "design" / "raft.md").read_text("utf-8")
    named = re.findall(r"\(Scene: \*(.+)\*\)", page)
    rows = re.findall(r"\| \*([^*|]+)\* \|.*\| `(test_\w+)` \|", design)
    files = (FIRMWARE.parent / "tests").glob("[fh]*/*/test_*.py")
    tests = "".join(file.read_text("utf-8") for file in files)

    assert len(named) >= 14 and {*named} <= {*scenes.SCENES}
    assert len(rows) >= 14 and {scene for scene, _ in rows} <= {*scenes.SCENES}
    assert [test for _, test in rows if f"def {test}(" not in tests] == []
    assert tests.count(re.search(r"def test_a_split_vote\(\)[^`]*", page)[0]) == 1


def test_the_manuals_scenario_without_a_rule_passes():
    page = (MANUAL_FOLDER / "how-it-works.md").read_text("utf-8")
    names = {}
    exec(re.search(r"```python\n(import pytest.*?)```", page, re.S)[1], names)

    names["test_a_leader_needs_the_committed_entries"]()


def test_the_readmes_scenario_passes_and_tells_the_story_beside_it():
    page = (FIRMWARE.parent / "README.md").read_text("utf-8")
    source, story = re.findall(r"```\w+\n(.*?)```", page, re.S)
    names = {}
    exec(source, names)

    names["test_a_write_outlives_its_leader"]()

    told = iter(as_text(recording.take_latest()).splitlines())
    assert [line for line in story.splitlines() if line not in told] == []

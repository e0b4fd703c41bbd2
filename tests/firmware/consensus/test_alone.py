"""The core works without the rest of the library, as design/raft.md shows."""

import importlib
import re
import subprocess
import sys
import textwrap

import pytest

from host_tools import micropython
from host_tools.folders import FIRMWARE
from raft.wire import messages

MANUAL = (FIRMWARE / "design" / "raft.md").read_text(encoding="utf-8")
CONSENSUS = {file.stem for file in FIRMWARE.glob("raft/consensus/[a-z]*.py")} - {"memory_log"}
LOADED = {
    "raft", "raft.interpreter", "raft.limits", "raft.members", "raft.refusals", "raft.consensus",
    *(f"raft.consensus.{name}" for name in CONSENSUS),
}  # fmt: skip
COMMANDS = {"cpython": [sys.executable]} | {i.name: i.argv for i in micropython.interpreters()[:1]}
each_interpreter = pytest.mark.parametrize("interpreter", COMMANDS)


def output(*command: str) -> str:
    done = subprocess.run(command, cwd=FIRMWARE, capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_the_core_loads_no_storage_sessions_or_authentication() -> None:
    names = output(sys.executable, "-c", "import sys, raft.consensus.core; print(*sys.modules)")

    assert {name for name in names.split() if name.partition(".")[0] == "raft"} == LOADED


@each_interpreter
def test_the_example_keeps_a_command_when_its_leader_crashes(interpreter: str) -> None:
    lines = output(*COMMANDS[interpreter], "-m", "examples.three_cores")

    committed = [line.partition("has committed ")[2] for line in lines.splitlines()]
    first, both = "[b'open the valve']", "[b'open the valve', b'close the valve']"
    assert committed == [first] * 3 + [both] * 2
    assert lines.count(" leader ") == 2


def test_the_manual_shows_the_example_as_it_is() -> None:
    assert (FIRMWARE / "examples" / "three_cores.py").read_text(encoding="utf-8") in MANUAL


@each_interpreter
def test_a_node_joins_by_a_snapshot_and_regains_its_vote_after_a_loss(interpreter: str) -> None:
    lines = output(*COMMANDS[interpreter], "-m", "examples.changing_cores")

    roles = "learner", "learner", "follower"
    assert lines.splitlines() == [f"node 4 was a {r} and is a follower with 210" for r in roles]


def test_the_other_code_in_the_manual_is_from_the_second_example() -> None:
    source = (FIRMWARE / "examples" / "changing_cores.py").read_text(encoding="utf-8")
    blocks = re.findall(r"```python\n(.*?)```", MANUAL.partition("## The core by")[2], re.S)[1:]

    assert len(blocks) == 3
    assert all(block in source or textwrap.indent(block, "    ") in source for block in blocks)


def test_each_rule_and_point_names_functions_that_exist() -> None:
    section = MANUAL.partition("## Figure 2")[2].partition("\n## ")[0]
    rules = [line for line in section.splitlines() if line.startswith("|")][2:]
    rules += [line for line in MANUAL.splitlines() if "| `test_" in line]

    assert rules
    for rule in rules:
        for place in rule.split("|")[3].split(","):
            match = re.fullmatch(r" `(\w+)\.py: (\w+)\.(\w+)` ?", place)
            assert match, rule
            file, owner, function = match.groups()
            module = "raft.node.node" if file == "node" else f"raft.consensus.{file}"
            found = getattr(importlib.import_module(module), owner)
            assert found.__module__ == module and function in vars(found), place


def test_the_entries_of_one_message_fill_a_datagram() -> None:
    assert messages.ENTRIES_BYTES == messages.MAX_DATAGRAM - messages.EMPTY_BYTES - messages.ROOM

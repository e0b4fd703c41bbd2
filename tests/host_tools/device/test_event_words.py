"""Events in words."""

import ast
import re

import pytest

from host_tools import manual
from host_tools.device.messages.event_words import NEWS, TROUBLES, sentence
from host_tools.device.messages.log_parser import parse
from host_tools.folders import FIRMWARE


def test_every_documented_event_has_words():
    cells = re.findall(r"^\| (`.*?) \|", manual.markdown("raftctl", "events"), re.M)
    events = set(re.findall(r"`(\w+)`", " ".join(cells)))

    assert len(events) > 40 and not events - {*NEWS, *TROUBLES}


@pytest.mark.slow
def test_the_words_need_only_fields_that_the_firmware_prints():
    calls = [
        (node.args[0].value, {keyword.arg: 1 for keyword in node.keywords if keyword.arg})
        for file in (*FIRMWARE.glob("raft/**/*.py"), *FIRMWARE.glob("board/**/*.py"))
        for node in ast.walk(ast.parse(file.read_text("utf-8")))
        if isinstance(node, ast.Call) and ast.unparse(node.func).endswith("events")
        if node.args and isinstance(node.args[0], ast.Constant)
    ]

    unworded = {event for event, fields in calls if sentence(event, fields).split()[0] == event}

    assert unworded == {"link", "links"}  # replies to `raftctl doctor`


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("follower last=1 leader=3 term=2", "it follows node 3 in term 2"),
        ("follower last=0 term=0", "it waits for a leader in term 0"),
        ("run_started done_s=0 due=0 name=bed_a number=4", "it starts run 4 of bed_a"),
        ("run_started done_s=8 name=a number=4", "it resumes run 4 of a after 8 s"),
        ("run_ended name=pump number=4 result=cut", "run 4 of pump was cut short"),
        ("clock_set source=app utc=60", "1970-01-01 00:01:00 UTC, from an app"),
        (f"clock_set source=app utc={10**30}", "000, from an app"),
        ("gave_way name=a reason=over_max_on_s_of_5_s retry_s=2", "max_on_s of 5 s"),
        ("failure error={task}\x1b]0; task=a", "[failure] the task a has failed: {task}\ufffd]0;"),
        ("skipped error=no_water tank=rain_1", "skipped error=no water tank=rain_1"),
        ("alarm door=open", "alarm door=open"),
        ("stopped motor=2", "stopped motor=2"),
    ],
)
def test_an_event_in_words(line, words):
    event = parse(f"[raft] n1 0000100 {line}")

    assert sentence(event.what, event.facts).endswith(words)

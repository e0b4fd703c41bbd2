"""An election on the monitor's screen, whichever port is read first."""

from io import StringIO
from itertools import permutations

import pyte
import pytest
from click.testing import CliRunner
from rich.console import Console

from host_tools.cli.commands.monitor import monitor as command
from host_tools.device.messages.log_parser import LogParser
from host_tools.device.messages.story import HOLD_S, Story
from host_tools.ui.monitor import Glance, Logs, Terminal, Watcher
from tests.support.processes.pty_board import PtyBoard, Stream

PRINTED = {
    1: ["follower last=9 term=5", "voted candidate=2 term=5", "follower last=9 leader=2 term=5"],
    2: [
        "precandidate last=9 term=4 timeout_ms=1312",
        "candidate last=9 term=5 voters=3",
        "leader last=10 term=5",
    ],
    3: ["vote_refused candidate=2 reason=older_log term=5", "follower last=9 leader=2 term=5"],
}
ASKS = "n2 it hears no leader for 1312 ms, and asks who would vote for it"
STANDS = "n2 it stands for election in term 5, with 1 of 3 votes"
VOTES = "n1 it votes for node 2, which now has 2 of 3 votes"
REFUSES = "n3 it wouldn't elect node 2 in term 5: the candidate's log is older"
LEADS = "n2 it leads in term 5"
STEPS_DOWN = "it steps down in term 4: it hears from no majority"
WAITS = "it waits for a leader in term 4"
FOLLOW = [f"n{node} it follows node 2 in term 5" for node in (1, 3)]


class Monitor:
    """On a terminal of 80 by 24, with a clock that the test moves."""

    def __init__(self, watched=3):
        self.now = 0.0
        self.glance = Glance(lambda: self.now)
        self._story = Story(watched, lambda: self.now)
        self.items = []

    def take(self, items=()):
        for item in items:
            self.glance.take(item)
        self.items += self._story.told(items)

    def hear(self, node, *lines):
        for line in lines:
            self.now += 0.01
            data = f"[raft] n{node} 0000100 {line}\n".encode()
            self.take([*LogParser(f"/dev/ttyUSB{node}").feed(data, 100_000 + self.now)])

    def wait(self, seconds):
        self.now += seconds
        self.take()

    def screen(self):
        console = Console(file=StringIO(), width=80, height=24, force_terminal=True)
        with Terminal(["/dev/ttyUSB1"], self.glance, console, True) as terminal:
            terminal.show(self.items)
        screen = pyte.Screen(80, 24)
        pyte.Stream(screen).feed(console.file.getvalue().replace("\n", "\r\n"))
        return [row.rstrip() for row in screen.display]

    def sentences(self):
        rows = self.screen()
        rows = rows[: rows.index("")]
        assert rows == sorted(rows, key=lambda row: row[:12]), "the time never goes back"
        return [row[13:] for row in rows]


def test_each_cause_stands_above_its_effect_in_every_order_of_arrival():
    orders = {*permutations([node for node, lines in PRINTED.items() for _ in lines])}
    results = {}
    for order in orders:
        monitor, lines = Monitor(), {node: iter(lines) for node, lines in PRINTED.items()}
        for node in order:
            monitor.hear(node, next(lines[node]))
        results[tuple((item.node, item.words, item.text) for item in monitor.items)] = monitor

    assert len(orders) == 560
    for monitor in results.values():
        rows = monitor.sentences()
        assert [row for row in rows if row != REFUSES][:4] == [ASKS, STANDS, VOTES, LEADS]
        assert sorted(rows) == sorted([ASKS, STANDS, VOTES, REFUSES, LEADS, *FOLLOW])
        assert rows[0] == ASKS and min(map(rows.index, FOLLOW)) > rows.index(LEADS)


def test_a_line_whose_cause_is_on_no_watched_board_is_only_late():
    monitor = Monitor(watched=1)
    monitor.hear(1, *PRINTED[1], "run_ended name=pump number=4 result=done")
    assert not monitor.sentences()

    monitor.wait(HOLD_S)

    assert monitor.sentences() == [
        "n1 it votes for node 2, which now has at least 2 votes",
        FOLLOW[0],
        "n1 run 4 of pump is done",
    ]


def test_a_board_that_stays_without_a_leader_says_so_and_one_that_steps_down_at_once():
    monitor = Monitor()
    monitor.hear(2, "stat role=leader leader=2 term=4")
    monitor.items.clear()
    monitor.hear(1, "follower last=9 term=4")
    monitor.hear(2, "follower last=9 term=4", PRINTED[2][0])
    monitor.wait(HOLD_S)

    assert monitor.sentences() == [f"n2 {STEPS_DOWN}", ASKS, f"n1 {WAITS}"]


@pytest.mark.parametrize(
    "cause",
    [
        "stuck cause=no_commit",
        "old_copy last=9 peer=1",
        "members index=9 others= voters=1,3",
        "boot cluster=garden interpreter=micropython",
    ],
)
def test_a_leader_that_stops_for_another_cause_does_not_blame_the_majority(cause):
    monitor = Monitor()
    monitor.hear(2, "stat role=leader leader=2 term=4", cause, "follower last=9 term=4")

    assert monitor.screen()[: monitor.screen().index("")][-1].endswith(WAITS)


@pytest.mark.parametrize("is_late", [False, True])
def test_a_refused_pre_vote_is_no_refused_vote_whenever_the_candidates_lines_arrive(is_late):
    monitor, refusal = Monitor(), PRINTED[3][0]
    monitor.hear(2, *PRINTED[2][: 2 * (not is_late)])
    monitor.hear(3, "stat role=follower leader=0 term=4", refusal, "follower term=5", refusal)
    monitor.hear(2, *PRINTED[2][: 2 * is_late])

    refused = "n3 it refuses node 2 a vote in term 5: the candidate's log is older"
    assert [row for row in monitor.sentences() if "older" in row] == [REFUSES, refused]


def test_a_handover_is_named_as_the_cause():
    monitor = Monitor()
    monitor.hear(2, "candidate handover=1 last=9 term=5 voters=3")

    assert "in term 5 as node 1 hands over" in monitor.items[0].words


def test_saved_logs_are_retold_in_order(tmp_path):
    for node, lines in PRINTED.items():
        data = "".join(f"[raft] n{node} 0000100 {line}\r\n" for line in lines).encode()
        Logs(tmp_path).write([*LogParser("port").feed(data, 100_000 + node / 100)])
    (tmp_path / "n3.log").write_bytes(b"\xef\xbb\xbf" + (tmp_path / "n3.log").read_bytes() + b"\n")

    shown = CliRunner().invoke(command, ["--words", str(tmp_path)])

    rows = [" ".join(row.split()[1:2] + row.split()[3:]) for row in shown.output.splitlines()]
    assert [row for row in rows if row != REFUSES][:4] == [ASKS, STANDS, VOTES, LEADS]
    assert sorted(rows) == sorted([ASKS, STANDS, VOTES, REFUSES, LEADS, *FOLLOW])


def test_a_saved_log_keeps_a_pulled_plug(tmp_path):
    parser = LogParser("port")
    items = [*parser.feed(b"[raft] n1 0000100 leader term=1\n", 100_000)]
    Logs(tmp_path).write([*items, parser.told(100_001, "gone", "gone: waiting for it")])

    shown = CliRunner().invoke(command, ["--words", str(tmp_path / "n1.log")])

    assert shown.output.endswith(" n1 gone: waiting for it\n")


@pytest.mark.parametrize(("name", "cause"), [("a.log", "hasn't written it"), ("b.log", "not all")])
def test_a_file_that_is_no_saved_log_is_refused(tmp_path, name, cause):
    (tmp_path / "a.log").write_text("[raft] n1 0000100 leader term=1\n")

    shown = CliRunner().invoke(command, [str(tmp_path / name)])

    assert shown.exit_code and cause in shown.output


@pytest.mark.parametrize("line", ["voted term=spring", "voted term=5", "leader of=the_pack"])
def test_an_event_of_an_app_with_the_name_of_a_step_is_shown_at_once(line):
    monitor = Monitor()
    monitor.hear(1, line)

    assert monitor.sentences() == [f"n1 {line}"]


def test_without_a_majority_the_head_says_how_many_boards_are_missing():
    monitor, missing = Monitor(), "2 of 3 boards are missing, and a leader needs 2 votes."
    for node in 1, 2, 3:
        monitor.hear(node, "stat role=follower leader=0 term=4")
    monitor.hear(11, "stat role=client leader=0")
    assert missing not in monitor.screen()

    monitor.wait(10)
    monitor.hear(1, "stat role=precandidate leader=0 term=4")
    assert missing in monitor.screen()

    monitor.hear(2, "stat role=follower leader=0 term=4")
    assert not any("missing" in row for row in monitor.screen())


def test_a_pulled_plug_takes_one_row(tmp_path):
    board, monitor = PtyBoard(tmp_path / "ttyUSB1"), Monitor()
    with Watcher([str(board.path)], tmp_path) as watcher:
        stream = Stream(watcher)
        board.unplug()
        stream.until(lambda item: item.facts.get("state") == "absent")
    monitor.take(stream.items)

    assert monitor.sentences() == ["-- ttyUSB1 opened", "-- ttyUSB1 gone: waiting for it"]

"""The demonstration: a cluster that loses its leader three times, and then its majority."""

# mypy: allow-untyped-calls

import itertools
import statistics
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple, Protocol

from host_tools import text
from host_tools.client import Client, ClusterError
from host_tools.client.reports.overview import all_trusted, leader_of
from host_tools.client.reports.status import Statuses, parsed
from host_tools.compat import IS_WINDOWS
from host_tools.config.cluster import Cluster
from host_tools.device.messages import event_words, log_parser
from host_tools.device.messages.story import EVENTS, Story
from host_tools.local.launcher import FLASH_FILE, state_folder
from host_tools.local.load import Load
from host_tools.local.replay import Replay, ReplayError, replay
from host_tools.local.supervisor import Processes
from host_tools.raftlib import requests

WRITE_PAUSE_S = 0.01
WRITE_KEYS = 64  # written in turn
WRITE_TIMEOUT_S = 5.0
MINORITY_WRITE_S = 1.0  # how long a write to a minority is tried
LEADER_KILLS = 3  # before the majority is lost
POLL_S = 0.2  # between two looks at all nodes, and the longest wait for an answer
STEADY_S = 1.0  # of undisturbed work before each thing that happens
ROUND_S = 4.0  # what one round of the demonstration takes, about
# For a node to come up, and a leader to be elected. Windows scans each file at its first import.
UP_S = 60.0 if IS_WINDOWS else 20.0
FAIL_OVER_S = 10.0
LONGEST_WAIT_S = 300.0  # Each event of a node restarts the two limits above, up to this one.
BUSY = "This computer may be too busy: close other programs, and try again"
STALLED_S = 10.0  # a node that applies nothing for so long won't catch up


class DemoError(Exception):
    """The cluster did not do what it must."""


class Line(NamedTuple):
    """A line of the demonstration. at: monotonic s. node: who prints it; None for the demo itself.

    topic: an event's name, or another word by which a terminal chooses the colour.
    """

    at: float
    node: int | None
    text: str
    topic: str = ""


class Screen(Protocol):
    """What the demonstration shows itself on."""

    def say(self, line: Line) -> None:
        """One thing that has happened."""

    def new_paragraph(self) -> None: ...

    def show(self, statuses: Statuses, result: "Result") -> None:
        """How things stand."""

    def wants_to_quit(self) -> bool: ...


@dataclass(frozen=True)
class Write:
    """An acknowledged write: what, when (monotonic s), and by which leader."""

    key: bytes
    number: int  # its value; each is written once, and greater than those before
    at: float
    leader: int

    @property
    def value(self) -> bytes:
        return str(self.number).encode()

    @property
    def command(self) -> bytes:
        command: bytes = requests.put(self.key, self.value)
        return command


@dataclass
class Result:
    """What the summary tells. Each lost or doubled write counts once per node."""

    elections: int = 0
    fail_overs_ms: list[float] = field(default_factory=list)
    writes: int = 0
    lost: int = 0
    doubled: int = 0

    def compare(self, writes: list[Write], replayed: Replay) -> None:
        """Count what a node lacks, or has twice, whose flash holds that.

        A command that has left the flash shows in the snapshot alone: its key has its value
        there, or that of a later write.
        """
        for write in writes:
            times = replayed.applied[write.command]
            times += int(replayed.before.get(write.key, b"0")) >= write.number
            self.lost += times == 0
            self.doubled += times > 1

    @property
    def is_good(self) -> bool:
        return self.lost == 0 and self.doubled == 0

    def fail_overs(self) -> str:
        if not self.fail_overs_ms:
            return "none"
        median, worst = statistics.median(self.fail_overs_ms), max(self.fail_overs_ms)
        return f"median {median:.0f} ms, worst {worst:.0f} ms, of {len(self.fail_overs_ms)}"


class Writer(Load):
    """Writes steadily, each value once, and remembers what was acknowledged."""

    def __init__(self, cluster_file: Path) -> None:
        super().__init__(cluster_file, WRITE_PAUSE_S, WRITE_TIMEOUT_S)
        self.acknowledged: list[Write] = []
        self._number = 0

    def __exit__(self, *exc_info: object) -> None:
        if isinstance(exc_info[1], KeyboardInterrupt | SystemExit):
            self.end()  # Without a majority, the last write would take its whole timeout.
        else:
            self.stop()

    def step(self, client: Client) -> None:
        self._number += 1
        key = b"key-%d" % (self._number % WRITE_KEYS)
        client.put(key, str(self._number))
        self.acknowledged.append(Write(key, self._number, time.monotonic(), client.leader))


class Demo:
    """Runs the nodes of `cluster` until `seconds` are over, or the screen says quit.

    seconds: None goes through the story once. is_raw: show every event with its fields, in place
    of the elections in words.
    """

    def __init__(
        self,
        cluster: Cluster,
        interpreter: str,
        seconds: float | None,
        screen: Screen,
        is_raw: bool = False,
    ) -> None:
        self.result = Result()
        self._cluster = cluster
        self._screen = screen
        self._is_raw = is_raw
        self._end = None if seconds is None else time.monotonic() + seconds
        self._processes = Processes(cluster, interpreter, self._take_line)
        self._writer = Writer(cluster.path)
        self._watcher = Client(cluster.path, POLL_S)
        self._statuses: Statuses = {}
        self._story = Story(len(cluster.nodes))
        self._steps: list[log_parser.Item] = []  # of elections, in order, until they are shown
        self._elections = 0  # that were won
        self._story_lock = threading.Lock()  # each node has a thread that reads its lines
        self._said_at = 0.0
        self._progress_at = 0.0  # of the latest event that isn't a periodic report
        self._recovered: dict[int, int] = {}  # the last entry in each node's log at its start
        self._contents: dict[bytes, bytes] | None = None  # of a node's flash, in the end

    def run(self) -> Result:
        """Raises DemoError if the cluster doesn't work."""
        story = [*[self._lose_leader] * LEADER_KILLS, self._lose_majority]
        with self._processes, self._watcher:
            self._start(sorted(self._cluster.nodes), "; a client will keep writing to them")
            self._until(self._is_complete, UP_S, "nodes or leader did not come up")
            self._show_election()
            with self._writer:
                self._wait(STEADY_S)
                for act in story if self._end is None else itertools.cycle(story):
                    self._screen.new_paragraph()
                    act()
                    self._wait(STEADY_S)
                    if self._is_over():
                        break
            self._screen.new_paragraph()
            self._check()
        return self.result

    def _lose_leader(self) -> None:
        leader = self._leader()
        killed_at = time.monotonic()
        count = len(self._writer.acknowledged)
        self._processes.kill(leader)
        self._say(f"killed node {leader}, the leader (kill -9)", "killed", killed_at)

        def successors_write() -> Write | None:
            writes = self._writer.acknowledged[count:]
            return next((write for write in writes if write.leader != leader), None)

        self._until(successors_write, FAIL_OVER_S, "no write was acknowledged after the kill")
        write = successors_write()
        assert write
        ms = 1000 * (write.at - killed_at)
        self.result.fail_overs_ms.append(ms)
        self._show_election()
        self._say(f"node {write.leader} took a write {ms:.0f} ms after the kill", at=write.at)
        self._wait(STEADY_S)
        self._start([leader], " again, with the flash that it had")
        commit = self._catch_up({leader})
        self._say(f"node {leader} has caught up, from entry {self._recovered[leader]} to {commit}")

    def _lose_majority(self) -> None:
        leader, count = self._leader(), len(self._cluster.nodes)
        left = count // 2
        killed = [node for node in sorted(self._cluster.nodes) if node != leader][left - 1 :]
        for node in killed:
            self._processes.kill(node)
        self._say(f"killed {text.nodes(killed)}, which leaves {left} of {count}", "killed")
        self._look()
        self._until(self._has_no_leader, FAIL_OVER_S, "the minority's leader did not step down")
        self._say(f"no node leads any more: that takes {left + 1} of {count} votes")
        self._write_in_vain()
        self._start(killed, " again")
        self._catch_up(set(killed))
        self._show_election()
        acknowledged = len(self._writer.acknowledged)
        self._until(
            lambda: self._writer.acknowledged[acknowledged:], UP_S, "no write was acknowledged"
        )
        self._say("the majority is back, and takes writes again")

    def _write_in_vain(self) -> None:
        with Client(self._cluster.path, MINORITY_WRITE_S) as client:
            try:
                client.put("minority", "written")
            except ClusterError:
                self._say(
                    f"a minority can't write: the client gave up after {MINORITY_WRITE_S:g} s"
                )
            else:
                raise DemoError("a minority has acknowledged a write")

    def _start(self, nodes: list[int], remark: str) -> None:
        for node in nodes:
            self._processes.start(node)
        self._say(f"started {text.nodes(nodes)}{remark}")

    def _show_election(self) -> None:
        """In at most five lines: of each kind of step towards the newest victory, the last one."""

        def victory() -> log_parser.Item | None:
            self._tell([])
            return next((step for step in reversed(self._steps) if step.what == "leader"), None)

        if self._is_raw:
            return
        self._until(victory, UP_S, "no node has reported its election")
        won = victory()
        assert won
        end, last = self._steps.index(won) + 1, {}
        for step in self._steps[:end]:
            if step.facts.get("candidate", step.node) == won.node or step.what == "no_winner":
                last[step.what] = step
        for step in self._steps[:end]:
            is_shown = step.what not in ("follower", "vote_refused") and last.get(step.what) is step
            if is_shown and step.at >= self._said_at:
                words = step.words or event_words.sentence(step.what, step.facts)
                self._screen.say(Line(step.at, step.node, words, step.what))
        del self._steps[:end]

    def _tell(self, items: list[log_parser.Item]) -> None:
        with self._story_lock:
            told = self._story.told(items)
            self._elections += sum(item.what == "leader" for item in told)
            self._steps += [] if self._is_raw else told

    def _say(self, words: str, topic: str = "", at: float | None = None) -> None:
        self._said_at = at or time.monotonic()
        self._screen.say(Line(self._said_at, None, words, topic))

    def _catch_up(self, nodes: set[int]) -> int:
        """Wait until these have applied all that is committed now, and return that index."""
        self._look()
        self._until(self._is_complete, UP_S, "not all nodes came up again")
        commit = max(status.commit for status in self._statuses.values())
        best, deadline = -1, 0.0
        while (applied := min(self._statuses[node].applied for node in nodes)) < commit:
            if applied > best:
                best, deadline = applied, time.monotonic() + STALLED_S
            if time.monotonic() > deadline:
                raise DemoError(f"stuck at entry {applied} of {commit}: {nodes}. {BUSY}")
            self._look()
            self._until(self._is_complete, UP_S, "not all nodes stayed up")
        return commit

    def _check(self) -> None:
        """What was acknowledged must stand in every node's flash log, and be applied once."""
        writes = self._writer.acknowledged
        self.result.writes = len(writes)
        self._say(f"stopped writing after {len(writes)} acknowledged writes")
        self._catch_up(self._processes.nodes)
        self._until(self._is_settled, UP_S, "the nodes do not agree on the end of the log")
        commit = self._statuses[self._leader()].commit
        self.result.elections = self._elections  # without the handovers of nodes that stop
        for node, status in self._processes.stop().items():
            if status != 0:
                raise DemoError(f"node {node} ended with status {status} at SIGTERM")
        self._say("stopped all nodes, to look for each write in their flash")
        for node in self._cluster.nodes:
            self._check_flash(node, commit, writes)

    def _check_flash(self, node: int, commit: int, writes: list[Write]) -> None:
        try:
            replayed = replay(state_folder(self._cluster, node) / FLASH_FILE, node, commit)
        except ReplayError as e:
            raise DemoError(f"node {node}: {e}") from e
        if replayed.base:
            self._say(f"node {node} has its first {replayed.base} entries in a snapshot")
        self.result.compare(writes, replayed)
        if self._contents not in (None, replayed.after):
            raise DemoError(f"node {node} has other keys and values than those before it")
        self._contents = replayed.after

    # Waiting, with an eye on everything

    def _wait(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        while time.monotonic() < end and not self._screen.wants_to_quit():
            self._look()

    def _until(self, condition: Callable[[], object], seconds: float, problem: str) -> None:
        """Wait for the condition, until the nodes have made no progress for that many seconds."""
        start = time.monotonic()
        while not condition():
            now = time.monotonic()
            if now > min(max(start, self._progress_at) + seconds, start + LONGEST_WAIT_S):
                reason = f" ({self._writer.errors[-1]})" if self._writer.errors else ""
                raise DemoError(f"{problem} within {now - start:.0f} s{reason}. {BUSY}")
            self._look()

    def _look(self) -> None:
        """Ask all running nodes how they are, and show it; takes about POLL_S."""
        for node, status in self._processes.ended().items():
            raise DemoError(f"node {node} ended by itself with status {status}")
        until = time.monotonic() + POLL_S
        self._statuses = parsed(self._watcher.statuses(self._processes.nodes))
        self.result.writes = len(self._writer.acknowledged)
        self._screen.show(self._statuses, self.result)
        time.sleep(max(0.0, until - time.monotonic()))

    def _leader(self) -> int:
        self._until(lambda: leader_of(self._statuses), UP_S, "no leader was elected")
        return leader_of(self._statuses)

    def _is_complete(self) -> bool:
        """Whether all nodes answer, have their votes, and agree on a leader."""
        leaders = {status.leader for status in self._statuses.values()}
        is_whole = len(self._statuses) == len(self._cluster.nodes) and all_trusted(self._statuses)
        return is_whole and len(leaders - {0}) == 1

    def _has_no_leader(self) -> bool:
        """Whether all running nodes answer, and none of them leads."""
        roles = [status.role for status in self._statuses.values()]
        return len(roles) == len(self._processes.nodes) and "leader" not in roles

    def _is_settled(self) -> bool:
        """Whether all that is in any log is committed and applied everywhere."""
        ends = {index for one in self._statuses.values() for index in (one.applied, one.last_index)}
        return self._is_complete() and len(ends) == 1

    def _is_over(self) -> bool:
        is_late = self._end is not None and time.monotonic() + ROUND_S > self._end
        return self._screen.wants_to_quit() or is_late

    def _take_line(self, node: int, line: str) -> None:
        event, now = log_parser.parse(line), time.monotonic()
        if event is None:
            self._screen.say(Line(now, node, f"| {line}"))
            return
        if event.what in EVENTS:
            self._tell([log_parser.item_of(event, now)])
        if event.what != "stat":
            self._progress_at = now
        if event.what == "recovered":
            self._recovered[node] = int(event.facts["last"])
        if self._is_raw and event.what != "stat":
            fields = (f"{name}={value}" for name, value in event.facts.items())
            self._screen.say(Line(now, node, " ".join([event.what, *fields]), event.what))
        elif event.what in event_words.TROUBLES:
            words = event_words.sentence(event.what, event.facts)
            self._screen.say(Line(now, node, words, event.what))

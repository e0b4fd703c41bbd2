"""Reads what boards print, over the network (firmware/board/logs.py)."""

import queue
import re
import struct
import threading
import time
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Self

from host_tools.client.reports.status import NO_STATUS
from host_tools.client.transport.pending import text
from host_tools.config.cluster import Cluster, Member
from host_tools.config.tomlfile import FileError
from host_tools.device.messages.log_parser import UNPRINTABLE, Item, LogParser
from host_tools.ops import client_boards
from host_tools.ops.ota import Updater
from host_tools.raftlib import board_requests as wire
from host_tools.raftlib import messages
from host_tools.toolchain import symbols

NETWORK = "network"  # in the place of a port
BUSY = b"-busy"
HEAD = struct.Struct("<IIII")
MAX_FAILURE_BYTES = 16384
ANSWER_S = 3.0
IDLE_S, HURRY_S = 0.25, 0.04  # between two orders; the latter while lines wait
BUSY_S = 2.5  # until a reader reports that a board has no heap for its log; it then asks again
CUT_BYTES = 200  # where a board cuts a line, without marking it
EVENT = re.compile(rb"\[raft\] n\d+ \d+ ([a-z_]+)")
# What the monitor's table needs from the end of a `stat` line, whose fields are sorted
LAST_FIELDS = "leader", "restarts", "role", "rssi", "term"
STATUS_S = 10.0  # between two requests for these; a status takes much of a small heap


class Unreadable(Exception):
    """A board's log can't be read now; one line that says why. state: "gone" or "absent"."""

    def __init__(self, state: str, why: str) -> None:
        super().__init__(why)
        self.state = state


@dataclass(frozen=True)
class Page:
    """first: the number of the first of its lines. end: of the next that the board will print."""

    stream: int
    first: int
    end: int
    uptime_ms: int
    deployed: str
    lines: list[bytes]


def place_of(described: Cluster, member: Member) -> Cluster:
    """The cluster in which that board is asked."""
    return described.around(member.id) if member.is_client else described


def _order(asks: Updater, node: int, what: int, position: int, busy_s: float = BUSY_S) -> bytes:
    """Repeat the order for `busy_s` while the board is busy. Raises Unreadable."""
    deadline = asks.now() + busy_s
    while asks.now() < deadline:
        reply = asks.ask(node, what, struct.pack("<I", position))
        if reply is None:
            raise Unreadable("gone", "doesn't answer")
        status, answer = reply
        if status == messages.OK and answer[:1] == wire.DONE:
            return bytes(answer[1:])
        if status == messages.REFUSED:
            why = f"refuses ({text(answer)}): logs need the cluster's key, in secrets.toml"
            raise Unreadable("absent", UNPRINTABLE.sub("", why))
        if status != messages.BUSY and answer != BUSY:
            raise Unreadable("absent", "has a firmware without logs: `raftctl deploy`")
        asks.pause(HURRY_S)
    raise Unreadable("absent", "is too short of memory for its log just now")


def page(asks: Updater, node: int, number: int) -> Page:
    """From the line with that number on. Raises Unreadable."""
    answer = _order(asks, node, wire.LINES, number)
    deployed, *lines, _ = answer[HEAD.size :].split(b"\n")
    stream, first, end, uptime_ms = HEAD.unpack_from(answer)
    return Page(stream, first, end, uptime_ms, deployed.decode(errors="replace"), lines)


def last_failure(
    asks: Updater, node: int, known: symbols.Symbols | None, busy_s: float = BUSY_S
) -> tuple[str, str]:
    """(task, traceback); both empty if there is none. Raises Unreadable."""
    data = b""
    while len(data) < MAX_FAILURE_BYTES and (
        piece := _order(asks, node, wire.FAILURE, len(data), busy_s)
    ):
        data += piece
    lines = [UNPRINTABLE.sub("\ufffd", line) for line in data.decode(errors="replace").splitlines()]
    if not lines:
        return "", ""
    task, _, error = lines[0].partition("\t")
    told = "\n".join(lines[1:]) or error
    item = Item(0, NETWORK, node, "traceback", told, raw=told.encode())
    return task, (known.read(item) if known else item).text


def trimmed(line: bytes) -> bytes:
    """Drop an event's last field if the board may have cut it: `term=1` may have been `term=12`.

    A text, such as an error, stays and ends in an ellipsis.
    """
    start, _, last = line.rpartition(b" ")
    if len(line) != CUT_BYTES or not (event := EVENT.search(start)):
        return line
    if event[1] != b"stat" and re.search(rb"=.*[^-\d.,]", last):
        return f"{line.decode(errors='ignore').rstrip('0123456789')}…".encode()
    return start


class Reader:
    """Turns one board's log into items, as a serial line's are."""

    def __init__(self, described: Cluster, member: Member) -> None:
        self.name = f"{NETWORK}:{member.id}"
        self.has_answered = False
        self._member = member
        self._folder = described.path.parent
        self._place = place_of(described, member)
        self._parser = LogParser(self.name)
        self._parser.node = member.id
        self._known: symbols.Symbols | None = None
        self._stream = self._next = 0
        self._uptime_ms = 0
        self._status_due = 0.0
        self._failure = "", ""
        self._said = ""  # of the board's state

    def items(self, stopping: threading.Event) -> Iterator[Item]:
        """Until that is set. A board that is silent is waited for."""
        while not stopping.is_set():
            try:
                if self._member.sleeps and not client_boards.hail(self._place, self._member.id):
                    yield from self._tell("gone", "sleeps: waiting until it wakes")
                    continue
                with Updater(self._place, ANSWER_S) as asks:
                    while not stopping.is_set():
                        yield from self._read(asks)
            except Unreadable as e:
                yield from self._decoded(self._parser.rest(time.time(), quiet_s=0))
                if not self._member.sleeps or e.state != "gone":
                    yield from self._tell(e.state, str(e))
                    stopping.wait(IDLE_S)
            except (OSError, FileError) as e:
                yield from self._tell("absent", f"can't be asked: {e}")
                stopping.wait(ANSWER_S)

    def _read(self, asks: Updater) -> Iterator[Item]:
        node = self._member.id
        found = page(asks, node, self._next)
        self.has_answered = True
        yield from self._tell("open", "answers")
        if found.stream != self._stream:
            yield from self._begin(asks, found)
            return
        now, self._uptime_ms = time.time(), found.uptime_ms
        if dropped := found.first - self._next:
            yield from self._decoded(self._parser.rest(now, quiet_s=0))
            said = f"{dropped:,} line{'s' * (dropped != 1)} dropped"
            yield Item(now, self.name, node, "line", said, {"dropped": dropped}, raw=said.encode())
        self._next = found.first + len(found.lines)
        for line in found.lines:
            for item in self._decoded(self._parser.feed(trimmed(line) + b"\n", now)):
                is_cut_stat = item.what == "stat" and len(line) == CUT_BYTES
                yield self._completed(asks, item) if is_cut_stat else item
        yield from self._decoded(self._parser.rest(now))
        asks.pause(HURRY_S if self._next < found.end else IDLE_S)

    def _completed(self, asks: Updater, stat: Item) -> Item:
        """Add the fields that were cut off from the board's status, at most every STATUS_S."""
        if time.monotonic() < self._status_due:
            return stat
        status = asks.statuses([self._member.id]).get(self._member.id, NO_STATUS)
        self._status_due = time.monotonic() + STATUS_S
        fields = {name: status.fields[name] for name in LAST_FIELDS if name in status.fields}
        return replace(stat, facts=stat.facts | fields)

    def _begin(self, asks: Updater, found: Page) -> Iterator[Item]:
        """The board has begun to keep lines: for the first time, after a restart, or anew."""
        node, now = self._member.id, time.time()
        if found.uptime_ms < self._uptime_ms and not self._member.sleeps:
            facts = {"name": "", "reason": "restarted"}
            yield Item(now, self.name, node, "reset", "reset: it has restarted", facts)
        elif self._stream and not self._member.sleeps:
            said = "some lines were dropped: the board keeps none without a reader or spare memory"
            yield Item(now, self.name, node, "line", said, {"dropped": None}, raw=said.encode())
        is_first = not self._stream
        self._status_due = 0.0
        self._known = symbols.load(self._folder, node, found.deployed)
        failure = last_failure(asks, node, self._known)
        self._stream, self._uptime_ms = found.stream, found.uptime_ms
        self._next = found.first if is_first else 0
        if failure[1] and failure != self._failure:
            told = f"last failure, of the task {failure[0]}:\n{failure[1]}"
            facts = {"last_failure": failure[0]}
            yield Item(now, self.name, node, "traceback", told, facts, raw=told.encode())
        self._failure = failure

    def _decoded(self, items: Iterable[Item]) -> Iterable[Item]:
        return map(self._known.read, items) if self._known else items

    def _tell(self, state: str, said: str) -> Iterator[Item]:
        if said != self._said:
            self._said = said
            yield self._parser.told(time.time(), state, said)


class Readers:
    """Reads these boards, each in a thread of its own; a context manager."""

    def __init__(self, described: Cluster, members: Iterable[Member]) -> None:
        self.readers = [Reader(described, member) for member in members]
        self.names = [reader.name for reader in self.readers]
        self._items: queue.SimpleQueue[Item] = queue.SimpleQueue()
        self._stopping = threading.Event()

    def __enter__(self) -> Self:
        for reader in self.readers:
            threading.Thread(target=self._run, args=(reader,), daemon=True).start()
        return self

    def __exit__(self, *exc_info: object) -> None:
        self._stopping.set()  # each thread ends after the order that it waits for

    def items(self, wait_s: float) -> list[Item]:
        """All that has come, in order; waits for the first."""
        taken = []
        with suppress(queue.Empty):
            taken.append(self._items.get(timeout=wait_s))
            while True:
                taken.append(self._items.get_nowait())
        return taken

    def _run(self, reader: Reader) -> None:
        for item in reader.items(self._stopping):
            self._items.put(item)

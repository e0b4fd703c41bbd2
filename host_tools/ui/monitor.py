"""Boards watched over their serial ports, all at once."""

import codecs
import heapq
import json
import queue
import re
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from datetime import datetime
from pathlib import Path
from typing import IO, Any

import serial
from rich.console import Console, Group
from rich.text import Text

from host_tools import compat
from host_tools.client.reports.overview import leader_of
from host_tools.device import ports
from host_tools.device.messages import app_failures, event_words, healing
from host_tools.device.messages.log_parser import UNPRINTABLE, Item, LogParser
from host_tools.device.messages.story import is_deposed
from host_tools.device.probe import ENTER
from host_tools.files import append, make_folder
from host_tools.raftlib import ROLES
from host_tools.toolchain import symbols
from host_tools.ui import tables
from host_tools.ui.screens import STYLES, Screenful

READ_S = 0.1  # the longest wait for bytes, before other things are looked at
REOPEN_S = 0.2  # between two attempts to open a port that has gone
REFRESH_S = 0.1  # of a terminal, however much comes
SILENT_S = 5.0  # A board reports every 2 s, so by then it has missed two reports.
REPORTS = (*ROLES, "stat")  # the events that state a board's role
KEYS = "Ctrl-] quits"
WITHOUT_VOTE = "client", "learner"  # roles
OWN = "--"  # in the place of a board's time: said by the monitor itself
OWN_LINE = b"[monitor] "  # the same in a saved log
NUMBERS = "term", "heap", "restarts", "blocked_ms"  # fields that the table computes with
# The `cause` of the first isn't that of a blamed task, and the others name an election's term.
NOT_OF_BOARD = "heal", "voted", "vote_refused", "no_winner"
NODE_STYLES = ("cyan", "magenta", "blue", "yellow", "green", "bright_red")
KIND_STYLES = {"traceback": "red", "reset": "yellow"}
PORT_STYLES = {"open": "bold", "gone": "bold red", "absent": "bold red"}


class Watcher:
    """Reads ports, each in a thread of its own, and loses nothing; a context manager.

    A port that goes away is waited for. Raises PortError on entry if one can't be used.
    folder: where cluster.toml may be, with the symbols of the boards.
    """

    def __init__(self, names: Iterable[str], folder: Path) -> None:
        self._folder = folder
        self._names = ports.distinct(names)
        self._items: queue.SimpleQueue[Item] = queue.SimpleQueue()
        self._stopping = threading.Event()
        self._threads: list[threading.Thread] = []

    def __enter__(self) -> "Watcher":
        opened: dict[str, serial.Serial | None] = {}
        try:
            for name in self._names:
                opened[name] = None
                with suppress(ports.PortAbsent):
                    opened[name] = ports.open_port(name)
        except ports.PortError:
            for port in opened.values():
                if port:
                    ports.close(port)
            raise
        for name, port in opened.items():
            thread = threading.Thread(target=self._watch, args=(name, port), daemon=True)
            self._threads.append(thread)
            thread.start()
        return self

    def __exit__(self, *exc_info: object) -> None:
        self._stopping.set()
        for thread in self._threads:
            thread.join()

    def items(self, wait_s: float) -> list[Item]:
        """All that has come, in order; waits for the first."""
        taken = []
        with suppress(queue.Empty):
            taken.append(self._items.get(timeout=wait_s))
            while True:
                taken.append(self._items.get_nowait())
        return taken

    def _watch(self, name: str, port: serial.Serial | None) -> None:
        board, has_gone = LogParser(name), False
        while not self._stopping.is_set():
            port = port or self._reopened(board, has_gone)
            if port is None:
                return
            self._items.put(board.told(time.time(), "open", "opened"))
            reader = symbols.Reader(self._folder)  # for there may be another board now
            try:
                self._read(board, port, reader)
            except OSError:
                self._put(map(reader.read, board.rest(time.time(), quiet_s=0)))
                self._items.put(board.told(time.time(), "gone", "gone: waiting for it"))
            finally:
                ports.close(port)
            port, has_gone = None, True

    def _reopened(self, board: LogParser, has_gone: bool) -> serial.Serial | None:
        """The port when it is there (again); None if the monitor ends before."""
        said = ""
        while not self._stopping.is_set():
            try:
                return ports.open_port(board.port)
            except ports.PortError as e:
                if str(e) != said:
                    said = str(e)
                    item = board.told(time.time(), "absent", f"waiting: {said}")
                    is_aside = has_gone and isinstance(e, ports.PortAbsent)
                    self._items.put(replace(item, is_aside=is_aside))
                self._stopping.wait(REOPEN_S)
        return None

    def _read(self, board: LogParser, port: serial.Serial, reader: symbols.Reader) -> None:
        while not self._stopping.is_set():
            data = ports.read(port, READ_S)
            now = time.time()
            self._put(map(reader.read, board.feed(data, now) if data else board.rest(now)))
            if reader.has_question():
                port.write(ENTER)
        self._put(map(reader.read, board.rest(time.time(), quiet_s=0)))

    def _put(self, items: Iterable[Item]) -> None:
        for item in items:
            self._items.put(item)


class Glance:
    """The state of each board, for as long as its reports confirm it."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._rows: dict[str, tables.Row] = {}
        self._reported: dict[str, float] = {}  # each port's last report, or else its first item
        self._starting: set[str] = set()  # ports whose reset was seen, and no `boot` since
        self._roles: dict[str, str] = {}  # that each port has reported last, however long ago

    def take(self, item: Item) -> None:
        row = self._rows.setdefault(item.port, tables.Row(item.port))
        self._reported.setdefault(item.port, self._clock())
        self._expire(row)
        if item.what in (*REPORTS, "boot"):
            self._reported[item.port] = self._clock()
        if item.kind == "port":
            row.is_gone = item.facts["state"] != "open"
        elif item.kind == "reset":
            self._restart(row)
            self._starting.add(item.port)
        elif item.kind == "event":
            self._take_event(row, item)
            self._roles[row.port] = row.role or self._roles.get(row.port, "")

    def rows(self) -> list[tables.Row]:
        """By node; what has not said which it is comes last."""
        for row in self._rows.values():
            self._expire(row)
        return sorted(self._rows.values(), key=lambda row: (row.node is None, row.node, row.port))

    def statuses(self) -> dict[int, dict[str, Any]]:
        """Role and term of each node that has told them, and is there."""
        return {
            row.node: {"role": row.role, "term": row.facts["term"]}
            for row in self.rows()
            if row.node is not None and row.role and "term" in row.facts
        }

    def leader(self) -> int:
        """A node without a leader may be of another founding, so its term doesn't count."""
        unled = {row.node for row in self.rows() if not row.facts.get("leader")}
        unled -= {row.node for row in self.rows() if row.role in ("leader", "candidate")}
        return leader_of({n: status for n, status in self.statuses().items() if n not in unled})

    def troubles(self) -> list[str]:
        """Sentences on a lost majority, on apps that reset or block a board, and on restarts."""
        facts = {row.node: row.facts for row in self.rows() if row.node}
        return self._lost_majority() + app_failures.sentences(facts) + healing.sentences(facts)

    def _lost_majority(self) -> list[str]:
        voters = [row for row in self.rows() if self._roles.get(row.port) not in WITHOUT_VOTE]
        missing, needed = sum(row.silent_s is not None for row in voters), len(voters) // 2 + 1
        if self.leader() or len(voters) < 2 or len(voters) - missing >= needed:
            return []
        boards = f"{missing} of {len(voters)} boards {'is' if missing == 1 else 'are'} missing"
        return [f"{boards}, and a leader needs {needed} votes."]

    def _expire(self, row: tables.Row) -> None:
        """Drop the state of a board that is gone or silent. Only a new report brings it back."""
        age_s = self._clock() - self._reported[row.port]
        row.silent_s = age_s if row.is_gone or age_s >= SILENT_S else None
        if row.silent_s is not None:
            row.role = ""
            row.facts = {"restarts": row.all_restarts}

    def _depose(self, term: int) -> None:
        for row in self._rows.values():
            if is_deposed(row.role, row.facts, term):
                row.role = ""
                row.facts.pop("leader", None)

    def _restart(self, row: tables.Row) -> None:
        row.restarts += 1
        row.role = ""
        row.facts = {}

    def _take_event(self, row: tables.Row, item: Item) -> None:
        for other in list(self._rows.values()):  # a board that was plugged in elsewhere
            if other.node == item.node and other.port != row.port and other.is_gone:
                del self._rows[other.port]
        if item.what == "boot":
            if row.port not in self._starting and row.node is not None:
                self._restart(row)
            self._starting.discard(row.port)
        row.node = item.node
        before = row.role, row.facts.get("term")
        if item.what == "stat":
            row.role = item.facts.get("role", row.role)
            for name in app_failures.FACTS:  # the board stops reporting them when it is over
                row.facts.pop(name, None)
        elif item.what in ROLES:
            row.role = item.what
            row.facts["leader"] = item.node if item.what == "leader" else 0
        _note_vote(row, item)
        if item.what not in NOT_OF_BOARD:
            row.facts |= {
                name: value
                for name, value in item.facts.items()
                if name not in NUMBERS or isinstance(value, int)
            }
        if row.role == "leader" and before != (row.role, row.facts.get("term")):
            self._depose(row.facts.get("term", 0))


def _note_vote(row: tables.Row, item: Item) -> None:
    """Follow the board's vote between two `stat` events. Call it before the row gets the fields."""
    is_same_term = item.facts.get("term") == row.facts.get("term")
    if item.what in ("candidate", "leader"):
        row.facts["vote"] = item.node
    elif item.what == "voted" and is_same_term:
        row.facts["vote"] = item.facts.get("candidate")
    elif item.what in REPORTS and "term" in item.facts and not is_same_term:
        row.facts.pop("vote", None)


class Lines:
    """The stream as plain lines. in_words: see `shown`."""

    def __init__(self, names: Iterable[str], out: IO[str], in_words: bool = False) -> None:
        self._in_words = in_words
        self._width = max(len(tables.short(name)) for name in names)
        self._out = out

    def show(self, items: list[Item]) -> None:
        for item in items:
            for line in shown(item, self._in_words):
                print(prefix(item, self._width), line, file=self._out)
        self._out.flush()


class JsonLines:
    """The stream as JSON, an object per line."""

    def __init__(self, out: IO[str]) -> None:
        self._out = out

    def show(self, items: list[Item]) -> None:
        for item in items:
            print(json.dumps(as_object(item)), file=self._out)
        self._out.flush()


class Terminal(Screenful):
    """The stream, and below it the cluster at a glance."""

    def __init__(
        self, names: Iterable[str], glance: Glance, console: Console, in_words: bool
    ) -> None:
        super().__init__(console)
        self._in_words = in_words
        self._width = max(len(tables.short(name)) for name in names)
        self._glance = glance
        self._refreshed = 0.0

    def show(self, items: list[Item]) -> None:
        for item in items:
            style = STYLES.get(item.what) or KIND_STYLES.get(item.kind, "")
            style = PORT_STYLES.get(item.facts.get("state", ""), style)
            style = "dim" if item.facts.get("noise") else style
            colour = "" if item.node is None else NODE_STYLES[item.node % len(NODE_STYLES)]
            clock, rest = prefix(item, self._width).split(" ", 1)
            name, at = rest[: self._width], rest[self._width :]
            if self._in_words:  # A sentence needs the room.
                name, at = OWN if item.kind == "port" and item.node is None else label(item), ""
            start = Text.assemble((clock, "dim"), " ", (name, colour), (at, "dim"), " ")
            for line in shown(item, self._in_words):
                self.add(start, Text(line, style))
        now = time.monotonic()
        if now - self._refreshed >= REFRESH_S:
            self._refreshed = now
            self.refresh()

    def head(self) -> Group:
        rows = self._glance.rows()
        leader = self._glance.leader()
        title = f"{len(rows)} board{'s' * (len(rows) != 1)}, leader: {leader or 'none'}"
        table = tables.glance([replace(row, port=tables.short(row.port)) for row in rows])
        return Group(
            Text(""),
            Text.assemble((title, "bold"), f"   {KEYS}"),
            tables.narrowed(table, self._console, ("commit", "heap", "RSSI", "restarts")),
            *[Text(sentence, "yellow") for sentence in self._glance.troubles()],
        )


class Filter:
    """What of the boards' lines is shown: where the pattern is found in `n2 leader term=4`."""

    def __init__(self, pattern: str, in_words: bool = False) -> None:
        """Raises re.error.

        in_words: the pattern may also be found in an event's sentence, and the periodic `stat` is
        left out unless the pattern names it.
        """
        self._hides_stat = in_words and not re.search(r"stat(?![a-z])", pattern)
        self._in_words = in_words
        self._pattern = re.compile(pattern)

    def passes(self, item: Item) -> bool:
        if self._hides_stat and item.what == "stat":
            return False
        texts = [item.text, *(shown(item, True) if self._in_words and item.what else ())]
        return item.kind == "port" or any(self._pattern.search(f"{label(item)} {t}") for t in texts)


class LogError(Exception):
    """A log can't be written or read; the message says why."""


class Logs:
    """A file per node in a folder: each line as it came, behind the host's time.

    What a board says before it has told its node goes into a file named after its port.
    """

    def __init__(self, folder: Path) -> None:
        """Raises LogError."""
        self._folder = folder
        with self._explained():
            make_folder(folder)

    def write(self, items: list[Item]) -> None:
        """Raises LogError."""
        texts: defaultdict[str, bytearray] = defaultdict(bytearray)
        for item in items:
            if item.raw or item.node is not None and not item.is_aside:
                stamp = host_time(item).isoformat(timespec="milliseconds").encode()
                for line in (item.raw or OWN_LINE + item.text.encode()).split(b"\n"):
                    texts[label(item)] += stamp + b" " + line + b"\n"
        with self._explained():
            for name, text in texts.items():
                file_name = compat.file_name(re.sub(r"[^\w.-]", "_", name) + ".log")
                append(self._folder / file_name, bytes(text))

    @contextmanager
    def _explained(self) -> Iterator[None]:
        try:
            yield
        except OSError as e:
            raise LogError(
                f"no logs can be written in {self._folder} ({e.strerror}): choose another folder"
            ) from e


def saved(files: Iterable[Path]) -> Iterator[Item]:
    """The items of files that `Logs` has written, in the order of their times. Raises LogError."""
    return heapq.merge(*map(_saved_in, files), key=lambda item: item.at)


def _saved_in(file: Path) -> Iterator[Item]:
    parser, at = LogParser(file.stem), None
    try:
        with file.open("rb") as lines:
            for line in lines:
                stamp, _, rest = line.removeprefix(codecs.BOM_UTF8).partition(b" ")
                with suppress(ValueError):  # Any other line keeps the time of the one before it.
                    at, line = datetime.fromisoformat(stamp.decode()).timestamp(), rest
                if at is None and line.strip():
                    raise LogError(f"{file} doesn't start with a time: --log-dir hasn't written it")
                if at and line.startswith(OWN_LINE):
                    words = line.removeprefix(OWN_LINE).decode(errors="replace").strip()
                    yield parser.told(at, "saved", UNPRINTABLE.sub("\ufffd", words))
                else:
                    yield from parser.feed(line, at or 0)
    except OSError as e:
        raise LogError(f"{file} can't be read: {e.strerror}") from e
    yield from parser.rest(at or 0, quiet_s=0)


def label(item: Item) -> str:
    return tables.short(item.port) if item.node is None else f"n{item.node}"


def host_time(item: Item) -> datetime:
    return datetime.fromtimestamp(item.at).astimezone()


def prefix(item: Item, width: int) -> str:
    """Host time, who, board time (s since its start)."""
    clock = f"{host_time(item):%H:%M:%S.%f}"[:-3]
    at = "" if item.ms is None else f"{item.ms / 1000:.3f}"
    return f"{clock} {label(item):{width}} {OWN if item.kind == 'port' else at:>10}"


def shown(item: Item, in_words: bool) -> list[str]:
    """Its lines. in_words: an event becomes a sentence, in place of its name and fields."""
    if in_words and item.kind == "event":
        return [item.words or event_words.sentence(item.what, item.facts)]
    return [marked(item, line) for line in item.text.split("\n")]


def marked(item: Item, line: str) -> str:
    """What is no event stands behind a bar; what the monitor says names the port."""
    if item.kind == "port":
        return f"{tables.short(item.port)} {line}"
    if words := healing.explain(item.what, item.facts):
        return f"{line} ({words})"
    return line if item.kind in ("event", "reset") else f"| {line}"


def as_object(item: Item) -> dict[str, Any]:
    """The form of `--json`."""
    made = {
        "time": host_time(item).isoformat(timespec="milliseconds"),
        "port": item.port,
        "node": item.node,
        "kind": item.kind,
        "text": item.text,
        "facts": item.facts,
    }
    if item.kind == "event":
        made |= {"event": item.what, "ms": item.ms}
    return made

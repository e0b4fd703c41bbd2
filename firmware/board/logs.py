"""Keeps the latest printed lines for `raftctl logs`. Loaded while somebody reads them.

Its orders stand behind the byte UPDATE in an ADMIN frame, as all of raft/wire/board_requests.py:

    u32 any number, u8 what, u32 position
    LINES          from the line with that number on, or from the oldest that is kept. The answer
                   has u32 stream, u32 number of its first line, u32 number of the next line to be
                   printed, u32 uptime in ms, the deployment's mark and a line feed, and the lines
    FAILURE        the file of failure.py, from that offset on; nothing at its end

An answer begins with "+", or is BUSY. Numbers count within a stream, which is drawn when the first
reader comes. Reading removes nothing, so a request may be repeated, and several may read.

The oldest lines are dropped first, but those of an election are set aside until they are read.
"""

import builtins
import struct

from board.record import FAILURE_FILE
from raft.heap_gate import tenants
from raft.interpreter import draw, ticks_diff, ticks_ms
from raft.limits import LOG_ANSWER_BYTES, LOG_BYTES
from raft.wire.board_requests import BUSY, FAILURE

LINE_BYTES = 200  # a longer line is cut
AROUND_BYTES = 24  # of heap for each line, beside its text
IDLE_MS = 10000  # without an order: then nobody reads any more
GAP_MS = 30  # between two answers, at least
ELECTION = b" precandidate candidate leader follower voted vote_refused no_winner "
MAX_SAVED = 8  # lines of elections

_print = print


def follow(tasks) -> "Log":
    """Keep the lines from now on. The heap's gate has admitted that. tasks: the board's Tasks."""
    tasks.log = Log(tasks)
    return tasks.log


class Log:
    """One of the tasks' parts. It takes the place of `print`, and of the events' writer."""

    NAME = "log"
    EVERY = 8  # steps: a second

    def __init__(self, tasks) -> None:
        self.has_reader = False
        self._tasks = tasks
        self._stream = draw(1, (1 << 30) - 1)
        self._lines: list = []
        self._first = self._bytes = 0  # the number of the oldest line, and the heap of all
        self._half = b""  # of a line without an end
        self._saved: list = []  # (number, line) of unread election lines before the oldest
        self._position = 0  # of the latest request
        self._asked = ticks_ms()
        node = tasks.node
        self._write = node.events.write
        node.events.write, self._tenant = self._take_event, self._evict
        tenants.append(self._tenant)
        builtins.print = self._take_print  # type: ignore[assignment, unused-ignore]
        tasks.parts.append(self)

    def step(self) -> None:
        if ticks_diff(ticks_ms(), self._asked) > IDLE_MS:
            self.close()

    def _evict(self) -> bool:
        """A tenant of the heap's gate. The lines of an election matter most, so they go last."""
        if self._lines:
            self._drop_to(0)
        elif self._tasks.log is self:
            self.close()
        else:
            return False
        return True

    def close(self) -> None:
        tasks = self._tasks
        builtins.print = _print
        tasks.node.events.write = self._write
        tasks.log = None
        tenants.remove(self._tenant)
        tasks.parts.remove(self)
        self._lines.clear()

    def _take_event(self, line: str) -> None:
        self._write(line)
        self.add(line + "\n")

    def _take_print(self, *values, **named) -> None:
        if named.get("file"):
            return _print(*values, **named)
        gap, end = named.get("sep"), named.get("end")
        text = (" " if gap is None else gap).join([str(value) for value in values])
        _print(text, **named)
        self.add(text)
        return self.add("\n" if end is None else end)

    def add(self, text: str) -> None:
        """Without the memory for it, a line is lost, and whoever has printed it goes on."""
        try:
            begin = 0
            while (end := text.find("\n", begin)) >= 0:
                self._extend(text[begin : min(end, begin + LINE_BYTES)])
                self._end_line()
                begin = end + 1
            self._extend(text[begin : begin + LINE_BYTES])
        except MemoryError:
            self._first += len(self._lines) + 1
            self._lines.clear()
            self._bytes, self._half = 0, b""

    def _extend(self, text: str) -> None:
        if text:
            self._half = (self._half + text.encode())[:LINE_BYTES]

    def _end_line(self) -> None:
        self._lines.append(self._half)
        self._bytes += len(self._half) + AROUND_BYTES
        self._half = b""
        self._drop_to(LOG_BYTES)

    def _drop_to(self, max_bytes: int) -> None:
        while self._bytes > max_bytes:
            line = self._lines.pop(0)
            self._bytes -= len(line) + AROUND_BYTES
            self._first += 1
            words = line.split(b" ", 4) if self._first > self._position else []
            if len(words) > 4 and words[0] == b"[raft]" and b" " + words[3] + b" " in ELECTION:
                self._saved = self._saved[1 - MAX_SAVED :] + [(self._first - 1, line)]

    def answer(self, order: bytes):
        is_early = self.has_reader and 0 <= ticks_diff(ticks_ms(), self._asked) < GAP_MS
        if is_early or len(order) != 10:
            return BUSY
        what, position = struct.unpack_from("<BI", order, 5)
        self.has_reader, self._asked = True, ticks_ms()
        return _failure(position) if what == FAILURE else self._lines_from(position)

    def _lines_from(self, number: int) -> bytes:
        node, end = self._tasks.node, self._first + len(self._lines)
        self._position = number if number <= end else 0
        self._saved = [saved for saved in self._saved if saved[0] >= self._position]
        number = max(self._position, self._first)
        lines = self._lines[number - self._first :]
        if self._saved:  # The lines of one reply have consecutive numbers.
            number, lines = self._saved[0][0], [self._saved[0][1]]
        uptime = node.events.uptime() & 0xFFFFFFFF
        result = b"+" + struct.pack("<IIII", self._stream, number, end, uptime)
        result += node.about["deployed"].encode() + b"\n"
        for line in lines:
            if len(result) + len(line) >= LOG_ANSWER_BYTES:
                break
            result += line + b"\n"
        return result


def _failure(offset: int) -> bytes:
    try:
        with open(FAILURE_FILE, "rb") as file:
            file.seek(offset)
            return b"+" + file.read(LOG_ANSWER_BYTES - 1)
    except OSError:
        return b"+"

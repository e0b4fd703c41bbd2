"""What has happened in a simulation, as lines for people."""

from collections import deque
from collections.abc import Callable, Iterable
from typing import NamedTuple

from host_tools.device.messages.log_parser import MAX_LINE, UNPRINTABLE

NETWORK, INPUTS, DATE = 0, -1, -2  # in place of a board's id
SUBJECTS = {NETWORK: "network", INPUTS: "input", DATE: "date"}
KEPT_ENTRIES = 2000
SHOWN_ENTRIES = 14
SHOWN_PRINTS = 4  # of those, so that a talkative app doesn't hide the faults
SHOWN_CHARACTERS = 160


class Entry(NamedTuple):
    """ms: of virtual time. board: or a key of SUBJECTS. is_printed: the app has printed it."""

    ms: int
    board: int
    text: str
    is_printed: bool = False

    def __str__(self) -> str:
        subject = SUBJECTS.get(self.board, f"board {self.board}")
        text = printable(self.text[:SHOWN_CHARACTERS])
        return f"{clock(self.ms):>10}  {subject:<9} {'prints: ' * self.is_printed}{text}"


class Journal:
    """The latest entries. on_entry: gets each one."""

    def __init__(self) -> None:
        self.on_entry: Callable[[Entry], None] | None = None
        self._events = deque[Entry](maxlen=KEPT_ENTRIES)
        self._prints = deque[Entry](maxlen=KEPT_ENTRIES)

    def add(self, ms: int, board: int, text: str, is_printed: bool = False) -> None:
        entry = Entry(ms, board, text[:MAX_LINE], is_printed)
        (self._prints if is_printed else self._events).append(entry)
        if self.on_entry:
            self.on_entry(entry)

    def before(self, ms: int, more: Iterable[Entry] = ()) -> tuple[str, ...]:
        """The last few up to that time. more: entries that are kept elsewhere."""
        prints = [entry for entry in self._prints if entry.ms <= ms][-SHOWN_PRINTS:]
        entries = [entry for entry in (*self._events, *more, *prints) if entry.ms <= ms]
        return tuple(map(str, sorted(entries, key=lambda entry: entry.ms)[-SHOWN_ENTRIES:]))


def clock(ms: int) -> str:
    """Such as 3:07.250."""
    return f"{ms // 60_000}:{ms % 60_000 / 1000:06.3f}"


def printable(text: str) -> str:
    """Without control characters, which a terminal would obey."""
    return UNPRINTABLE.sub("\ufffd", text)

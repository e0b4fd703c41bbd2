"""What the demonstration is seen on: a terminal, or anything else that takes lines."""

import threading
import time
from abc import ABC, abstractmethod
from collections.abc import Iterator
from typing import Any, Self

from rich.console import Console, Group
from rich.live import Live
from rich.text import Text

from host_tools import compat
from host_tools.client.reports.status import Statuses
from host_tools.config.cluster import Cluster
from host_tools.local.demo import Line, Result
from host_tools.ui import tables

QUIT_KEYS = b"qQ"
DOWN = "down"
MIN_WIDTH = 20  # of a wrapped line's text
STYLES = {
    **dict.fromkeys(("leader", "trusted"), "green"),
    **dict.fromkeys(("precandidate", "candidate", "learner"), "yellow"),
    **dict.fromkeys(("alarm", "crash", "damage", "flash_fault", "reset", "restarted"), "red"),
    **dict.fromkeys(("blocked", "failure", "handover", "heal"), "yellow"),
    "blamed": "red",
    **dict.fromkeys(("out", "swapped", "wiped", "foreign", "old_copy"), "red"),
    "killed": "bold red",  # said by the demo
    **dict.fromkeys(("voted", "vote_refused", "no_winner"), "yellow"),
}


class Lines:
    """Each event is a line, and that is all."""

    def __init__(self) -> None:
        self._start = time.monotonic()
        self._lock = threading.Lock()

    def say(self, line: Line) -> None:
        with self._lock:
            print(_prefix(self._start, line) + line.text, flush=True)

    def new_paragraph(self) -> None:
        with self._lock:
            print(flush=True)

    def show(self, statuses: Statuses, result: Result) -> None:
        """Only a terminal has room for what changes all the time."""

    def wants_to_quit(self) -> bool:
        return False


class Keyboard(compat.Keyboard):
    """Hears single keys; a context manager, which leaves the terminal as it was."""

    def pressed(self, wanted: bytes) -> bool:
        """Whether one of these keys was pressed, or there is no keyboard any more."""
        found = False
        while keys := self.read():
            found = found or any(key in wanted for key in keys)
        return found or keys is None


class Screenful(ABC):
    """Prints each line once, into the terminal's history, above a part that changes.

    It is a context manager, and may be called from several threads.
    """

    def __init__(self, console: Console) -> None:
        self._console = console
        self._new: list[Text] = []
        self._lock = threading.Lock()

    def __enter__(self) -> Self:
        # Only here, for it asks for the head
        self._live = Live(console=self._console, auto_refresh=False, get_renderable=self.head)
        self._live.__enter__()
        return self

    def __exit__(self, *exc_info: Any) -> None:
        try:
            self.refresh()
        finally:
            self._live.__exit__(*exc_info)

    def add(self, prefix: Text, text: Text) -> None:
        """A text that is too long continues on further lines, indented as far as its prefix."""
        with self._lock:
            self._new += self._wrapped(prefix, text)

    def refresh(self) -> None:
        with self._lock, self._console:  # The console collects both parts into one write.
            rows, self._new = self._new, []
            if rows:
                self._console.print(Group(*rows))
            self._live.refresh()

    @abstractmethod
    def head(self) -> Group:
        """What stays below the lines."""

    def _wrapped(self, prefix: Text, text: Text) -> Iterator[Text]:
        if self._console.width - prefix.cell_len < MIN_WIDTH:
            prefix, text = Text(), Text.assemble(prefix, text)
        for row in text.wrap(self._console, self._console.width - prefix.cell_len):
            yield Text.assemble(prefix, row, no_wrap=True)
            prefix = Text(" " * prefix.cell_len)


class Terminal(Screenful):
    """A live table below the events, until `q` is pressed."""

    def __init__(self, cluster: Cluster, title: str, console: Console) -> None:
        super().__init__(console)
        self._cluster = cluster
        self._title = title
        self._start = time.monotonic()
        self._shown: tuple[Statuses, Result] = ({}, Result())
        self._keyboard = Keyboard()
        self._quit = False

    def __enter__(self) -> Self:
        self._keyboard.__enter__()
        return super().__enter__()

    def __exit__(self, *exc_info: Any) -> None:
        try:
            super().__exit__(*exc_info)
        finally:
            self._keyboard.__exit__(*exc_info)

    def say(self, line: Line) -> None:
        style = STYLES.get(line.topic, "" if line.node else "bold")
        self.add(Text(_prefix(self._start, line), style), Text(line.text, style))
        self.refresh()

    def new_paragraph(self) -> None:
        self.add(Text(), Text())

    def show(self, statuses: Statuses, result: Result) -> None:
        self._shown = statuses, result
        self.refresh()

    def wants_to_quit(self) -> bool:
        self._quit = self._keyboard.pressed(QUIT_KEYS) or self._quit
        return self._quit

    def head(self) -> Group:
        statuses, result = self._shown
        hint = "ending with this round ..." if self._quit else "q quits"
        return Group(
            Text(""),
            Text.assemble((self._title, "bold"), f"   {hint}"),
            Text(f"{result.writes} writes, failover {result.fail_overs()}"),
            tables.narrowed(tables.table(self._cluster, statuses, DOWN), self._console),
        )


def _prefix(start: float, line: Line) -> str:
    return f"{line.at - start:7.3f}  {'--' if line.node is None else f'n{line.node}'}  "

"""The pins and the printed lines of a twin's boards (local/runtime/desk.py)."""

import asyncio
import json
import math
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

from host_tools.device.messages import event_words
from host_tools.device.messages.log_parser import ROUTINE_EVENTS, parse
from host_tools.files import write_whole
from host_tools.local.launcher import state_folder
from host_tools.local.twin import Twin
from host_tools.ui.web.history import Record
from host_tools.virtual.hardware.modules import INPUTS, PINS

POLL_S = 0.1
LINES, LINE_CHARACTERS = 30, 200  # that the page has of each board


class Circuits:
    """Reports each board by records ["h", id, what has changed of it].

    A board has `title`, `app`, `on`, `inputs`, `outputs` and `lines`. is_on(id): whether its
    process runs.
    """

    def __init__(
        self, twin: Twin, is_on: Callable[[int], bool], report: Callable[[Record], None]
    ) -> None:
        self._twin = twin
        self._is_on = is_on
        self._report = report
        ids = twin.cluster.everyone
        self._lines = {id: deque[str](maxlen=LINES) for id in ids}
        self._inputs: dict[int, dict[str, float]] = {id: {} for id in ids}  # that the user has set
        self._reported: dict[int, dict[str, Any]] = {id: {} for id in ids}

    async def run(self) -> None:
        while True:
            for id in self._reported:
                self.poll(id)
            await asyncio.sleep(POLL_S)

    def poll(self, id: int) -> None:
        reported, app = self._reported[id], self._twin.apps.get(id)
        board: dict[str, Any] = {
            "title": self._twin.cluster.everyone[id].title, "app": app.stem if app else "",
            "on": self._is_on(id), "lines": [*self._lines[id]],
        }  # fmt: skip
        if board["on"]:
            with suppress(OSError, ValueError):  # there is none yet, or it is being written
                board |= json.loads(self._file(id, PINS).read_bytes())
        else:
            self._file(id, PINS).unlink(missing_ok=True)
            board["outputs"] = {}
        board["inputs"] = board.get("inputs", reported.get("inputs", {})) | self._inputs[id]
        changed = {key: value for key, value in board.items() if reported.get(key) != value}
        if changed:
            reported.update(changed)
            self._report(["h", id, changed])

    def levels(self, id: int) -> dict[str, Any]:
        """What that board's pins put out, by their names."""
        return dict(self._reported.get(id, {}).get("outputs", {}))

    def records(self) -> list[Record]:
        """All that was reported."""
        return [["h", id, board] for id, board in self._reported.items()]

    def take_line(self, id: int, line: str) -> None:
        event = parse(line)
        if event is None or event.what not in (*ROUTINE_EVENTS, "leader"):
            words = event_words.sentence(event.what, event.facts) if event else line
            self._lines[id].append(words[:LINE_CHARACTERS])

    def set_input(self, id: int, name: str, text: str) -> None:
        """Raises ValueError."""
        if name not in self._reported.get(id, {}).get("inputs", ()):
            raise ValueError(f"board {id} has no input {name}")
        if not math.isfinite(value := float(text)):
            raise ValueError(f"{text} is no reading: give a number")
        self._inputs[id][name] = int(bool(value)) if name.isdigit() else value
        write_whole(self._file(id, INPUTS), json.dumps(self._inputs[id]).encode())

    def _file(self, id: int, name: str) -> Path:
        return state_folder(self._twin.cluster, id) / name

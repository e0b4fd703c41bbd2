"""`raftctl node` as a process, and what it prints."""

import os
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Mapping
from pathlib import Path

import pytest

from host_tools.device.messages.log_parser import Event, parse
from host_tools.raftlib import FIRMWARE
from tests.support.processes.clusters import INTERPRETERS

PROJECT = FIRMWARE.parent
PATIENCE_S = 60.0
each_interpreter = pytest.mark.parametrize("interpreter", INTERPRETERS)


class Process:
    """A process whose lines are gathered, by several in one list; it never outlives the test."""

    def __init__(
        self,
        command: list[str],
        cwd: Path = PROJECT,
        lines: list[str] | None = None,
        environment: Mapping[str, str] | None = None,
    ) -> None:
        self.lines = [] if lines is None else lines
        self._process = subprocess.Popen(
            command, cwd=cwd, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True, env={**os.environ, **(environment or {})},
        )  # fmt: skip
        self.pid = self._process.pid
        self._reader = threading.Thread(target=self._read)
        self._reader.start()

    def _read(self) -> None:
        assert self._process.stdout
        for line in self._process.stdout:
            self.lines.append(line.rstrip("\n"))

    def press(self, key: str) -> None:
        assert self._process.stdin
        self._process.stdin.write(key)
        self._process.stdin.flush()

    def events(self, what: str) -> list[Event]:
        parsed = [parse(line) for line in self.lines]
        return [event for event in parsed if event and event.what == what]

    def until(self, condition: Callable[[], object]) -> None:
        end = time.monotonic() + PATIENCE_S
        while not condition():
            assert time.monotonic() < end, self.lines
            # It may have ended, or printed its last lines, since the condition was checked.
            if self._process.poll() is not None:
                self._reader.join(max(0, end - time.monotonic()))
                assert condition(), self.lines
                return
            time.sleep(0.01)

    def ended(self) -> int | None:
        """Its exit status if it has ended."""
        return self._process.poll()

    def send(self, number: int) -> None:
        self._process.send_signal(number)

    def end(self, number: int = signal.SIGTERM) -> int:
        """Its exit status after that signal."""
        self._process.send_signal(number)
        return self.wait()

    def wait(self) -> int:
        try:
            return self._process.wait(PATIENCE_S)
        finally:
            self._process.kill()
            self._process.wait()
            self._reader.join()
            assert self._process.stdin and self._process.stdout
            self._process.stdin.close()
            self._process.stdout.close()

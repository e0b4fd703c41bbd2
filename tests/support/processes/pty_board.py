"""A pty in the place of a board, watched by `raftctl monitor`."""

import os
import select
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from host_tools.device.messages.log_parser import Item
from host_tools.ui.monitor import Watcher

PATIENCE_S = 60


class PtyBoard:
    """A board at a path that stays the same, as a /dev/ttyUSB0 does."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.late_ms = 0.0  # the most that `print_at` was behind, for nobody has read
        self.plug_in()

    def plug_in(self) -> None:
        self._board, device = os.openpty()
        self.path.symlink_to(os.ttyname(device))
        os.close(device)

    def unplug(self) -> None:
        self.path.unlink()
        os.close(self._board)

    def say(self, *lines: str) -> None:
        """Whole lines, as MicroPython ends them."""
        self.write("".join(f"{line}\r\n" for line in lines).encode())

    def write(self, data: bytes) -> None:
        while data:
            data = data[os.write(self._board, data) :]

    def heard(self, count: int) -> bytes:
        """The next bytes that were sent to it; waits for them."""
        assert select.select([self._board], [], [], PATIENCE_S)[0]
        return os.read(self._board, count)

    def print_at(self, data: bytes, rate: int) -> None:
        """At that many bytes/s, as a UART does; 0: as fast as they are taken."""
        start = time.monotonic()
        at = 0
        # A stall of this process within a line would look like the end of a prompt.
        for line in data.splitlines(keepends=True):
            if rate:
                due = start + at / rate
                time.sleep(max(0.0, due - time.monotonic()))
                self.late_ms = max(self.late_ms, 1000 * (time.monotonic() - due))
            self.write(line)
            at += len(line)


class Stream:
    """What a watcher has told; waits for what is to come."""

    def __init__(self, watcher: Watcher) -> None:
        self.items: list[Item] = []
        self._watcher = watcher

    def until(self, condition: Callable[[Item], bool], count: int = 1) -> None:
        end = time.monotonic() + PATIENCE_S
        while sum(map(condition, self.items)) < count:
            assert time.monotonic() < end, self.items
            self.items += self._watcher.items(0.1)

    def of(self, board: PtyBoard, *kinds: str) -> list[Item]:
        return [i for i in self.items if i.port == str(board.path) and i.kind in kinds]


@contextmanager
def watched(*boards: PtyBoard) -> Iterator[Stream]:
    """All of them opened: from here on nothing that they say gets lost."""
    names = [str(board.path) for board in boards]
    with Watcher(names, boards[0].path.parent) as watcher:
        stream = Stream(watcher)
        stream.until(lambda item: item.facts.get("state") == "open", len(boards))
        yield stream


def text_of(*lines: str) -> bytes:
    return "".join(f"{line}\r\n" for line in lines).encode()

"""Looks names of hosts up, beside all else: a name server may take seconds, or never answer."""

import socket
import threading
import time
from collections.abc import Iterable

LATE_S = 0.3  # for one name, when others are known


class Names:
    """found: the address of each name that is known, as it was last. problems: of the others."""

    def __init__(self) -> None:
        self.found: dict[str, str] = {}
        self.problems: dict[str, str] = {}
        self._under_way: dict[str, threading.Thread] = {}

    def look_up(self, names: Iterable[str]) -> None:
        """Begin to, all at the same time, but for those that are being looked up."""
        for name in names:
            if name not in self._under_way or not self._under_way[name].is_alive():
                thread = threading.Thread(target=self._look_up, args=(name,), daemon=True)
                self._under_way[name] = thread
                thread.start()

    def wait(self, timeout: float) -> None:
        """Until all is known that was asked for, or a part and the rest is late, or so long (s)."""
        end = time.monotonic() + timeout
        for name, thread in self._under_way.items():
            thread.join(max(0.0, end - time.monotonic()))
            if name in self.found:
                end = min(end, time.monotonic() + LATE_S)

    def _look_up(self, name: str) -> None:
        try:
            found = socket.getaddrinfo(name, 0, socket.AF_INET, socket.SOCK_DGRAM)
        except (OSError, UnicodeError) as e:  # the latter: it can't be a name
            self.problems[name] = str(e)
        else:
            self.found[name] = str(found[0][4][0])
            self.problems.pop(name, None)

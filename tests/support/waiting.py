"""Waits for a condition."""

import time
from collections.abc import Callable

PATIENCE_S = 60.0


def until(is_so: Callable[[], object], details: Callable[[], object] = str) -> None:
    """`details` returns what to show if the condition never holds."""
    deadline = time.monotonic() + PATIENCE_S
    while not is_so():
        assert time.monotonic() < deadline, f"not within {PATIENCE_S} s: {details()}"
        time.sleep(0.01)

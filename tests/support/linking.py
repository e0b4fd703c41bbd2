"""Lets workers that need the same linked firmware link it once.

The product's cache has no lock, so all workers that miss an entry would link it at the same time.
With a lock for each entry, one worker links, and the others wait and then find it in the cache.
"""

import fcntl
import hashlib
from pathlib import Path

from host_tools.toolchain.firmware import cache


def link_each_form_once(locks: Path) -> None:
    """For this process. locks: a folder that all workers share."""
    linked = cache._linked
    locks.mkdir(parents=True, exist_ok=True)

    def in_turn(*form: object) -> object:
        with open(locks / hashlib.sha256(repr(form).encode()).hexdigest()[:32], "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            return linked(*form)

    cache._linked = in_turn

"""Locks for apps (manual/outputs.md). locks/locking.py has their state machine.

    async with node.lock("pump", ttl_s=10) as number:
        ...

Each holder gets a higher fencing number than all before it. A system that acts under the lock
should refuse a number below one that it has seen, because that comes from a board that has stalled.
"""

import asyncio

from raft.app.locks.job import GiveWay as GiveWay
from raft.app.locks.locking import LockLost as LockLost
from raft.app.locks.locking import Taking
from raft.interpreter import SMALL_HEAP
from raft.requests import STOPPED


class Lock:
    """For `async with`, which waits while another task holds it. It may be used again, and by
    several tasks.

    ttl_s: the longest that it stays taken when its holder dies (2 to 3,600). If it is lost, the
    task that holds it is cancelled, and LockLost comes out of the `async with`: before it can be
    another's, unless the task stands still, or a board's clock is off by more than 5 %. Raises
    ValueError. number: the fencing number of its latest taking.
    """

    def __init__(self, node, key: bytes, ttl_s: int) -> None:
        self.number = 0
        self._make = lambda: _new_taking(node, key, ttl_s)
        self._make()  # a bad ttl_s is refused here
        self._inside: list = []  # takings; more than one only while a lost one lingers

    async def __aenter__(self) -> int:
        taking = self._make()
        self.number = await taking.__aenter__()
        if not SMALL_HEAP and taking.node.is_stopped() and not taking.node.supervisor:
            await taking.leave_lock(None)  # nothing would renew the lock
            raise RuntimeError(STOPPED)
        self._inside.append(taking)
        return self.number

    async def __aexit__(self, kind, error, traceback) -> None:
        for taking in self._inside:
            if taking.holder is asyncio.current_task():
                break
        self._inside.remove(taking)
        await taking.leave_lock(error)

    def left_ms(self) -> int:
        """For how long this board is certain to keep the lock; 0 unless it holds it."""
        return max([0] + [taking.left_ms() for taking in self._inside])

    def disarm(self) -> None:
        """Stop renewing the lock, and switch its outputs off. Its holder isn't cancelled."""
        for taking in self._inside:
            taking.disarm()


def _new_taking(node, key: bytes, ttl_s: int) -> Taking:
    """A lock that has an output or a job of the same name is taken as that job."""
    if node.known_jobs and key in node.known_jobs:
        return node.known_jobs[key].new_taking(ttl_s)
    return Taking(node, key, ttl_s)

"""Checks the arguments of `Node.schedule`. A board unloads this afterwards."""

from raft.jobs.ledger import PREFIX
from raft.jobs.schedule import BOOKINGS, Schedule, interval
from raft.kv import MAX_KEY
from raft.lock import Lock, job_of

MAY_USE_CLOCK = True  # the linker knows what the app names
MAY_RESUME = True


def declare(node, name: str, at, days, every_s, resume: bool, late_s: int, ttl_s: int) -> Schedule:
    """Raises ValueError."""
    if (at is None) == (every_s is None) or at is None and days is not None:
        raise ValueError("a schedule takes either at= and perhaps days=, or every_s=")
    _check(node, name.encode(), late_s, ttl_s)
    if resume and not MAY_RESUME:
        raise ValueError("write resume= in the app")
    if resume and ttl_s < BOOKINGS:
        raise ValueError("with resume=, ttl_s is at least %d" % BOOKINGS)
    if at is None:
        if not callable(every_s):
            interval(every_s)
        return Schedule(node, name, every_s, resume, late_s, ttl_s)
    if MAY_USE_CLOCK:
        from raft.jobs.clock import clock_of
        from raft.jobs.daily import Daily
        from raft.jobs.timetable import parse

        parse("0:00" if callable(at) else at, None if callable(days) else days)
        clock_of(node)
        return Daily(node, name, (at, days), resume, late_s, ttl_s)
    raise ValueError("write at= in the app")


def _check(node, key: bytes, late_s: int, ttl_s: int) -> None:
    if len(PREFIX + key) > MAX_KEY:
        raise ValueError("a schedule's name has at most %d bytes" % (MAX_KEY - len(PREFIX)))
    if not (isinstance(late_s, int) and isinstance(ttl_s, int) and late_s >= 0):
        raise ValueError("late_s and ttl_s are whole seconds")
    Lock(node, key, ttl_s)
    job = job_of(node, key)
    if job[3:]:
        raise ValueError("two schedules are named %s: give one of them all times" % key.decode())
    job.append(None)

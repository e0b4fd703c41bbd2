"""Checks the arguments of `Node.schedule`. A board unloads this afterwards."""

from raft.app.locks.job import job_of
from raft.app.schedules.ledger import PREFIX
from raft.app.schedules.life import BOOKINGS
from raft.app.schedules.pacer import TASK_NAME, pace
from raft.app.schedules.schedule import Schedule
from raft.interpreter import MAY_USE_CLOCK
from raft.state.kv import MAX_KEY

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.app.locks import JobNode


def declare(
    node, name: str, lock: str, at, days, every_s, resume, rotate, late_s: int, ttl_s: int
) -> Schedule:
    """Raises ValueError."""
    if (at is None) == (every_s is None) or at is None and days is not None:
        raise ValueError("a schedule takes either at= and perhaps days=, or every_s=")
    job = _free_job(node, name.encode(), late_s, ttl_s)
    if resume and ttl_s < BOOKINGS:
        raise ValueError("with resume=, ttl_s is at least %d" % BOOKINGS)
    timing = _timing(node, at, days, every_s, late_s, ttl_s if resume else 0)
    shared = None if lock == name else _sharing(node, lock, ttl_s)
    when = every_s if at is None else (at, days)
    job.schedule = Schedule(job, when, timing, shared, ttl_s, _pacer(node))
    job.rotates = rotate
    if shared:
        shared.job.sharers += (job.schedule,)
    return job.schedule


def _pacer(node: "JobNode") -> list:
    """The sleepers of the task that paces all schedules. The first schedule starts that task."""
    for job in (node.known_jobs or {}).values():
        if job.schedule:
            return job.schedule.pacer
    sleepers: list = []
    node.beside(TASK_NAME, pace, node, sleepers)
    return sleepers


def _timing(node, at, days, every_s, late_s: int, ahead_s: int):
    if at is None:
        from raft.app.schedules.interval import Interval, checked_interval

        if not callable(every_s):
            checked_interval(every_s)
        return Interval(late_s, ahead_s)
    if MAY_USE_CLOCK:
        from raft.app.daytime.clock import clock_of
        from raft.app.daytime.spelling import parse
        from raft.app.schedules.daily import Daily

        parse("0:00" if callable(at) else at, None if callable(days) else days)
        return Daily(late_s, ahead_s, clock_of(node).zone)
    raise ValueError("write at= in the app")


def _free_job(node, key: bytes, late_s: int, ttl_s: int):
    if len(PREFIX + key) > MAX_KEY:
        raise ValueError("a schedule's name has at most %d bytes" % (MAX_KEY - len(PREFIX)))
    if not (isinstance(late_s, int) and isinstance(ttl_s, int) and late_s >= 0):
        raise ValueError("late_s and ttl_s are whole seconds")
    job = job_of(node, key)
    job.new_taking(ttl_s)  # a bad ttl_s is refused here
    if job.schedule:
        raise ValueError("two schedules are named %s: give one of them all times" % key.decode())
    if job.sharers:
        raise _name_is_lock(key.decode())
    return job


def _sharing(node, lock: str, ttl_s: int):
    job = job_of(node, lock.encode())
    job.new_taking(ttl_s)
    if job.schedule:
        raise _name_is_lock(lock)
    from raft.app.schedules.sharing import Sharing

    return Sharing(job)


def _name_is_lock(name: str) -> ValueError:
    return ValueError("lock=%r is a schedule's name: give the shared lock its own" % name)

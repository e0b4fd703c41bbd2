"""Schedules and runs on the stand-in for a node."""

from unittest.mock import patch

from raft.app.locks.job import Job
from raft.app.schedules.declare import declare
from raft.app.schedules.ledger import Record
from raft.app.schedules.run import Run
from raft.interpreter import sleep_ms
from tests.firmware.locks.bench import having

DEFAULTS = {
    "at": None, "days": None, "every_s": 100, "resume": False, "rotate": False, "late_s": 20,
    "ttl_s": 10,
}  # fmt: skip


def record_of(**fields):
    usual = {"epoch": 7, "number": 1, "result": "done", "board": 1, "every_s": 100, "wait_s": 100}
    return having(Record(None), **usual | fields)


def declared(node, name="a", **arguments):
    return declare(node, name, **DEFAULTS | {"lock": name} | arguments)


def held(node, job):
    node.finish(job.new_taking(10).__aenter__())
    return job.taking


def leading(node, name="a", **arguments):
    """A schedule that holds its lock, but has no task: the test takes its steps."""
    job = Job(node, name.encode())
    node.known_jobs = (node.known_jobs or {}) | {job.key: job}
    held(node, job)
    with patch.object(node, "beside"):
        return having(declared(node, name, **arguments), is_leading=True)


async def paced_step(schedule):
    """A step, and the pause that it asks for."""
    await schedule.step()
    await sleep_ms(schedule.step_at_ms - schedule.job.node.events.uptime())


def run_of(schedule, done_s=0, shortfall="", **fields):
    record = record_of(result="running", booked_s=done_s + schedule.timing.ahead_s)
    run = having(Run(schedule, record, schedule.job.taking), **fields)
    run.life.reason = shortfall
    return run

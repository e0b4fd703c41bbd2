"""What a schedule's task does when a run starts or ends. Loaded for those moments.

Each function takes the schedule.Schedule.
"""

from raft.app.schedules.life import END
from raft.app.schedules.run import Run
from raft.interpreter import MAY_RESUME
from raft.loader import keep
from raft.requests import ClusterError

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Awaitable

    from raft._hints import Buffer
    from raft.app.schedules.ledger import Record
    from raft.app.schedules.schedule import Schedule

START_S = 7  # beside `late_s`, within which the record of a start is in time


async def start_run(schedule: "Schedule", value: "bytes | None", record: "Record") -> bool:
    """Store the record that starts or resumes a run. Returns False if another write came first."""
    keep(__name__)  # Otherwise `announce` would load a second copy after the write.
    view, timing = schedule.view, schedule.timing
    taking = (schedule.shared or schedule.job).taking
    run = Run(schedule, record, taking)  # type: ignore[arg-type]
    if MAY_RESUME and run.done_s:
        from raft.app.schedules.takeover import take_over

        await take_over(run)
    is_stored = await schedule.store_record(value, record)
    keep(__name__, False)
    if not is_stored:
        return False
    # The write may have waited for a leader, or the board may have stood still.
    if timing.age_s(record, view) - run.done_s > timing.late_s + START_S:
        run.report(END, "its start was recorded too late", "cut")
    view.run = run
    schedule.wake()
    return True


async def finish_run(schedule: "Schedule", run: "Run") -> None:
    """The run's function has ended, and so has this board's part in the record."""
    job = schedule.job
    if run.result == "cut":
        job.node.events("run_cut", name=schedule.name, number=run.number, reason=run.life.reason)
    if "stopped" in (run.result, schedule.record.result):  # Any writer may have recorded that.
        job.node.events("run_ended", name=schedule.name, number=run.number, result="stopped")
    await report(schedule, schedule.record)
    if run.error or job.rotates and run.result != "skipped":
        schedule.is_leading = False
    if not run.error and run.has_locks():
        job.forget_pause()
    if schedule.shared:
        schedule.shared.is_wanted = False
    schedule.view.run = None
    schedule.wake()


def announce(schedule: "Schedule", old: "Record", record: "Record") -> None:
    """Report by events what this board has changed in the record."""
    events = schedule.job.node.events
    is_own_stop = record.result == "stopped" and schedule.view.run  # `finish_run` reports it
    if old.result == "running" != record.result and not is_own_stop:
        events("run_ended", name=schedule.name, number=old.number, result=record.result)
    if record.missed > old.missed:
        events("run_missed", name=schedule.name, count=record.missed - old.missed)


async def report(schedule: "Schedule", record: "Record") -> None:
    """Bring the history up to that record. A new schedule thereby gets all of its keys."""
    keep(__name__)  # Other schedules share this code while the write is under way.
    run, schedule.reported = schedule.view.run, record.outcome()
    try:
        command = await _prepare(schedule, run if run and run.number == record.number else None)
        if command:
            await schedule.job.node.lock_session().command(command)
        if record.result == "new" and schedule.timing.ahead_s:
            from raft.app.schedules.holder import reserve_keys

            await reserve_keys(schedule.job)
    except (ClusterError, MemoryError) as e:
        # In a full store the runs go on without a history. During an outage none can start.
        if isinstance(e, ClusterError) and e.is_outage:
            schedule.reported = None
    keep(__name__, False)


def _prepare(schedule: "Schedule", run: "Run | None") -> "Awaitable[Buffer | None]":
    """An import in `report` would keep the recorder in the heap until the write is committed."""
    from raft.app.schedules.recorder import history_command

    return history_command(schedule, run)

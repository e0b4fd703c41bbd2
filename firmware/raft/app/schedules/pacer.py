"""One task waits for all of a board's schedules, since a task for each would take 700 bytes.

A step (schedule.py) runs in a task of its own, which ends with it. So a step that waits for the
cluster, or that fails and is tried again, delays no other schedule.
"""

from raft.app.locks.job import POLL_MS
from raft.wakeup import sleep_in

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.app.locks import JobNode

TASK_NAME = "node.schedules"  # See board/app/scale.py for the prefix.


async def pace(node: "JobNode", sleepers: list) -> None:
    """Start each step when it is due. A schedule wakes `sleepers` when it has changed that time."""
    while True:
        now_ms, pause_ms = node.events.uptime(), POLL_MS
        for job in node.known_jobs.values():  # type: ignore[union-attr]
            schedule = job.schedule
            if not schedule or schedule.step_at_ms is None:
                continue
            if schedule.step_at_ms <= now_ms:
                node.beside(TASK_NAME, schedule.step)
                schedule.step_at_ms = None
            else:
                pause_ms = min(pause_ms, schedule.step_at_ms - now_ms)
        await sleep_in(sleepers, pause_ms)

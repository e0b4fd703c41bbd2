"""Decides whether a run may still wait for a reading. Loaded only during such a wait.

After a start or an outage, a run waits for the app's readings until the first of these moments:

- Each reading has a value, or is known to fail (settings/reading.py). That is known if it had no
  value before the outage.
- The reading's `max_age_s` has passed, or MAX_WAIT_MS.
- An interrupted run has waited for half of the time until the next one.
- MARGIN_S more would cost a run, by `late_s` or because the next run comes too close.
"""

from raft.interpreter import MAY_USE_CLOCK
from raft.loader import keep

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.app.schedules.daily import Daily
    from raft.app.schedules.schedule import Schedule

MARGIN_S = 10  # to take a shared lock, and to record the start


def can_wait(schedule: "Schedule") -> bool:
    """Whether no deadline is near, of this schedule or of one that shares its lock."""
    keep(__name__)
    queue, margin_s = (schedule,), MARGIN_S
    if schedule.shared:
        lock = schedule.shared.job
        queue = lock.sharers
        margin_s += max([0] + [output.rest_ms for output in lock.outputs]) // 1000
    return not any([0 <= left_s <= margin_s for one in queue for left_s in _deadlines(one)])


def _waited_s(schedule: "Schedule") -> int:
    awaited = [one for one in schedule.job.node.readings if one.awaited_ms]
    return int(min([one.awaited_for_ms() for one in awaited]) // 1000)


def _deadlines(schedule: "Schedule") -> list:
    """The seconds until each moment at which a run would be lost; negative if that has passed."""
    record, view, timing = schedule.record, schedule.view, schedule.timing
    due_s = timing.due_in_ms(record, view) // 1000
    if record.result == "running":
        late_s = timing.late_s + record.booked_s - timing.age_s(record, view)
        if not (record.booked_s and (record.every_s or view.utc)):
            return []  # The run can't be resumed, or not before the time is known.
        # The wait takes at most half of the time until the next run, or the two would run together.
        halfway_s = max(0, due_s - _waited_s(schedule) + MARGIN_S)
        return [due_s, halfway_s, late_s]
    if due_s > 1:
        return []
    if MAY_USE_CLOCK and timing.IS_DAILY:
        daily: Daily = timing  # type: ignore[assignment]
        if not (view.utc and record.next_due):
            return []
        # Only its holder has the timetable. After half of the gap, rule 2 skips the next run.
        gap_s = daily.after(record.next_due) - record.next_due if daily.timetable else -2
        return [due_s + max(timing.late_s, MARGIN_S // 2), due_s + gap_s // 2, due_s + gap_s]
    return [(due_s - 2) % record.every_s] if record.every_s else []

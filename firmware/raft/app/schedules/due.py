"""The part of a daily schedule's decision that is needed only now and then: rules 1 and 2.

Each function takes the daily.Daily. The memory (ledger.py) is stored before the record, and notes a
result only once the stored record has it. So a failure between the two writes loses nothing.
"""

from raft.app.daytime.timetable import WEEK_S, local_time, next_time, offset_at
from raft.app.schedules.ledger import COUNTED, HANDLED, LAST, LAST_STAMP, VOID

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.app.schedules.daily import Daily
    from raft.app.schedules.ledger import Record
    from raft.app.schedules.view import View

MIN_LATE_S = 5  # Even a run that is on time starts a little late.
MAX_RESULTS = 20  # of single due times in one decision, which must not hold up the node
MAYBE_PAUSED = "it may have been due during a pause or stop"
TOO_SOON = "it would follow the last run too soon"


def remember(daily: "Daily", record: "Record", view: "View") -> None:
    """Bring the memory up to the record, and to a jump of the clock."""
    memory, count = record.memory, record.number + record.missed
    if memory[COUNTED] < count:
        due = _last_due(daily, record, view)
        memory[HANDLED] = due
        if record.board and record.result != "missed":
            memory[LAST] = due + _lateness_s(daily, record, view.utc - view.step_s - due)
            memory[LAST_STAMP] = view.stamp - max(0, view.utc - memory[LAST] - view.jump_s)
    memory[COUNTED] = count
    if view.jump_s and memory[LAST]:
        memory[LAST] = daily.last_start(memory, view, view.jump_s)


def _last_due(daily: "Daily", record: "Record", view: "View") -> int:
    """The last due time that has a result.

    A new record has none, and a request has replaced it if the memory missed that, as under an
    earlier version. The time before the announced one stands for it then.
    """
    now = view.utc
    if record.every_s:  # The app's former version had an interval.
        return now - (view.now_ms - view.started_ms) // 1000
    if not daily.timetable or record.is_scheduled() or daily.after(record.due - 1) == record.due:
        return record.due
    return _before(daily, daily.after(min(now, (record.next_due or now + 1) - 1)))


def _lateness_s(daily: "Daily", record: "Record", age_s: int) -> int:
    """How late the record's run has started at most, in whole minutes.

    The memory normally learns of a run within a second. If the run has come to its own end, no
    memory was kept, as in a full store, and the run's age says nothing about its start.
    """
    if record.result not in ("running", "cut", "stopped"):
        return 0
    return max(0, min(age_s, daily.late_s)) // 60 * 60


def unannounced(daily: "Daily", record: "Record", view: "View") -> int:
    """The memory's time to skip, if rule 2 has put it there and it has no result yet; or 0."""
    due: int = record.memory[VOID]
    is_open = record.memory[HANDLED] < due < record.next_due and daily.after(due - 1) == due
    return due if is_open and daily.is_too_soon(due, record.memory, view) else 0


def skip_early(record: "Record", due: int) -> None:
    """Give its result to a time before the announced one."""
    record.pass_over("skipped", 1)
    record.due, record.remark = due, TOO_SOON


def moved(daily: "Daily", record: "Record") -> int:
    """An edit has removed the announced time. Its day's nearest without a result stands for it."""
    due, zone = record.next_due, daily.zone
    later, day = daily.after(due), local_time(zone, due)[2]
    earlier = _before(daily, later)
    if local_time(zone, earlier)[2] != day or earlier <= record.memory[HANDLED]:
        return later
    return later if local_time(zone, later)[2] == day and later - due < due - earlier else earlier


def settle_due(daily: "Daily", record: "Record", view: "View", refusal: str) -> bool:
    """Give a result to each due time that can't run. Returns whether the latest one can."""
    number = record.number
    _pass_weeks(daily, record, view.utc, refusal or "missed")
    for _ in range(MAX_RESULTS):
        result = refusal or _obstacle(daily, record, view)
        if record.number != number and result != record.result:
            break  # The history has to get the result so far first.
        if not result:
            return True
        record.pass_over(result, _advance(daily, record))
        if record.next_due > view.utc:
            break
    return False


def _obstacle(daily: "Daily", record: "Record", view: "View") -> str:
    """The result of the announced time, if that can't run."""
    due = record.next_due
    if due <= record.memory[VOID]:
        record.remark = MAYBE_PAUSED
        return "skipped"
    if daily.after(due) <= view.utc or view.utc - due > max(daily.late_s, MIN_LATE_S):
        return "missed"
    if daily.is_too_soon(due, record.memory, view):
        record.remark = TOO_SOON
        return "skipped"
    return ""


def note_run(daily: "Daily", record: "Record", view: "View", is_due: bool) -> None:
    if is_due:
        record.missed += _advance(daily, record) - 1
    else:  # The memory passes over a run on request.
        record.note_request(view.utc)
        record.memory[COUNTED] = record.number + record.missed


def _advance(daily: "Daily", record: "Record") -> int:
    """Announce the next time. Returns how many were due at once: summer time can merge two."""
    due, (times, days) = record.next_due, daily.timetable
    record.due, record.next_due = due, daily.after(due)
    return sum([next_time(([time], days), daily.zone, due - 1) == due for time in times])


def _pass_weeks(daily: "Daily", record: "Record", now: int, result: str) -> None:
    """A clock can jump by years, so all weeks but the last are counted at once."""
    due, (times, days) = record.next_due, daily.timetable
    weeks = (now - due) // WEEK_S - 1
    if weeks > 0:
        record.pass_over(result, weeks * len(times) * bin(days).count("1"))
        later = due + weeks * WEEK_S
        shift = offset_at(daily.zone, due // 60) - offset_at(daily.zone, later // 60)
        record.next_due = daily.after(later + 60 * shift - 1)


def _before(daily: "Daily", due: int) -> int:
    """The time of the timetable before that one, by bisection."""
    low, high = due - 2 * WEEK_S, due - 1
    while high - low > 1:
        middle = (low + high) // 2
        low, high = (middle, high) if daily.after(middle) < due else (low, middle)
    return high

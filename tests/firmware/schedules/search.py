"""Searches all orders of events for a decision that breaks a rule (design/architecture.md).

    python -m tests.firmware.schedules.search TICKS DISTURBANCES

Two boards run the shipped `decide`, `View` and commands on one store. The judge keeps its own
account in true time. Decisions and the end of a run may come at any point, and cost nothing.
"""

import sys
from collections import Counter, namedtuple
from functools import cache
from types import SimpleNamespace

from raft.app.job_control import control
from raft.app.locks.hold_format import APP_S, FOR_EVER_S, NO_HOLDS, OWNER_S, STOP
from raft.app.schedules.daily import Daily
from raft.app.schedules.decision import START, WAIT, decide, is_own
from raft.app.schedules.due import TOO_SOON
from raft.app.schedules.interval import Interval
from raft.app.schedules.ledger import NO_MEMORY, Record
from raft.app.schedules.view import View

HOUR, DAY = 3600, 86400
MIDNIGHT = 20833 * DAY
TICK_S, LATE_S, AHEAD_S, EPOCH = 6 * HOUR, 7 * HOUR, 10, 7
DAILY = (6,), (12,), (6, 12)  # the settings, in hours
INTERVALS = 6, 18
LIFE = SimpleNamespace(wanted_s=20)
JUMPS_S = -DAY, -TICK_S, TICK_S, DAY

WORLD = {
    # The store, and the boards. `run` is the holder's (number, result), or None.
    "value": None, "memory": NO_MEMORY, "holds": NO_HOLDS, "setting": None, "views": ((), ()),
    "holder": 0, "run": None, "is_ready": True,
    # True time, the part of it that the cluster has counted, and the error of the time of day
    "now": 0, "stamp": 0, "error": 0, "knows_time": True,
    # The judge's account: due times without a result (None until a holder has seen a change), the
    # last scheduled run, the last stop, and whether the owner has paused or anything was changed
    "owed": None, "last": None, "stopped": None, "is_paused": False, "was_changed": False,
    "has_new_jump": False, "announced": None, "disturbances": 0,
}  # fmt: skip
World = namedtuple("World", WORLD, defaults=WORLD.values())


def utc(world):
    return MIDNIGHT + world.now + world.error


def is_daily(world):
    return isinstance(world.setting, tuple)


def due_times(world, after, until):
    return [t for t in range(after + HOUR, until + 1, HOUR) if t % DAY // HOUR in world.setting]


@cache
def timing_of(setting):
    if isinstance(setting, tuple):
        timing = Daily(LATE_S, AHEAD_S, None)
        timing.configure(([f"{hour}:00" for hour in setting], None))
        timing.after = cache(timing.after)
    else:
        timing = Interval(LATE_S, AHEAD_S)
        timing.configure(setting * HOUR)
    return timing


def view_of(fields, board):
    view = View(1 + board)
    vars(view).update(fields)
    return view


@cache
def after_reading(fields, board, value, now, time, error):
    view = view_of(fields, board)
    view.observe(Record(value), 1000 * now)
    view.observe_clock(time, error)
    return tuple(sorted(vars(view).items()))


def observed(world):
    """Both boards read the store and their clocks."""
    facts = world.value, world.now, utc(world) * world.knows_time, world.error
    views = tuple(after_reading(world.views[board], board, *facts) for board in (0, 1))
    return world._replace(views=views)


def decided(world, seen):
    """Returns the world after the holder's decision, and that after only its first write."""
    record, view = Record(world.value), view_of(world.views[world.holder], world.holder)
    record.memory = list(world.memory)
    view.epoch, view.stamp, view.is_stopped = EPOCH, world.stamp, world.holds[STOP]
    view.paused_s = max(world.holds[OWNER_S], world.holds[APP_S])
    view.is_ready = world.is_ready and not world.run
    if world.run:
        number, result = world.run
        view.run = SimpleNamespace(number=number, result=result, life=LIFE, is_overdue=False)
    action = decide(record, view, timing_of(world.setting))
    half = world._replace(memory=tuple(record.memory))
    new = half._replace(value=record.encoded(), run=world.run if is_own(record, view) else None)
    if action == START:
        new = new._replace(run=(record.number, ""))
    if new.value == world.value and not world.run:
        new = new._replace(holds=(*new.holds[:STOP], 0, 0))
    kept, views = view_of(world.views[world.holder], world.holder), [*world.views]
    kept.note_stored()
    views[world.holder] = tuple(sorted(vars(kept).items()))
    seen["too soon" if record.remark else "waiting" if action == WAIT else record.result] += 1
    return judged(world, new._replace(views=tuple(views)), record, action), half


def judged(before, world, record, action):
    old = Record(before.value)
    is_new = action == START and record.number > old.number
    is_scheduled = is_new and not old.is_requested
    if action == START:
        assert not before.run and before.is_ready, "a run starts beside another"
        assert not world.is_paused, "rule 6: a run starts in the owner's pause"
        if not is_new:
            assert old.result == "running", "rule 1: a run starts twice"
            assert record.booked_s == old.booked_s + AHEAD_S, "rule 3: progress is lost"
    if is_new:
        assert old.result != "running", "rule 1: a run gets no result"
    if is_scheduled:
        world = started(world, record)
    if record.result == "done" != old.result:
        assert before.run == (record.number, "done"), "rule 4: done, though its function isn't"
    if record.remark == TOO_SOON and action != START:
        was_late = world.now - (utc(world) - record.due) <= (world.last or 0) + LATE_S
        assert world.was_changed or was_late, "rule 2: a run is skipped without a reason"
        assert record.due != world.announced, "an announced run is skipped"
    if world.is_paused or before.holds[STOP]:
        assert record.result != "running" and action != WAIT, "rule 6: a run outlasts a stop"
    results = record.number + record.missed - old.number - old.missed - (is_new > is_scheduled)
    if old.is_requested and not (record.is_requested or is_new):
        assert results >= 1, "rule 1: a request gets no result"
        return world._replace(owed=None) if results > 1 else world
    assert not is_new or record.number == old.number + 1, "rule 1: a start hides a result"
    if not (world.knows_time and is_daily(world)):
        return world
    owed = None if world.owed is None else world.owed - results
    assert (owed or 0) >= 0, "rule 1: a due time gets two results"
    if record.result != "running" != old.result and action != WAIT and not record.remark:
        assert not owed, "rule 1: a due time gets no result"
        owed = 0
        world = world._replace(announced=None if results else record.next_due)
    return world._replace(owed=owed, has_new_jump=False)


def started(world, record):
    """Judge the start of a scheduled run."""
    due, least_s = world.now, 0 if is_daily(world) else world.setting * HOUR
    if is_daily(world):
        late_s = utc(world) - record.due
        assert 0 <= late_s <= LATE_S and due_times(world, record.due - HOUR, record.due)
        due -= late_s
        least_s = (record.due - due_times(world, record.due - 2 * DAY, record.due - 1)[-1]) // 2
        assert world.stopped is None or due > world.stopped, "rule 6: a stopped run starts"
    assert world.last is None or world.now - world.last >= least_s, "rule 2: a run comes too soon"
    return world._replace(last=world.now)


def clock_moved(world, **changes):
    new = world._replace(**changes)
    if world.owed is None or utc(new) < utc(world):
        return new._replace(owed=None)
    return new._replace(owed=world.owed + len(due_times(world, utc(world), utc(new))))


def taken_over(world):
    return world._replace(holder=1 - world.holder, run=None)


def ordered(world, pause_s, is_owner):
    holds, record = list(world.holds), Record(world.value)
    control.order_holds(holds, pause_s, is_owner)
    was_requested, number = record.is_requested, record.number
    control.order_record(record, holds, pause_s)
    assert was_requested == record.is_requested + record.number - number, (
        "rule 1: a request is lost"
    )
    if pause_s is None and world.owed is not None:
        world = world._replace(stopped=world.now)
    if is_owner and pause_s is not None:
        world = world._replace(is_paused=bool(pause_s))
    return world._replace(holds=(1, 0, *holds[2:-1], 0), value=record.encoded())


def disturbances(world, half):
    yield "takeover", taken_over(world)
    yield "takeover between two writes", taken_over(half)
    yield "the outputs are busy", world._replace(is_ready=False)
    # No board can tell a jump that none has recorded from the time of an outage.
    last = None if world.has_new_jump else world.last
    off = world._replace(views=((), ()), run=None, knows_time=not is_daily(world), last=last)
    if world.error < 0:  # Only the cluster's time dates the last run then, and it stands still.
        off = off._replace(announced=None)
    yield "outage", clock_moved(off, now=world.now + TICK_S)
    changed = world._replace(was_changed=True, stopped=None, announced=None)
    for setting in DAILY if is_daily(world) else INTERVALS:
        if setting != world.setting:
            yield f"edit to {setting}", changed._replace(setting=setting, owed=None)
    for step_s in JUMPS_S if is_daily(world) and world.knows_time else ():
        yield f"jump {step_s}", clock_moved(changed, error=world.error + step_s, has_new_jump=True)
    yield "stop", ordered(world, None, True)
    yield "pause or unpause", ordered(world, 0 if world.is_paused else FOR_EVER_S, True)
    if world.is_paused:
        yield "the app unpauses", ordered(world, 0, False)
        yield "the app pauses", ordered(world, 60, False)
    record = Record(world.value)
    if record.result != "running" and not record.paused_s:
        control.request_run(record)
        yield "request", world._replace(value=record.encoded())


def successors(world, ticks, most, seen):
    whole, half = decided(world, seen)
    yield "decision", whole
    if world.value is None:
        return
    if world.run:
        yield "the run ends", world._replace(run=(world.run[0], "done"))
    yield "the time is known", world._replace(knows_time=True)
    yield "the outputs are free", world._replace(is_ready=True)
    if world.stamp < ticks * TICK_S:
        yield "tick", clock_moved(world, now=world.now + TICK_S, stamp=world.stamp + TICK_S)
    for name, new in disturbances(world, half) if world.disturbances < most else ():
        yield name, new._replace(disturbances=world.disturbances + 1)


def search(setting, ticks, most):
    """Returns the number of states, and how often each outcome was seen."""
    queue, seen = [observed(World(setting=setting))], Counter()
    paths = {queue[0]: None}
    for world in queue:
        try:
            for name, new in successors(world, ticks, most, seen):
                if new != world and (new := observed(new)) not in paths:
                    paths[new] = name, world
                    queue.append(new)
        except AssertionError as e:
            events, at = [], world
            while paths[at]:
                name, at = paths[at]
                events.insert(0, name)
            raise AssertionError(f"{e}, at the decision after: {', '.join(events)}") from e
    return len(paths), seen


if __name__ == "__main__":
    for first in DAILY[0], DAILY[2], INTERVALS[0]:
        print(first, *search(first, *map(int, sys.argv[1:])), flush=True)

"""Checks a schedule: no run starts twice or lasts too long, and each is done, cut or missed."""

from contextlib import contextmanager
from dataclasses import dataclass, field

from host_tools.client.reports import schedules
from host_tools.simulation import pins
from host_tools.simulation.timeline import START_UTC

KEY, VALVE = b"_jobs/water", 27
TIMES = 24  # of day, the most that a schedule can have
LATE_MS = 350  # by which a task may wake late: an erase, or an import
CLOCK_ERROR_S = 4  # beside drift


@dataclass(frozen=True)
class Timing:
    is_daily: bool
    period_s: int
    run_s: int
    resume: bool

    def settings(self):
        """For the app. The simulation starts at midnight."""
        times = [divmod(self.period_s * n + 6, 60) for n in range(TIMES)]
        at = [f"0:{minute:02}:{second:02}" for minute, second in times]
        when = {"at": at} if self.is_daily else {"every_s": self.period_s}
        return {"schedule": when | {"resume": self.resume}, "run_s": self.run_s}

    @property
    def last_ms(self):
        """Until then runs are due."""
        return 1000 * self.period_s * (TIMES - 1) if self.is_daily else 1 << 30


@dataclass
class _Run:
    """calls: of its function, as (board, start in ms, seconds to skip)."""

    recorded_at: int
    calls: list = field(default_factory=list)
    has_returned: bool = False
    result: str = schedules.RUNNING


class Runs:
    """skew: the greatest error of a board's rate. done_at: when a run was last recorded as done."""

    def __init__(self, simulation, timing, skew, fail, count):
        self.done_at = 0
        self.holdups = []  # (id, from, to) in ms: the board couldn't switch its valve off
        self._simulation = simulation
        self._timing = timing
        self._skew = skew
        self._fail = fail
        self._count = count
        self._runs, self._by_number, self._dues = [], {}, set()
        self._last_start = None

    def forget(self):
        """On erased boards, an interval's first run starts at once."""
        self._last_start = None

    def recorded(self, before, value, now):
        """The schedule's record has changed from one value to the other."""
        old, new = schedules.record(before), schedules.record(value)
        is_start = new.result == schedules.RUNNING and not (old and old.number == new.number)
        if is_start:
            self._start(new, now)
        is_imported = old and not old.number and new.number and not is_start
        if not old or is_imported:
            return
        has_ended = old.result == schedules.RUNNING and (is_start or new.result != old.result)
        is_done = has_ended and new.result == schedules.DONE
        if new.cuts - old.cuts != has_ended - is_done:
            self._fail(f"run {old.number} is neither done nor cut: {before}, then {value}")
        if has_ended:
            self._by_number[old.number].result = result = "done" if is_done else "cut"
            self._count(f"runs {result}")
            self.done_at = now if is_done else self.done_at
        missed = new.missed - old.missed
        self._count("runs missed", missed)
        if 0 < old.next_due < new.next_due < START_UTC + 86400 and old.due:
            if new.next_due - old.next_due != self._timing.period_s * (is_start + missed):
                self._fail(f"a run is neither started nor missed: {before}, then {value}")

    def _start(self, record, now):
        timing, self._by_number[record.number] = self._timing, _Run(now)
        self._runs.append(self._by_number[record.number])
        self._count("runs started")
        if timing.is_daily:
            if record.due in self._dues:
                self._fail(f"the run of second {record.due - START_UTC} starts twice")
            if record.due - START_UTC > now / 1000 * (1 + self._skew) + CLOCK_ERROR_S:
                self._fail(f"the run of second {record.due - START_UTC} starts early")
            self._dues.add(record.due)
        elif self._last_start:
            if (now - self._last_start + LATE_MS) * (1 + self._skew) < 1000 * timing.period_s:
                self._fail(f"a run starts twice within {now - self._last_start} ms")
        self._last_start = now

    @contextmanager
    def calling(self, board, given):
        """Around the app's function. given: what that gets."""
        run = self._by_number.get(given.number)
        if not run:
            self._fail(f"run {given.number} starts before it is recorded")
            run = _Run(0)
        if run.calls and not (given.done_s and self._timing.resume):
            self._fail(f"run {given.number} starts twice")
        self._count("runs resumed", bool(given.done_s))
        run.calls.append((board.id, board.boot.loop.now(), given.done_s))
        yield
        run.has_returned = True

    def check_valve(self):
        boards, now = self._simulation.boards, self._simulation.now
        periods = pins.periods({id: boards[id].pins for id in boards}, VALVE, 1)
        if overlap := pins.first_overlap([period for period in periods if period.start <= now]):
            self._fail(f"two valves are open: {overlap}")
        asked_ms = 1000 * self._timing.run_s
        for run in self._runs:
            own = [
                period
                for period in periods
                # A resumed run lets other tasks have a turn before its valve opens.
                if any(
                    id == period.board and 0 <= period.start - at <= LATE_MS
                    for id, at, _ in run.calls
                )
            ]
            periods = [period for period in periods if period not in own]
            open_ms = sum(min(period.end, now) - period.start for period in own)
            held_ms = sum(self._held_up_ms(period) for period in own)
            if (open_ms - held_ms - LATE_MS) * (1 - self._skew) > asked_ms:
                self._fail(f"the run of {run.recorded_at} ms is on for too long: {own}")
            skipped_ms = 1000 * max((call[2] for call in run.calls), default=0)
            is_whole = (open_ms + LATE_MS) * (1 + self._skew) >= asked_ms - skipped_ms
            if run.result == schedules.DONE and not (run.has_returned and is_whole):
                self._fail(f"the run of {run.recorded_at} ms counts as done: {own}")
        if periods:
            self._fail(f"the valve is open outside a run: {periods[0]}")

    def _held_up_ms(self, period):
        return sum(
            end - start
            for id, start, end in self.holdups
            if id == period.board and start <= period.end <= end + LATE_MS
        )

"""Finds runs of a schedule that were doubled or lost, and bad settings, during one seed."""

import math

from host_tools.raftlib import timetable
from host_tools.testing.clocks import clock_of
from host_tools.testing.findings import DOUBLED, LOST, SETTING
from host_tools.testing.journal import printable
from host_tools.testing.observer import Observer
from host_tools.testing.runs import CUT, DONE, RUNNING, Call, Scheduled

LATE_S = 45  # beside its lock's ttl_s and its pause, for which a run that is due may wait


class RunChecks:
    def __init__(self, observer: Observer, schedule: Scheduled) -> None:
        self._observer = observer
        self._schedule = schedule
        self._name = printable(schedule.name)
        self._checked = 0  # calls
        self._first: Call | None = None  # of the latest run
        self._due_s = math.inf  # of the next run: in UTC, or for an interval by `now_s`
        self._plan: object = None  # for which `_due_s` holds
        self._boards: object = None
        self._waiting_since = 0.0

    def check(self, able: set[int]) -> None:
        """Call once a second. able: the ids of the boards that can reach a majority."""
        schedule = self._schedule
        for index in range(self._checked, len(schedule.calls)):
            self._check_call(schedule.calls[index], schedule.calls[index - 1] if index else None)
        self._checked = len(schedule.calls)
        self._check_record()
        self._check_due(able)

    def add_warnings(self, has_faults: bool) -> None:
        """Call at the end of the seed."""
        schedule, name = self._schedule, self._name
        for text in sorted(schedule.warnings):
            self._warn(f"{name}: {text}")
        if has_faults:
            return
        ended = [call for call in schedule.calls if call.is_over]
        if not ended and not schedule.is_paused():
            self._warn(f"no run of {name} came to its end: let it return, or raise --minutes")
        if schedule.missed:
            self._warn(f"{name} misses runs without any fault: they last too long, or fail")
        for call in ended:
            if call.run.result == CUT and (reason := printable(call.argument.life.reason)):
                self._warn(f"runs of {name} are cut without any fault: {reason}")
        for call in (call for call in ended if call.argument.life.ahead_s):
            unrecorded_s = call.run.seconds - call.argument.life.slept_ms / 1000
            if unrecorded_s > schedule.ttl_s:
                self._warn(f"{name} can resume only the time that it spends in run.sleep()")

    def _check_call(self, call: Call, previous: Call | None) -> None:
        first, ttl_s = self._first, self._schedule.ttl_s
        start = f"board {call.board} starts run {call.run.number} of {self._name}"
        if previous and previous.run is call.run and call.argument.done_s:
            repeated_s = previous.argument.life.slept_ms / 1000 - call.argument.done_s
            if repeated_s > ttl_s:  # a board that stalls oversleeps, with its outputs off
                self._report(DOUBLED, f"{start} again, and repeats {repeated_s:.0f} s of it")
            return
        self._first = call
        if not first:
            return
        gap_s, due = call.start_s - first.start_s, call.record.due
        if call.argument.number <= first.argument.number:
            self._report(DOUBLED, f"{start} a second time")
        elif call.is_requested:
            return
        elif self._schedule.is_daily and due == first.record.due:
            self._report(DOUBLED, f"{start} for the same time as the run before")
        elif gap_s < call.record.every_s - ttl_s and not first.argument.done_s:
            self._report(DOUBLED, f"{start} only {gap_s:.0f} s after the run before")

    def _check_record(self) -> None:
        schedule, name = self._schedule, self._name
        record, holder = schedule.record, schedule.holder()
        if record.problem == "setting" and holder and schedule.job(holder).reason:
            reason = printable(schedule.job(holder).reason)
            self._report(SETTING, f"{name} runs nothing, because of a bad setting: {reason}")
        run = schedule.runs.get(record.number)
        if run and record.result == DONE != run.result:
            self._report(LOST, f"run {run.number} of {name} didn't finish, but is recorded as done")
        if schedule.is_running() and not schedule.is_daily:
            call = schedule.calls[-1]
            if schedule.now_s() - call.start_s > 2 * call.record.every_s + LATE_S:
                text = "lasts for over two intervals, so later runs are lost: it must return sooner"
                self._report(LOST, f"run {call.run.number} of {name} {text}")

    def _check_due(self, able: set[int]) -> None:
        """A run that the record has announced must start, or be counted as missed."""
        schedule, record = self._schedule, self._schedule.record
        pauses = {b: schedule.job(b).pause_s for b in schedule.instances() if b.board.id in able}
        has_changed, self._boards = pauses != self._boards, pauses
        now_s = (
            self._follow_timetable() if schedule.is_daily else self._follow_interval(has_changed)
        )
        is_due = now_s >= self._due_s or record.result == RUNNING
        is_excused = has_changed or not pauses or record.problem or schedule.is_running()
        simulated_s = schedule.now_s() - schedule.jumped_s
        if is_excused or schedule.is_resting() or not is_due:
            self._waiting_since = simulated_s
        elif simulated_s - self._waiting_since > LATE_S + schedule.ttl_s + min(pauses.values()):
            self._report_due()

    def _follow_interval(self, have_boards_changed: bool) -> float:
        """Return the time. A board that was away counts from the last record that it sees."""
        record, now_s = self._schedule.record, self._schedule.now_s()
        plan = record.number, record.every_s
        if plan != self._plan or have_boards_changed:
            self._plan, self._due_s = plan, now_s + record.wait_s
            self._waiting_since = now_s - self._schedule.jumped_s
        return now_s

    def _follow_timetable(self) -> float:
        """Return the boards' time, or 0 if none knows it."""
        schedule, record, holder = self._schedule, self._schedule.record, self._schedule.holder()
        now_s: int = max(
            (c.utc_ms // 1000 for c in map(clock_of, schedule.instances()) if c and c.set_at),
            default=0,
        )
        if holder and (times := getattr(schedule.instances()[holder].timing, "timetable", None)):
            plan = record.number + record.missed, times
            due_s, zone = record.next_due, clock_of(holder).zone
            if plan != self._plan or not due_s:
                self._plan, self._due_s = plan, math.inf
            elif self._due_s <= now_s and self._due_s < due_s:
                self._report_due()
            elif timetable.next_time(times, zone, due_s - 1) == due_s:  # not of a former setting
                self._due_s = due_s
        return now_s

    def _report_due(self) -> None:
        text = "was due, but no board has started it or recorded it as missed"
        self._report(LOST, f"a run of {self._name} {text}")

    def _report(self, type: str, message: str) -> None:
        subject = "times" if type == SETTING else f"{type} run"
        self._observer.report_now(type, f"{subject} of {self._name}", message)

    def _warn(self, text: str) -> None:
        self._observer.warn(text, text)

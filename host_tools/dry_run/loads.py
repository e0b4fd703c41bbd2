"""Follows how an app's jobs switch their outputs, and finds what a takeover or a limit cuts."""

import ast
import asyncio
import math
import sys
from collections import Counter
from dataclasses import dataclass, field
from functools import partial, wraps
from typing import Any, NamedTuple

from host_tools.dry_run.app_code import Place, callers, path_of
from host_tools.dry_run.findings import Findings
from host_tools.simulation.boot import Boot
from host_tools.testing.takeovers import watch_steps
from host_tools.toolchain.analysis.expressions import last_name

MAX_ROUNDS = 130  # of a loop in a run, which may be waiting for an input that never changes here
SLEEPS = "sleep", "sleep_ms"
# With these, an app may end a sleep early, or switch the output off during it.
INTERRUPTING = {"cancel", "irq", "on_change", "task", "Timer", "wait_for", "wait_for_ms"}
OUTSIDE = "a takeover cuts a run that waits here with an output on: wait with run.sleep()"
TOO_LONG = (
    "pin {pin} stays on for at least {on_s:g} s with the settings' defaults, so max_on_s={limit:g} "
    "cuts the job: raise the limit, or shorten the time"
)
REPEATED = (
    "pin {pin} stays on for {on_s:g} s, which a takeover repeats, and max_on_s={limit:g} counts "
    "both: raise it above {twice_s:g}, or use a schedule with resume=True"
)


class _Output(NamedTuple):
    guarded: Any  # the firmware's
    safe_level: int
    max_on_s: float


@dataclass
class _Period:
    """An output is on. Only the sleeps of the task that has switched it on count as its time."""

    place: Place
    task: object
    is_in_run: bool
    is_by_on: bool  # If not, `value()` may follow an input.
    on_s: float = 0
    fixed_s: float = 0  # of that, what no input changes
    sleeps: set[Place] = field(default_factory=set)
    is_timed: bool = True  # False once an input has changed, which may be what ends it


class Loads:
    def __init__(self, boot: Boot, findings: Findings) -> None:
        self.switched: dict[int, bool] = {}  # see `Recording`
        self.rounds = Counter[object]()  # how often the app has slept, by the calls that led there
        self._boot, self._clock, self._findings = boot, boot.app_clock, findings
        self._code = findings._code
        self._outputs: dict[int, _Output] = {}
        self._periods: dict[int, _Period] = {}
        self._usual: set[Place] = set()  # the lines whose periods were timed with middling inputs
        self._runs: dict[object, Any] = {}  # by task
        self._outside_ms = Counter[object]()  # by task: its sleeps since its run's last step
        self._clock.on_sleep = self._note_sleep
        boot.board.pins.on_drive = self._note_level

    def note_new_inputs(self) -> None:
        self.rounds.clear()
        for period in self._periods.values():
            period.is_timed = False

    def watch_output(self, output: Any) -> None:
        """Its limits are lifted, since they count the node's time and not the app's."""
        level, max_on_s = self._boot.board.pins[output.number], output.max_on_ms / 1000
        self._outputs[output.number] = _Output(output, level, max_on_s or math.inf)
        output.max_on_ms = output.rest_ms = 0

    def watch_run(self, run: Any) -> None:
        """The firmware takes each step in no time. Its length passes on the app's clock."""
        firmware, sleep = self._boot.importer.module("raft.app.schedules.run"), run.sleep
        self._runs[asyncio.current_task()] = run
        rounds = Counter[object]()

        @wraps(sleep)
        async def skippable(seconds: float, repeat: bool | None = None) -> None:
            seconds, stack = firmware.milliseconds(seconds) / 1000, tuple(callers())
            rounds[stack] += 1
            if rounds[stack] > MAX_ROUNDS:
                self.note_new_inputs()
                run.skip("a dry run doesn't wait for an input")
            await sleep(0, repeat)
            self._outside_ms.clear()
            self._count(seconds)
            await self._clock.wait(seconds, run)

        def warn(text: str) -> None:
            if place := next(callers(), None):
                self._findings.add_warning(place, text)

        run.sleep = skippable
        if run.life.ahead_s:
            watch_steps(run, run.taking.ttl_s, warn)

    def _note_level(self, pin: int, level: int | None) -> None:
        if not (output := self._outputs.get(pin)):
            return
        if method := _called_by_app():
            self.switched[pin] = self.switched.get(pin) or method in ("on", "off")
        if level == output.safe_level:
            period = self._periods.pop(pin, None)
            if period and period.is_timed and period.task is asyncio.current_task():
                self._check(pin, period)
        elif place := next(callers(), None):
            is_in_run = bool(output.guarded.job.schedule or output.guarded.job.sharers)
            period = _Period(place, asyncio.current_task(), is_in_run, method == "on")
            self._periods.setdefault(pin, period)

    def _note_sleep(self, seconds: float) -> object:
        task, stack = asyncio.current_task(), tuple(callers())
        self.rounds[stack] += 1
        self._count(seconds)
        if (run := self._runs.get(task)) and run.life.ahead_s and run.job.owned() and stack:
            self._outside_ms[task] += math.ceil(1000 * seconds)
            if self._outside_ms[task] > 1000 * run.taking.ttl_s:
                self._findings.add_warning(stack[0], OUTSIDE)
        return stack

    def _count(self, seconds: float) -> None:
        for period in self._periods.values():
            if period.task is asyncio.current_task():
                period.on_s += seconds
                stack = [*callers()]
                if stack and self._is_fixed_sleep(stack[0]):
                    is_sure = stack[0] not in period.sleeps or all(
                        map(self._has_fixed_rounds, stack)
                    )
                    period.fixed_s += seconds * is_sure
                    period.sleeps.add(stack[0])

    def _has_fixed_rounds(self, place: Place) -> bool:
        """Whether no input decides how often the loops around that line go round."""
        for loop in self._code.around(place):
            if isinstance(loop, ast.While) and not isinstance(loop.test, ast.Constant):
                return False
            if isinstance(loop, ast.While | ast.For):
                if any(isinstance(one, ast.If | ast.Try) for one in ast.walk(loop)):
                    return False
            if isinstance(loop, ast.For) and last_name(getattr(loop.iter, "func", loop)) == "range":
                is_fixed = partial(self._findings.certainty.is_fixed, place.path)
                if not all(is_fixed(one, True) for one in getattr(loop.iter, "args", ())):
                    return False
        return True

    def _is_fixed_sleep(self, place: Place) -> bool:
        """Whether the sources and the settings' defaults settle the length of the sleep there."""
        if not (around := self._code.around(place)):
            return False
        calls = [node for node in ast.walk(around[-1]) if isinstance(node, ast.Call) and node.args]
        lengths = [call.args[0] for call in calls if last_name(call.func) in SLEEPS]
        return len(lengths) == 1 and self._findings.certainty.is_fixed(place.path, lengths[0], True)

    def _check(self, pin: int, period: _Period) -> None:
        on_s, limit = round(period.on_s, 1), self._outputs[pin].max_on_s
        is_repeated = not period.is_in_run and 2 * on_s > limit
        if self._findings.reports_doubts:
            self._usual.add(period.place)
        # Extreme inputs may rightly reach the limit, unless only they lead to this line.
        is_usual = self._findings.reports_doubts or period.place not in self._usual
        if on_s >= limit and is_usual or on_s < limit and is_repeated:
            text = TOO_LONG if on_s >= limit else REPEATED
            text = text.format(pin=pin, on_s=on_s, limit=limit, twice_s=2 * on_s)
            is_own = period.place.path in self._code.own
            is_certain = period.fixed_s >= limit and not INTERRUPTING & self._code.mentioned
            if is_certain and period.is_by_on and self._findings.reports_doubts and is_own:
                self._findings.add_mistake(period.place, text)
            else:
                self._findings.add_warning(period.place, text, ("max_on_s", period.place))


def _called_by_app() -> str:
    """The name of the function through which the app's innermost line has led here, if any."""
    frame = sys._getframe(1)
    while frame.f_back and not path_of(frame.f_back):
        frame = frame.f_back
    return frame.f_code.co_name if frame.f_back else ""

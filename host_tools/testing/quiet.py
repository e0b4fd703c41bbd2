"""Jumps over quiet stretches, in which the apps go on running while their nodes stand still.

Nearly all of a simulation's work is the traffic between nodes. During a jump each of the apps'
sleeps still ends in its turn, and the date, the schedules and the outputs' limits move along.
Whenever a node may have work to do, the time is simulated in full.
"""

import math
from collections.abc import Iterator
from typing import Any

from host_tools.simulation import Simulation
from host_tools.simulation.boot import Boot
from host_tools.testing.clocks import Clocks
from host_tools.testing.jumps import LEAD_S, Jumps
from host_tools.testing.observer import Observer
from host_tools.testing.runs import Runs
from host_tools.virtual.hardware import samples

MAX_JUMP_S = 600
SETTLE_S = 12  # between two jumps, in which each `measure` takes a sample
REQUEST_S = 1  # for a task that has turned to the cluster
RECOVERY_S = 120  # after a fault, in which locks and most keys with a time to live expire
MARGIN_MS = 2000  # A jump ends that long before an output reaches a limit.


class Quiet:
    def __init__(
        self, simulation: Simulation, clocks: Clocks, runs: Runs, jumps: Jumps, observer: Observer,
    ) -> None:  # fmt: skip
        self._simulation, self._clocks, self._runs, self._jumps = simulation, clocks, runs, jumps
        self._observer = observer
        self._faults: object = None  # as last seen
        self._recovered_ms = 0

    def pass_time(self, seconds: float) -> None:
        utc = self._simulation.timeline.utc
        end, wait_s = utc() + seconds, SETTLE_S
        self._jumps.reset()
        while (left_s := round(end - utc(), 3)) > 0:
            self._simulation.run(min(wait_s, left_s))
            self._note_faults()
            free_s = int(min(end - utc(), *self._bounds_s())) if self._is_quiet() else 0
            wait_s = self._jump(free_s) if free_s > 0 else REQUEST_S

    def _jump(self, seconds: int) -> int:
        """Jump by whole seconds until something happens. Returns the time to simulate next."""
        clocks, switches = [boot.app_clock for boot in self._boots()], self._switches()
        sleepers = [len(clock.sleeps) for clock in clocks]
        passed_ms, wait_s = 0, 0
        while passed_ms % 1000 or passed_ms < 1000 * seconds and not wait_s:
            ends = [one.end_ms - clock.now_ms() for clock in clocks for one in clock.sleeps]
            ms = max(1, math.ceil(min([1000 - passed_ms % 1000, *ends]) - 1e-6))
            passed_ms += ms
            if not passed_ms % 1000:
                self._pass_second()
            for clock in clocks:
                clock.skip(ms)
            self._simulation.run(0)
            if self._switches() != switches:
                wait_s = SETTLE_S
            elif [len(clock.sleeps) for clock in clocks] != sleepers or not self._can_go_on():
                wait_s = wait_s or REQUEST_S
        self._jumps.note_date()
        return wait_s or SETTLE_S

    def _pass_second(self) -> None:
        self._jumps.advance_all(1)
        for output in self._outputs():
            if output.limits and output.is_active:
                output.limits._switched_at -= 1000

    # When a jump is possible

    def _note_faults(self) -> None:
        boards = self._simulation.boards.values()
        faults = [
            (board.boot, board.is_in_range(), board.stalled_at, board.circuit.are_sensors_failing)
            for board in boards
        ], {*self._simulation.network.cuts}  # fmt: skip
        if faults != self._faults and self._simulation.now > 1000 * SETTLE_S:
            self._recovered_ms = self._simulation.now + 1000 * RECOVERY_S
        self._faults = faults

    def _is_quiet(self) -> bool:
        self._runs.update()
        boards, jobs = self._simulation.boards.values(), self._observer.jobs
        lasting = [jobs[name] for name in jobs.keys() - self._runs.schedules.keys()]
        return (
            self._simulation.now >= self._recovered_ms
            and self._clocks.can_advance()
            and all(board.node for board in boards if board.is_on)
            and all(job.running or job.returned for job in lasting)
            and not any(map(_has_timer, self._boots()))
            and self._can_go_on()
        )

    def _can_go_on(self) -> bool:
        boots, now = self._boots(), self._simulation.now
        readings = [one for boot in boots for one in getattr(boot.node, "readings", ())]
        is_waiting = any(boot.app_clock.timeouts or boot.loop.now() > now for boot in boots)
        return not is_waiting and all(_is_shared(one, readings) for one in readings)

    def _bounds_s(self) -> Iterator[float]:
        yield MAX_JUMP_S
        for schedule in self._runs.schedules.values():
            yield (self._jumps.wait_s(schedule) or 0) - LEAD_S
        for boot in self._boots():
            time = boot.importer.module("time")
            for output in filter(lambda one: one.limits and one.taking, _outputs_of(boot)):
                passed_ms = time.ticks_diff(time.ticks_ms(), output.limits._switched_at)
                if output.is_active and output.max_on_ms:
                    yield (output.max_on_ms - output.limits._on_ms() - MARGIN_MS) / 1000
                elif output.is_resting() and not _awaits_interlock(output):
                    yield (output.rest_ms - passed_ms - MARGIN_MS) / 1000

    def _boots(self) -> list[Boot]:
        return [board.boot for board in self._simulation.boards.values() if board.boot]

    def _outputs(self) -> list[Any]:
        return [output for boot in self._boots() for output in _outputs_of(boot)]

    def _switches(self) -> list[bool]:
        return [output.is_active for output in self._outputs()]


def _outputs_of(boot: Boot) -> list[Any]:
    jobs = getattr(boot.node, "known_jobs", None) or {}
    return [output for job in jobs.values() for output in job.outputs]


def _awaits_interlock(output: Any) -> bool:
    """Whether another output of its group is on, so that its rest has no end yet."""
    return any(other.is_active for other in getattr(output.limits, "others", ()))


def _has_timer(boot: Boot) -> bool:
    """Whether the app has a hardware timer. The guard of the outputs has one too."""
    return len(boot.chip.alarms.keys() - {samples.KEY}) > bool(_outputs_of(boot))


def _is_shared(reading: Any, everywhere: list[Any]) -> bool:
    """Whether that board's value of a reading is what its sensor measures now, or none does."""
    current = [
        one
        for one in everywhere
        if one.row[0] == reading.row[0]
        and one.own_sample
        and one.elapsed_ms(one.own_sample[1]) < 1000 * (SETTLE_S - 1)
    ]
    if reading.value is None:
        return not current
    return any(one.is_source() and one.own_sample[0] == reading.value for one in current)

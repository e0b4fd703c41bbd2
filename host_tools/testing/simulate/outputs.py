"""Measures the apps' outputs during one seed, and finds those that are left on."""

from collections.abc import Collection
from dataclasses import dataclass, replace

from host_tools.simulation.pins import Period
from host_tools.testing.findings import STUCK
from host_tools.testing.project import Project

LEFT_ON_MS = 15_000  # after its job was broken off

Output = tuple[int, int]  # a pin, and the level that counts as on


@dataclass(frozen=True)
class Usage:
    """Of one output on all boards. on_s: while any had it on. stays_on: it never went off."""

    on_s: float = 0
    starts: int = 0
    longest_s: float = 0
    stays_on: bool = False


class Outputs:
    """named: by the user."""

    def __init__(self, project: Project, named: Collection[Output]) -> None:
        self._project = project
        self._observer = project._observer
        self._named = named
        self._first: dict[tuple[int, str], str] = {}  # of duty cycles and the like, by board
        self._has_changed = False

    def check(self) -> None:
        """Call about once a second."""
        for id, board in self._project.boards.items():
            for name, value in board.circuit.outputs.items():
                if name.partition(".")[0] not in board._firmware_pins:
                    text = repr(value)
                    self._has_changed |= self._first.setdefault((id, name), text) != text
        for job in self._observer.jobs.values():
            for id, (start, end) in [*job.broken_off.items()]:
                if self._project._simulation.now > end + LEFT_ON_MS:
                    del job.broken_off[id]
                    self._check_left_on(job.name, id, start, end)

    def loads(self) -> list[Output]:
        """Those whose active level is known: the named and the guarded ones."""
        return [*self._named, *(key[:2] for key in self._observer.guarded)]

    def usage(self) -> dict[Output, Usage]:
        now = self._project._simulation.now
        usage = {one: _usage(self._observer.periods(*one), now) for one in self._all()}
        runs = self._project._runs
        for pin, level, lock in self._observer.guarded:
            if lock in (*runs.schedules, *runs.shared_locks):  # the end of a run switches it off
                usage[pin, level] = replace(usage[pin, level], stays_on=False)
        return usage

    def have_moved(self) -> bool:
        periods, loads = self._observer.periods, self.loads()
        return self._has_changed or any(
            periods(pin, level) and ((pin, level) in loads or periods(pin, 1 - level))
            for pin, level in self._all()
        )

    def _all(self) -> list[Output]:
        plain = {
            pin
            for board in self._project.boards.values()
            for _, pin, _ in board._inner.pins.changes
            if str(pin) not in board._firmware_pins
        }
        loads = self.loads()
        return sorted({*loads, *((pin, 1) for pin in plain - dict(loads).keys())})

    def _check_left_on(self, job: str, id: int, start: int, end: int) -> None:
        """A plain pin may be no load, or another task's; so only a named one is a finding."""
        guarded = [key[0] for key in self._observer.guarded]
        for pin, level in self._all():
            periods = [] if pin in guarded else self._observer.periods(pin, level, {id})
            if any(start <= one.start < end < one.end - LEFT_ON_MS for one in periods):
                subject = f"pin {pin} after {job}"
                message = (
                    f"board {id} keeps pin {pin} at {level} after {job} was broken off: "
                    "use node.output() for a load"
                )
                if (pin, level) in self._named:
                    self._observer.report_now(STUCK, subject, message)
                else:
                    self._observer.warn(subject, message)


def _usage(periods: list[Period], now: int) -> Usage:
    on_ms = longest_ms = counted = 0.0
    for start, end, _ in periods:
        end = min(end, now)
        on_ms += max(0, end - max(start, counted))
        counted, longest_ms = max(counted, end), max(longest_ms, end - start)
    stays_on = longest_ms > now / 2 and all(period.end > now for period in periods)
    return Usage(on_ms / 1000, len(periods), longest_ms / 1000, stays_on)

"""The date of a simulated project, and its boards' time of day (raft/app/daytime/clock.py)."""

import math
from datetime import UTC, datetime, tzinfo
from typing import Any

from host_tools.config import zone_data
from host_tools.config.model import Cluster
from host_tools.simulation import Simulation
from host_tools.simulation.boot import Boot

MODULE = "raft.app.daytime.clock"
DEFAULT_DATE = "2026-01-01"
FIRST_YEAR, LAST_YEAR = 2025, 2099  # that boards accept
SOURCE = "raftctl"
SUPPLY_S = 3  # in which an app can set the time itself
TRANSIT_MS = 4000  # after which no board accepts an offered time or an SNTP reply any more


def zone_of(config: Cluster) -> tzinfo:
    return zone_data.zone(config.clock.timezone) or UTC


def to_utc(date: str | datetime, config: Cluster) -> int:
    """A date without an offset is in the cluster's time zone. Raises ValueError."""
    try:
        parsed = datetime.fromisoformat(str(date))
        parsed = parsed.replace(fold=getattr(date, "fold", 0))
        parsed = parsed.replace(tzinfo=parsed.tzinfo or zone_of(config)).astimezone(UTC)
        if FIRST_YEAR <= parsed.year <= LAST_YEAR:
            return int(parsed.timestamp())
    except (ValueError, OverflowError):
        pass
    raise ValueError(
        f"{str(date)[:40]!r} must be a date from {FIRST_YEAR} to {LAST_YEAR}, such as 2026-03-29 "
        "or 2026-03-29T05:59"
    )


def clock_of(boot: Boot | None) -> Any:
    """The firmware's clock, or None if the app has none."""
    return getattr(boot and boot.node, "time_of_day", None)


class Clocks:
    """was_supplied: whether a board got the time only because this is a simulation.

    With `server = false`, the owner has undertaken to set it.
    """

    def __init__(self, simulation: Simulation) -> None:
        self.was_supplied = False
        self._simulation = simulation
        self._zone = zone_of(simulation.cluster)
        self._offered_at = -math.inf
        self._has_had_time = False
        for board in simulation.boards.values():
            board.on_import[MODULE] = self._watch

    def date(self) -> datetime:
        return datetime.fromtimestamp(self._simulation.timeline.utc(), self._zone)

    def can_advance(self) -> bool:
        """A time that is on its way to a board would set its clock back after a jump."""
        sent_at = max(self._offered_at, self._simulation.time_server.replied_at)
        return self._simulation.now > sent_at + TRANSIT_MS or not self._all()

    def advance(self, seconds: int) -> None:
        self._simulation.timeline.start_utc += seconds
        for clock in self._all():
            clock.pass_unticked(1000 * seconds)

    def _all(self) -> list[Any]:
        return [*filter(None, (clock_of(one.boot) for one in self._simulation.boards.values()))]

    def _watch(self, boot: Boot, module: Any) -> None:
        packed = module.packed

        def note_offer(state: int, *fields: object) -> Any:
            if state == module.OFFERED:
                self._offered_at, self._has_had_time = boot.loop.now(), True
            return packed(state, *fields)

        module.packed = note_offer
        if not self._simulation.cluster.clock.server:
            boot.loop.call_later(SUPPLY_S, self._supply, boot)

    def _supply(self, boot: Boot) -> None:
        """Stand in for a computer that is a member, or for one `raftctl time --set` at the start.

        An app that sets the time comes first.
        """
        clock = clock_of(boot)
        has_computer = not all(node.mac for node in self._simulation.cluster.nodes.values())
        if not clock or clock.set_at or self._has_had_time and not has_computer:
            return
        if any(other.set_at and other.source != SOURCE for other in self._all()):
            boot.loop.call_later(SUPPLY_S, self._supply, boot)
        else:
            self.was_supplied = not self._simulation.cluster.clock.has_no_server
            clock.correct(round(1000 * self._simulation.timeline.utc()), SOURCE)
            clock.is_settled = True

"""An app and what happens to it, as plain data that is the same for every version."""

from dataclasses import dataclass, field
from typing import NamedTuple

# The keys are a quantity and its subject, such as ("on_s", "pin 26"). A missing key means zero.
Measurements = dict[tuple[str, str], float]

BOARD_FAULTS = "cut_power", "reset", "kill", "isolate", "lose_link", "stall", "update"


class Event(NamedTuple):
    """A fault, or something that the owner does.

    action: one of BOARD_FAULTS, a defect of a part such as "dead sensor", "repair", or "put".
    target: the key for "put". Otherwise it is a role, because versions elect different boards:
    "holder", "leader", "source" (of the reading), "spare" or "all".
    value: the milliseconds that a board's fault lasts, or the value for "put".
    """

    at_s: float
    action: str
    target: str
    value: int = 0


@dataclass(frozen=True)
class Scenario:
    """The app's source, its cluster, and the events in order.

    traits: what intended.py may need to know about the app. lock: the lock of "the holder".
    sensors: the boards that have a sensor. seed: for elections, the network and the boards' quirks.
    """

    name: str
    source: str
    nodes: int
    clients: int
    traits: tuple[str, ...] = ()
    lock: str = "job"
    sensors: tuple[int, ...] = ()
    has_sntp: bool = False
    events: list[Event] = field(default_factory=list)
    end_s: float = 0
    seed: int = 0

    def has(self, *names: str) -> bool:
        """Return whether any of these is a trait of the app or the action of an event."""
        return not {*self.traits, *(event.action for event in self.events)}.isdisjoint(names)

    def __str__(self) -> str:
        shape = f"{self.nodes}+{self.clients} boards"
        sensors = [f"sensors on {list(self.sensors)}"] * bool(self.sensors)
        events = [f"{one.action} ({one.target}) at {one.at_s:.0f} s" for one in self.events]
        return f"{self.name} ({', '.join([shape, *sensors, *self.traits])}): {', '.join(events)}"

"""The start that most scenes share, and what their assertions ask."""

from host_tools.scenarios.properties import Violation
from host_tools.scenarios.scenario import Scenario
from raft.consensus.raft import Raft
from raft.refusals import Refused

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable

FILLER = " " * 700  # Two entries with it don't fit into one datagram.


def settled(nodes: int = 5, core: "type[Raft]" = Raft, lease: bool = False) -> Scenario:
    """Node 1 leads term 1, and all have committed entry 2."""
    s = Scenario(nodes, core, lease=lease)
    s.elect(1)
    s.write(1, "lamp=on")
    s.deliver_all()
    s.recording.clear()
    return s


def holders(s: Scenario, text: str) -> "list[int]":
    return [node for node in sorted(s.members) if text in s[node].written]


def appliers(s: Scenario, text: str) -> "list[int]":
    return [node for node in sorted(s.members) if text in s[node].committed]


def is_refused(step: "Callable[[], object]") -> bool:
    try:
        step()
    except Refused:
        return True
    return False


def violation(step: "Callable[[], object]") -> str:
    """The message of the Violation that this step raises, or ""."""
    try:
        step()
    except Violation as e:
        return str(e)
    return ""

"""What a rollout knows of one board."""

from dataclasses import dataclass, field
from pathlib import Path

from host_tools.config.cluster import Member
from host_tools.device.detect import Asked
from host_tools.ops.deploy.outcome import Heap
from host_tools.ops.ota import Reached


class NotUp(Exception):
    """A node can't be brought up; one line that says what to do."""


class NotTried(NotUp):
    """It was left as it is, for the program has failed elsewhere."""


@dataclass
class Job:
    """A node on its way, and what has become of it. problem: empty if it is up.

    written, removed: files on the board. was_up: whether it was as it should be, and wasn't
    touched. room_kb: of its heap, for keys and values; None if that isn't scarce, or it was up.
    has_vote: whether it has come up with one. is_stranger: the cluster doesn't know it, as
    far as it has told: it waits to be added. address: in its network, as it has told. was_tried:
    False if it was left as it is because the program has failed on another one. failure: of the
    program there (starting.Started); the node runs. asked: its board, if that is plugged in;
    reached: or else the node, if it answers in the network. heap: as the board has measured it
    after the start. notes: warnings, a line each.
    """

    member: Member
    port: str = ""
    micropython: str = ""
    flashed: tuple[str, ...] = ()
    wiped: bool = False
    written: tuple[str, ...] = ()
    removed: tuple[str, ...] = ()
    was_up: bool = False
    has_vote: bool = False
    is_stranger: bool = False
    was_tried: bool = True
    problem: str = ""
    failure: str = ""
    address: str = ""
    room_kb: int | None = None
    heap: Heap | None = None
    notes: tuple[str, ...] = ()
    asked: Asked | None = field(default=None, repr=False)
    reached: Reached | None = field(default=None, repr=False)
    image: Path | None = field(default=None, repr=False)
    firmware_mark: str = field(default="", repr=False)

    @property
    def is_done(self) -> bool:
        return self.was_up or self.problem != ""

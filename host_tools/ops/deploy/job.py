"""What a rollout knows of one board."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from host_tools.client.reports.status import Status
from host_tools.config.cluster import Cluster, Member
from host_tools.config.tomlfile import FileError
from host_tools.device.detect import Asked
from host_tools.device.flashing import FlashError
from host_tools.device.ports import PortError
from host_tools.device.repl import ReplError
from host_tools.ops.deploy.outcome import DeployError, Heap, ProgramError, VersionInDoubt
from host_tools.ops.memory.capacity import TooSmall
from host_tools.ops.ota import Reached

# What to do, by the start of each reason for a rollback that is no fault of the app
# (firmware/board/versions.py and ota/trial.py)
REMEDIES = {
    "the board was reset, or lost its power": "check its supply, and deploy again",
    "it has recorded no reason": "check its supply, and its memory with `raftctl deploy --check`",
    "it doesn't join its network": "check the router, and [wifi] in secrets.toml",
    "its node hears of no leader": "check the other nodes, and your changes of keys and addresses",
}


class NotUp(Exception):
    """A node can't be brought up; one line that says what to do."""


class NotTried(NotUp):
    """It was left as it is, as after the program has failed elsewhere."""


# What ends one board's job, and no other's
TROUBLE = PortError, ReplError, FlashError, DeployError, NotUp, FileError, TooSmall

# Called with whose job it is, what is being done, and its share that is done (None: unknown)
Report = Callable[[str, str, float | None], None]


@dataclass
class Job:
    """One board's way through a rollout."""

    member: Member
    app: str = ""  # its name
    cluster: Cluster = field(
        default_factory=lambda: Cluster(Path(), "", {}), kw_only=True, repr=False
    )

    # Where the board is: on a cable (`asked`), or else in the network (`reached`)
    asked: Asked | None = field(default=None, repr=False)
    reached: Reached | None = field(default=None, repr=False)
    port: str = ""
    address: str = ""
    micropython: str = ""
    is_stranger: bool = False  # the cluster doesn't know it: it waits to be added

    # Its plan (survey.py). It changes only if the heap, measured by cable, isn't as expected.
    config: Mapping[str, Any] = field(default_factory=dict, repr=False)
    image: Path | None = field(default=None, repr=False)  # of MicroPython, for `up`
    firmware_mark: str = field(default="", repr=False)
    releases: bool = False  # that image is written with Bluetooth's memory released
    was_up: bool = False  # it runs that plan already, and isn't touched

    # What was done
    is_prepared: bool = False  # It was blank, and was flashed before the rollout.
    flashed: tuple[str, ...] = ()
    wiped: bool = False
    old_boot: str = ""  # the name under which another program's boot.py was set aside
    written: tuple[str, ...] = ()  # paths on the board
    removed: tuple[str, ...] = ()
    mark: str = ""  # of the version that it has started
    is_on_trial: bool = False  # It ends that trial by itself.
    has_rolled_back: bool = False
    has_vote: bool = False
    room_kb: int | None = None  # for keys and values, where the heap is small
    heap: Heap | None = None  # as the board measured it after the start
    notes: tuple[str, ...] = ()  # warnings, a line each
    untried: tuple[str, ...] = ()  # those of them that name a job that has yet to run

    # What went wrong
    problem: str = ""  # empty if the board is up
    failure: str = ""  # of the app, with its traceback; the node itself runs
    is_app_blamed: bool = False
    was_tried: bool = True  # False: it was left alone, since the app failed on another board

    @property
    def is_done(self) -> bool:
        return self.was_up or self.problem != ""

    @property
    def was_running(self) -> bool:
        return bool(self.reached or self.asked and self.asked.is_running)

    @property
    def is_found(self) -> bool:
        return bool(self.reached or self.asked)

    @property
    def is_busy(self) -> bool:
        return bool(self.reached and self.reached.is_busy)

    @property
    def had_vote(self) -> bool:
        found = self.reached or self.asked
        return bool(found and found.has_vote)

    @property
    def status(self) -> Status | None:
        """Its whole status when the network reached it."""
        return self.reached.status if self.reached and not self.is_busy else None

    @property
    def old_mark(self) -> str:
        found = self.reached or self.asked
        return found.deployed if found else ""

    def roll_back(self, reason: str) -> VersionInDoubt:
        """Record that the board has rolled back. Returns the error to report."""
        self.failure, self.has_rolled_back, self.is_on_trial = reason, True, False
        for start, remedy in REMEDIES.items():
            if reason.startswith(start):
                return VersionInDoubt(f"it has rolled back: {reason}; {remedy}")
        return self.fail(reason)

    def fail(self, failure: str) -> ProgramError:
        """Record that the app fails on this board. Returns the error to report."""
        self.failure, self.is_app_blamed = failure, True
        what = f"apps/{self.app}.py" if self.app else "the new version"
        error, remedy = failure.splitlines()[-1], "correct it, and deploy again"
        if error.startswith("TimeoutError"):
            remedy = f"if the network or a board was down meanwhile, deploy again; else {remedy}"
        return ProgramError(f"{what} fails: {error}; {remedy}")

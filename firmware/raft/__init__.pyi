"""The node of an app, as editors and type checkers see it (manual/apps.md).

program.py implements it. No board gets this file.
"""

# pyright: reportOverlappingOverload=false

import builtins
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Mapping, Sequence
from os import PathLike
from typing import Any, TypeVar, overload

from typing_extensions import Self, TypeAlias, TypeVarTuple, Unpack

from raft import _types

_T = TypeVar("_T")
_Args = TypeVarTuple("_Args")
_Task = TypeVar("_Task", bound=Callable[[], Awaitable[object]])
_Job = TypeVar("_Job", bound=Callable[[int], Awaitable[object]])
_Scheduled = TypeVar("_Scheduled", bound=Callable[[_types.Run], Awaitable[object]])
_OnRole = TypeVar("_OnRole", bound=Callable[[str], object])
_Device: TypeAlias = str | PathLike[str] | _types.BlockDevice
_Texts: TypeAlias = str | Sequence[str] | Callable[[], str | Sequence[str]]

class Node:
    """A member of a cluster, or a client board. Get one by `from_config` or `from_addresses`.

    The types of its parts exist only for annotations, so quote them: `run: "Node.Run"`.
    """

    from raft._types import Client as Client
    from raft._types import Counter as Counter
    from raft._types import Dict as Dict
    from raft._types import JobControl as JobControl
    from raft._types import Lock as Lock
    from raft._types import Machine as Machine
    from raft._types import Output as Output
    from raft._types import Reading as Reading
    from raft._types import Run as Run
    from raft._types import Setting as Setting
    from raft._types import StateMachine as StateMachine
    from raft._types import Watch as Watch

    id: int
    """This board's id in the cluster."""
    cluster: str
    """The cluster's name."""
    settings: builtins.dict[str, Any]
    """The fixed values of `[app]` in cluster.toml. For shared ones, see `setting`."""
    nodes: builtins.dict[str, builtins.dict[str, Any]]
    """The nodes that this board's configuration lists, by their ids as strings."""
    declared: Iterable[_types.Setting[Any]]
    """The app's settings, in the order of their declaration."""
    events: _types.Events
    """Call it to print an event."""
    applied: int
    """The last log index that was applied to the local copy."""
    timeout_ms: int
    """The timeout of a call in milliseconds, 5000 by default. Set it before the first."""

    def __init__(
        self,
        config: Mapping[str, Any],
        machine: _types.StateMachine | None = None,
        events: _types.Events | None = None,
        device: _Device | None = None,
        supervisor: object = None,
        guard: object = None,
    ) -> None:
        """Make a node from a whole configuration. `machine` replaces the key-value store.

        Raises ConfigError.
        """
    @classmethod
    def from_config(cls) -> Self:
        """Return the node that `raft-node.json` describes; all modules of an app get the same.

        Raises ConfigError.
        """
    @classmethod
    def from_addresses(
        cls,
        id: int,
        addresses: builtins.dict[int, str],
        key: str,
        device: _Device | None = None,
        **options: Unpack[_types.Options],
    ) -> Self:
        """Make a node of a cluster that runs without raftctl.

        addresses: "HOST:PORT" by id. key: 64 hexadecimal digits. device: the log's folder, or a
        block device. options: see `raftctl manual library arguments`.

        Raises ConfigError for a bad argument, and RuntimeError on a deployed board.
        """
    def run(self, wait_for_values: bool = True) -> None:
        """Run the node and its tasks until it stops. Raises the cause if the node fails.

        wait_for_values: if false, a board that has no stored values and reaches no leader starts
        the app with the defaults after 10 s.
        """
    def serve(self, wait_for_values: bool = True) -> Coroutine[Any, Any, None]:
        """The same as `run`, in the app's own event loop: await it, or make a task of it."""
    def stop(self) -> None:
        """End `run` or `serve`. All acknowledged writes are durable already."""
    async def leave(self) -> None:
        """Transfer leadership and stop, within an election timeout. Not on a client board."""
    def is_stopped(self) -> bool:
        """Return whether the node has stopped or failed."""
    def dict(self, name: str) -> _types.Dict:
        """Return the shared dict at `NAME/...`. Raises ValueError if `name` is empty or has "/"."""
    def reading(
        self,
        name: str,
        *,
        unit: str | None = None,
        min: float | None = None,
        max: float | None = None,
        max_age_s: int = 120,
        measure: Callable[[], float | Awaitable[float | None] | None] | None = None,
        tolerance: float | None = None,
    ) -> _types.Reading:
        """Declare a sensor's shared value, before `run`. Raises ValueError.

        max_age_s: the seconds after which a value is too old, from 20 to 86,400.
        measure: reads this board's sensor, and may be async. An exception means no sample.
        tolerance: by how much two sensors may differ; by default 3 plus a third of the larger.
        """
    def counter(self, name: str) -> _types.Counter:
        """Return the shared counter of that name. Raises ValueError if it is empty or has "/"."""
    @overload
    def setting(self, name: str, default: bool) -> _types.Setting[bool]:
        """Declare a shared switch. Raises ValueError, and RuntimeError after `run`."""
    @overload
    def setting(
        self,
        name: str,
        default: int,
        *,
        min: int | None = None,
        max: int | None = None,
        unit: str | None = None,
        options: Sequence[int] | None = None,
    ) -> _types.Setting[int]:
        """Declare a shared whole number. Raises ValueError, and RuntimeError after `run`."""
    @overload
    def setting(
        self,
        name: str,
        default: float,
        *,
        min: float | None = None,
        max: float | None = None,
        unit: str | None = None,
    ) -> _types.Setting[float]:
        """Declare a shared number. Raises ValueError, and RuntimeError after `run`."""
    @overload
    def setting(
        self,
        name: str,
        default: str,
        *,
        max: int | None = None,
        unit: str | None = None,
        options: Sequence[str] | None = None,
    ) -> _types.Setting[str]:
        """Declare a shared time of day, a choice, or a text of at most `max` characters.

        Raises ValueError, and RuntimeError after `run`.
        """
    def lock(self, name: str, ttl_s: int = 10) -> _types.Lock:
        """Return a lock for `async with`. It expires `ttl_s` seconds after its holder has died.

        Raises ValueError for a bad name, or unless `ttl_s` is from 2 (with an output, 10) to 3600.
        """
    def exclusive(
        self, name: str, ttl_s: int = 10, *, rotate: bool = False
    ) -> Callable[[_Job], _Job]:
        """Decorate an async function that runs only on the board that holds the lock `name`.

        It gets the fencing number, and is cancelled before another board can start it. It may raise
        `raft.lock.GiveWay`. ttl_s: in seconds, as for `lock`. rotate: when it returns, the next
        board calls it. Raises ValueError for a bad name.
        """
    def schedule(
        self,
        name: str,
        *,
        at: _Texts | None = None,
        days: _Texts | None = None,
        every_s: float | Callable[[], float] | None = None,
        resume: bool = False,
        late_s: int = 3600,
        ttl_s: int = 10,
        lock: str | None = None,
        rotate: bool = False,
    ) -> Callable[[_Scheduled], _Scheduled]:
        """Decorate an async function that one board calls at set times, with a `Node.Run`.

        at: local times, such as "6:00, 18:00".
        days: with `at`, such as "mon-fri".
        every_s: in place of `at`, the seconds between two starts.
        resume: whether another board continues a run that was cut.
        late_s: how many seconds late a run may still start or be resumed.
        ttl_s: the seconds for which the schedule's lock outlives a dead board.
        lock: one more lock that each run takes, to share an output.
        rotate: whether each run goes to the next board.

        The first three may be settings or functions. Raises ValueError for a bad argument.
        """
    def job_control(self, name: str) -> _types.JobControl:
        """Return the controls of that job. Raises ValueError for a bad name."""
    def output(
        self,
        pin: int,
        lock: str,
        safe: int = 0,
        *,
        active_low: bool = False,
        max_on_s: float = 0,
        min_off_s: float = 0,
        proof: int | Callable[[], object] | None = None,
        proof_s: float = 3,
        stop_on_overrun: bool = True,
        stands_in: bool | None = None,
        interlock: str | None = None,
        interlock_s: float | None = None,
    ) -> _types.Output:
        """Return a pin that only the holder of `lock` can switch on.

        safe: its level without the lock, 0 or 1.
        active_low: whether `on()` drives it low; the safe level is then high.
        max_on_s: the most seconds that it stays on, or 0 for no limit.
        min_off_s: the least seconds that it rests.
        proof: an input pin or a function that shows within `proof_s` seconds that the load runs.
        stop_on_overrun: whether a second overrun of `max_on_s` within seven days stops the job.
        stands_in: with a `proof`, whether it may run after another load of its lock has failed. By
            default it may if the two have the same `proof`.
        interlock: the name of a group of outputs of that lock which are never on together.
        interlock_s: the least seconds between two outputs of that group, by default 1.

        Raises ValueError, and RuntimeError after `run` or where the library runs by itself.
        """
    def machine(self, name: str, machine: _types.StateMachine) -> _types.Machine:
        """Add a state machine. Its name has 1 to 16 bytes, and is the same on all nodes.

        Raises ValueError for a bad name, TypeError if the machine lacks a member, and RuntimeError
        after `run` or on a client board.
        """
    def client(self) -> _types.Client:
        """Return the raw key-value store. Raises RuntimeError before `run` or `serve`."""
    def utc(self) -> int | None:
        """Return the cluster's time of day in Unix seconds, or None while it is unknown."""
    def local_time(self) -> tuple[int, int, int, int, int, int, int] | None:
        """Return `utc` in the cluster's zone: (year, month, day, hour, minute, second, weekday)."""
    def set_time(self, utc: float | Sequence[int]) -> bool:
        """Give the cluster the time of day, and return whether that is plausible.

        utc: Unix seconds, or (year, month, day, hour, minute, second) in UTC. Raises ValueError for
        a tuple of another length.
        """
    def local(self, query: bytes) -> bytes | None:
        """Query the local copy; None if `query` is malformed. Raises RuntimeError before `run`."""
    def local_age_s(self) -> float:
        """Return the seconds since the local copy was known to be current, or infinity."""
    def members(self) -> list[_types.Member]:
        """Return the members, once the node has started. Raises RuntimeError on a client board."""
    def status(self) -> builtins.dict[str, Any]:
        """Return this board's part of `raftctl status --json`, once it has started."""
    async def health(self) -> builtins.dict[str, Any]:
        """Return the cluster's verdict, with the key "healthy". A dead member delays it by 2.5 s.

        Raises NotCommitted if this board can't tell now.
        """
    def task(self, function: _Task) -> _Task:
        """Run an async function beside the node. If it raises, it restarts after a second."""
    def leader_only(self, function: _Task) -> _Task:
        """Run an async function while this node leads. Two nodes' calls can overlap briefly.

        Raises RuntimeError on a client board.
        """
    def on_role(self, call: _OnRole) -> _OnRole:
        """Call a plain or async function with the role, at the start and after each change.

        The roles are "follower", "precandidate", "candidate", "leader", "learner" and "out".
        Raises RuntimeError on a client board.
        """
    async def in_thread(self, function: Callable[[Unpack[_Args]], _T], *args: Unpack[_Args]) -> _T:
        """Run a blocking function, which must not use the node. Raises what that raises."""
    async def deep_sleep(self, ms: int) -> None:
        """Let a client board sleep for `ms` milliseconds, and then restart.

        Raises RuntimeError on a node.
        """

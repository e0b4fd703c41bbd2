"""The types of what a node's methods take and return. This module doesn't exist at run time.

Requests raise two subclasses of `raft.requests.ClusterError`: NotCommitted if they had no effect,
and Unknown if they may have one.
"""

from collections.abc import AsyncIterator, Callable, Iterable, Iterator, Sequence
from typing import Any, Generic, Protocol, TypeVar, overload

from typing_extensions import Never, Self, TypedDict

_T = TypeVar("_T")
_OnChange = TypeVar("_OnChange", bound=Callable[[str, Any], object])

class Dict:
    """A shared dict from strings to JSON values. "NAME/key" has at most 64 bytes, a value 1024.

    Awaited calls go through the leader. The others read the local copy, which may be stale; they
    raise RuntimeError before `node.run()`, and on a client board that sleeps. A write raises
    TypeError for a value that JSON can't hold.
    """

    def __getitem__(self, key: str) -> Any:
        """Read the local copy. Raises KeyError."""
    def __contains__(self, key: str) -> bool: ...
    def __iter__(self) -> Iterator[str]: ...
    def __len__(self) -> int: ...
    def keys(self) -> list[str]:
        """Return the keys of the local copy."""
    def values(self) -> list[Any]:
        """Return the values of the local copy."""
    def items(self) -> list[tuple[str, Any]]:
        """Return the keys and values of the local copy."""
    def local(self, key: str, default: object = None) -> Any:
        """Return the value in the local copy, or `default`."""
    def changes(self) -> AsyncIterator[tuple[str, Any]]:
        """Yield (key, value) for every key, and then for each change. A deleted key has None."""
    def on_change(self, call: _OnChange) -> _OnChange:
        """Call a plain or async function with each key and value that `changes` yields."""
    async def get(self, key: str, default: object = None) -> Any:
        """Return the latest value, or `default`. Raises NotCommitted."""
    async def set(
        self, key: str, value: object, ttl_s: int | None = None, wait: bool = False
    ) -> None:
        """Store a value. With `ttl_s`, it is deleted after that many seconds.

        wait: keep trying through an outage. Raises NotCommitted, Unknown or ValueError.
        """
    async def delete(self, key: str, wait: bool = False) -> bool:
        """Delete a key, and return whether it existed.

        wait: keep trying through an outage. Raises NotCommitted, Unknown or ValueError.
        """
    async def cas(self, key: str, expected: object, new: object, wait: bool = False) -> bool:
        """Store `new` if the value is `expected` (None for no key), and return whether it was.

        wait: keep trying through an outage. Raises NotCommitted, Unknown or ValueError.
        """
    async def update(
        self, key: str, function: Callable[[Any], _T], default: object = None, wait: bool = False
    ) -> _T:
        """Store and return `function(value)`. After a conflict, the function is called again.

        wait: keep trying through an outage. Raises NotCommitted, Unknown or ValueError.
        """

class Counter:
    """A shared integer of 64 bits, which starts at 0."""

    @property
    def value(self) -> int:
        """The local copy's value. Raises ValueError if the key holds no number."""
    async def get(self) -> int:
        """Return the latest value. Raises NotCommitted or ValueError."""
    async def add(self, delta: int = 1, wait: bool = False) -> int:
        """Add `delta`, and return the sum.

        wait: keep trying through an outage. Raises NotCommitted, Unknown or ValueError.
        """

class Setting(Generic[_T]):
    """A shared value with a type and a range, at the key `settings/NAME`."""

    @property
    def name(self) -> str:
        """Its name, without "settings/"."""
    @property
    def declaration(self) -> dict[str, Any]:
        """The arguments of `node.setting`, and "type"."""
    @property
    def value(self) -> _T:
        """The local copy's value, or the default. Raises ValueError if it isn't allowed."""
    def __call__(self) -> _T:
        """Return `value`."""
    def __bool__(self) -> bool: ...
    def __eq__(self, other: object) -> bool: ...
    async def get(self) -> _T:
        """Return the latest value. Raises NotCommitted, or ValueError if it isn't allowed."""
    async def set(self, value: _T | str, wait: bool = False) -> None:
        """Store an allowed value, or a text as people type it.

        wait: keep trying through an outage. Raises NotCommitted, Unknown or ValueError.
        """

class Reading:
    """A sensor's value that all boards share, at the key `readings/NAME`."""

    @property
    def value(self) -> float | None:
        """The latest number of any board, or None if there is none within `max_age_s`."""
    def __call__(self) -> float | None:
        """The same as `value`."""
    def report(self, value: float | None) -> None:
        """Share a number, unless it is outside the declared range. This never waits or raises."""

class Lock:
    """`async with` waits for this lock, gives the fencing number, and renews the lock.

    If the lock can't be renewed, the block is cancelled and raises `raft.lock.LockLost`.
    """

    number: int
    """The fencing number that it was last taken with."""
    async def __aenter__(self) -> int: ...
    async def __aexit__(self, kind: object, error: object, traceback: object) -> None: ...
    def left_ms(self) -> int:
        """Return the milliseconds for which this board is certain to keep the lock, or 0."""
    def disarm(self) -> None:
        """Stop renewing the lock, and switch its outputs off, without cancelling its holder."""

class Output:
    """A pin that goes to its safe level before another board can get its lock."""

    @overload
    def value(self) -> int:
        """Return the level, 0 or 1. With `active_low`, 1 stands for low."""
    @overload
    def value(self, level: object) -> None:
        """Set the level. Any but the safe one raises what `on` raises."""
    @overload
    def __call__(self) -> int: ...
    @overload
    def __call__(self, level: object) -> None: ...
    def on(self) -> None:
        """Switch it on, now or when `min_off_s` and `interlock` allow it.

        Raises RuntimeError without the lock, and LockLost if the lock has just been lost.
        """
    def off(self) -> None:
        """Switch it off."""
    async def rested(self) -> None:
        """Wait, under its lock, until `min_off_s` and `interlock` allow it to be switched on."""

class Run:
    """One call of a scheduled function."""

    number: int
    """Counts the schedule's runs."""
    done_s: int
    """The seconds that a resumed run skips, or 0 in a new run."""
    async def sleep(self, seconds: float, repeat: bool | None = None) -> None:
        """Wait for up to a year, and record the progress.

        repeat: whether this is a lead time, which a board that resumes the run does again.
        Raises ValueError for a bad time, and LockLost if the run was cut.
        """
    def expect(self, seconds: float) -> None:
        """Declare the length beyond which this run is overdue."""
    def skip(self, reason: object) -> Never:
        """End the run as skipped. A resumed run counts as cut."""

class JobState(TypedDict):
    """`next_utc` is in Unix seconds. `paused_s` is None for a pause without an end.

    overrun_pin: the output whose overruns have stopped the job.
    resumes: whether a takeover can continue the last run.
    skips_utc: a time before `next_utc` that is skipped, since it comes too soon after the last run.
    wait_s: the time until an interval's next run, as of up to a minute ago.
    """

    runs: int
    result: str | None
    board: int | None
    next_utc: int | None
    missed: int
    cut: int
    problem: str
    paused_s: int | None
    overrun_pin: int | None
    resumes: bool
    skips_utc: int | None
    wait_s: int

class JobControl:
    """Reads and controls a schedule, or pauses an exclusive job, from any board."""

    async def state(self) -> JobState:
        """Return its state. Raises ClusterError, or ValueError if no board has started it."""
    async def history(self) -> list[dict[str, Any]]:
        """Return its last runs, the newest first. Raises ClusterError.

        Each has "number", "result", "board", "utc", "age_s", "min_age_s", "seconds", "reason" and
        "count". After an outage or a restart, only "min_age_s" is known of earlier runs.
        """
    async def run(self, on: int = 0) -> None:
        """Request a run on the board with that id, or on any. Raises ClusterError or ValueError."""
    async def stop(self) -> str:
        """End what is running, waiting or due. Returns "running", "waiting", or "" without a run.

        Raises ClusterError or ValueError.
        """
    async def pause(self, seconds: int | None = None) -> None:
        """Stop the job for that long, or until `unpause`. Raises ClusterError or ValueError."""
    async def unpause(self) -> None:
        """End the app's pause, but not the owner's. Raises ClusterError or ValueError."""

class Watch:
    """Yields (index, key, value) for each change. A deleted key has the value None."""

    after: int | None
    """The log index up to which all changes were reported."""
    def __aiter__(self) -> Self: ...
    async def __anext__(self) -> tuple[int, bytes, bytes | None]: ...

class Client:
    """The raw store. A key has at most 64 bytes, and a value 1024."""

    timeout_ms: int
    """The timeout of each call, in milliseconds."""
    async def get(self, key: bytes) -> bytes | None:
        """Return the latest value, or None. Raises NotCommitted."""
    async def put(
        self, key: bytes, value: bytes, ttl_s: int | None = None, wait: bool = False
    ) -> None:
        """Store a value. With `ttl_s`, it is deleted after that many seconds.

        wait: keep trying through an outage. Raises NotCommitted, Unknown or ValueError.
        """
    async def delete(self, key: bytes, wait: bool = False) -> bool:
        """Delete a key, and return whether it existed.

        wait: keep trying through an outage. Raises NotCommitted, Unknown or ValueError.
        """
    async def cas(self, key: bytes, expected: bytes | None, new: bytes, wait: bool = False) -> bool:
        """Store `new` if the value is `expected` (None for no key), and return whether it was.

        wait: keep trying through an outage. Raises NotCommitted, Unknown or ValueError.
        """
    async def add(self, key: bytes, delta: int = 1, wait: bool = False) -> int:
        """Add to a counter of 64 bits, and return the sum.

        wait: keep trying through an outage. Raises NotCommitted, Unknown or ValueError.
        """
    async def lock(self, key: bytes, owner: bytes, ttl_s: int) -> tuple[int, int]:
        """Take or renew a lock for `ttl_s` seconds. `owner` is unique, and has at most 32 bytes.

        Returns (fencing number, ttl_s), or (0, seconds until it is free).
        Raises NotCommitted, Unknown or ValueError.
        """
    async def unlock(self, key: bytes, owner: bytes) -> bool:
        """Release a lock, and return whether `owner` held it. Raises NotCommitted or Unknown."""
    def watch(self, prefix: bytes = b"", after: int | None = None) -> Watch:
        """Watch the keys with that prefix, after that log index or from now on.

        The iteration raises Gone if it has missed changes: read the keys again, and continue from
        `Gone.index`.
        """
    async def query(self, payload: bytes, wait: bool = False) -> bytes:
        """Return the reply to a query that `raft.requests` has built. Raises NotCommitted."""
    async def command(self, payload: bytes, wait: bool = False) -> bytes:
        """Apply a command that `raft.requests` has built, and return its result.

        wait: keep trying through an outage. Raises NotCommitted, Unknown or ValueError.
        """

class Machine:
    """Sends commands and queries, of at most 1100 bytes, to an app's own state machine."""

    async def command(self, payload: bytes, wait: bool = False) -> bytes:
        """Apply a command once on every node, and return its result.

        wait: keep trying through an outage. Raises NotCommitted, Unknown or ValueError, and
        RuntimeError if the machine's `apply` has failed.
        """
    async def query(self, payload: bytes) -> bytes:
        """Query the latest state. Raises NotCommitted, also if the query is malformed."""
    def local(self, payload: bytes) -> bytes | None:
        """Query the local copy; None if that is malformed. Raises RuntimeError before `run`."""

class StateMachine(Protocol):
    """What `node.machine` needs of an app's own state machine (manual/library.md).

    It may also have `query(payload)`, which returns the reply, or None for a malformed query,
    and `checksum()`, which returns a number, bytes, a str or a tuple by which states are compared.
    """

    @property
    def max_bytes(self) -> int:
        """The maximum size of all chunks of a snapshot, plus 20 bytes for each."""
    def apply(self, payload: memoryview, now: int, /) -> bytes | bytearray | str | None:
        """Apply a command deterministically. `now` is the cluster's time in seconds."""
    def is_valid(self, payload: bytes, /) -> object:
        """Return whether a command is well-formed."""
    def room_for(self, payload: bytes, /) -> object:
        """Return whether a command's effect fits."""
    def snapshot(self) -> Iterable[bytes | bytearray | str]:
        """Return the chunks of the state at the time of the call."""
    def reset(self) -> object:
        """Clear the state."""
    def restore(self, chunk: bytes, /) -> object:
        """Load the next chunk of a snapshot."""

class BlockDevice(Protocol):
    """MicroPython's extended block device, with blocks of 4 KB that erase to 0xFF."""

    def readblocks(self, block: int, buffer: Any, offset: int, /) -> object: ...
    def writeblocks(self, block: int, buffer: Any, offset: int, /) -> object: ...
    def ioctl(self, operation: int, argument: int, /) -> object: ...

class Events(Protocol):
    """Prints a node's events (manual/raftctl.md)."""

    lost: int
    """The number of lines that couldn't be written."""
    write: Callable[[str], object]
    """Gets each line."""
    def __call__(self, what: str, **facts: object) -> None:
        """Print the event `what`, with these fields."""
    def uptime(self) -> int:
        """Return the milliseconds since the start."""

class Logger(Protocol):
    """What a node needs of a `logging.Logger`."""

    def log(self, level: int, message: str, /, *args: Any) -> None: ...
    def exception(self, message: str, /, *args: Any, exc_info: Any) -> None: ...

class Options(TypedDict, total=False):
    """The options of `Node.from_addresses` (manual/library.md). A name ends with its unit."""

    app: dict[str, Any]
    broadcast: Sequence[str]
    clock: dict[str, Any]
    cluster: str
    dead: dict[str, Any]
    election_ms: Sequence[int]
    founders: list[int] | tuple[int, ...]
    heartbeat_ms: int
    lease: bool
    listen: str
    logger: Logger | None
    secrecy: bool
    session_s: int
    state_kb: int
    watch_kb: int

class Member(TypedDict):
    """A member of the cluster. Its role is "voter", "standby", "learner" or "dead"."""

    id: int
    role: str
    priority: int
    host: str
    port: int
    client_port: int
    leads: bool

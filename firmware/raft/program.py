"""A node for programs: what they share with other nodes, and what they do beside their own.

    from raft import Node

    node = Node.from_config()
    settings = node.dict("settings")
    node.on_role(lambda role: led.value(role == "leader"))
    node.run()

manual/apps.md has the API, and library.md shows it without raftctl. Until `run`, nothing of this
touches flash or network.
"""

from raft.interpreter import (
    APP_CREATES_TASKS,
    IS_CLIENT,
    MAY_ADD_MACHINE,
    MAY_DECLARE,
    MAY_OPEN_KEYS,
    MAY_PASS_PROOF,
    MAY_SHARE,
    MAY_USE_CLOCK,
    SMALL_HEAP,
    sleep_ms,
    ticks_diff,
    ticks_ms,
)
from raft.wire.messages import MAX_NUMBER

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Any

    from raft.app.locks.job import Job
    from raft.node.node import Node as NodeDriver
    from raft.remote.driver import Driver as ClientDriver

    class Driver(NodeDriver, ClientDriver):  # type: ignore[misc]
        """`IS_CLIENT` chooses one of the two, and mypy checks both cases."""

elif IS_CLIENT:
    from raft.remote.driver import Driver
else:
    from raft.node.node import Node as Driver

TIMEOUT_MS = 5000
LOOK_MS = 50  # between two looks at what tasks are told: the role, and whether it leads
# A leader hands over after so many failures of leader-only tasks in a row, then ever more seldom.
HAND_OVER_AT = 10
WELL_MS = 60000  # a run of that length ends the row


class Node(Driver):
    """A node, and what a program wants of it.

    config, machine, events: see node/wiring.py. The other arguments have defaults:

    device: for the log; a block device. The default supervisor also takes the path of a folder.
    supervisor: its `run_node(node, serve)` calls `node.open` with a block device, and `node.begin`
        with an api.runner.Runner. It then runs `serve()`, and at last the runner's `stop()`. Its
        `host(node, serve)` returns a coroutine that does the same.
    guard: its `make_output` gets the node and the arguments of `output`. Only the guard switches an
        output off: it must join the lock's job, and watch its time, as board/app/guard.py does.

    Under main.py those are the board's partition and the board itself (board/start.py). Otherwise
    they are the folder `raft-log-ID` (manual/library.md) and standalone/standalone.py, which
    refuses outputs.

    settings, nodes: the keys `app` and `nodes` of the configuration (dicts). timeout_ms: how long
    the cluster is asked at most, each time. runner: of its tasks (app/runner.py), from `begin` on.
    """

    # Apps call `from_config()` without arguments, so main.py leaves its board.start.Board here.
    deployed_on: "Any" = None
    is_served = False  # whether the app has called `serve`
    known_jobs: "dict[bytes, Job] | None" = None  # type: ignore[assignment] # until it has a job
    proofs: tuple = ()  # of its outputs (board/app/proof.py)
    _shared: "Any" = None  # what `from_config` has returned
    _open_early: "Any" = None  # opens the log before the task of `serve` has had its turn
    _needs_values = True  # whether the app waits for stored values, however long that takes
    _failures = 0  # of leader-only tasks, in a row

    def __init__(self, config, machine=None, events=None, device=None, supervisor=None, guard=None):
        if MAY_ADD_MACHINE and not IS_CLIENT and machine is not None:
            from raft.app.data.guarded import as_default

            machine = as_default(self, machine)
        super().__init__(config, machine, events)
        self.settings = config.get("app", {})
        self.nodes = config["nodes"]
        if MAY_USE_CLOCK:
            self.clock_config = config.get("clock", {})
            self.time_of_day = None  # jobs.clock.Clock, once the app uses it
        if MAY_DECLARE:
            self.declared: Any = ()  # settings.declared.Declared, once the app has a setting
        if not IS_CLIENT:
            self._started_with = MAX_NUMBER  # the last index of its log when it first had values
            self._previews: tuple = ()  # see app/data/preview.py
        self._is_loading = (
            False  # whether the app's tasks wait for the copy (app/data/first_copy.py)
        )
        self.timeout_ms = TIMEOUT_MS
        self._client = self._lock_session = None
        self.takings = []  # of locks, all that aren't over (locks/locking.py)
        self.log_device = device
        self.supervisor = supervisor or Node.deployed_on
        self._guard = guard or Node.deployed_on
        self.runner = None
        self._waiting = []  # (name, function, args, whether it needs the copy): to be started then
        if IS_CLIENT and MAY_OPEN_KEYS:
            for prefix in config.get("follows", ()):  # The app may open these only later.
                self.follow(prefix.encode())  # type: ignore[attr-defined, unused-ignore]
                self._is_loading = True
        if MAY_USE_CLOCK and self.clock_config.get("start"):
            from raft.app.daytime.clock import clock_of

            clock_of(self)

    @classmethod
    def from_config(cls):
        """The node that `raft-node.json` in the working directory describes. Raises ConfigError.

        All modules of an app get the same node.
        """
        if not Node.deployed_on:
            return _standalone().from_config(cls)
        if not isinstance(Node._shared, cls):  # none yet, or the app has a subclass
            Node._shared = cls(Node.deployed_on.config)
        return Node._shared

    @classmethod
    def from_addresses(cls, id: int, addresses: dict, key: str, device=None, **options):
        """The node with that id, in a cluster that runs without raftctl (manual/library.md).

        addresses: "HOST:PORT" by id. key: 64 hexadecimal digits. options: more keys of the
        configuration (config.py). Raises ConfigError.
        """
        if Node.deployed_on:
            raise RuntimeError("raftctl has configured this node: use Node.from_config()")
        return _standalone().from_addresses(cls, id, addresses, key, device, options)

    def run(self, wait_for_values=True):
        """Run node and program, until the node is stopped, or fails: then it raises why.

        wait_for_values: if false, a board without stored values starts its app with the defaults.
        """
        if MAY_SHARE and not wait_for_values:  # Only then does it take an instance attribute.
            self._needs_values = False
        (self.supervisor or _standalone()).run_node(self, super().serve)

    def serve(self, wait_for_values=True):
        """The same as `run`, for an app with a main coroutine: await it, or make a task of it."""
        if MAY_SHARE and not wait_for_values:
            self._needs_values = False
        serving = (self.supervisor or _standalone()).host(self, super().serve)
        self.is_served = True
        return serving

    # What nodes share

    def dict(self, name):
        """The dict of that name (shared.Dict)."""
        from raft.app.data.shared import Dict

        self._is_loading |= not self.runner
        return Dict(self, _checked(name) + "/")

    def setting(self, name, default, *, min=None, max=None, unit=None, options=None):
        """Declare the key `settings/NAME` (manual/settings.md). Raises ValueError."""
        _require_unstarted(self, "setting")
        from raft.app.settings.declared import Declared
        from raft.app.settings.form import row_of

        row = row_of(name, default, min, max, unit, options)
        self.declared, self._is_loading = self.declared or Declared(self), True
        return self.declared.add_setting(row)

    def reading(
        self, name, *, unit=None, min=None, max=None, max_age_s=120, measure=None, tolerance=None
    ):
        """Declare a sensor's shared value (manual/readings.md). Raises ValueError."""
        _require_unstarted(self, "reading")
        from raft.app.settings.new_reading import declare_reading

        self.readings: list = getattr(self, "readings", [])
        return declare_reading(self, measure, tolerance, name, unit, min, max, max_age_s)

    def counter(self, name):
        """The counter of that name (shared.Counter)."""
        from raft.app.data.shared import Counter

        self._is_loading |= not self.runner
        return Counter(self, _checked(name).encode())

    def lock(self, name, ttl_s=10):
        """The lock of that name, for `async with` (lock.Lock)."""
        from raft.lock import Lock

        return Lock(self, _checked(name).encode(), ttl_s)

    def exclusive(self, name, ttl_s=10, *, rotate=False):
        """A decorator: of all boards, the one that holds that lock runs the coroutine function.

        The function gets the fencing number, and is cancelled before another board can start it.
        rotate: when it returns, the next board calls it.
        """
        from raft.app.locks.job import hold, job_of

        if not SMALL_HEAP:
            from raft.app.locks.locking import Taking

            Taking(self, _checked(name).encode(), ttl_s)  # refuses a bad name or ttl_s now

        def start(function):
            if rotate:
                job_of(self, _checked(name).encode()).rotates = True
            self.beside(_name(function), hold, self, _checked(name).encode(), ttl_s, function)
            return function

        return start

    def schedule(
        self, name, *, at=None, days=None, every_s=None, resume=False, late_s=3600, ttl_s=10,
        lock=None, rotate=False,
    ):  # fmt: skip
        """A decorator: one board runs the coroutine function at those times.

        manual/schedules.md describes the arguments. Raises ValueError for a bad one.
        """
        from raft.app.schedules.declare import declare

        lock = _checked(lock or name)
        return declare(self, _checked(name), lock, at, days, every_s, resume, rotate, late_s, ttl_s)

    def job_control(self, name):
        """Reads the runs of that job, and starts, stops and pauses them (manual/schedules.md)."""
        from raft.app.job_control.controller import Control

        return Control(self, _checked(name).encode())

    def utc(self):
        """The cluster's time of day in Unix seconds, or None while this board doesn't know it."""
        from raft.app.daytime.clock import clock_of

        return clock_of(self).utc()

    def local_time(self):
        """The same as (year, month, day, hour, minute, second, weekday) in the cluster's zone."""
        from raft.app.daytime.clock import clock_of

        return clock_of(self).in_zone()

    def set_time(self, utc) -> bool:
        """Give the cluster the time of a clock chip. Returns whether that is plausible.

        utc: Unix seconds, or (year, month, day, hour, minute, second) in UTC. Raises ValueError
        for a tuple of another length.
        """
        from raft.app.daytime.clock import clock_of
        from raft.app.daytime.readings import seconds_of

        return clock_of(self).correct(1000 * seconds_of(utc) + 500, "app")

    def output(
        self, pin: int, lock: str, safe: int = 0, *, active_low=False, max_on_s=0, min_off_s=0,
        proof=None, proof_s=3, stop_on_overrun=True, stands_in=None, interlock=None,
        interlock_s=None,
    ):  # fmt: skip
        """A pin that leaves its safe level only under that lock (board/app/outputs.py)."""
        _require_unstarted(self, "output")
        guard, key = self._guard or _standalone(), _checked(lock).encode()
        output = guard.make_output(
            self, pin, key, safe, active_low, max_on_s, min_off_s, stop_on_overrun, interlock,
            interlock_s,
        )  # fmt: skip
        if MAY_PASS_PROOF and proof is not None:
            self.proofs += output.job.guard.add_proof(self, output, proof, proof_s, stands_in)
        return output

    def machine(self, name, machine):
        """Add a state machine of the program's own, before `run`; how to use it (custom.Machine).

        machine: see manual/library.md. name: 1 to 16 bytes; the same on all nodes.
        """
        if IS_CLIENT:
            raise _only_on_nodes("machine")
        from raft.app.data.custom import Machine

        return Machine(self, name.encode(), machine)

    def client(self):
        """Asks the cluster: the one client of all that the program shares (client.Client)."""
        if self._client is None:
            if not (self.runner or self.is_served):
                raise RuntimeError("the cluster can't be used before node.run()")
            if not SMALL_HEAP and not (
                type(self.timeout_ms) in (int, float) and self.timeout_ms > 0
            ):
                raise ValueError("timeout_ms is a positive number: wait=True waits without a limit")
            from raft.app.data.client import Client

            self._client = Client(self, self.timeout_ms)
        return self._client

    def lock_session(self):
        """Sends the commands of locks, so that no renewal waits behind a write of the app."""
        if self._lock_session is None:
            if IS_CLIENT:
                self._lock_session = self.new_session()
            else:
                from raft.app.data.client import Client

                self._lock_session = Client(self, self.timeout_ms)
        return self._lock_session

    # What it knows

    def is_stopped(self):
        return self._is_stopped

    def local(self, query):
        """What its own copy of the state answers (bytes), perhaps an old one; None: malformed."""
        if not (self.core or self.is_served):
            raise RuntimeError("shared data isn't loaded before node.run(): read it in a task")
        if IS_CLIENT:
            return None if query[:1] != b"\0" else self.cached().store.query(query[1:])
        return self.sessions.machine.query(query)

    def _is_behind(self) -> bool:
        """Whether its copy may lack values: see preview.py and first_copy.py in app/data/."""
        if IS_CLIENT:
            return bool(self.cache and self.cache.missing)
        if APP_CREATES_TASKS and self._open_early and not self.core:
            self._open_early()
        if not self.core or self._is_stopped:
            return False
        if MAY_ADD_MACHINE and self.sessions.machine.default is not self.own_kv:
            return False
        if self.applied < self._started_with and min(self.age_ms(), self.stale_ms()) >= MAX_NUMBER:
            return True
        if not self.compaction.restored:
            return True
        self._previews = ()
        return False

    def _note_values(self) -> None:
        """Its log has the stored values, and counts as having them from now on."""
        self._started_with = self.core.log.last

    def _require_values(self, key: bytes) -> None:
        from raft.app.data.first_copy import require_values

        require_values(self, key)

    def open_on_read(self, open_log: "Any") -> None:
        """For a supervisor: call that function if the app reads a value before the log is open."""
        self._open_early = open_log

    def known_previews(self) -> "Any":
        """For app/data/preview.py: its results by prefix, valid until the copy's base changes."""
        base = self.compaction.restored, self.store.snapshot.index
        if not self._previews or self._previews[0] != base:
            self._previews = base, {}
        return self._previews[1]

    def read_flash(self, read: "Any") -> None:
        """Call that function in place of a step. It must not have interrupted one."""
        self._is_amid = True
        try:
            read()
        finally:
            self._is_amid = False

    def _latest_keys(self, prefix: bytes) -> "list[bytes]":
        from raft.app.data.preview import latest_keys

        return latest_keys(self, prefix)

    def local_age_s(self) -> float:
        """The seconds since the local copy was last known to be current; infinite if it never was.

        It is about two election timeouts while all is well, and grows while the board is cut off.
        """
        stale_ms = self.stale_ms()
        return stale_ms / 1000 if stale_ms < MAX_NUMBER else float("inf")

    def members(self):
        """Who belongs to the cluster, by rising id, as this node knows it (list of dicts).

        Of each: id, role ("voter", "standby": a voter soon, "learner", "dead"), priority, host,
        port, client_port, and whether it leads, as far as this node knows.
        """
        if IS_CLIENT:
            raise _only_on_nodes("members")
        if not SMALL_HEAP:
            _require_started(self)
        from raft.app.roster import roster

        return roster(self.core)

    def status(self):
        """What the node knows of itself, as `raftctl status --json` tells it (dict)."""
        if IS_CLIENT:
            return self.describe()
        if not SMALL_HEAP:
            _require_started(self)
        from raft.node.report.status import status

        return status(self)

    def health(self):
        """Await it: whether the cluster is healthy (dict; see manual/troubleshooting.md).

        It needs no leader. Raises NotCommitted if this board can't tell now.
        """
        from raft.health.survey_start import verdict_of

        return verdict_of(self)

    def page_status(self):
        """For the page's server: the fields of `status` that it shows. It is no part of the API."""
        if IS_CLIENT:
            return self.describe()
        from raft.node.report.status import brief

        return brief(self)

    def page_catalog(self, boards):
        """For the page's server on a board without an app. It is no part of the API."""
        from raft.remote.catalog import Catalog

        return Catalog(self, boards)

    # What runs beside the node. Each is a task that is started again when it fails.

    def task(self, function):
        """Run the coroutine function beside the node; a decorator, too."""
        self._start_loaded(_name(function), function)
        return function

    def on_role(self, call):
        """Call `call(role)` at the start, and whenever the role has changed.

        role: "follower", "precandidate", "candidate", "leader"; "learner" while it has no vote,
        "out" when it is no member any more. Of quick changes only the last may be told. It may be
        a coroutine function: the next change is told when it has returned.
        """
        if IS_CLIENT:
            raise _only_on_nodes("on_role")
        if not SMALL_HEAP:
            _require_function(call)
        self._start_loaded("on_role", self._tell_program, call)
        return call

    def leader_only(self, function):
        """Run the coroutine function while this node leads, and cancel it then; a decorator, too.

        It begins when the node's own copy has all that was committed before. A leader that is
        cut off notices after an election timeout, and there may be another one by then: what
        must never be done twice at a time wants a lock.
        """
        if IS_CLIENT:
            raise _only_on_nodes("leader_only")
        if not SMALL_HEAP:
            _require_function(function)
        self.beside("leader_only", self._while_leading, function)
        return function

    def in_thread(self, function, *args):
        """Await it: the result of `function(*args)`, which may block (worker.py)."""
        from raft.app.worker import call

        return call(function, args)

    def deep_sleep(self, ms):
        """Await it: a client board sleeps for that long, and then starts again (board/sleep.py)."""
        if IS_CLIENT:
            return self.on_sleep(ms)  # type: ignore[misc]
        raise RuntimeError("a node can't sleep: run this app on a [[client]]")

    def begin(self, runner):
        """The node is open: start the tasks that wait."""
        self.runner = runner
        if not IS_CLIENT and self.core:
            # Otherwise `first_copy.lacks_values` decides when the log has the stored values.
            if self.core.log.last and self.core.recovery.has_vote() or not self._needs_values:
                self._note_values()
        tasks, self._waiting = self._waiting, []
        for name, function, args, needs_copy in tasks:
            (self._start_loaded if needs_copy else self.beside)(name, function, *args)
        if MAY_SHARE and self._is_loading:
            from raft.app.data.first_copy import start_tasks

            runner.start("first_copy", start_tasks, self)

    def beside(self, name, function, *args):
        if self.runner:
            self.runner.start_app(name, function, args)
        else:
            self._waiting.append((name, function, args, False))

    def release_tasks(self, only: str = "") -> int:
        """Start those that wait for the copy, or only those of that name. Returns their number."""
        tasks = [task for task in self._waiting if only in ("", task[0])]
        self._waiting = [task for task in self._waiting if task not in tasks]
        self._is_loading = bool(only)
        for name, function, args, _ in tasks:
            self.beside(name, function, *args)
        return len(tasks)

    def _start_loaded(self, name: str, function: "Any", *args: object) -> None:
        """As `beside`, for code of the app that may read the local copy at once."""
        if MAY_SHARE and self._is_loading or not self.runner:
            self._waiting.append((name, function, args, True))
        else:
            self.beside(name, function, *args)

    def do(self, call, *args):
        began = ticks_ms()
        super().do(call, *args)
        if self.runner:  # the node's time in the flash doesn't count against the app's task
            self.runner.excused_ms += ticks_diff(ticks_ms(), began)

    def _leading(self):
        """The term in which this node leads, and knows all of before; or 0."""
        leading = self.core.leading
        return self.core.term if leading and self.applied >= leading.own_term_from else 0

    async def _tell_program(self, call):
        told = None
        while True:
            role = self.core.role_name()
            if role != told:
                told = role
                result = call(role)
                if hasattr(result, "send"):  # a coroutine
                    await result
            await sleep_ms(LOOK_MS)

    async def _while_leading(self, function):
        while True:
            term = self._leading()
            if term:
                task = self.runner.start_app(_name(function), self._lead, (function,), True)
                try:
                    while self._leading() == term:
                        await sleep_ms(LOOK_MS)
                finally:
                    self.runner.drop(task)
            await sleep_ms(LOOK_MS)

    async def _lead(self, function):
        began = ticks_ms()
        try:
            await function()
        except Exception:
            is_in_a_row = 0 <= ticks_diff(ticks_ms(), began) < WELL_MS
            self._failures = self._failures + 1 if is_in_a_row else 1
            rounds, rest = divmod(self._failures, HAND_OVER_AT)
            if not rest and (rounds in (1, 2, 4, 8, 16) or not rounds % 32):
                from raft.node.server.handover import hand_over

                hand_over(self, _name(function))
            raise


def _standalone():
    """standalone/standalone.py. It is imported by a string, so that the linker leaves it out."""
    try:
        return __import__("raft.standalone.standalone", None, None, ("",))
    except ImportError:
        raise RuntimeError("this app needs main.py: reset the board")


def _checked(name):
    if not SMALL_HEAP and name and not isinstance(name, str):
        raise TypeError("a name is a str, not %r" % (name,))
    if not name or "/" in name:
        raise ValueError("a name can't be empty or have '/': %r" % name)
    return name


def _only_on_nodes(method: str) -> RuntimeError:
    return RuntimeError(
        "node.%s() needs a node, and this is a client board; for a job that one board does, use "
        "node.exclusive()" % method
    )


def _require_unstarted(node: Node, method: str) -> None:
    if node.runner or node.is_served:
        raise RuntimeError("node.%s() must come before node.run()" % method)


def _require_started(node) -> None:
    if not node.core:
        raise RuntimeError("the node hasn't started yet: ask it in a task")


def _require_function(function) -> None:
    if not callable(function):
        raise TypeError("give a function, without calling it, and not %r" % (function,))


def _name(function):
    if not SMALL_HEAP:
        _require_function(function)
    return getattr(function, "__name__", "task")

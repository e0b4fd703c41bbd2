"""A user's project on simulated boards."""

import math
import os
from collections.abc import Callable, Iterable
from dataclasses import asdict, replace
from datetime import datetime
from functools import cached_property, partial
from pathlib import Path
from typing import Any, NoReturn, Self, TypeVar

from host_tools.client import Client, operations
from host_tools.config import boards, cluster
from host_tools.config.model import DEFAULT_FILE, WIFI, Cluster, Member
from host_tools.device import heaps
from host_tools.ops.diagnosis import survey
from host_tools.raftlib import shared
from host_tools.simulation import Simulation, kinds
from host_tools.testing.board import Board
from host_tools.testing.clocks import DEFAULT_DATE, Clocks, to_utc
from host_tools.testing.findings import Finding
from host_tools.testing.journal import Journal, clock
from host_tools.testing.jumps import STEP_S, Jumps
from host_tools.testing.observer import Observer
from host_tools.testing.quiet import Quiet
from host_tools.testing.runs import Run, Runs
from host_tools.toolchain import building
from host_tools.toolchain.analysis import conflicts
from host_tools.toolchain.apps import sharing
from host_tools.virtual.hardware.modules import FOLDER

T = TypeVar("T")

USUAL_KIND = "esp32_generic"  # of nodes that cluster.toml gives no board
QUIRKS = "empty", "mailbox", "mtu", "wakeups", "wrap"  # of virtual/habits.py
POLL_S = 0.01  # between two checks of a condition
STATUS_S = 2.0  # for which `health` waits for a node
TIMEOUT_S = 30.0  # of `get`, `set` and `delete`


class Project:
    """The nodes and clients of a cluster.toml, each with its app; a context manager.

    path: the file, or its folder. seed: decides all that is left to chance. check: whether the end
    of the `with` block raises AssertionError if there are `findings`. date: at time 0, in the
    cluster's time zone. Raises ClusterFileError, or ValueError for a bad date.

    The boards get their power at time 0. Time passes only in `run`, `wait_for`, the jumps, `get`,
    `set`, `delete` and `health`. It writes nothing to the project's folder, and opens no socket.

    boards: by id. has_router: false between `cut_router` and `restore_router`.
    """

    def __init__(
        self,
        path: str | os.PathLike[str] = DEFAULT_FILE,
        seed: int = 1,
        check: bool = True,
        date: str | datetime = DEFAULT_DATE,
    ) -> None:
        file = Path(path, DEFAULT_FILE) if Path(path).is_dir() else Path(path)
        config, folder = cluster.load(file), file.resolve().parent
        config.clock.require_rule()
        apps = {id: _app_file(config, one, folder) for id, one in config.everyone.items()}
        types = {id: _board_type(one, folder) for id, one in config.everyone.items()}
        start_utc = to_utc(date, config)
        self.has_router = True
        self._check = check
        self._folder = folder
        self._journal = Journal()
        self._simulation = simulation = Simulation(_on_boards(config, types.values()), seed)
        self.boards = {
            id: Board(inner, self._journal, partial(_readings, config, id, folder))
            for id, inner in simulation.boards.items()
        }
        simulation.timeline.start_utc = start_utc
        self._clocks = Clocks(simulation)
        self._runs = Runs(simulation, self._clocks.date)
        self._jumps = Jumps(simulation, self._clocks, self._runs, self._journal)
        self._observer = Observer(
            simulation,
            apps,
            self._journal,
            self._runs,
            lambda id, line: self.boards[id].lines.append(line),
        )
        self._quiet = Quiet(simulation, self._clocks, self._runs, self._jumps, self._observer)
        try:
            for id, inner in simulation.boards.items():
                inner.habits = {*QUIRKS}
                kind = heaps.kind_of(config, inner.member, types[id])
                settings = kinds.fit(inner, kind, config, simulation.config(id))
                inner.fakes = folder / FOLDER
                app = apps[id]
                shared = sharing.simulated(conflicts.sources_beside(app)) if app else []
                inner.deploy(settings | {"shared": shared}, app)
                inner.restore_power()
        except BaseException:
            simulation.__exit__()
            raise

    def __enter__(self) -> Self:
        return self

    def __exit__(self, error_type: object, error: BaseException | None, *rest: object) -> None:
        __tracebackhide__ = True  # for pytest
        found = self.findings
        self._journal.on_entry = None
        self._simulation.__exit__()
        if error:  # A finding, such as the app's exception, is often the cause.
            for finding in map(str, found):
                if finding not in str(error):
                    error.add_note(f"\nFound meanwhile: {finding}")
        elif found and self._check:
            raise AssertionError("\n\n".join(map(str, found)))

    # Time

    @property
    def now(self) -> float:
        """Seconds of virtual time since the start, without those jumped over."""
        return self._simulation.now / 1000

    def run(self, seconds: float = 0, *, minutes: float = 0, hours: float = 0) -> None:
        """Let that much time pass."""
        self._simulation.run(seconds + 60 * minutes + 3600 * hours)

    def fast_forward(self, seconds: float = 0, *, minutes: float = 0, hours: float = 0) -> None:
        """As `run`, but the nodes stand still while they have nothing to do.

        They do so for up to ten minutes at a time. The apps go on running. Their sleeps and ticks
        count, and so do the date, schedules, `max_on_s` and `min_off_s`; `now` counts only the
        rest. It simulates in full while a reading changes, after an output has switched, during a
        scheduled run, and for two minutes after a fault. It gains nothing for an app that writes to
        the store all the time, or keeps a `machine.Timer` or `asyncio.wait_for` going.
        """
        self._quiet.pass_time(seconds + 60 * minutes + 3600 * hours)

    def wait_for(self, condition: Callable[[], T | None], seconds: float = 120) -> T:
        """Run until the condition is true, and return its value. Raises AssertionError."""
        __tracebackhide__ = True
        end = self.now + seconds
        while not (value := condition()):
            if self.now >= end:
                self._fail(f"the condition is still false after {seconds:g} s")
            self.run(POLL_S)
        return value

    def _fail(self, message: str) -> NoReturn:
        __tracebackhide__ = True
        now = self._simulation.now
        timeline = "\n  ".join([f"{message}, at {clock(now)}", *self._journal.before(now)])
        raise AssertionError("\n\n".join([timeline, *map(str, self.findings)]))

    # Schedules

    @property
    def date(self) -> datetime:
        """The true date and time, in the cluster's time zone."""
        return self._clocks.date()

    def jump(
        self, seconds: float = 0, *, minutes: float = 0, hours: float = 0, days: float = 0
    ) -> None:
        """Move the date on by that much. Runs are simulated, and the time between them is not."""
        utc = self._simulation.timeline.utc
        end = utc() + seconds + 60 * minutes + 3600 * hours + 86400 * days
        self._jumps.reset()
        while (left := round(end - utc(), 3)) > 0:
            self.run(min(STEP_S, left))
            self._jumps.approach(self._runs.schedules.values(), end - utc() - STEP_S)

    def jump_to_run(self, name: str | None = None, seconds: float = 3600) -> Run:
        """Go on until the next run of that schedule, or of any, has just started; return it.

        A jump doesn't move `now`. On the way to a named schedule's run, other `every_s` schedules
        leave out runs.

        seconds: that it may simulate meanwhile, as for earlier runs. Raises AssertionError if no
        run starts, and ValueError if there is no such schedule.
        """
        __tracebackhide__ = True
        listed, end = self._runs.listed, self.now + seconds
        known = len(listed)

        def started() -> list[Run]:
            return [run for run in listed[known:] if run.boards and name in (None, run.name)]

        self._jumps.reset()
        while not self._simulation.run(STEP_S, started):
            if self.now >= end or not self._runs.schedules and self.findings:
                is_paused = any(one.is_paused() for one in self._runs.schedules.values())
                self._fail("no run has started" + ", and a schedule is paused" * is_paused)
            targets = self._runs.named(name)
            if all(self._jumps.wait_s(one) == math.inf for one in targets):
                self._fail("no run can start without a majority, the time and valid settings")
            self._jumps.approach(targets)
        return started()[0]

    def runs(self, name: str | None = None) -> list[Run]:
        """Those of that schedule so far, or of all. Raises ValueError for an unknown name."""
        if self._runs.schedules:
            self._runs.named(name)
        self._runs.update()
        return [run for run in self._runs.listed if name in (None, run.name)]

    # The boards

    @property
    def leader(self) -> Board | None:
        """Of boards that take themselves for the leader, the one with the latest term."""
        nodes = [self._simulation.boards[id].node for id in self._simulation.cluster.nodes]
        terms = [(node.core.term, node.id) for node in nodes if node and node.core.leading]
        return self.boards[max(terms)[1]] if terms else None

    def driving(self, pin: int, level: int = 1) -> list[Board]:
        """The boards that drive that pin to that level now."""
        return [board for board in self.boards.values() if board.pin(pin) == level]

    def set_sample(self, name: str, value: float) -> None:
        """`Board.set_sample` on every board whose app has that reading. Raises ValueError."""
        for board in self._with_reading(name):
            board.set_sample(name, value)

    def fail_sample(self, name: str) -> None:
        """`Board.fail_sample` on every board whose app has that reading. Raises ValueError."""
        for board in self._with_reading(name):
            board.fail_sample(name)

    def _with_reading(self, name: str) -> list[Board]:
        """All boards if none has it, so that the first raises the error."""
        boards = [*self.boards.values()]
        return [board for board in boards if board._has_reading(name)] or boards

    def overlap(self, pin: int, level: int = 1) -> Finding | None:
        """The first time that two boards have done so at once, however briefly."""
        return self._observer.overlap(pin, level)

    @property
    def findings(self) -> list[Finding]:
        """So far: mistakes in the apps, resets that they caused, overlaps of guarded outputs."""
        return self._observer.all_findings()

    def health(self) -> dict[str, Any]:
        """The verdict of `raftctl status`: `healthy`, `spare`, `problems` and `text`."""
        return asdict(survey.take(self._client, STATUS_S).verdict)

    # Keys and values, as `node.dict` has them. These raise what `host_tools.client` does.

    def get(self, key: str, default: Any = None) -> Any:
        """key: such as "settings/limit", or the name of a counter."""
        value = self._client.get(key)
        return default if value is None else shared.decoded(value)  # type: ignore[no-untyped-call]

    def set(self, key: str, value: Any, ttl_s: int | None = None) -> None:
        """value: anything that JSON can hold. It is stored even if its setting doesn't allow it."""
        data = shared.encoded(value)  # type: ignore[no-untyped-call]
        self._client._command(operations.put(key, data, ttl_s))

    def delete(self, key: str) -> bool:
        """Returns whether it was there."""
        return self._client.delete(key)

    @cached_property
    def _client(self) -> Client:
        return self._simulation.computer().client(TIMEOUT_S)

    # The network

    def cut_router(self) -> None:
        """With `link = "both"` or "espnow", nodes still reach each other."""
        self._journal.add(self._simulation.now, 0, "the router fails")
        self._set_router(False)

    def restore_router(self) -> None:
        self._journal.add(self._simulation.now, 0, "the router is back")
        self._set_router(True)

    def partition(self, *apart: Board) -> None:
        """Split the network: these boards reach only each other, though all keep their links.

        It replaces any earlier partition. Without boards, the network is whole again.
        """
        inner = self._simulation.boards
        inside = {inner[board.id].host for board in apart}
        outside = {board.host for board in inner.values()} - inside
        pairs = {(one, other) for one in inside for other in outside}
        self._simulation.network.cuts = pairs | {(other, one) for one, other in pairs}
        ids = ", ".join(str(board.id) for board in apart)
        text = f"board{'s' * (len(apart) > 1)} {ids}: cut off from the others"
        self._journal.add(self._simulation.now, 0, text if apart else "the partition ends")

    def _set_router(self, is_on: bool) -> None:
        self.has_router = is_on
        for inner in self._simulation.boards.values():
            inner.has_router = is_on
        config = self._simulation.cluster
        for id in config.everyone if config.link == WIFI else config.clients:
            self.boards[id]._set_router(is_on)


def _app_file(config: Cluster, member: Member, folder: Path) -> Path | None:
    app = config.running_app(member)
    return building.main_file(app["name"], folder) if app else None


def _readings(config: Cluster, id: int, folder: Path) -> set[str | None]:
    if not (app := config.running_app(config.everyone[id])):
        return set()
    description = building.declared(app, id, folder)
    names = {call.name for call in description.node_calls("reading")}
    return names or {None} if description.names("reading") else names


def _board_type(member: Member, folder: Path) -> boards.Board:
    return boards.load(member.board or USUAL_KIND, project=folder)


def _on_boards(config: Cluster, types: Iterable[boards.Board]) -> Cluster:
    """As it would run: with all nodes as members, and no faster than boards can follow."""
    nodes = {
        id: replace(node, join=False, app=config.running_app(node))
        for id, node in config.nodes.items()
    }
    if any(node.mac for node in config.nodes.values()):
        return replace(config, nodes=nodes)
    timings = [(one.election_ms, one.heartbeat_ms) for one in types]
    election_ms, heartbeat_ms = max(*timings, (config.election_ms, config.heartbeat_ms))
    return replace(config, nodes=nodes, election_ms=election_ms, heartbeat_ms=heartbeat_ms)

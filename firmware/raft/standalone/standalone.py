"""Runs an app's node where board/ doesn't (manual/library.md). `raftctl deploy` leaves it out.

The module is the node's default supervisor and guard: see raft/program.py.
"""

import asyncio
import os
import sys

from raft.config import ConfigError, load
from raft.interpreter import IS_CPYTHON, sleep_ms
from raft.node.events import Events
from raft.node.founding.voting import no_vote
from raft.refusals import StoreError
from raft.requests import STOPPED
from raft.standalone.addresses import config_of
from raft.standalone.log_owner import Owner
from raft.standalone.logged import (
    DEBUG,
    INFO,
    LoggedEvents,
    Printer,
    printed_events,
    runner_for,
    warn,
)
from raft.standalone.output import LAST_WAIT_MS
from raft.standalone.preload import preload
from raft.standalone.signals import SIGINT, defer_signals
from raft.storage.compaction import sectors_needed
from raft.storage.files import LOCAL_FLASH, FileDevice
from raft.storage.folder import HAS_PAGE_CACHE, FolderLock, exists, make_folder, refuse_boards_fat
from raft.storage.last_write import CHECK_MS, write_again
from raft.storage.note_file import NoteFile
from raft.wakeup import wake_all
from raft.wire.udp import ANY, Endpoint, loopback_of

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Any

BOARD_KEYS = "board", "deployed", "wifi"  # of a configuration; only board/ acts on them
MIN_SECTORS, MAX_SECTORS = 64, 65528  # the journal counts them in 16 bits
HINT_MS = 15000  # until a node says that it lacks a leader, or the time of day
POLL_MS = 50
EXIT_STATUS = 70  # of a process whose job has outlived its lock

_shared: dict = {}  # by id: the nodes that `from_config` has made
_config_folders: dict = {}  # by id: where it has read their configuration


def from_config(node_class):
    """See `Node.from_config`. A node that has stopped is replaced."""
    config = load()
    node = _shared.get(config["id"])
    if not isinstance(node, node_class) or node.is_stopped() or node.cluster != config["cluster"]:
        node = _shared[config["id"]] = node_class(config)
        _config_folders[node.id] = os.getcwd()
    return node


def from_addresses(node_class, node_id: int, addresses: dict, key: str, device, options: dict):
    """See `Node.from_addresses`."""
    logger = options.pop("logger", None)
    if logger is not None and not hasattr(logger, "exception"):
        raise ConfigError('logger=%.40r: give one like logging.getLogger("raft")' % (logger,))
    node = node_class(config_of(node_id, addresses, key, options))
    node.log_device = device
    node.events = LoggedEvents(node_id, logger) if logger else printed_events(node_id, INFO)
    return node


def make_output(*arguments) -> None:
    """A pin is safe only with a timer, a watchdog and start-up code, which board/ has."""
    raise RuntimeError("node.output() needs board/: install the app with `raftctl up`")


def run_node(node, serve) -> None:
    """Run the node and its tasks. serve: the driver's method. A signal gives the locks back."""
    if node.is_served:
        raise RuntimeError("this node has been started already: make a new one")
    if IS_CPYTHON and asyncio._get_running_loop():  # type: ignore[attr-defined, unused-ignore]
        raise RuntimeError("an event loop is running already: use `await node.serve()`")
    signals = defer_signals()
    try:
        asyncio.run(_until_signal(node, host(node, serve), signals))
        number = signals.deferred()
    except KeyboardInterrupt:
        if node.runner and not IS_CPYTHON:  # which has cancelled the tasks itself
            asyncio.run(_stop(node))
        raise
    finally:
        signals.stop_deferring()
    if number:
        raise KeyboardInterrupt() if number == SIGINT else SystemExit(0)


async def _until_signal(node, serving, signals) -> None:
    async def stop_at_signal() -> None:
        while not signals.deferred():
            await sleep_ms(POLL_MS)
        await _stop(node)

    watcher = asyncio.create_task(stop_at_signal())
    try:
        await serving
    finally:
        watcher.cancel()


def host(node, serve):
    """Await it: the same, in the caller's event loop. Only the first call starts the node."""
    was_served, node.is_served = node.is_served, True
    if was_served:
        return _until_stopped(node)
    if type(node.events) is Events and node.events.write is print:
        node.events = printed_events(node.id, DEBUG)
    node.about["library"] = True
    log = _Log(node)
    node.open_on_read(log.open_once)
    return _serve(node, serve, log)


class _Log:
    """A node's log. Its task opens that, or else a read of the app that comes before."""

    def __init__(self, node: "Any") -> None:
        self.founders = [] if node.core else _founders(node._given[2])
        self._node = node
        self._files: "FileDevice | None" = None
        self._notes: "NoteFile | None" = None
        self._lock: "FolderLock | None" = None
        self._error: "Exception | None" = None

    def open_once(self) -> None:
        """Raises ConfigError, StoreError or OSError, also at each further call."""
        if not (self._error or self._node.core):
            try:
                self._open_log(self._node)
            except Exception as e:
                self._error = e
        if self._error:
            raise self._error

    def _open_log(self, node: "Any") -> None:
        _check(node)
        if HAS_PAGE_CACHE:
            preload("raft")
        if path := _folder(node):
            make_folder(path)
            refuse_boards_fat(path)
            self._lock = FolderLock(path)
            self._files = FileDevice(path, _sectors(node))
            self._notes = NoteFile(path, lambda text: warn(node, text))
            _open_files(node, self._files, self._notes)
        else:
            node.open(node.log_device)

    async def watch(self) -> None:
        """Stop a node that has lost its files, even if it has nothing to write."""
        while True:
            await sleep_ms(CHECK_MS)
            _drain(0)
            if HAS_PAGE_CACHE and self._files and self._notes and not self._node.is_stopped():
                self._notes.close_file()
                try:
                    self._files.check_files()
                except StoreError as e:
                    self._node._begin_step()  # which never ends, so nothing more is acknowledged
                    self._node.failed("log", e)

    def close(self) -> None:
        if self._files and self._notes:
            self._files.close()
            if self._node._failure:  # The folder may be another by now, or half deleted.
                self._notes.close_file()
            else:
                self._notes.close()
        if self._lock:
            self._lock.unlock_folder()


async def _serve(node, serve, log: _Log) -> None:
    runner = runner_for(node.events)
    runner.node = node
    try:
        log.open_once()
        node.begin(runner)
        runner.start("hints", _print_hints, node, log.founders)
        runner.start("log", log.watch)
        await serve()
    except Exception as e:
        if not node.is_stopped():  # a caller that never awaits this task must still see it
            node.failed("start", e)
        raise
    finally:
        try:
            await runner.stop()
        finally:  # also if it is cancelled again meanwhile
            node.has_ended = True
            node.do = _refuse_calls  # another node may open its log now
            node._begin_step()  # which never ends, so `leave` can't reach the log either
            if node.service:
                wake_all(node.service.sleepers)
            log.close()
            if not IS_CPYTHON:  # CPython does it at its exit.
                _drain(LAST_WAIT_MS)
        await _end_jobs(node)


def _drain(wait_ms: int) -> None:
    if Printer.stdout:
        Printer.stdout.drain(wait_ms)


def _refuse_calls(*arguments) -> None:
    raise RuntimeError(STOPPED)


async def _end_jobs(node) -> None:
    """A task that ignores its cancellation can't be ended alone, so the program ends with it."""
    while inside := [one for one in node.takings if one.holder and getattr(one, "number", 0)]:
        if not all([taking.left_ms() for taking in inside]):
            warn(node, "A job outlives its lock, so the program ends: let CancelledError pass.")
            if IS_CPYTHON:  # which would wait for the task for ever, and run it meanwhile
                if not isinstance(getattr(node.events, "logger", None), Printer):
                    sys.stdout.flush()  # A Printer has done that, unless it would block.
                os._exit(EXIT_STATUS)  # type: ignore[attr-defined, unused-ignore]
            sys.exit(EXIT_STATUS)
        await sleep_ms(POLL_MS)


async def _stop(node) -> None:
    await node.runner.stop()
    node.stop()
    await sleep_ms(2 * POLL_MS)  # `serve` closes the sockets


async def _until_stopped(node) -> None:
    while not node.is_stopped():
        await sleep_ms(POLL_MS)


def _check(node) -> None:
    """Before the log is opened, since a second process of the same node must not touch it."""
    config, _, peers = node._given
    for key in BOARD_KEYS:
        if key in config:
            raise ConfigError(
                "the key '%s' of the configuration needs board/: remove it, or install the node "
                "with `raftctl up`" % key
            )
    if IS_CPYTHON and node.is_secret:
        __import__("cryptography")  # Otherwise its lack would show only at the first write.
    own = peers[node.id]
    listen = config.get("listen", loopback_of(own["host"]) or ANY)
    for port in own["port"], own["client_port"]:
        try:
            Endpoint(port, host=listen).close()
        except OSError as e:
            raise ConfigError(
                "port %d of %s can't be used: is that this computer, and does node %d run "
                "already? %r" % (port, listen, node.id, e)
            )


def _folder(node) -> str:
    """The log's absolute path; empty if the node has a block device. Raises ConfigError."""
    path = _default_folder(node) if node.log_device is None else node.log_device
    if hasattr(path, "readblocks"):
        return ""
    if not (path and isinstance(path, str) or hasattr(path, "__fspath__")):
        raise ConfigError("device=%.40r: give a folder's path, or a block device" % (path,))
    path = path if isinstance(path, str) else path.__fspath__()
    if IS_CPYTHON:  # the app may change the working directory
        path = os.path.abspath(path)  # type: ignore[attr-defined, unused-ignore]
    elif path[:1] != "/":
        path = os.getcwd().rstrip("/") + "/" + path
    return path


def _default_folder(node: "Any") -> str:
    """A computer makes a log only where it is told to. Raises ConfigError.

    Its node would otherwise forget its log when it is started in another directory, and a majority
    of such nodes would found an empty cluster.
    """
    if exists(LOCAL_FLASH):
        raise ConfigError("this folder has a log of raftctl's: run it with `raftctl node`")
    name = "/raft-log-%d" % node.id
    here = os.getcwd().rstrip("/") + name
    if exists(here) or not HAS_PAGE_CACHE:
        return here
    if _shared.get(node.id) is node:
        return _config_folders[node.id].rstrip("/") + name
    raise ConfigError(
        "node %d has no log in this directory, and its program names none. For a new log, add "
        "device=%r where the node is made. If it has run before, name that log: see upgrades.md"
        % (node.id, here)
    )


def _sectors(node) -> int:
    needed = sectors_needed(node.sessions.max_bytes)
    if 2 * needed > MAX_SECTORS:
        raise ConfigError("no log can hold that much: lower state_kb, or a machine's max_bytes")
    return max(MIN_SECTORS, 2 * needed)


def _founders(peers: dict) -> list:
    return sorted([peer for peer in peers if not peers[peer].get("join")])


def _open_files(node, files: FileDevice, notes: NoteFile) -> None:
    owner = Owner(files.path, node.id, node.cluster, _founders(node._given[2]))
    if files.is_new:
        node.events("log_created", path=files.path)
    lost = owner.check_files(files)
    if HAS_PAGE_CACHE:
        write_again(files)
    if owner.has_other_founders:  # Only the log says who the members are then.
        owner.require_entries(files)
    node.open(files, owner, notes)
    node.store.on_write = notes.update
    if lost or node.store.damage is not None:
        warn(node, "The log %s is damaged: this node has no vote until it is healed." % files.path)


async def _print_hints(node, founders: list) -> None:
    await sleep_ms(HINT_MS)
    for peer in node.others():
        if not node.addresses.get(peer):
            warn(node, "Node %d hasn't answered yet: check that it runs, and its address." % peer)
    if founders and founders != list(node.core.members.ids) and node.core.members_index:
        warn(
            node,
            "The members are %s, and only `raftctl add` and `remove` change them. Pass "
            "founders=[], so that an empty node only joins." % list(node.core.members.ids),
        )
    if not node.core.log.last and no_vote(node) == "empty":
        warn(node, "The cluster exists, and node %d waits to join: see `raftctl add`." % node.id)
    elif not node.core.leader:
        warn(
            node,
            "No leader yet: check that most nodes run, with the same addresses, key and cluster.",
        )
    elif node.time_of_day and not node.time_of_day.set_at:
        warn(
            node,
            "The time of day is unknown, so at= schedules wait: see clock= and node.set_time().",
        )

"""Runs an app's node where board/ doesn't (manual/library.md). `raftctl deploy` leaves it out.

The module is the node's default supervisor and guard: see raft/program.py.
"""

import asyncio
import os
import sys

from raft.api.addresses import config_of
from raft.api.log_owner import Owner
from raft.api.runner import Runner
from raft.config import ConfigError, load
from raft.interpreter import IS_CPYTHON, sleep_ms
from raft.server.events import Events
from raft.storage.compaction import sectors_needed
from raft.storage.files import FileDevice
from raft.wire.udp import ANY, Endpoint, loopback_of

BOARD_KEYS = "board", "deployed", "wifi"  # of a configuration; only board/ acts on them
LOCAL_FLASH = "flash.bin"  # the log of a node that `raftctl node` runs
MIN_SECTORS = 64
HINT_MS = 15000  # until a node says that it lacks a leader, or the time of day
POLL_MS = 50
EXIT_STATUS = 70  # of a process whose job has outlived its lock

_shared: dict = {}  # by id: the nodes that `from_config` has made


def from_config(node_class):
    """See `Node.from_config`. A node that has stopped is replaced."""
    config = load()
    node = _shared.get(config["id"])
    if not isinstance(node, node_class) or node.is_stopped() or node.cluster != config["cluster"]:
        node = _shared[config["id"]] = node_class(config)
    return node


def from_addresses(node_class, node_id: int, addresses: dict, key: str, device, options: dict):
    """See `Node.from_addresses`."""
    node = node_class(config_of(node_id, addresses, key, options))
    node.log_device, node.events = device, Events(node_id, _print_unless_routine)
    return node


def _print_unless_routine(line: str) -> None:
    if line.split()[3] != "stat":
        print(line)


def make_output(*arguments) -> None:
    """A pin is safe only with a timer, a watchdog and start-up code, which board/ has."""
    raise RuntimeError("node.output() needs board/: install the app with `raftctl up`")


def run_node(node, serve) -> None:
    """Run the node and its tasks. serve: the driver's method. Ctrl-C gives the locks back."""
    if node.is_served:
        raise RuntimeError("this node has been started already: make a new one")
    try:
        asyncio.run(host(node, serve))
    except KeyboardInterrupt:
        if node.runner and not IS_CPYTHON:  # which has cancelled the tasks itself
            asyncio.run(_stop(node))
        raise


def host(node, serve):
    """Await it: the same, in the caller's event loop. Only the first call starts the node."""
    was_served, node.is_served = node.is_served, True
    return _until_stopped(node) if was_served else _serve(node, serve)


async def _serve(node, serve) -> None:
    runner = Runner(node.events)
    runner.node, files = node, None
    try:
        if not node.core:
            _check(node)
            files = _files(node)
            node.open(files or node.log_device, files and _owner(node, files))
        node.begin(runner)
        runner.start("hints", _print_hints, node)
        await serve()
    except Exception as e:
        if not node.is_stopped():  # a caller that never awaits this task must still see it
            node.failed("start", e)
        raise
    finally:
        await runner.stop()
        node.do = _refuse_calls  # another node may open its log now
        if files:
            files.close()
        await _end_jobs(node)


def _refuse_calls(*arguments) -> None:
    raise RuntimeError("this node has stopped: make a new one")


async def _end_jobs(node) -> None:
    """A task that ignores its cancellation can't be ended alone, so the program ends with it."""
    while inside := [one for one in node.takings if one.holder and one.number]:
        if not all([taking.left_ms() for taking in inside]):
            print("A job outlives its lock, so the program ends: let CancelledError pass.")
            if IS_CPYTHON:  # which would wait for the task for ever, and run it meanwhile
                sys.stdout.flush()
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
    own = peers[node.id]
    listen = config.get("listen", loopback_of(own["host"]) or ANY)
    for port in own["port"], own["client_port"]:
        try:
            Endpoint(port, host=listen).close()
        except OSError as e:
            raise ConfigError(
                "port %d can't be used: does node %d run already? %r" % (port, node.id, e)
            )


def _files(node) -> "FileDevice | None":
    """None if it was given a block device. Raises ConfigError, StoreError, OSError."""
    path = node.log_device
    if path is None:
        # A node that starts again with an empty log breaks the promises in its old one.
        if LOCAL_FLASH in os.listdir():
            raise ConfigError("this folder has a log of raftctl's: run it with `raftctl node`")
        path = "raft-log-%d" % node.id
    if hasattr(path, "readblocks"):
        return None
    if not (path and isinstance(path, str) or hasattr(path, "__fspath__")):
        raise ConfigError("device=%.40r: give a folder's path, or a block device" % (path,))
    path = str(path)
    if IS_CPYTHON:  # the app may change the working directory
        path = os.path.abspath(path)  # type: ignore[attr-defined, unused-ignore]
    elif path[:1] != "/":
        path = os.getcwd().rstrip("/") + "/" + path
    return FileDevice(path, max(MIN_SECTORS, 2 * sectors_needed(node.sessions.max_bytes)))


def _owner(node, files: FileDevice) -> Owner:
    peers = node._given[2]
    founders = sorted([peer for peer in peers if not peers[peer].get("join")])
    return Owner(files.path, node.id, node.cluster, founders)


async def _print_hints(node) -> None:
    await sleep_ms(HINT_MS)
    if not node.core.leader:
        print("No leader yet: check that most nodes run, with the same addresses, key and cluster.")
    elif node.time_of_day and not node.time_of_day.set_at:
        print("The time of day is unknown, so at= schedules wait: see clock= and node.set_time().")

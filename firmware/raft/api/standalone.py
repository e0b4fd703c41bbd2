"""Runs an app's node where board/ doesn't (LIBRARY.md). `raftctl deploy` leaves this module out.

The module is the node's default supervisor and guard: see raft/program.py.
"""

import asyncio
import os

from raft.api.runner import Runner
from raft.config import ConfigError, load
from raft.interpreter import IS_CPYTHON, sleep_ms
from raft.server.events import Events
from raft.storage.compaction import sectors_needed
from raft.storage.files import FileDevice
from raft.wire.seal import KEY_BYTES
from raft.wire.udp import ANY, AUTO, Endpoint, loopback_of

CLIENT_PORTS = 100  # above the ports for peers, as `raftctl init` chooses them
# A write to a file can take 300 ms on a board, and no heartbeat is sent meanwhile.
DEFAULTS = {"cluster": "demo", "heartbeat_ms": 100, "election_ms": [1000, 2000]}
OPTIONS = (
    "app", "broadcast", "clock", "cluster", "dead", "election_ms", "heartbeat_ms", "lease",
    "listen", "secrecy", "session_s", "state_kb", "watch_kb",
)  # fmt: skip
BOARD_KEYS = "board", "deployed", "wifi"  # of a configuration; only board/ acts on them
LOCAL_FLASH = "flash.bin"  # the log of a node that `raftctl node` runs
MIN_SECTORS = 64
NO_TIME_MS = 15000  # until a node reports that it lacks the time of day
POLL_MS = 50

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
    for name in options:
        if name not in OPTIONS:
            raise ConfigError("there is no option %s: use %s" % (name, ", ".join(OPTIONS)))
    if not all([type(number) is int for number in list(addresses) + [node_id]]):
        raise ConfigError("ids are whole numbers, such as int(sys.argv[1])")
    if node_id not in addresses:
        raise ConfigError("the id %d has no address: use one of %s" % (node_id, sorted(addresses)))
    key = key.strip() if isinstance(key, str) else ""
    if len(key) != 2 * KEY_BYTES or key.lower().strip("0123456789abcdef"):
        raise ConfigError("the key is 64 hexadecimal digits, such as os.urandom(32).hex()")
    config: dict = {"id": node_id, "keys": [key], "nodes": _nodes(addresses)}
    config.update(DEFAULTS)
    config.update(options)
    node = node_class(config)
    node.log_device, node.events = device, Events(node_id, _print_unless_routine)
    return node


def _nodes(addresses: dict) -> dict:
    nodes, taken = {}, []
    for node_id, address in addresses.items():
        host, _, digits = address.rpartition(":") if isinstance(address, str) else ("", "", "")
        port = int(digits) if digits.isdigit() else 0
        if not host or not 0 < port < 65536 - CLIENT_PORTS:
            raise ConfigError('node %d: an address is "HOST:PORT", not %r' % (node_id, address))
        for place in (host, port), (host, port + CLIENT_PORTS):
            if place in taken and host != AUTO:
                raise ConfigError("two nodes need port %d of %s: choose others" % (place[1], host))
            taken.append(place)
        nodes[str(node_id)] = {"host": host, "port": port, "client_port": port + CLIENT_PORTS}
    return nodes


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
            node.open(files or node.log_device)
        node.begin(runner)
        runner.start("clock", _report_missing_time, node)
        await serve()
    except Exception as e:
        if not node.is_stopped():  # a caller that never awaits this task must still see it
            node.failed("start", e)
        raise
    finally:
        await runner.stop()
        if files:
            files.close()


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
    return FileDevice(str(path), max(MIN_SECTORS, 2 * sectors_needed(node.sessions.max_bytes)))


async def _report_missing_time(node) -> None:
    await sleep_ms(NO_TIME_MS)
    if node.time_of_day and not node.time_of_day.set_at:
        print("The time of day is unknown, so at= schedules wait: see clock= and node.set_time().")

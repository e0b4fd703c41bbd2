"""What `raft-node.json` must say for a node to run.

The node reads that file from its working directory.

- id, cluster: node id and cluster name.
- nodes: per id: `host`, `port`, `client_port`; optionally `voter`, `priority`, `join` (waits to be
  added).
- keys: list with the cluster key, 64 hexadecimal digits; two during a rotation, newest first.
- listen: the address that the node binds. Default: its own `host` if that is on loopback, else
  0.0.0.0, which is every address of the board or computer.
- broadcast: list of addresses at which it looks for nodes whose host is `auto`. Default: its own
  `host` if that is on loopback, else 255.255.255.255.
- dead, heartbeat_ms, election_ms, lease, session_s, secrecy: as in cluster.toml.
- state_kb: RAM for the state machine. Default: 24, or by the kind; without PSRAM, `room_kb`.
- room_kb: RAM that the app leaves for it, as estimated by `raftctl deploy`. Default: 8.
- flash_kb: without PSRAM, room for long values besides, in steps of 8. Default: 0.
- heap_loan: without PSRAM, bytes that the heap borrows from the radio. Default: 0.
- heap_gain: bytes more, on a board whose memory for Bluetooth is released. Default: 0.
- radio_bytes: what those two must leave the radio. Default: 10000.
- footprints: without PSRAM, the heap of each optional activity (heap_gate.py). Default: zeros.
- watch_kb: RAM for the recent changes that watches read. Default: 4; without PSRAM, 1.
- report_ms: interval between `stat` events. Default: 2000.
- wifi: `ssid`, `password`. Default: no network.
- board: all optional: `led` and `button` (pins), `led_kind`, `txpower` (dBm), `watchdog_ms`,
  `small_heap` (no PSRAM), `heap_N` (a measured heap of N bytes), `room_N` (from `room_kb`), `usb`
  (TinyUSB console), `xtensawin` or `rv32imc` (architecture), `espnow` (the channel), `offline`
  (ESP-NOW alone), `lease` (link the code for lease reads), `romfs`, `released`, `cpu_mhz`.
- app: `name` of an app in `apps/`; other keys become `node.settings`. Default: none.
- clock: `zone` (raft/app/daytime/timetable.py) and `server` (host and port, for SNTP). Default:
  none. `start`: the node keeps the time from its start, and not only from the app's first use.
- follows: the prefixes that a client board caches from its start. Default: none.
- entry: the module that runs the app. Default: `apps.NAME`.
- shared: what the board shares with the app: `wifi`, `rtc`, `files`, `timer`. Default: none.
- source: identifies the app and its code, for the verdict (design/protocol.md). Default: none.
- floats: `inf` and `nan` settings, which JSON lacks: pairs of a path in `app` and that string.
  Default: none.
- deployed: the deployment's mark, reported by the `board` event. Default: empty.
- archive: the hash of `board/modules.bin`. It comes first, where an update reads it. Default: none.
- desk: for `raftctl node`; see host_tools/local/runtime/run.py. Default: none.

A client board's file has `client` and perhaps `tls` in `board`, the keys of its `[[client]]`, the
board's own key in `keys`, and a `credential`: `key_number`, `number`, `role` (1 reads, 2 writes)
and `key`. The client library needs only that, `nodes` and `secrecy`.
"""

import json
from binascii import unhexlify

from raft.consensus.constants import ELECTION_MS, HEARTBEAT_MS
from raft.members import LEARNER, MAX_MEMBERS, VOTER, Members, record
from raft.state.sessions import SESSION_S
from raft.wire.seal import KEY_BYTES, keys_of

FILE = "raft-node.json"  # Many apps have a config.json of their own.
MAX_KEYS = 2  # while they are changed
MAX_DEAD_S = 1000000  # a leader counts in ms, up to 2^30


class ConfigError(Exception):
    """The configuration can't work; the message names the key."""


def load(folder=""):
    """The configuration in that folder, a path with a slash behind it (dict). Raises ConfigError.

    By default it is the working directory, on a board `/`.
    What `checked` has made of it is there as "checked".
    """
    try:
        with open(folder + FILE) as f:
            if f.read(1) != "\ufeff":  # what editors of Windows put in front
                f.seek(0)
            config = json.load(f)
    except (OSError, ValueError) as e:
        raise ConfigError(
            "%s can't be read (%r): save it as UTF-8, or deploy this node again" % (FILE, e)
        )
    config["checked"] = checked(config)
    return config


def checked(config):
    """(id, cluster name, its keys, {id: its entry in `nodes`}, founders) of a configuration."""
    for key in ("id", "cluster", "keys", "nodes"):
        if key not in config:
            raise ConfigError("configuration has no '%s'" % key)
    peers = {int(node): entry for node, entry in config["nodes"].items()}
    if config["id"] not in peers:
        raise ConfigError("config: node %d (id) is not in 'nodes'" % config["id"])
    for node, entry in peers.items():
        if not 1 <= node <= 254:
            raise ConfigError("config: node %d: ids are 1 to 254" % node)
        for key in ("host", "port", "client_port"):
            if key not in entry:
                raise ConfigError("config: node %d has no '%s'" % (node, key))
        if not 0 <= entry.get("priority", 0) <= 255:
            raise ConfigError("config: node %d: priority must be 0 to 255" % node)
    if len(peers) > MAX_MEMBERS:
        raise ConfigError("config: nodes: a cluster has at most %d" % MAX_MEMBERS)
    founding = [entry for entry in peers.values() if not entry.get("join", False)]
    if founding and not any(entry.get("voter", True) for entry in founding):
        raise ConfigError("config: nodes: all founders have voter = false: no node could lead")
    dead = config.get("dead", {})
    if not 1 <= dead.get("after_s", 1) <= MAX_DEAD_S or dead.get("least", 1) < 1:
        raise ConfigError("config: dead: after_s must be 1 to %d, and least 1 or more" % MAX_DEAD_S)
    low, high = config.get("election_ms", ELECTION_MS)
    if not config.get("heartbeat_ms", HEARTBEAT_MS) * 2 < low <= high:
        raise ConfigError(
            "config: election_ms must be [low, high], low more than twice heartbeat_ms"
        )
    if config.get("session_s", SESSION_S) < 1:
        raise ConfigError("config: session_s must be at least 1")
    _check_addresses(config.get("listen", ""), config.get("broadcast", ()))
    keys = _keys(config["keys"], config["cluster"])
    return config["id"], config["cluster"], keys, peers, founders(config["id"], peers)


def _check_addresses(listen: object, broadcast: object) -> None:
    if not isinstance(listen, str):
        raise ConfigError("config: listen must be one address, such as '0.0.0.0'")
    if not isinstance(broadcast, (list, tuple)) or not all([isinstance(a, str) for a in broadcast]):
        raise ConfigError("config: broadcast must be a list, such as ['192.168.1.255']")


def _keys(secrets, cluster):
    """The keys (list of seal.Key). What is wrong with them is told without them."""
    keys = keys_of(secrets, cluster) if _are_digits(secrets) else []
    if not 1 <= len({key.number for key in keys}) == len(keys) <= MAX_KEYS:
        raise ConfigError(
            "config: keys must be 1 or 2 of 64 hexadecimal digits each, with different numbers: "
            "deploy this node again"
        )
    return keys


def _are_digits(secrets):
    try:
        return all([len(unhexlify(secret)) == KEY_BYTES for secret in secrets])
    except (TypeError, ValueError):
        return False


def founders(node, peers):
    """The `Members` that node `node` begins with: none if it waits to be added.

    If no node is a founder, the cluster exists, and only all nodes together can found it afresh.
    """
    founding = []
    exists = all([entry.get("join") for entry in peers.values()])
    if exists or not peers[node].get("join"):
        for peer in sorted(peers):
            entry = peers[peer]
            if exists or not entry.get("join"):
                role = VOTER if entry.get("voter", True) else LEARNER
                priority, host = entry.get("priority", 0), entry["host"]
                port, client_port = entry["port"], entry["client_port"]
                founding.append(record(peer, role, priority, host, port, client_port))
    return Members(b"".join(founding))


def refuse_partition(sectors: int, needed: int, max_bytes: int) -> None:
    """Raises ConfigError: a state machine of `max_bytes` needs more sectors than there are."""
    raise ConfigError(
        "a state machine of %d bytes (state_kb in the configuration) needs a raft partition of "
        "%d KB, this one has %d KB" % (max_bytes, needed * 4, sectors * 4)
    )

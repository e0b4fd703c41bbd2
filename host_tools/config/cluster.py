"""A cluster as `cluster.toml` describes it."""

# mypy: allow-untyped-calls

import ipaddress
import os
import re
import socket
from bisect import bisect_right
from dataclasses import replace
from ipaddress import IPv4Address
from pathlib import Path
from typing import Any

from host_tools.config import board_settings, new_clock, timezones, tomlfile
from host_tools.config.free_ports import free_ports
from host_tools.config.model import (
    AUTO,
    BROADCAST,
    CACHE_KB,
    CHANNEL,
    CLIENT_BOARD_PORT,
    CLIENT_PORT,
    DEFAULT_FILE,
    ELECTION_MS,
    ESPNOW,
    FLASH_KB,
    HEARTBEAT_MS,
    LINKS,
    LOOPBACK,
    MAX_CHANNEL,
    MAX_OWN_CHANNEL,
    PORT,
    SESSION_S,
    SNTP_PORT,
    STATE_KB,
    WIFI,
    Clock,
    Cluster,
    ClusterFileError,
    Dead,
    Member,
    node_text,
)
from host_tools.config.tomlfile import Table
from host_tools.raftlib import FIRMWARE, Machines, kv, members, sectors_needed, sessions
from host_tools.virtual.habits import ALL, HABITS

__all__ = [
    "AUTO",
    "BROADCAST",
    "CLIENT_PORT",
    "CLUSTER_KEYS",
    "DEFAULT_FILE",
    "ELECTION_MS",
    "FLASH_KB",
    "HEARTBEAT_MS",
    "LOOPBACK",
    "PORT",
    "SESSION_S",
    "STATE_KB",
    "Cluster",
    "ClusterFileError",
    "Dead",
    "Member",
    "flash_kb_needed",
    "is_address",
    "load",
    "node_text",
    "on_desk",
    "on_free_ports",
    "parse",
    "read_text",
    "save",
]

CLUSTER_KEYS = (
    "name", "heartbeat_ms", "election_ms", "founders", "lease", "session_s", "secrecy",
    "broadcast", "link", "channel", "room_kb", *board_settings.CLUSTER_KEYS,
)  # fmt: skip
MAX_ROOM_KB = 24  # what the flash log of every kind of board holds
MAX_NODE = 254
MAX_NODES = members.MAX_MEMBERS
# A leader without PSRAM keeps 36 sessions at most, and each node 4 watches (raft/limits.py).
MAX_CLIENTS = 32
WATCHERS_PER_NODE = 4
CLIENT_ROLES = ("read", "write")
MAX_PORT = 65535
BLOCK_KB = 4
MAX_KB = 1 << 20
MAX_S = 1_000_000  # a node counts in ms, up to 2^30
MAX_PRIORITY = 255
MAX_ZONE_NAME = 64
APPS = FIRMWARE / "apps"
ABSENT = "write one with `raftctl init`, or name yours with --cluster"
MAC = re.compile(r"([0-9a-f]{2}:){5}[0-9a-f]{2}")


def on_desk(path: Path, nodes: int) -> Cluster:
    """A new cluster of that many nodes on this machine, with the usual ports."""
    members = [Member(i, LOOPBACK, PORT + i, CLIENT_PORT + i) for i in range(1, nodes + 1)]
    return Cluster(path, "demo", {m.id: m for m in members})


def on_free_ports(path: Path, nodes: int) -> Cluster:
    """The same, on free ports. Raises OSError if there are too few."""
    ports = free_ports(2 * nodes)
    members = [Member(i, LOOPBACK, ports.pop(), ports.pop()) for i in range(1, nodes + 1)]
    return Cluster(path, "demo", {m.id: m for m in members})


def is_address(host: str) -> bool:
    """Whether it is one, and no name."""
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True


def flash_kb_needed(state_kb: int) -> int:
    """The smallest flash log (KB) for a state machine of that size (raft/node/wiring.py)."""
    machine = sessions.Sessions(Machines(kv.KeyValue(state_kb * 1024)))
    return int(sectors_needed(machine.max_bytes)) * BLOCK_KB


def load(path: str | os.PathLike[str]) -> Cluster:
    """The cluster of that file. Raises ClusterFileError."""
    path = Path(path)
    return parse(path, read_text(path))


def save(described: Cluster, app: dict[str, Any] | None = None) -> None:
    """Write its file. Raises OSError, and ClusterFileError if it could not be read again."""
    text = described.to_toml(app)
    parse(described.path, text)
    described.path.write_text(text, encoding="utf-8")


def read_text(path: Path) -> str:
    """What is in the file. Raises ClusterFileError."""
    return new_clock.with_last_section(tomlfile.read_text(path, ABSENT, ClusterFileError))


def parse(path: Path, text: str) -> Cluster:
    """The cluster of a text that is to be that file's. Raises ClusterFileError."""
    return _cluster(path, tomlfile.parse(path, text, ClusterFileError))


def _cluster(path: Path, root: Table) -> Cluster:
    _refuse_stray_timezone(root)
    _refuse_cpu_mhz(root)
    root.known("cluster", "desk", "app", "clock", "dead", "node", "client", "mqtt", "entity")
    cluster = root.table("cluster")
    _refuse_cpu_mhz(cluster)
    cluster.known(*CLUSTER_KEYS)
    desk = root.table("desk", {})
    desk.known("flash_kb", "state_kb", "habits")
    heartbeat_ms = cluster.number("heartbeat_ms", 1, 10_000, HEARTBEAT_MS)
    flash_kb, state_kb = _sizes(desk)
    app = _app(root.table("app"), {}) if "app" in root.values else {}
    nodes = _with_founders(cluster, _nodes(root, app))
    clients = _clients(root, app, nodes)
    described = Cluster(
        path,
        cluster.text("name"),
        nodes,
        heartbeat_ms,
        cluster.election_ms(heartbeat_ms, ELECTION_MS),
        flash_kb,
        state_kb,
        _habits(desk),
        app,
        cluster.flag("lease"),
        cluster.number("session_s", 1, MAX_S, SESSION_S),
        _dead(root),
        cluster.flag("secrecy", True),
        _broadcast(cluster),
        _link(cluster, nodes, clients),
        _channel(cluster),
        clients,
        settings=board_settings.read(cluster),
        room_kb=cluster.number("room_kb", 1, MAX_ROOM_KB) if "room_kb" in cluster.values else 0,
        clock=_clock(root),
    )
    _check_page(root, described)
    return described


def _check_page(root: Table, described: Cluster) -> None:
    """Refuses a key `page` that no board could follow."""
    everyone = described.everyone
    sections = [(root.table("cluster"), [*everyone.values()])]
    for key in ("node", "client") if described.clients else ("node",):
        sections += [(entry, [everyone[entry.values["id"]]]) for entry in root.entries(key)]
    for table, boards in sections:
        if table.values.get("page") and described.link == ESPNOW:
            table.fail("page", 'needs a network, and `link` is "espnow": make that "both"')
        if table.values.get("page") and not any(map(described.app_of, everyone.values())):
            table.fail("page", "needs a board that has an app: see [app]")
        if table.values.get("page") and all(board.sleeps for board in boards):
            table.fail("page", "needs a board that doesn't sleep")


def _refuse_cpu_mhz(table: Table) -> None:
    if "cpu_mhz" in table.values:
        table.fail(
            "cpu_mhz",
            "belongs to a kind of board: move it to boards/mine/board.toml beside this file, with "
            'like = "esp32_generic" or your present kind, and set board = "mine" here '
            "(`raftctl manual configuration add-a-kind`)",
        )


def _refuse_stray_timezone(root: Table) -> None:
    """`[app]` is exempt, since an app may have a setting of that name."""
    tables = [root]
    for key in "cluster", "desk", "dead", "node", "client":
        if isinstance(root.values.get(key), dict):
            tables.append(root.table(key))
        elif key in ("node", "client") and key in root.values:
            tables += root.entries(key)
    for table in tables:
        if "timezone" in table.values:
            table.fail("timezone", "belongs in the section [clock]: move it there")


def _clock(root: Table) -> Clock:
    table = root.table("clock", {})
    table.known("timezone", "server")
    has_none = table.values.get("server") is False
    server = _time_server(table) if "server" in table.values and not has_none else None
    if "timezone" not in table.values:
        return Clock(server=server, has_no_server=has_none)
    name = table.text("timezone", ', such as "Europe/Berlin"')[:MAX_ZONE_NAME]
    try:
        return Clock(name, timezones.rule(name), server, has_none)
    except ValueError as e:
        # An update of the zone data can cause this, and must not lock the owner out.
        problem = table.message("timezone", f"is {name!r}, {e}")
        return Clock(name, timezones.interim_rule(name), server, has_none, problem)


def _time_server(table: Table) -> tuple[str, int]:
    such = ', such as "192.168.1.1" or "ntp.example.org:123", or false'
    given = table.text("server", such)
    parts = re.fullmatch(r"([\w.-]{1,253})(?::(\d{1,5}))?", given, re.ASCII)
    host, port = (parts[1], int(parts[2] or SNTP_PORT)) if parts else ("", 0)
    is_partial = not host.strip("0123456789.") and not is_address(host)
    if is_partial or host == AUTO or host_problem(host) or not 1 <= port <= MAX_PORT:
        problem = f"is {given[:80]!r}, and must be an SNTP server's IPv4 address or name{such}"
        table.fail("server", problem)
    return host, port


def _link(cluster: Table, nodes: dict[int, Member], clients: dict[int, Member]) -> str:
    link = cluster.values.get("link", WIFI)
    if link not in LINKS:
        cluster.fail("link", f'is {link!r}, and must be "wifi", "both" or "espnow"')
    computers = [member.id for member in nodes.values() if not member.mac]
    if link == ESPNOW and computers:
        problem = f'is "espnow", and node {computers[0]} is no board: a computer needs "both"'
        cluster.fail("link", problem)
    if link == ESPNOW and clients:
        cluster.fail("link", 'is "espnow", and a [[client]] needs the network: make it "both"')
    return str(link)


def _channel(cluster: Table) -> int:
    channel = cluster.number("channel", 1, MAX_CHANNEL, CHANNEL)
    if channel > MAX_OWN_CHANNEL and cluster.values.get("link") == ESPNOW:
        problem = f"is {channel}, which MicroPython allows only with a router: choose 1 to 11"
        cluster.fail("channel", problem)
    return channel


def _broadcast(cluster: Table) -> tuple[str, ...]:
    """Where raftctl is to look for nodes: an address, or a list of them."""
    given = cluster.values.get("broadcast", list(BROADCAST))
    hosts = given if isinstance(given, list) else [given]
    if not hosts or not all(_is_target(host) for host in hosts):
        cluster.fail(
            "broadcast",
            f'is {given!r}, and must be an IPv4 address to send to, such as "192.168.7.255", or a '
            "list of them",
        )
    return tuple(hosts)


def _is_target(host: object) -> bool:
    """Whether it is the text of an IPv4 address to which something can be sent."""
    try:
        return isinstance(host, str) and not ipaddress.IPv4Address(host).is_unspecified
    except ValueError:
        return False


def _with_founders(cluster: Table, nodes: dict[int, Member]) -> dict[int, Member]:
    """The same nodes; those that aren't named among the founders, if these are named, join."""
    founders = cluster.values.get("founders", list(nodes))
    if not isinstance(founders, list) or not all(type(node) is int for node in founders):
        cluster.fail("founders", f"is {founders!r}, and must be a list of ids such as [1, 2, 3]")
    for node in founders:
        if node not in nodes:
            cluster.fail("founders", f"names {node}, and no [[node]] has that id: remove it there")
    if founders and not any(nodes[node].voter for node in founders):
        problem = "has no voter, so no node could lead: remove `voter = false` from some nodes"
        cluster.fail("founders", problem)
    return {i: replace(member, join=i not in founders) for i, member in nodes.items()}


def _dead(root: Table) -> Dead:
    table = root.table("dead", {})
    table.known("after_s", "remove", "least")
    return Dead(
        table.number("after_s", 1, MAX_S, Dead.after_s),
        table.flag("remove"),
        table.number("least", 1, MAX_NODES, Dead.least),
    )


def _app(table: Table, inherited: dict[str, Any]) -> dict[str, Any]:
    """The table's name and settings, over the inherited ones."""
    if "name" in table.values or not inherited:
        _check_app_name(table, "name")
    return inherited | table.values


def _own_app(entry: Table, inherited: dict[str, Any]) -> dict[str, Any] | None:
    """The key `app` of a [[node]] or [[client]]: a name, a table like [app], or false."""
    given = entry.values.get("app")
    if given is None:
        return None
    if given is False:
        return {}
    if isinstance(given, str):
        _check_app_name(entry, "app")
        return inherited | {"name": given}
    if not isinstance(given, dict):
        entry.fail("app", f'is {given!r}, and must be a name, {{ name = "...", ... }} or false')
    return _app(entry.inner("app"), inherited)


def _check_app_name(table: Table, key: str) -> None:
    name = table.text(key)
    places = (table.path.parent / "apps", APPS)
    if not any((place / f"{name}.py").is_file() for place in places):
        stem = Path(name).name.removesuffix(".py").removesuffix(".mpy")
        if stem and stem != name:
            table.fail(key, f'is {name}: write "{stem}", which stands for apps/{stem}.py')
        known = sorted({file.stem for place in places for file in place.glob("[!_]*.py")})
        told = f"is {name}: choose one of {', '.join(known)}, or put {name}.py into {places[0]}"
        table.fail(key, told)


def _sizes(desk: Table) -> tuple[int, int]:
    flash_kb = desk.number("flash_kb", flash_kb_needed(1), MAX_KB, FLASH_KB)
    state_kb = desk.number("state_kb", 1, MAX_KB, STATE_KB)
    if flash_kb % BLOCK_KB:
        desk.fail("flash_kb", f"must be a multiple of {BLOCK_KB}, the size of a flash sector")
    needed = flash_kb_needed(state_kb)
    if flash_kb < needed:
        fits = bisect_right(range(MAX_KB), flash_kb, key=flash_kb_needed) - 1
        desk.fail(
            "flash_kb",
            f"is {flash_kb}, and state_kb = {state_kb} needs {needed}, for snapshots: raise "
            f"flash_kb to that, or lower state_kb to {fits}",
        )
    return flash_kb, state_kb


def _habits(desk: Table) -> tuple[str, ...]:
    names = desk.values.get("habits", [])
    if not isinstance(names, list) or not all(isinstance(name, str) for name in names):
        desk.fail("habits", f'is {names!r}, and must be a list such as ["flash", "empty"]')
    if ALL in names:
        return HABITS
    for name in names:
        if name not in HABITS:
            desk.fail("habits", f"names {name}: choose from {', '.join(HABITS)}, or {ALL}")
    return tuple(names)


def _mac(entry: Table) -> str:
    if "mac" not in entry.values:
        return ""
    mac = entry.text("mac").lower()
    if not MAC.fullmatch(mac):
        entry.fail("mac", f"is {mac}: give it as `raftctl boards` does, such as 24:0a:c4:00:01:02")
    return mac


def _host(entry: Table) -> str:
    host = entry.text("host", SUCH)
    if why := host_problem(host):
        entry.fail("host", f"is {host!r}, which {why}")
    return host


def _nodes(root: Table, app: dict[str, Any]) -> dict[int, Member]:
    nodes: dict[int, Member] = {}
    taken: dict[tuple[str, int], str] = {}
    for entry in root.entries("node"):
        _refuse_cpu_mhz(entry)
        entry.known(
            "id", "mac", "board", "host", "port", "client_port", "voter", "priority", "app",
            *board_settings.CLUSTER_KEYS,
        )  # fmt: skip
        node = entry.number("id", 1, MAX_NODE)
        if node in nodes:
            entry.fail("id", f"is {node} like another node's: give each node its own")
        mac, board = _mac(entry), ""
        if mac:
            board = entry.text("board")
            taker = next((other.id for other in nodes.values() if other.mac == mac), None)
            if taker is not None:
                entry.fail("mac", f"is {mac}, which is node {taker}'s too: give each its own board")
        member = Member(
            node,
            AUTO if mac and not entry.values.get("host") else _host(entry),
            entry.number("port", 1, MAX_PORT),
            entry.number("client_port", 1, MAX_PORT),
            mac,
            board,
            entry.flag("voter", True),
            entry.number("priority", 0, MAX_PRIORITY, 0),
            app=_own_app(entry, app),
            settings=board_settings.read(entry),
        )
        for key in ("port", "client_port"):
            # Whoever is found has an address of its own.
            host = f"{AUTO} {node}" if member.host == AUTO else member.host
            place = host, getattr(member, key)
            if place in taken:
                entry.fail(key, f"is {place[1]}, which is {taken[place]} too: choose another one")
            taken[place] = f"the {key} of node {node}"
        nodes[node] = member
    if len(nodes) > MAX_NODES:
        root.fail("node", f"is there {len(nodes)} times, and a cluster has at most {MAX_NODES}")
    return nodes


def _clients(root: Table, app: dict[str, Any], nodes: dict[int, Member]) -> dict[int, Member]:
    clients: dict[int, Member] = {}
    for entry in root.entries("client") if "client" in root.values else ():
        _refuse_cpu_mhz(entry)
        entry.known(
            "id", "mac", "board", "host", "client_port", "app", "role", "sleeps", "cache_kb",
            *board_settings.CLUSTER_KEYS,
        )  # fmt: skip
        number = entry.number("id", 1, MAX_NODE)
        entry.text("mac")
        mac = _mac(entry)
        for other in (*nodes.values(), *clients.values()):
            if other.id == number:
                entry.fail("id", f"is {number} like that of {other.title}: give each its own")
            if other.mac == mac:
                entry.fail(
                    "mac", f"is {mac}, which is {other.title}'s too: give each its own board"
                )
        role = entry.values.get("role", "write")
        if role not in CLIENT_ROLES:
            entry.fail("role", f'is {role!r}, and must be "read" or "write"')
        clients[number] = Member(
            number, _host(entry) if entry.values.get("host") else AUTO, 0,
            entry.number("client_port", 1, MAX_PORT, CLIENT_BOARD_PORT), mac, entry.text("board"),
            voter=False, app=_own_app(entry, app), role=role, sleeps=entry.flag("sleeps"),
            cache_kb=entry.number("cache_kb", 1, STATE_KB, CACHE_KB),
            settings=board_settings.read(entry),
        )  # fmt: skip
        if len(clients) > MAX_CLIENTS:
            root.fail("client", f"is there more than {MAX_CLIENTS} times: use a second cluster")
    # The watches have to fit into the nodes that are left when a minority has failed.
    voters = sum(member.voter for member in nodes.values())
    most = WATCHERS_PER_NODE * (len(nodes) - (voters - 1) // 2)
    if (awake := sum(not client.sleeps for client in clients.values())) > most:
        root.fail(
            "client",
            f"is there {awake} times without `sleeps = true`, and {len(nodes)} nodes serve the "
            f"watches of {most}: add nodes, or let clients sleep",
        )
    return clients


SUCH = f', such as "192.168.7.21", a name, or "{AUTO}"'
NAME = re.compile(r"[\w-][\w.-]*", re.ASCII)


def host_problem(host: str) -> str:
    """What is wrong with it, and what to do; empty if nothing is."""
    told = "".join(c for c in host if c.isprintable()).strip()  # without blanks of no width, too
    if not told:
        return f"is empty: give an address{SUCH}"
    if told != host:
        return f'has a leading or trailing space: make it "{told}"'
    address = re.sub(r"^[\w+.-]+://", "", host)
    if address.count(":") > 1:
        return f"is an IPv6 address, and nodes talk by IPv4: give that address{SUCH}"
    alone = re.sub("[:/].*", "", address)
    if alone and alone != host:
        return f'has more than the host in it: make it "{alone}"; ports are port and client_port'
    if not _can_be_found(host):
        return f"can be neither an address nor a name: give one{SUCH}"
    if _is_for_many(host):
        return f"stands for no machine in particular: give the node's own address{SUCH}"
    return ""


def _can_be_found(host: str) -> bool:
    try:
        if re.fullmatch(r"[\d.]+", host):
            socket.inet_aton(host)
        return NAME.fullmatch(host.encode("idna").decode()) is not None
    except (OSError, UnicodeError):
        return False


def _is_for_many(host: str) -> bool:
    try:
        address = IPv4Address(host)
    except ValueError:
        return False
    return address.is_unspecified or address.is_multicast or address == IPv4Address(0xFFFFFFFF)

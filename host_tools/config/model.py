"""What there is to say of a cluster, and the text of a new `cluster.toml` that says it."""

# mypy: allow-untyped-calls

import json
import re
from collections.abc import Iterable, Sequence
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from host_tools.config.board_settings import BoardSettings
from host_tools.config.tomlfile import FileError
from host_tools.raftlib import udp
from host_tools.virtual import loopback

if TYPE_CHECKING:
    from host_tools.toolchain.analysis.description import Recordings

DEFAULT_FILE = "cluster.toml"
FILE_VARIABLE = "RAFTCTL_CLUSTER"  # in the environment: another one
PORT = 7100  # a board's ports; on a desk, these plus the node's id
CLIENT_PORT = 7200
CLIENT_BOARD_PORT = 7300  # at which a client board listens
SNTP_PORT = 123
TIME_SERVER = "time.cloudflare.com"  # The NTP Pool doesn't allow its names as a product's default.
HEARTBEAT_MS = 50
ELECTION_MS = (150, 300)
FLASH_KB = 4096
STATE_KB = 256
SESSION_S = 3600
LOOPBACK = "127.0.0.1"
AUTO = udp.AUTO  # the host of a node that is found wherever it is on the local network
BROADCAST = ("255.255.255.255",)  # to all of the local network
# How boards reach each other: by UDP, by ESP-NOW where that fails, or by ESP-NOW alone
WIFI, BOTH, ESPNOW = LINKS = "wifi", "both", "espnow"
CHANNEL, MAX_CHANNEL = 1, 13
MAX_OWN_CHANNEL = 11  # without an access point, by the default country of ESP-IDF
CACHE_KB = 8  # of a client board

HOW_ON_BOARDS = "`raftctl up` brings its boards to life."
HOW_ON_DESK = "`raftctl node --id 1` runs one of its nodes here."
HEADER = """\
# A Raft cluster. `raftctl` reads this file; {how}

[cluster]
name = {quoted}
heartbeat_ms = {heartbeat_ms}
# A node that hears no leader for a random time between these two stands for election.
election_ms = [{election_ms[0]}, {election_ms[1]}]
# The nodes that may found the cluster. Use `raftctl add` for any further node, which empties this.
founders = {founders}{options}
"""
DEAD = """
# `raftctl status` names a voter that has been silent for `after_s`. With `remove`, it also loses
# its vote, as long as `least` voters remain.
[dead]
after_s = {dead.after_s}
remove = {remove}
least = {dead.least}
"""
CLOCK = """
# For an app that uses the time of day: your time zone, and the NTP server that boards ask for it.
"""
LINK_KEYS = """
# How boards reach each other: "wifi" (the default: through the router), "both" (also directly, by
# ESP-NOW, when that fails) or "espnow" (no router at all, on `channel`).
{link}{channel}"""
BROADCAST_KEY = """
# Where `raftctl` looks for nodes whose host is "auto", in place of 255.255.255.255.
broadcast = {}"""
DESK = """
# Nodes on this machine only: the size of a new node's flash log, and of its keys and values.
# `habits` of a real board that they are to have, such as ["flash"] or ["all"]:
# see `raftctl demo --help`.
[desk]
flash_kb = {flash_kb}
state_kb = {state_kb}{habits}
"""
APP = """
# What runs on every board beside its node: a file in apps/ beside this one, and its settings.
"""
NO_APP = """\
# [app]
# name = "leader_led"
# pin = 4
"""
NODES = """
# One of these per node: the id is from 1 to 254; nodes talk to each other at `port`, and
# clients to them at `client_port`, both by UDP. `voter = false`: it has a copy, and no vote.
# `priority` (0 to 255): of the nodes that could lead, the one with the highest does.
"""
BOARD_NODES = """\
# A board is known by its MAC, wherever it is plugged in; `board` is its folder in boards/. With
# the host "auto" it is found at whatever address your router gives it; or give its address.
"""


class ClusterFileError(FileError):
    """`cluster.toml` can't be used; the message names the file, the key and the remedy."""


@dataclass(frozen=True)
class Member:
    """Where a node is: `port` for other nodes, `client_port` for clients.

    host: an address, a name, or AUTO. mac, board: which board it is (lower case, with colons), and
    of which kind (a folder in boards/); empty on a desk.
    voter: false for a learner that stays one. priority: of those that can lead, the highest
    does. join: it isn't one of the founders, and waits until it is added. app: the board's own
    app and settings, over those of `[app]`; empty for none; None if it has that of `[app]`.
    settings: of its board, over those of `[cluster]`.

    A client board is no member of the cluster, but has the same keys, and these. role: of its
    credential; empty for a node. sleeps: it has no cache, and is mostly out of reach.
    """

    id: int
    host: str
    port: int
    client_port: int
    mac: str = ""
    board: str = ""
    voter: bool = True
    priority: int = 0
    join: bool = False
    app: dict[str, Any] | None = field(default=None, hash=False)
    role: str = ""
    sleeps: bool = False
    cache_kb: int = CACHE_KB
    settings: BoardSettings = field(default_factory=BoardSettings)

    @property
    def is_client(self) -> bool:
        return bool(self.role)

    @property
    def title(self) -> str:
        return f"{'client' if self.is_client else 'node'} {self.id}"


@dataclass(frozen=True)
class Dead:
    """When a voter that isn't heard counts as dead (s), and whether it is removed then.

    least: so many voters stay.
    """

    after_s: int = 600
    remove: bool = False
    least: int = 3


@dataclass(frozen=True)
class Clock:
    """The table `[clock]`."""

    timezone: str = ""  # its IANA name
    zone: tuple[int, ...] = ()  # its rule, from timezones.py
    server: tuple[str, int] | None = None  # host and port, for SNTP
    has_no_server: bool = False  # The file says so, by `server = false`.
    problem: str = field(default="", compare=False)  # why `zone` is empty, or won't stay right

    def require_rule(self) -> None:
        """Call it before boards get `zone`. Raises ClusterFileError."""
        if self.problem:
            raise ClusterFileError(self.problem)

    def config(self) -> dict[str, Any]:
        """The key `clock` of a board's configuration, unless nothing is set."""
        given = {"zone": self.zone, "server": self.server}
        clock = {key: list(value) for key, value in given.items() if value}
        return {"clock": clock} if clock else {}

    def on_desk(self) -> "Clock":
        """A process on a computer has that computer's time, and asks no server elsewhere."""
        host = self.server[0] if self.server else ""
        is_here = host == "localhost" or re.fullmatch(r"127(\.\d+){3}", host)
        return self if is_here else replace(self, server=None)

    def table(self) -> dict[str, str | bool]:
        """As in the file."""
        table: dict[str, str | bool] = {"timezone": self.timezone} if self.timezone else {}
        if self.server:
            table["server"] = "{}:{}".format(*self.server).removesuffix(f":{SNTP_PORT}")
        return table | ({"server": False} if self.has_no_server else {})

    def to_toml(self) -> str:
        return CLOCK + _as_toml({"clock": self.table()}) if self.table() else ""


@dataclass(frozen=True)
class Cluster:
    """path: of its file. app: what runs beside the node on each board, and its settings.

    The sizes (KB) and `habits` (virtual/habits.py) are those of nodes on a desk. lease: whether a
    leader answers reads by its lease. session_s: how long an unused client session lasts. secrecy:
    whether what is sent is hidden from whoever has no key. broadcast: addresses at which raftctl,
    and a computer among boards, look for nodes whose host is AUTO. link: one of LINKS. channel: of
    ESP-NOW; with BOTH, only until a board has had a leader on another one. clients: its client
    boards. of_client: see `around`. settings: of all boards, over those of their kinds.
    room_kb: for keys and values on nodes without PSRAM; 0 leaves it to their memory budgets.
    """

    path: Path
    name: str
    nodes: dict[int, Member]
    heartbeat_ms: int = HEARTBEAT_MS
    election_ms: tuple[int, int] = ELECTION_MS
    flash_kb: int = FLASH_KB
    state_kb: int = STATE_KB
    habits: tuple[str, ...] = ()
    app: dict[str, Any] = field(default_factory=dict)
    lease: bool = False
    session_s: int = SESSION_S
    dead: Dead = Dead()
    secrecy: bool = True
    broadcast: tuple[str, ...] = BROADCAST
    link: str = WIFI
    channel: int = CHANNEL
    clients: dict[int, Member] = field(default_factory=dict)
    of_client: int = 0
    settings: BoardSettings = field(default_factory=BoardSettings)
    room_kb: int = 0
    clock: Clock = Clock()
    may_use_old_key: bool = True  # for requests, while secrets.toml has two keys
    # What dry runs have seen of its apps. No file has this, so a command has to pass it on.
    recordings: "Recordings" = field(default_factory=dict, compare=False, repr=False)

    @property
    def folder(self) -> Path:
        """The project: the folder of its file, with the user's own `apps/` and `boards/`."""
        return self.path.parent

    @property
    def everyone(self) -> dict[int, Member]:
        """Nodes, then client boards; no two have the same id."""
        return self.nodes | self.clients

    def app_of(self, member: Member) -> dict[str, Any]:
        """The name and the settings of its app; empty if it has none."""
        return self.app if member.app is None else member.app

    def without_apps(self) -> "Cluster":
        """It has no client boards either, since those are nothing but their apps."""
        nodes = {id: replace(node, app=None) for id, node in self.nodes.items()}
        return replace(self, app={}, nodes=nodes, clients={})

    def running_app(self, member: Member) -> dict[str, Any]:
        """As `app_of`, but `[app]` isn't for a computer among boards."""
        is_computer = not member.mac and any(node.mac for node in self.nodes.values())
        return {} if is_computer and member.app is None else self.app_of(member)

    def settings_of(self, member: Member) -> BoardSettings:
        return member.settings.over(self.settings)

    def page_port(self, member: Member) -> int:
        """At which its board serves the owner's page; 0 if it doesn't."""
        # A node without an app may have none to save its heap, so only its own `page` counts.
        is_meant = self.running_app(member) or member.is_client or member.settings.page
        is_able = not member.sleeps and any(map(self.app_of, self.everyone.values()))
        return self.settings_of(member).page or 0 if is_meant and is_able else 0

    def around(self, client: int) -> "Cluster":
        """A client board as raftctl speaks to it: as a cluster of one, with that board's key."""
        return replace(self, nodes={client: self.clients[client]}, clients={}, of_client=client)

    @property
    def voters(self) -> list[int]:
        """As far as the file knows them; the members themselves know better."""
        return [member.id for member in self.nodes.values() if member.voter]

    @property
    def founders(self) -> list[int]:
        return [member.id for member in self.nodes.values() if not member.join]

    def with_members(self, members: Iterable[int]) -> "Cluster":
        """This cluster as it is recorded once it has been seen to run with these members."""
        if set(members) == set(self.founders):
            return self
        return replace(self, nodes={id: replace(one, join=True) for id, one in self.nodes.items()})

    @property
    def has_boards(self) -> bool:
        return any(member.mac for member in self.everyone.values())

    def config(self, node: int, keys: Sequence[str]) -> dict[str, Any]:
        """What that node's `raft-node.json` holds wherever it runs (manual/configuration.md).

        keys: of the cluster (keys.py).
        """
        config = {
            "id": node,
            "cluster": self.name,
            "keys": list(keys),
            "nodes": {str(member.id): _node_config(member) for member in self.nodes.values()},
            "heartbeat_ms": self.heartbeat_ms,
            "election_ms": list(self.election_ms),
        }
        # What is as usual needs no room on a board.
        if self.lease:
            config["lease"] = True
        if not self.secrecy:
            config["secrecy"] = False
        if self.session_s != SESSION_S:
            config["session_s"] = self.session_s
        if self.dead != Dead():
            config["dead"] = asdict(self.dead)
        return config | self.clock.config()

    def client_config(self, credential: dict[str, Any]) -> dict[str, Any]:
        """What firmware/raft/remote/connection.py needs. credential: see `keys.for_micropython`."""
        nodes = {
            str(member.id): {"host": member.host, "client_port": member.client_port}
            for member in self.nodes.values()
        }
        config = {"cluster": self.name, "nodes": nodes, "credential": credential}
        return config | ({} if self.secrecy else {"secrecy": False})

    def link_config(self) -> dict[str, Any]:
        """`link` and `channel`, as keys for the table `board` of raft-node.json."""
        if self.link == WIFI:
            return {}
        return {"espnow": self.channel} | ({"offline": True} if self.link == ESPNOW else {})

    def desk_config(self, node: int, keys: Sequence[str]) -> dict[str, Any]:
        """The same for a node that runs on a desk."""
        local = replace(self, clock=self.clock.on_desk())
        config: dict[str, Any] = local.config(node, keys) | {"state_kb": self.state_kb}
        if self.habits:
            config["desk"] = {"habits": list(self.habits)}
        if self.has_boards:
            config["broadcast"] = list(dict.fromkeys([*loopback.ADDRESSES, *self.broadcast]))
        return config

    def to_toml(self, app: dict[str, Any] | None = None) -> str:
        """The text of a new file for it. app: its table `[app]`, if it is to have one."""
        how = HOW_ON_BOARDS if self.has_boards else HOW_ON_DESK
        options = "\nlease = true" if self.lease else ""
        options += "" if self.secrecy else "\nsecrecy = false"
        if self.session_s != SESSION_S:
            options += f"\nsession_s = {self.session_s}"
        if self.broadcast != BROADCAST:
            options += BROADCAST_KEY.format(json.dumps(self.broadcast))
        if self.has_boards:
            is_told = self.link == ESPNOW or self.channel != CHANNEL
            channel = f"\nchannel = {self.channel}" if is_told else ""
            link = f'# link = "{BOTH}"' if self.link == WIFI else f'link = "{self.link}"'
            options += LINK_KEYS.format(link=link, channel=channel)
        text = HEADER.format(
            how=how, quoted=_quoted(self.name), founders=self.founders,
            options=options, **vars(self),
        )  # fmt: skip
        # A file with an app is a beginner's, and leaves out the sections that have only defaults.
        if not app or self.dead != Dead():
            text += DEAD.format(dead=self.dead, remove=str(self.dead.remove).lower())
        text += self.clock.to_toml()
        table = APP + _as_toml({"app": app}) if app else ""
        if self.has_boards:
            text += (table or APP + NO_APP) + NODES + BOARD_NODES
        else:
            habits = f"\nhabits = {json.dumps(self.habits)}" if self.habits else ""
            if not app or (self.flash_kb, self.state_kb, habits) != (FLASH_KB, STATE_KB, ""):
                text += DESK.format(**vars(self) | {"habits": habits})
            text += table + NODES
        return text + "".join("\n" + node_text(member) for member in self.nodes.values())


def node_text(member: Member) -> str:
    """Its section of the file."""
    text = f"[[node]]\nid = {member.id}\n"
    if member.mac:
        text += f'mac = "{member.mac}"\nboard = {_quoted(member.board)}\n'
    text += f"host = {_quoted(member.host)}\n"
    text += f"port = {member.port}\nclient_port = {member.client_port}\n"
    if not member.voter:
        text += "voter = false\n"
    if member.priority:
        text += f"priority = {member.priority}\n"
    return text


def _as_toml(tables: dict[str, Any]) -> str:
    import tomlkit  # It takes long to import, and most commands only read the file.

    return tomlkit.dumps(tables)


def _quoted(text: str) -> str:
    return _as_toml({"text": text}).removeprefix("text = ").removesuffix("\n")


def _node_config(member: Member) -> dict[str, Any]:
    config: dict[str, Any] = {
        "host": member.host, "port": member.port, "client_port": member.client_port,
    }  # fmt: skip
    if not member.voter:
        config["voter"] = False
    if member.priority:
        config["priority"] = member.priority
    if member.join:
        config["join"] = True
    return config

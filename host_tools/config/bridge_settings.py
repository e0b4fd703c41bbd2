"""The sections `[mqtt]` and `[[entity]]` of cluster.toml. Only `raftctl bridge` reads them,
so a mistake there stops no node and no other command."""

import ipaddress
import math
import re
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from host_tools.config import cluster, tomlfile
from host_tools.config.cluster import ClusterFileError
from host_tools.config.tomlfile import Table
from host_tools.raftlib import control, kv, ledger

SWITCH, NUMBER, SELECT, TEXT, SENSOR = "switch", "number", "select", "text", "sensor"
BINARY_SENSOR, BUTTON = "binary_sensor", "button"
READ_ONLY = SENSOR, BINARY_SENSOR
STATE_CLASSES = "measurement", "measurement_angle", "total", "total_increasing"
# Type -> its keys, beside `key`, `type` and `name`
TYPES = {
    SWITCH: (),
    NUMBER: ("min", "max", "step", "unit", "device_class"),
    SELECT: ("options",),
    TEXT: ("max",),
    SENSOR: ("unit", "device_class", "state_class"),
    BINARY_SENSOR: ("device_class",),
    BUTTON: (),  # it has `job` in place of `key`
}
JOBS = ledger.PREFIX.decode()  # and a schedule's name: the key of its record
RUN, STOP, PAUSE, UNPAUSE = ACTIONS = "run", "stop", "pause", "unpause"  # of a button
LOCK_KEY = "raftctl/bridge"
LOOPBACK_HOST = re.compile(r"localhost|127(\.\d+){3}|::1")
PORT, TLS_PORT = 1883, 8883
STATUS_S = 60
LOCK_S = 60
MAX_TEXT = 255  # characters of a state in Home Assistant
MIN_STEP = 0.001  # Home Assistant takes no smaller one
MAX_NUMBER = 1e15  # Home Assistant's numbers are floats, which are exact up to here


@dataclass(frozen=True)
class Mqtt:
    """The broker, and how the bridge uses it."""

    host: str
    port: int
    tls: bool
    ca_file: Path | None  # None: the system's certificates
    id: str  # of the cluster at the broker
    discovery_prefix: str
    status_s: int
    lock_s: int


@dataclass(frozen=True)
class Entity:
    """A key of the store as Home Assistant shows it. A text's `max` is its length.

    row: the declaration that it was made from (raft/app/settings/rules.py), if any. job, action,
    for_s: what a button does; a pause of 0 s has no end.
    """

    key: str
    type: str
    name: str
    unit: str = ""
    device_class: str = ""
    min: float = 0
    max: float = MAX_TEXT
    step: float = 1
    options: tuple[str, ...] = ()
    state_class: str = ""
    row: tuple[Any, ...] = ()
    job: str = ""
    action: str = RUN
    for_s: int = 0


@dataclass(frozen=True)
class Settings:
    mqtt: Mqtt
    entities: tuple[Entity, ...]


def load(cluster_file: Path) -> Settings:
    """Raises ClusterFileError."""
    root = tomlfile.parse(cluster_file, cluster.read_text(cluster_file), ClusterFileError)
    entities = _entities(root)
    if "mqtt" not in root.values:
        raise ClusterFileError(
            f'{cluster_file} names no broker: add a section [mqtt] with host = "NAME OR ADDRESS"'
        )
    return Settings(_mqtt(root, root.table("cluster").text("name")), entities)


def _mqtt(root: Table, cluster_name: str) -> Mqtt:
    table = root.table("mqtt")
    for key in ("username", "password"):
        if key in table.values:
            table.fail(key, "doesn't belong in this file: move it to [mqtt] in secrets.toml")
    table.known("host", "port", "tls", "ca_file", "id", "discovery_prefix", "status_s", "lock_s")
    ca_file = _optional(table, "ca_file")
    host, tls = _host(table), table.flag("tls", bool(ca_file))
    if not (tls or "tls" in table.values or LOOPBACK_HOST.fullmatch(host)):
        table.fail(
            "tls",
            "is missing: write `tls = true`, or `tls = false` to send the broker your values and "
            "its password unencrypted",
        )
    if ca_file and not tls:
        table.fail("ca_file", "has no effect with `tls = false`: remove one of them")
    prefix = _optional(table, "discovery_prefix") or "homeassistant"
    if not re.fullmatch(r"[\w.-]+(/[\w.-]+)*", prefix):
        table.fail(
            "discovery_prefix", f'is {prefix!r}, and must be a topic such as "homeassistant"'
        )
    return Mqtt(
        host,
        table.number("port", 1, 65535, TLS_PORT if tls else PORT),
        tls,
        table.path.parent / ca_file if ca_file else None,
        _optional(table, "id") or cluster_name,
        prefix,
        table.number("status_s", 5, 86_400, STATUS_S),
        table.number("lock_s", 5, 3600, LOCK_S),
    )


def _entities(root: Table) -> tuple[Entity, ...]:
    if isinstance(root.values.get("entity"), dict):
        root.fail("entity", "needs two pairs of brackets: write [[entity]]")
    found: dict[tuple[str, str], Entity] = {}
    for table in root.entries("entity") if "entity" in root.values else ():
        entity = _entity(table)
        if found.setdefault((entity.type, entity.key), entity) is not entity:
            field = "job" if entity.type == BUTTON else "key"
            value = table.values[field]
            table.fail(field, f"is {value!r} like that of another {entity.type}: remove one")
    return tuple(found.values())


def _host(table: Table) -> str:
    host = table.text("host", ', such as "homeassistant.local"')
    try:
        if not re.fullmatch(r"[\w.-]+", host.encode("idna").decode()):
            ipaddress.IPv6Address(host)
    except ValueError:  # The value isn't shown: a URL may contain a password.
        table.fail("host", "must be a name or an address alone: use `port` and `tls` for the rest")
    return host


def _entity(table: Table) -> Entity:
    type_ = table.text("type", f", one of {', '.join(TYPES)}")
    if type_ not in TYPES:
        table.fail("type", f"is {type_!r}, and must be one of {', '.join(TYPES)}")
    if type_ == BUTTON:
        return _button(table)
    table.known("key", "type", "name", *TYPES[type_])
    key = table.text("key", ', such as "settings/pump"')
    if len(key.encode()) > kv.MAX_KEY:
        table.fail("key", f"has {len(key.encode())} bytes: shorten it to {kv.MAX_KEY}")
    if key == LOCK_KEY:
        table.fail("key", "is the bridge's own lock: choose another one")
    name = _optional(table, "name") or key
    common = key, type_, name, _optional(table, "unit"), _optional(table, "device_class")
    if type_ == NUMBER:
        return Entity(*common, *_range(table))
    if type_ == SELECT:
        return Entity(*common, options=_options(table))
    if (state_class := _optional(table, "state_class")) not in ("", *STATE_CLASSES):
        classes = ", ".join(STATE_CLASSES)
        table.fail("state_class", f"is {state_class!r}, and must be one of {classes}")
    return Entity(*common, max=table.number("max", 1, MAX_TEXT, MAX_TEXT), state_class=state_class)


def _button(table: Table) -> Entity:
    table.known("job", "type", "name", "action", "for_s")
    job = table.text("job", ', the name of a schedule such as "pump"')
    if "/" in job or len((JOBS + job).encode()) > kv.MAX_KEY:
        table.fail("job", f"is {job!r}, and must be a name as the app gives it to node.schedule()")
    if (action := _optional(table, "action") or RUN) not in ACTIONS:
        table.fail("action", f"is {action!r}, and must be one of {', '.join(ACTIONS)}")
    for_s = table.number("for_s", 1, control.MAX_PAUSE_S) if "for_s" in table.values else 0
    if for_s and action != PAUSE:
        table.fail("for_s", 'is the length of a pause: remove it, or set action = "pause"')
    key = JOBS + job + f"/{action}" * (action != RUN) + f"/{for_s}" * bool(for_s)
    name = _optional(table, "name") or f"{action.title()} {job}" + f" for {for_s} s" * bool(for_s)
    return Entity(key, BUTTON, name, job=job, action=action, for_s=for_s)


def _optional(table: Table, key: str) -> str:
    return table.text(key) if key in table.values else ""


def _range(table: Table) -> tuple[float, float, float]:
    low, high, step = _real(table, "min"), _real(table, "max"), _real(table, "step", 1)
    if high <= low:
        table.fail("max", f"is {high}, and must be above min, which is {low}")
    if step < MIN_STEP:
        table.fail("step", f"is {step}, and must be at least {MIN_STEP}")
    if step > high - low and not math.isclose(step, high - low):
        table.fail("step", f"is {step}, more than from min to max: set a smaller one")
    return low, high, step


def _real(table: Table, key: str, default: float | None = None) -> float:
    value = table.values.get(key, default)
    if value is None:
        table.fail(key, "is missing: a number needs its range, such as min = 0 and max = 100")
    if isinstance(value, bool) or not isinstance(value, int | float) or not abs(value) < MAX_NUMBER:
        table.fail(key, f"is {value!r}, and must be a number of up to 15 digits, such as 21.5")
    return value


def _options(table: Table) -> tuple[str, ...]:
    options = table.values.get("options")
    if not isinstance(options, list) or not options:
        table.fail("options", 'must be a list of strings, such as ["eco", "comfort"]')
    for option in options:
        if not isinstance(option, str) or not option.strip() or len(option) > MAX_TEXT:
            table.fail("options", f"has {option!r}: give strings of 1 to {MAX_TEXT} characters")
        if option.lower() == "none":
            table.fail("options", f"has {option!r}, which Home Assistant can't show: rename it")
    if len(set(options)) < len(options):
        table.fail("options", "has an option twice: remove one")
    return tuple(options)

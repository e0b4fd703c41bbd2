"""What only its owner may read, in `secrets.toml` beside `cluster.toml`.

The cluster's keys and its Wi-Fi; or, where clients of it run, the credential of these (keys.py).
Either may have the login at an MQTT broker, too.
"""

import errno
import os
import re
import stat
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from host_tools.config import tomlfile
from host_tools.config.tomlfile import FileError, Table
from host_tools.files import write_whole
from host_tools.raftlib import access

FILE = "secrets.toml"
SECTIONS = "cluster", "wifi", "credential", "mqtt", "page", "mqtt_gateway"
CLUSTER, WIFI, CREDENTIAL, MQTT, PAGE, GATEWAY = SECTIONS
OTHERS = stat.S_IRWXG | stat.S_IRWXO
MAX_SSID = 32  # bytes, as IEEE 802.11 has it
PASSWORD = range(8, 64)  # characters of a WPA2 password; none at all is an open network
WPA_KEY = re.compile(r"[0-9a-fA-F]{64}")  # what is made of one and the name: taken in its place
KEY = re.compile(r"[0-9a-f]{64}")
PAGE_PASSWORD = range(8, 65)  # bytes
MAX_KEYS = 2
MAX_U16 = 0xFFFF

NOT_ONE_LINE = "has a line end, a tab or the like in it: remove that character"
HEAD = "# Never give this file away, nor add it to git.\n\n"
NO_WIFI = (
    "has no Wi-Fi for the boards: add a section [wifi] with the lines "
    'ssid = "..." and password = "..."'
)
ABSENT = "copy it from where `raftctl init` wrote it; if it is lost, run `raftctl key new`"


class SecretsError(FileError):
    """`secrets.toml` can't be used; the message names the file, the key and the remedy."""


@dataclass(frozen=True)
class Wifi:
    """The network that all boards join. The password stays out of what is printed of this."""

    ssid: str
    password: str = field(repr=False)


@dataclass(frozen=True)
class Issued:
    """A client's credential (firmware/raft/wire/access.py), as its machine has it.

    key_number: of the cluster's key that it was made of. role: of access.ROLES. key: hexadecimal.
    """

    key_number: int
    number: int
    role: str
    key: str = field(repr=False)


@dataclass(frozen=True)
class Login:
    """At the MQTT broker. Users write it; `save` leaves it as it is."""

    username: str
    password: str = field(repr=False)


@dataclass(frozen=True)
class Secrets:
    """keys: of the cluster, hexadecimal, the newest first. page: its password."""

    keys: tuple[str, ...] = field(default=(), repr=False)
    wifi: Wifi | None = None
    credential: Issued | None = None
    mqtt: Login | None = None
    page: str = field(default="", repr=False)
    gateway: Login | None = None  # of the app mqtt_gateway, which may have another broker


def path_beside(cluster_file: Path) -> Path:
    return cluster_file.parent / FILE


def load(file: Path, *needed: str) -> Secrets:
    """What is in that file; needed: sections that have to be there. Raises SecretsError."""
    root = tomlfile.read(file, ABSENT, SecretsError)
    if is_open(file) and has_permissions(file):
        raise SecretsError(f"{file} can be read by others: `chmod 600 {file}`")
    root.known(*SECTIONS)
    for section in needed:
        _check_needed(root, section)
    found = {name: root.table(name) for name in SECTIONS if name in root.values}
    return Secrets(
        _keys(found[CLUSTER]) if CLUSTER in found else (),
        _wifi(found[WIFI]) if WIFI in found else None,
        _credential(found[CREDENTIAL]) if CREDENTIAL in found else None,
        _login(found[MQTT]) if MQTT in found else None,
        _page_password(found) if PAGE in found else "",
        _login(found[GATEWAY]) if GATEWAY in found else None,
    )


def is_open(file: Path) -> bool:
    """Whether others can read it."""
    return os.name == "posix" and file.stat().st_mode & OTHERS != 0


def has_permissions(file: Path) -> bool:
    """Whether files have any where that one is.

    They haven't on a Windows drive under WSL, on exFAT and many network shares: whatever mode a
    file is made with, or is given, it has that of all others.
    """
    import tempfile

    try:
        with tempfile.NamedTemporaryFile(dir=file.resolve().parent) as probe:
            return not is_open(Path(probe.name))
    except OSError as e:
        return e.errno != errno.EROFS  # there nothing can be changed either


def save(file: Path, secrets: Secrets) -> None:
    """Write it; what else stands in the file is kept. Raises SecretsError."""
    import tomlkit  # It takes long to import, and most commands only read the file.

    text = HEAD
    if file.exists():
        text = tomlfile.read_text(file, ABSENT, SecretsError)
        tomlfile.parse(file, text, SecretsError)
    document: Any = tomlkit.parse(text)
    if secrets.keys:
        document[CLUSTER] = {"keys": list(secrets.keys)}
    if secrets.wifi:
        document[WIFI] = {"ssid": secrets.wifi.ssid, "password": secrets.wifi.password}
    if secrets.credential:
        document[CREDENTIAL] = dict(vars(secrets.credential))
    try:
        write_whole(file, tomlkit.dumps(document).encode())
    except OSError as e:
        raise SecretsError(f"{file} can't be written: {e.strerror}") from e


def write(file: Path, content: bytes) -> None:
    """The whole file or nothing, for nobody else to read from the first moment on. Raises OSError.

    It outlives a power cut: a key that was lost would lock out all that have it.
    """
    write_whole(file, content, private=True)


def _check_needed(root: Table, section: str) -> None:
    if section == CLUSTER and CREDENTIAL in root.values and CLUSTER not in root.values:
        raise SecretsError(
            f"{root.path} has a client's credential, and this needs the cluster's key: run it "
            "where that key is"
        )
    if section == CLUSTER and CLUSTER not in root.values:
        raise SecretsError(
            f"{root.path} has no key of the cluster: create one with `raftctl key new`"
        )
    if section == WIFI and WIFI not in root.values:
        raise SecretsError(f"{root.path} {NO_WIFI}")
    root.table(section)


def _keys(table: Table) -> tuple[str, ...]:
    table.known("keys")
    keys = table.values.get("keys")
    if not isinstance(keys, list) or not 1 <= len(keys) <= MAX_KEYS:
        table.fail("keys", f"must be a list of 1 to {MAX_KEYS} keys")
    if not all(_is_key(key) for key in keys) or len(set(keys)) < len(keys):
        table.fail("keys", "must be 64 hexadecimal digits (0-9, a-f) each, and differ")
    return tuple(keys)


def _is_key(key: object) -> bool:
    return isinstance(key, str) and KEY.fullmatch(key) is not None


def _wifi(table: Table) -> Wifi:
    table.known("ssid", "password")
    ssid = table.text("ssid")
    table.check_escapes("password")
    password = table.values.get("password", "")
    problem = wrong_ssid(ssid)
    if problem:
        table.fail("ssid", problem)
    if not isinstance(password, str) or wrong_password(password):
        table.fail("password", wrong_password(str(password)) or "must be a string")
    return Wifi(ssid, password)


def _credential(table: Table) -> Issued:
    table.known("key_number", "number", "role", "key")
    role = table.text("role")
    if role not in access.ROLES[1:]:
        table.fail("role", f"is {role}, and must be one of {', '.join(access.ROLES[1:])}")
    key = table.values.get("key")
    if not isinstance(key, str) or not _is_key(key):
        table.fail("key", "must be 64 hexadecimal digits (0-9, a-f)")
    numbers = table.number("key_number", 0, MAX_U16), table.number("number", 0, MAX_U16)
    return Issued(*numbers, role, key)


def _login(table: Table) -> Login:
    table.known("username", "password")
    table.check_escapes("password")
    password = table.values.get("password", "")
    if not isinstance(password, str):
        table.fail("password", "must be a string: put it between quotes")
    return Login(table.text("username"), password)


def _page_password(sections: dict[str, Table]) -> str:
    table = sections[PAGE]
    table.known("password")
    table.check_escapes("password")
    password = table.values.get("password")
    if not isinstance(password, str) or len(password.encode()) not in PAGE_PASSWORD:
        low, high = PAGE_PASSWORD[0], PAGE_PASSWORD[-1]
        table.fail("password", f"must be a text of {low} to {high} bytes, between quotes")
    if tomlfile.ESCAPED.search(password):
        table.fail("password", NOT_ONE_LINE)
    for name, other in sections.items():
        if name != PAGE and password in (*other.values.values(), *other.values.get("keys", ())):
            problem = f"is also in [{name}], and browsers send it unencrypted: choose another one"
            table.fail("password", problem)
    return password


def wrong_ssid(ssid: str) -> str:
    """What is wrong with the name of a network; empty if nothing is."""
    if tomlfile.ESCAPED.search(ssid):
        return NOT_ONE_LINE
    if 1 <= len(ssid.encode()) <= MAX_SSID:
        return ""
    return f"must have 1 to {MAX_SSID} bytes"


def wrong_password(password: str) -> str:
    """What is wrong with a password, which isn't told; empty if nothing is."""
    if tomlfile.ESCAPED.search(password):
        return NOT_ONE_LINE
    if not password or len(password.encode()) in PASSWORD or WPA_KEY.fullmatch(password):
        return ""
    return (
        f"must have {PASSWORD[0]} to {PASSWORD[-1]} characters, or none for an open network; a "
        "WPA key has 64 hexadecimal digits (0-9, a-f)"
    )

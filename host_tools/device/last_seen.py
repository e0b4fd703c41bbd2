"""Records where on USB each board was last seen, beside cluster.toml.

A record only says where to look first, so one that is missing, stale or damaged costs a search.
"""

from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from host_tools.device import usb
from host_tools.files import make_folder, write_whole

FOLDER = "symbols"  # It also has the other records that belong to one computer.
MAX_BYTES = 512


def save(project: Path, mac: str, port: str) -> None:
    if (identity := usb.identity(port)) and identity != load(project, mac):
        with suppress(OSError):
            make_folder(project / FOLDER)
            write_whole(_file(project, mac), identity.encode(errors="replace"))


def load(project: Path, mac: str) -> str:
    """Return the `usb.identity` of the board's port, or an empty string."""
    with suppress(OSError), _file(project, mac).open("rb") as file:
        return file.read(MAX_BYTES).decode(errors="replace")
    return ""


def among(names: Iterable[str], project: Path, macs: Iterable[str]) -> list[str]:
    """Return those ports at which one of the boards was last seen."""
    identities = {load(project, mac) for mac in macs} - {""}
    return [name for name in names if usb.identity(name) in identities]


def _file(project: Path, mac: str) -> Path:
    return project / FOLDER / f"usb-{mac.replace(':', '')}.txt"

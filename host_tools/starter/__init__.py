"""The project that `raftctl init --starter` writes beside cluster.toml."""

import re
from collections.abc import Collection
from pathlib import Path

PINS = 26, 4, 2  # for the relay, if they are free: most boards have them on a header
FILES = "apps/pump.py", "test_pump.py"
IGNORED = (
    # What raftctl writes that is secret, or that belongs to one computer
    "secrets.toml", "/credentials/", "/backup/", "/state/", "/symbols/", "__pycache__/",
    "raft-node.json", "raft-client.json",
    # The names that the manual suggests for keys, exports, recordings and logs
    "raft.key", "keys.json", "before-removal.json", "saved.json", "run.html", "raft-log-*",
)  # fmt: skip


def existing(folder: Path) -> list[Path]:
    """Those of its files that are there already, with other contents."""
    return [
        folder / name
        for name in FILES
        if (folder / name).exists() and _without_pin(folder / name) != _contents(name)
    ]


def write(folder: Path, free: Collection[int]) -> dict[str, object]:
    """Returns its table `[app]`. free: the pins that all boards can spare. Raises OSError."""
    pin = next((pin for pin in PINS if pin in free), min(free, default=PINS[-1]))
    for name in FILES:
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_bytes(_contents(name).replace(b"{pin}", b"%d" % pin))
    return {"name": "pump", "pin": pin}


def write_gitignore(folder: Path) -> None:
    """Append the lines of IGNORED that the folder's .gitignore lacks. Raises OSError."""
    file = folder / ".gitignore"
    old = file.read_bytes() if file.exists() else b""
    missing = [line.encode() for line in IGNORED if line.encode() not in old.splitlines()]
    if missing:
        gap = b"\n" if old and not old.endswith(b"\n") else b""
        file.write_bytes(old + gap + b"\n".join(missing) + b"\n")


def _without_pin(file: Path) -> bytes:
    return re.sub(rb"PIN = \d+", b"PIN = {pin}", file.read_bytes())


def _contents(name: str) -> bytes:
    return Path(__file__).with_name(f"{Path(name).name}.txt").read_bytes()

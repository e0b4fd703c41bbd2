"""The project that `raftctl init --starter` writes beside cluster.toml."""

from pathlib import Path

APP = {"name": "pump", "pin": 26}  # its table `[app]`
FILES = "apps/pump.py", "test_pump.py"


def existing(folder: Path) -> list[Path]:
    """Those of its files that are there already, with other contents."""
    return [
        folder / name
        for name in FILES
        if (folder / name).exists() and (folder / name).read_bytes() != _contents(name)
    ]


def write(folder: Path) -> None:
    """Raises OSError."""
    for name in FILES:
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_bytes(_contents(name))


def _contents(name: str) -> bytes:
    return Path(__file__).with_name(f"{Path(name).name}.txt").read_bytes()

"""Keeps linked firmware in the user's cache folder, because linking is slow."""

import gc
import hashlib
import json
import sys
import tempfile
import zipfile
import zlib
from collections.abc import Collection
from contextlib import suppress
from functools import cache
from pathlib import Path

import mpy_cross
import platformdirs

from host_tools.folders import FIRMWARE, PACKAGE
from host_tools.toolchain.firmware import linked_firmware
from host_tools.toolchain.firmware.features import Features
from host_tools.toolchain.firmware.linked_firmware import Firmware
from host_tools.toolchain.symbols import Symbols

MAX_ENTRIES = 128  # of about 60 KB each; those that were used longest ago go first
INDEX = "index.json"
# All that the result depends on, beside the arguments
INPUTS = (
    (FIRMWARE, ("main.py", "raft/**/*.py", "board/**/*.py")),
    (PACKAGE / "toolchain", ("firmware/*.py", "mpy/*.py", "symbols.py")),
    (PACKAGE / "toolchain" / "linker", ("**/*.py", "names.txt")),
)


def firmware(features: Features | None, board: Collection[str]) -> Firmware:
    """For a board with those keys in its configuration. Raises BuildError."""
    return linked_firmware.with_native(_linked(features, linked_firmware.deciding(board)), board)


def _linked(features: Features | None, board: list[str]) -> Firmware:
    """As `linked_firmware.build`. A cache that is damaged, or can't be written, only costs time."""
    key = hashlib.sha256(repr((_inputs(), features, board)).encode()).hexdigest()
    file = platformdirs.user_cache_path("raftctl") / "linked" / f"{key[:32]}.zip"
    with suppress(OSError, ValueError, KeyError, TypeError, zipfile.BadZipFile, zlib.error):
        return _load(file)
    gc.disable()  # linking leaves little garbage, and looking for it would take a sixth of its time
    try:
        made = linked_firmware.build(features, board)
    finally:
        gc.enable()
    with suppress(OSError):
        _save(file, made)
    return made


@cache
def _inputs() -> str:
    files = [file for folder, names in INPUTS for n in names for file in sorted(folder.glob(n))]
    digest = hashlib.sha256(repr(sys.version_info[:2]).encode())
    for file in (*files, Path(mpy_cross.mpy_cross)):
        digest.update(hashlib.sha256(file.read_bytes()).digest())
    return digest.hexdigest()


def _load(file: Path) -> Firmware:
    with zipfile.ZipFile(file) as archive:  # which checks each member's CRC
        index = json.loads(archive.read(INDEX))
        files = {path: archive.read(path) for path in index["files"]}
    with suppress(OSError):
        file.touch()
    return Firmware(files, tuple(index["loaded"]), Symbols.from_json(index))


def _save(file: Path, made: Firmware) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    index = {"files": list(made.files), "loaded": made.loaded, **made.symbols.to_json()}
    with tempfile.TemporaryDirectory(dir=file.parent) as folder:  # another process may read it
        new = Path(folder, file.name)
        with zipfile.ZipFile(new, "w", zipfile.ZIP_DEFLATED) as archive:
            for path, data in {INDEX: json.dumps(index).encode(), **made.files}.items():
                archive.writestr(path, data)
        new.replace(file)
    entries = sorted(file.parent.glob("*.zip"), key=lambda entry: entry.stat().st_mtime)
    for old in entries[:-MAX_ENTRIES]:
        old.unlink()

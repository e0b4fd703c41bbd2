"""Keeps linked firmware in the user's cache folder, because linking is slow.

The key covers the syntax trees of the sources. Linked files and their symbols have no line numbers,
so comments, docstrings and layout can't change them.
"""

import ast
import gc
import hashlib
import io
import json
import sys
import time
import zipfile
import zlib
from contextlib import ExitStack, suppress
from functools import cache
from pathlib import Path

import mpy_cross
import platformdirs

from host_tools import compat, syntax
from host_tools.config.target import Target
from host_tools.files import make_folder, write_whole
from host_tools.folders import FIRMWARE, PACKAGE
from host_tools.toolchain.firmware import linked_firmware
from host_tools.toolchain.firmware.features import Features
from host_tools.toolchain.firmware.linked_firmware import Firmware
from host_tools.toolchain.symbols import Symbols

MAX_ENTRIES = 128  # of about 60 KB each; those that were used longest ago go first
MAX_DIGESTS = 2048  # of versions of source files
MAX_WAIT_S, POLL_S = 300, 0.1  # for another process's link; that process may be suspended
INDEX = "index.json"
# All that the result depends on, beside the arguments and mpy-cross
INPUTS = (
    (FIRMWARE, ("raft/**/*.py", "board/**/*.py")),
    (PACKAGE / "toolchain", ("firmware/*.py", "linker/**/*.py", "linker/names.txt", "mpy/*.py")),
)


def firmware(features: Features | None, board: Target) -> Firmware:
    """The firmware for that board. Raises BuildError."""
    return linked_firmware.completed(_linked(features, linked_firmware.deciding(board)), board)


def _linked(features: Features | None, board: Target) -> Firmware:
    """As `linked_firmware.build`. A cache that is damaged, or can't be written, only costs time."""
    key = _digest(repr((_first_inputs(), features, board)).encode())
    file = _folder() / "linked" / f"{key}.zip"
    with ExitStack() as stack:
        for _ in range(round(MAX_WAIT_S / POLL_S)):
            is_own_turn = _lock(_folder() / "locks" / key[:2], stack)
            with suppress(OSError, ValueError, KeyError, TypeError, zipfile.BadZipFile, zlib.error):
                return _load(file)
            if is_own_turn:
                break
            time.sleep(POLL_S)
        gc.disable()  # Linking leaves little garbage, and looking for it is slow.
        stack.callback(gc.enable)
        made = linked_firmware.build(features, board)
        with suppress(OSError):
            if _inputs() == _first_inputs():  # A source may have been edited meanwhile.
                _save(file, made)
        return made


def _folder() -> Path:
    return platformdirs.user_cache_path("raftctl")


def _lock(folder: Path, stack: ExitStack) -> bool:
    """Lock the folder until the stack closes, if possible. Returns False if it is in use."""
    try:
        make_folder(folder)
        stack.callback(compat.unlock_folder, compat.lock_folder(folder))
    except OSError as e:
        return not isinstance(e, BlockingIOError)
    return True


def _inputs() -> str:
    """A digest of INPUTS. Parsing is slow, so a file keeps the digest of each source's tree."""
    memo = _folder() / f"trees-{sys.implementation.cache_tag}.json"
    known: dict[str, str] = {}
    with suppress(OSError, ValueError, TypeError):
        known = dict(json.loads(memo.read_bytes()))
    count, digests = len(known), [memo.name, _digest(Path(mpy_cross.mpy_cross).read_bytes())]
    for folder, patterns in INPUTS:
        for file in sorted(file for pattern in patterns for file in folder.glob(pattern)):
            own = _digest(source := file.read_bytes())
            with suppress(SyntaxError):  # The linker reports it.
                if file.suffix == ".py":
                    known[own] = known.pop(own, "") or _digest(_dump(syntax.parse(source)).encode())
            digests += file.relative_to(folder).as_posix(), known.get(own, own)
    if len(known) > count:
        with suppress(OSError):
            make_folder(memo.parent)
            write_whole(memo, json.dumps(list(known.items())[-MAX_DIGESTS:]).encode())
    return _digest(repr(digests).encode())


_first_inputs = cache(_inputs)


def _dump(node: object) -> str:
    """Like `ast.dump`, but faster, and without docstrings."""
    if isinstance(node, ast.AST):
        return f"{type(node).__name__}({','.join([_dump(getattr(node, f)) for f in node._fields])})"
    if type(node) is list:
        code = [
            _dump(n) for n in node if type(n) is not ast.Expr or type(n.value) is not ast.Constant
        ]
        return f"[{','.join(code)}]"
    return repr(node)


def _digest(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()[:32]


def _load(file: Path) -> Firmware:
    with zipfile.ZipFile(file) as archive:  # which checks each member's CRC
        index = json.loads(archive.read(INDEX))
        files = {path: archive.read(path) for path in index["files"]}
    with suppress(OSError):
        file.touch()
    return Firmware(files, tuple(index["loaded"]), Symbols.from_json(index), index["imports"])


def _save(file: Path, made: Firmware) -> None:
    index = {"files": list(made.files), "loaded": made.loaded, "imports": made.imports}
    index |= made.symbols.to_json()
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w", zipfile.ZIP_DEFLATED) as archive:
        for path, data in {INDEX: json.dumps(index).encode(), **made.files}.items():
            archive.writestr(path, data)
    make_folder(file.parent)
    write_whole(file, packed.getvalue())
    entries = sorted(file.parent.glob("*.zip"), key=lambda entry: entry.stat().st_mtime)
    for old in entries[:-MAX_ENTRIES]:
        old.unlink()

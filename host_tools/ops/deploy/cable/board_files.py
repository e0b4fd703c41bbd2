"""Makes the files on a board those of a deployment, by its REPL.

What differs is written, and nothing else; while it is, the board has no main.py: a board that was
left halfway starts no node of mixed parts, and waits at its REPL to be deployed again.

A deployment by cable removes `versions/`, converts any earlier layout (design/storage.md), and
removes the node's `config.json`. Libraries in `lib/` stay, but the app's take precedence.
"""

from collections.abc import Collection, Iterable, Mapping
from pathlib import PurePosixPath

from host_tools.device import romfs
from host_tools.device.flashing import Report
from host_tools.device.repl import CHUNK, INFLATE, BoardFailed, Repl, inflating
from host_tools.device.romfs import ROM
from host_tools.ops.deploy.outcome import DeployError
from host_tools.ops.deploy.plan import CONFIG, sha256
from host_tools.toolchain.apps.app_folder import APPS, BLOCK_BYTES, DATA_LIST, FAILURE_FILE
from host_tools.toolchain.firmware.linked_firmware import MAIN

OLD_CONFIG = "config.json"  # of layout 1 (design/storage.md); now that name is the app's
OURS_ALONE = ("raft", "board")  # anything else in these is left over from an older version
FOLDERS = (*OURS_ALONE, APPS)
VERSIONS = "versions"  # that came over the network since (firmware/board/versions.py)
NEW = ".new"  # behind the name of a file that isn't whole yet
AT_ROOT = (*(name + end for name in (MAIN, CONFIG, DATA_LIST) for end in ("", NEW)), FAILURE_FILE)

# What the board does. held() tells the hash of each file that may be ours, one by one to spare the
# heap; facts() the free bytes, the data files of the last deployment, and whether there are later
# versions and an old configuration. take(path, hash) lets a file that was written take its place;
# put(path, data, hash) writes a short one first. prune(folder) removes the empty folders there;
# drop(folder) one with all that it has.
ON_BOARD = f"""
import os
from binascii import hexlify
from hashlib import sha256

def hash_of(path):
    buf = bytearray(1024)
    sum = sha256()
    with open(path, "rb") as f:
        n = f.readinto(buf)
        while n:
            sum.update(memoryview(buf)[:n])
            n = f.readinto(buf)
    return hexlify(sum.digest()).decode()

def held(folder=""):
    for name, kind, *_ in os.ilistdir(folder or "/"):
        path = folder + "/" + name if folder else name
        if kind == 0x4000:
            if folder or name in {FOLDERS!r}:
                held(path)
        elif folder or name in {AT_ROOT!r}:
            print(repr(path), ":", repr(hash_of(path)), end=",")

def lines(path):
    if path not in os.listdir():
        return []
    with open(path, "rb") as f:
        return f.read(32768).split(b"\\n")

def facts():
    size, _, _, free = os.statvfs("/")[:4]
    data = [line.split(b"\\t")[1] for line in lines({DATA_LIST!r}) if b"\\t" in line]
    text = (lines({OLD_CONFIG!r}) or [b""])[0]
    is_old = b'"deployed"' in text and b'"keys"' in text and b'"nodes"' in text
    print(repr((size * free, data, {VERSIONS!r} in os.listdir(), is_old)))

# A serial line has no checksum; and a file is there whole, or as it was before.
def take(path, sum):
    is_whole = hash_of(path + {NEW!r}) == sum
    if is_whole:
        os.rename(path + {NEW!r}, path)
    print(repr(is_whole))

def put(path, data, sum):
    with open(path + {NEW!r}, "wb") as f:
        f.write(data)
    take(path, sum)

def prune(folder):
    for name, kind, *_ in list(os.ilistdir(folder)):
        if kind == 0x4000:
            prune(folder + "/" + name)
    if not os.listdir(folder):
        os.rmdir(folder)

def make(folder):
    try:
        os.stat(folder)
    except OSError:
        os.mkdir(folder)

def drop(folder):
    for name, kind, *_ in os.ilistdir(folder):
        path = folder + "/" + name
        drop(path) if kind == 0x4000 else os.remove(path)
    os.rmdir(folder)
"""


def synchronise(
    repl: Repl, wanted: Mapping[str, bytes], report: Report
) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """The paths that were written, and those that were removed. Raises DeployError, ReplError."""
    repl.run(INFLATE + ON_BOARD)
    largest = max(map(len, wanted.values()), default=0)
    held = repl.value("print('{', end='')\nheld()\nprint('}')", largest)
    free, listed, has_versions, has_old_config = repl.value("facts()", BLOCK_BYTES)
    if ROM in wanted:
        held[ROM] = romfs.hash_there(repl, len(wanted[ROM]))
    data = {path.decode(errors="replace") for path in listed}
    stale = sorted(path for path in held if _is_stale(path, wanted, data))
    differing = [path for path in wanted if held.get(path) != sha256(wanted[path])]
    is_code_new = has_versions or bool(stale) or any(path != CONFIG for path in differing)
    if is_code_new and MAIN not in differing:
        differing.append(MAIN)
    if differing and FAILURE_FILE in held:  # The new version would be blamed for that failure.
        stale.append(FAILURE_FILE)
    sizes = [len(wanted[path]) for path in differing if path != ROM]
    # The board copies data files to where the app reads them.
    sizes += [len(wanted[p]) for p in differing if p.startswith(APPS) and not p.endswith(".mpy")]
    folders = _folders(differing) | {APPS}
    _check_room(repl.port, sizes + [2 * BLOCK_BYTES] * len(folders - _folders(held)), free)

    for path in [MAIN] * (is_code_new and MAIN in held) + stale:
        repl.run(f"os.remove({path!r})", BLOCK_BYTES)
    if has_versions:
        repl.run(f"drop({VERSIONS!r})", sum(map(len, wanted.values())))
    if stale or ROM in wanted:  # an empty folder would hide a module, or a package in ROMFS
        repl.run(f"for name in os.listdir():\n    name in {FOLDERS!r} and prune(name)", BLOCK_BYTES)
    differing.sort(key=lambda path: (path == MAIN, path == CONFIG))  # these last
    try:
        repl.run(f"for name in {sorted(folders)}:\n    make(name)", BLOCK_BYTES)
        _write(repl, {path: wanted[path] for path in differing}, report)
    except BoardFailed as e:
        raise (_full(repl.port) if e.is_full else e) from e
    if has_old_config:
        repl.run(f"os.remove({OLD_CONFIG!r})", BLOCK_BYTES)
    return tuple(differing), (*stale, *[OLD_CONFIG] * has_old_config)


def _folders(paths: Iterable[str]) -> set[str]:
    return {str(folder) for path in paths for folder in PurePosixPath(path).parents} - {".", "/"}


def _is_stale(path: str, wanted: Collection[str], data: Collection[str]) -> bool:
    """Left over from an older version, or in the way of ours: a .py goes before its .mpy.

    data: the data files that were deployed last.
    """
    if path in wanted:
        return False
    if path.endswith((NEW, ".mpy")) or path.split("/")[0] in (*OURS_ALONE, DATA_LIST):
        return True
    return path in data or path.removesuffix(".py") + ".mpy" in wanted


def _check_room(port: str, sizes: list[int], free: int) -> None:
    if sum(-size // BLOCK_BYTES * -BLOCK_BYTES for size in sizes) > free:
        raise _full(port)


def _full(port: str) -> DeployError:
    return DeployError(
        f"the file system of the board at {port} is full: remove files with `mpremote connect "
        f"{port} fs rm`, and deploy again"
    )


def _write(repl: Repl, contents: Mapping[str, bytes], report: Report) -> None:
    total, before = sum(map(len, contents.values())), 0
    for path, data in contents.items():

        def tell(done: int, before: int = before) -> None:
            report("writing files", (before + done) / total)

        if path == ROM:
            is_whole = romfs.write(repl, data, tell)
        elif len(data) <= CHUNK:  # in one round trip, and not five
            is_whole = repl.value(f"put({path!r}, {inflating(data)}, {sha256(data)!r})", len(data))
            tell(len(data))
        else:
            repl.write(path + NEW, data, tell)
            is_whole = repl.value(f"take({path!r}, {sha256(data)!r})", len(data))
        if not is_whole:
            raise DeployError(
                f"{repl.port}: {path} didn't arrive as it was sent: deploy again, with a better "
                "cable"
            )
        before += len(data)

"""Prepares the board for its app: the files that came with it, and where its imports are found.

The app works in the root of the file system, as a program does that was copied there by hand. Its
modules stay in `apps/` of their version. Its data files are copied from there to the root, each
when it is new or has changed, so that what the app writes survives a deployment. Loaded for the
start only.
"""

import os
import sys
from hashlib import sha256

from board.record import HAS_APP, RECORD_BYTES, STRIKES

# Both have a line for each data file: its hash, where it lies, and where it belongs, between tabs.
WANTED = "raft-app.txt"  # beside the configuration of each version
INSTALLED = "raft-files.txt"  # a copy of the list that was installed last
UNFINISHED = "raft-files.new"
KEPT = ".old"  # behind the name of a file that the board had, and the app's has replaced
HASH_DIGITS = 16
PIECE_BYTES = 512


def admit(tasks, events, settings) -> None:
    """From now on the app is blamed for a bad end. Raises RuntimeError if it is left out.

    tasks: the board's tasks.Tasks.
    """
    lives = tasks.lives
    if lives.record[STRIKES]:
        from board.app.probation import begin

        if not begin(tasks, events, settings):
            name = settings["app"]["name"]
            raise RuntimeError("apps/%s.py is left out: it has reset the board" % name)
    if lives.trial:  # if it fails, the version before must not get the blame
        lives.trial.has_app = True
    else:
        lives.record[HAS_APP] = 1
        lives.note_running(b"")


def prepare(folder: str, settings, events) -> str:
    """Return the names of the modules to import, between spaces. The last is the app.

    folder: of this version (board/versions.py). Raises OSError if the files can't be written.
    """
    if _hash(folder + WANTED) != _hash(INSTALLED):
        _install(folder, events)
    _set_paths()
    for path, text in settings.get("floats", ()):  # JSON has no inf and nan
        table = settings["app"]
        for key in path[:-1]:
            table = table[key]
        table[path[-1]] = float(text)
    return settings.get("entry", "apps." + settings["app"]["name"])


def share(settings, events, tasks) -> None:
    """Divide with the app what it is seen to use of the node's (toolchain/apps/sharing.py).

    These modules aren't linked, so they get only what keeps its name.
    """
    lives = tasks.lives
    for name in settings.get("shared", ()):
        __import__("board.app.app_" + name)
        install = getattr(sys.modules["board.app.app_" + name], "install")  # noqa: B009
        if name == "rtc":
            install(lives.record, RECORD_BYTES, lambda: lives.note_running(lives.running))
        elif name == "timer":
            install(tasks.dead_code(), tasks.keep_failure)
        elif name == "wifi":
            install(settings["wifi"], events, lambda: not tasks.parts)
        else:
            install()


def _set_paths() -> None:
    apps = __import__("apps")
    root = os.getcwd().rstrip("/") + "/"
    for name in ("raft", "board", "apps"):
        # The node loads parts of itself later on, when the app may have changed the directory.
        path = getattr(sys.modules.get(name), "__path__", None)
        if isinstance(path, str) and path[0] != "/":
            sys.modules[name].__path__ = root + path  # type: ignore[assignment, unused-ignore]
    path = apps.__path__ if isinstance(apps.__path__, str) else apps.__path__[0]
    # Each folder in sys.path slows down each import, the node's too.
    names = os.listdir(path)
    if "lib" in names:
        sys.path.insert(0, path + "/lib")
    if len(names) > 1:
        sys.path.insert(0, path)


def _install(folder: str, events) -> None:
    """Each step can be repeated, so the next start completes what a power cut has interrupted."""
    before = {target: digest for digest, _, target in _listed(INSTALLED)}
    for _, _, target in _listed(folder + WANTED):
        before.pop(target, None)
    for target in before:  # the app doesn't have them any more
        if _hash(target) == before[target]:
            _remove(target)
    before = {target: digest for digest, _, target in _listed(INSTALLED)}
    for digest, source, target in _listed(folder + WANTED):
        if before.get(target) == digest:
            continue
        found = _hash(target)
        if found == digest:
            continue
        if found and found != before.get(target):
            os.rename(target, target + KEPT)
            events("replaced", file=target, kept=target + KEPT)
        _copy(source if source[0] == "/" else folder + source, target)
    if _hash(folder + WANTED):
        _copy(folder + WANTED, INSTALLED)
    else:
        os.remove(INSTALLED)


def _listed(path: str):
    try:
        file = open(path, "rb")  # noqa: SIM115
    except OSError:
        return
    with file:
        for line in file:
            yield line[:-1].decode().split("\t")


def _pieces(path: str):
    piece = memoryview(bytearray(PIECE_BYTES))
    with open(path, "rb") as file:
        size = file.readinto(piece)
        while size:
            yield piece[:size]
            size = file.readinto(piece)


def _hash(path: str) -> str:
    """Empty if there is no such file."""
    digest = sha256()
    try:
        for piece in _pieces(path):
            digest.update(piece)
    except OSError:
        return ""
    return digest.digest().hex()[:HASH_DIGITS]


def _copy(source: str, target: str) -> None:
    folders = target.split("/")
    for i in range(1, len(folders)):
        try:
            os.mkdir("/".join(folders[:i]))
        except OSError:
            pass  # it exists; any other cause makes the rename fail
    with open(UNFINISHED, "wb") as file:
        for piece in _pieces(source):
            file.write(piece)
    os.rename(UNFINISHED, target)


def _remove(path: str) -> None:
    """Remove the file, and the folders that this leaves empty."""
    os.remove(path)
    try:
        while "/" in path:
            path = path[: path.rindex("/")]
            os.rmdir(path)
    except OSError:
        pass  # it has other files

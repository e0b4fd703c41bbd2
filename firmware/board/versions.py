"""Which version of all that was deployed a start takes.

The first one comes by the serial line and lies at the root. Each later one that comes by the
network (board/ota/update.py) lies in a folder beside the one that runs, and the file NOW says which
to take: it is replaced in one write, so whenever its power is cut, a board has the old version
whole, or the new one.

A new one is on trial in its first life (board/ota/trial.py). If that ends before it was found good,
the next start takes the one before again. Once another board has passed that trial, raftctl marks
the version as KEPT, and then only a failure undoes it (board/boot.py).

A folder in `versions/` has all files of the root (design/storage.md) except `main.py`,
`raft-files.txt` and `raft-failure.txt`. It adds `raft-list.txt`, with each file's hash and path,
and `raft-excused.txt`, with the failures that its trial ignores. A version without `raft/` and
`board/` uses those at the root.
"""

import os
import sys

# Before each path that is opened: the app may have changed the working directory.
ROOT = "/" if sys.platform == "esp32" else ""
FOLDER = "versions"
FOLDERS = "versions/a/", "versions/b/"
NOW = ROOT + "versions/now"
ARCHIVE = "/.raft"  # where board/archive.py mounts the code
FAILURE = "failure"  # in the folder of a version: what it has failed with

# How it is with the version that runs. BACK: the one that came last has failed.
GOOD = 0
NEW = 1
TRIED = 2
BACK = 3
KEPT = 4  # `enter` passes it on, also that of an older release at the root.


def now():
    """(folder of the version to take, how it is, folder of the other one, the newest one's mark).

    The folder ends with a slash; at the root it is empty.
    """
    try:
        with open(NOW) as f:
            folder, state, other, mark = f.read().split("\n")
            return folder, int(state), other, mark
    except (OSError, ValueError):  # none has ever come by the network
        return "", GOOD, "", ""


def note(folder, state, other, mark):
    """From now on `now` gives that."""
    with open(NOW + ".new", "w") as f:
        f.write("%s\n%d\n%s\n%s" % (folder, state, other, mark))
    os.rename(NOW + ".new", NOW)


def enter():
    """Let what is imported from now on be that of the version to take; gives what `now` does."""
    from board import levels

    levels.restore()  # before the node's code is loaded: a relay may still be closed
    folder, state, other, mark = now()
    has_failed = state == TRIED
    try:
        if state == NEW:
            note(folder, TRIED, other, mark)
        elif has_failed:
            explain(folder)
            note(other, BACK, folder, mark)
    except OSError:  # a file system that is full: no failure of the new one could be noted either
        has_failed = True
    if has_failed:
        folder, state, other = other, BACK, folder
    if folder:
        sys.path[:0] = [folder[:-1], folder + "lib"]
    for module in ("board.levels", "board.versions", "board"):  # the package is another one there
        sys.modules.pop(module, None)
    try:
        os.umount(ARCHIVE)  # type: ignore[attr-defined, unused-ignore]
    except (AttributeError, OSError):
        pass  # code in ROMFS, or on a computer, has no archive
    return folder, state, other, mark


def explain(folder):
    """Write down what has ended the life of that version, if it couldn't do so itself."""
    import machine

    try:
        os.stat(folder + FAILURE)
    except OSError:
        why = "the board was reset, or lost its power, before it had run for long enough"
        # The RTC's memory is empty after a power cut, whatever cause an older chip then names.
        cause = machine.reset_cause() if machine.RTC().memory() else machine.PWRON_RESET
        if cause == machine.WDT_RESET:
            why = "the watchdog has reset the board: something stood still"
        elif cause == machine.HARD_RESET:
            why = "the board has reset itself, by machine.reset() or a crash of MicroPython"
        with open(folder + FAILURE, "w") as f:
            f.write(why)

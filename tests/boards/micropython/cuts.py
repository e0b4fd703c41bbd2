"""A board that takes in another version, and loses its power at each write to its files in turn.

    <interpreter> /.../cuts.py long|small

It lives through an update: files, switch, first start, and that it is found good. Prints how many
writes that takes, how often a start after a cut took the old version, and the new one, and the most
blocks that were erased for one order.
"""

import os
import struct
import sys
from hashlib import sha256

import vfs

PROJECT = __file__[: __file__.rindex("/tests/")]
sys.path[:] = [PROJECT, PROJECT + "/firmware", ".frozen"]

from host_tools.local.runtime.stubs import esp32, machine  # noqa: E402

sys.modules["machine"] = machine
sys.modules["esp32"] = esp32

import board.levels  # noqa: E402
import board.ota.facts  # noqa: E402
from board import versions  # noqa: E402
from board.ota import reuse, update  # noqa: E402
from raft.wire import board_requests as wire  # noqa: E402

BLOCK_BYTES, BLOCKS = 4096, 64
ERASED = b"\xff" * BLOCK_BYTES
NO_ANSWER = -5  # EIO
SAME = "board/modules.bin"
IS_SMALL = sys.argv[1] == "small"  # Then the app stays, and the firmware at the root serves.
ARCHIVE = b"n" * 9000
HEAD = ('{"archive": "%s", ' % sha256(ARCHIVE).digest().hex()[: reuse.HASH_DIGITS]).encode()
OLD = {
    SAME: ARCHIVE,
    "raft/__init__.mpy": b"1",
    "apps/a.mpy": b"a" * 700,
    reuse.CONFIG: HEAD + b"old",
}
NEW = {
    SAME: ARCHIVE,
    "raft/__init__.mpy": b"1" if IS_SMALL else b"2",
    "apps/b.mpy": b"b" * 5000,
    reuse.CONFIG: HEAD + b"new",
}
# In the new version's folder: what is left of an earlier one
LEFT = {"apps/b.mpy": b"b" * 4999, "apps/b.py": b"stale", "gone/c.mpy": b"c"}


class Flash:
    """left: writes until the power fails; of the last one, only a share (in eighths) is done.

    Then it answers nobody, whatever is still open: that takes no memory, for it may be the garbage
    collector that closes a file.
    """

    def __init__(self, data, left=-1, share=0):
        self.data = bytearray(data)
        self.left = left
        self.erases = 0
        self._share = share

    def _write(self, at, new):
        if not self.left:
            return NO_ANSWER
        self.left -= 1
        size = len(new) if self.left else len(new) * self._share // 8
        self.data[at : at + size] = new[:size]
        return 0 if self.left else NO_ANSWER

    def readblocks(self, block, buf, offset=0):
        if not self.left:
            return NO_ANSWER
        at = block * BLOCK_BYTES + offset
        buf[:] = self.data[at : at + len(buf)]

    def writeblocks(self, block, buf, offset=0):
        return self._write(block * BLOCK_BYTES + offset, buf)

    def ioctl(self, op, arg):
        if op == 6:
            self.erases += 1
            return self._write(arg * BLOCK_BYTES, ERASED)
        return {4: BLOCKS, 5: BLOCK_BYTES}.get(op, 0)


def mounted(flash):
    vfs.mount(vfs.VfsLfs2(flash), "/flash")
    os.chdir("/flash")


def unmount():
    os.chdir("/")
    vfs.umount("/flash")


def write(files):
    for path in files:
        with reuse.create(path) as f:
            f.write(files[path])


class Host:
    """What raftctl does (ops/deploy/network/transfer.py). most: erases of flash for one order."""

    def __init__(self, flash):
        self.most = 0
        self._flash = flash
        # It also stands in for a board's tasks, and their node and lives.
        self.parts, self.about, self.is_updating = [], {}, not IS_SMALL
        self.node = self.lives = self
        update.Update(self)
        self._number = 0
        self._before = b""

    def order(self, what, data=b""):
        self._number += 1
        order = b"\6" + struct.pack("<IB", self._number, what) + data
        before = self._flash.erases
        answer = self.open_update.take(order)
        self.most = max(self.most, self._flash.erases - before)
        assert answer[:1] == wire.DONE, answer
        assert self.open_update.take(order) == answer, "what comes twice is done once"
        if self._before:  # what comes late isn't done
            assert self.open_update.take(self._before)[:1] == wire.FAILED
        self._before = order
        return answer[1:]

    def bring(self, files):
        self.order(wire.BEGIN_SMALL if IS_SMALL else wire.BEGIN)
        paths = sorted(files)
        digests = [sha256(files[path]).digest().hex()[: reuse.HASH_DIGITS] for path in paths]
        self.send(reuse.LIST, "".join(["%s\t%s\n" % line for line in zip(digests, paths)]).encode())
        for path, is_missing in zip(paths, self.missing()):
            if is_missing:
                assert path != SAME
                self.send(path, files[path])
        self.order(wire.SWITCH, b"marked")

    def missing(self):
        while (answer := self.order(wire.REUSE)) == b".":
            pass
        return answer[1:]

    def send(self, path, data):
        self.order(wire.FILE, path.encode())
        for at in range(0, len(data), 512):
            self.order(wire.DATA, data[at : at + 512])
        assert self.order(wire.CHECK) == sha256(data).digest()


def start():
    """What a start takes, which has to be whole: OLD or NEW."""
    path = sys.path[:]
    folder = versions.enter()[0]
    sys.path[:] = path
    sys.modules["board"] = board  # the host's files are out of reach by now
    sys.modules["board.versions"] = versions
    with open(folder + reuse.CONFIG) as f:
        found = NEW if f.read().endswith("new") else OLD
    for path in found:
        is_shared = (found is OLD or IS_SMALL) and path.split("/")[0] in ("raft", "board")
        with open(path if is_shared else folder + path, "rb") as f:
            assert f.read() == found[path], (folder, path)
    if found is NEW:
        assert os.listdir(folder + "apps") == ["b.mpy"] and "gone" not in os.listdir(folder[:-1])
    return found


def live(host):
    host.bring(NEW)
    assert start() is NEW
    versions.note(versions.now()[0], versions.GOOD, "", "")  # as board/ota/acceptance.py does
    assert start() is NEW


def alternate(host):
    """Each folder gets versions with other files, and with the firmware of the root or not."""
    for files in NEW, NEW, OLD, NEW, NEW, OLD, NEW, NEW:
        host.bring(files)
        assert start() is files
        versions.note(versions.now()[0], versions.GOOD, "", "")
        assert ("raft" in os.listdir(versions.now()[0][:-1])) == (files is NEW and not IS_SMALL)
        host = Host(host._flash)


def refuse_to_read_a_whole_versions_archive():
    has = reuse._has

    def checked(path, *arguments):
        assert path not in (SAME, versions.now()[0] + SAME) and not (IS_SMALL and SAME in path)
        return has(path, *arguments)

    reuse._has = checked


def main():
    refuse_to_read_a_whole_versions_archive()
    first = Flash(ERASED * BLOCKS)
    vfs.VfsLfs2.mkfs(first)
    mounted(first)
    write(OLD)
    write({versions.FOLDERS[0] + path: LEFT[path] for path in LEFT})
    unmount()
    flash = Flash(first.data)
    mounted(flash)
    alternate(Host(flash))
    unmount()
    found = []
    writes = 0
    is_over = False
    while not is_over:
        writes += 1
        for share in (0, 4, 8):
            flash = Flash(first.data, writes, share)
            mounted(flash)
            try:
                host = Host(flash)
                live(host)
                is_over = True
            except (OSError, AssertionError) as e:
                if flash.left:
                    raise e
            unmount()
            mounted(Flash(flash.data))
            found.append(start())
            if writes % 16 == 0:  # what was left halfway is in nobody's way
                Host(flash).bring(NEW)
                assert start() is NEW
            unmount()
    print(writes, found.count(OLD), found.count(NEW), host.most)


main()

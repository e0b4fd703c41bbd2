"""Runs code with littlefs at `/`, as a board has it, and counts the reads of its flash.

    <interpreter> /.../littlefs.py FOLDER PATH... < CODE

The files at those paths are copied from FOLDER, in that order. CODE sees `flash.reads`.
"""

import os
import sys

import vfs

BLOCK_BYTES, BLOCKS = 4096, 160


class Flash:
    def __init__(self) -> None:
        self.data = memoryview(bytearray(BLOCK_BYTES * BLOCKS))
        self.reads = 0

    def readblocks(self, block: int, buf, offset: int) -> None:
        self.reads += 1
        at = block * BLOCK_BYTES + offset
        buf[:] = self.data[at : at + len(buf)]

    def writeblocks(self, block: int, buf, offset: int) -> None:
        at = block * BLOCK_BYTES + offset
        self.data[at : at + len(buf)] = buf

    def ioctl(self, request: int, argument: int) -> int:
        return {4: BLOCKS, 5: BLOCK_BYTES}.get(request, 0)


flash = Flash()
vfs.VfsLfs2.mkfs(flash)
files = vfs.VfsLfs2(flash)
files.mkdir("raft")
files.mkdir("board")
for path in sys.argv[2:]:
    with open(sys.argv[1] + "/" + path, "rb") as source, files.open(path, "wb") as target:
        target.write(source.read())
vfs.umount("/")
vfs.mount(files, "/")
os.chdir("/")
sys.path[:] = ["", ".frozen", "/lib"]
exec(sys.stdin.read())

"""The log's folder on MicroPython's own FAT, as on an SD card that was used before."""

import subprocess

import pytest

from host_tools import micropython
from host_tools.folders import FIRMWARE
from host_tools.local import launcher

SCRIPT = """
import vfs
from raft.storage.files import FileDevice

data = memoryview(bytearray(b"old data" * 20000))

class Card:
    def readblocks(self, block, buffer):
        buffer[:] = data[512 * block :][: len(buffer)]

    def writeblocks(self, block, buffer):
        data[512 * block : 512 * block + len(buffer)] = buffer

    def ioctl(self, operation, block):
        return {4: len(data) // 512, 5: 512}.get(operation, 0)

vfs.VfsFat.mkfs(Card())
vfs.mount(vfs.VfsFat(Card()), "/sd")
device, buffer = FileDevice("/sd/log", 8), bytearray(1000)
device.writeblocks(0, b"a")
for offset in 3000, 0:
    device.readblocks(0, buffer, offset)
print(bytes(buffer).rstrip(b"\\xff"))
"""


@pytest.mark.skipif(not micropython.interpreters(), reason="there is no MicroPython")
def test_a_read_past_the_end_of_a_sector_leaves_it_erased():
    command = [*launcher.interpreter_command("micropython"), "-c", SCRIPT]

    done = subprocess.run(command, cwd=FIRMWARE, capture_output=True, text=True, timeout=60)

    assert done.stdout + done.stderr == "b'a'\n"

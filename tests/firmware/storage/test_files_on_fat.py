"""The log's folder on MicroPython's own FAT, as on an SD card that was used before."""

import subprocess

import pytest

from host_tools.folders import FIRMWARE
from tests.support.runner.needs import need_micropython

SCRIPT = """
import vfs
from raft.storage.files import FileDevice
from raft.storage.folder import make_folder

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
make_folder("/sd/log/")
device, buffer = FileDevice("/sd/log/", 8), bytearray(1000)
device.writeblocks(0, b"a")
for offset in 3000, 0:
    device.readblocks(0, buffer, offset)
print(bytes(buffer).rstrip(b"\\xff"))
"""


def test_a_read_past_the_end_of_a_sector_leaves_it_erased():
    command = [*need_micropython(), "-c", SCRIPT]

    done = subprocess.run(command, cwd=FIRMWARE, capture_output=True, text=True, timeout=60)

    assert done.stdout + done.stderr == "b'a'\n"


ON_A_BOARD = """
import os, vfs
from raft.refusals import StoreError
from raft.storage import folder
from tests.firmware.storage.on_file_systems import Medium

folder.HAS_PAGE_CACHE = False
vfs.umount("/")
for own, card in ("VfsFat", "VfsLfs2"), ("VfsLfs2", "VfsFat"):
    Medium(own, bytes(200 * 1024)).mount("/", True)
    Medium(card, bytes(400 * 1024)).mount("/sd", True)
    for path in "/log", "/sd/log":
        folder.make_folder(path)
        try:
            folder.refuse_boards_fat(path)
            print("taken", os.listdir(path), end=" ")
        except StoreError:
            print("refused", os.listdir(path), end=" ")
    vfs.umount("/sd")
    vfs.umount("/")
"""


def test_only_a_fat_in_the_boards_own_flash_is_refused():
    script = "import sys; sys.path.append('firmware')" + ON_A_BOARD
    command = [*need_micropython(), "-X", "heapsize=16M", "-c", script]

    done = subprocess.run(command, cwd=FIRMWARE.parent, capture_output=True, text=True, timeout=60)

    assert done.stdout + done.stderr == "refused [] " + "taken [] " * 3


@pytest.mark.slow
@pytest.mark.parametrize("system", ["VfsFat", "VfsLfs2"])
@pytest.mark.parametrize("run", ["cut_creation", "cut_life"])
def test_a_power_cut_at_any_write_of_the_file_system_loses_nothing(system, run):
    script = (
        "import sys; sys.path.append('firmware')\n"
        f"from tests.firmware.storage.on_file_systems import {run}\nprint({run}({system!r}))"
    )
    command = [*need_micropython(), "-X", "heapsize=128M", "-c", script]

    done = subprocess.run(command, cwd=FIRMWARE.parent, capture_output=True, text=True, timeout=300)

    assert done.returncode == 0, done.stdout + done.stderr
    print("power cuts:", done.stdout)
    assert int(done.stdout) > 100

"""The last write to a log in files: a start repeats it, and a file that lacks it stops the node."""

import os

from raft.refusals import StoreError
from raft.storage import files
from raft.storage.files import FileDevice
from raft.storage.last_write import write_again
from raft.storage.store import Store
from raft.wire.messages import COMMAND
from tests.firmware.storage.folders import Folder
from tests.support.portable.asserts import raises

PORTABLE = True
LINKED = False  # Only a computer has such files.
HAS_PAGE_CACHE = files.HAS_PAGE_CACHE


def teardown_module():
    files.HAS_PAGE_CACHE = HAS_PAGE_CACHE


class Watched(FileDevice):
    def writeblocks(self, sector, buffer, offset=0):
        self.written = bytes(buffer)
        super().writeblocks(sector, buffer, offset)


def opened(folder):
    files.HAS_PAGE_CACHE = True  # also under WebAssembly
    Folder.devices.append(Watched(folder + "/log", 8))
    return Folder.devices[-1]


def test_a_start_writes_the_newest_record_again():
    with Folder() as folder:
        store = Store(opened(folder), 1)
        for index in range(1, 9):
            store.append(True, 1, 1, index, [(1, COMMAND, b"<%d>" % index * 400)])
        device = opened(folder)

        write_again(device)

        assert store.newest > 1 and b"<8>" * 400 in device.written
        assert Store(device, 1).last == 8


def test_an_older_copy_is_noticed_also_after_an_erase_and_is_left_untouched():
    with Folder() as folder:
        device = opened(folder)
        device.writeblocks(1, b"new", 0)
        device.ioctl(6, 2)
        with open(folder + "/log/0/1", "wb") as file:
            file.write(b"\xff" * 4096)

        raises(StoreError, device.writeblocks, 1, b"next", 4)

        with open(folder + "/log/0/1", "rb") as file:
            assert file.read() == b"\xff" * 4096


def test_the_nodes_own_erase_of_its_last_write_is_no_loss():
    with Folder() as folder:
        device = opened(folder)
        device.writeblocks(1, b"new", 8)
        device.ioctl(6, 1)
        device.check_files()

        device.close()
        os.remove(folder + "/log/0/7")

        raises(StoreError, device.check_files)

"""The log in a folder of files."""

import os

from raft.refusals import StoreError
from raft.storage.files import FileDevice
from raft.storage.store import Store
from raft.wire.messages import COMMAND

PORTABLE = True
SECTORS = 16


def remove(path):
    if os.stat(path)[0] & 0x4000:
        for name in os.listdir(path):
            remove(path + "/" + name)
        os.rmdir(path)
    else:
        os.remove(path)


class Folder:
    """A temporary one; MicroPython has no `tempfile`."""

    devices = []  # that are open

    def __enter__(self):
        self.path = "%s/raft-files-%s" % (os.getenv("TMPDIR") or "/tmp", os.urandom(6).hex())
        os.mkdir(self.path)
        return self.path

    def __exit__(self, *error):
        while self.devices:
            self.devices.pop().close()
        remove(self.path)


def opened(path, sectors):
    Folder.devices.append(FileDevice(path, sectors))
    return Folder.devices[-1]


def read(device, sector, offset, size):
    buffer = bytearray(size)
    device.readblocks(sector, buffer, offset)
    return bytes(buffer)


def refusal(path):
    try:
        FileDevice(path, SECTORS)
    except StoreError as e:
        return str(e)
    return ""


def test_it_reads_as_flash_does():
    with Folder() as folder:
        device = opened(folder + "/log", SECTORS)
        assert (device.ioctl(4, 0), device.ioctl(5, 0)) == (SECTORS, 4096)
        assert read(device, 3, 4090, 6) == b"\xff" * 6

        device.writeblocks(3, b"cd", 4)
        device.writeblocks(3, memoryview(b"ab"), 1)
        assert read(device, 3, 0, 8) == b"\xffab\xffcd\xff\xff"

        device.ioctl(6, 3)
        assert read(device, 3, 0, 4096) == b"\xff" * 4096


def test_a_store_finds_its_term_vote_and_entries_again():
    entries = [(7, COMMAND, bytes([number]) * 300) for number in range(40)]
    with Folder() as folder:
        store = Store(opened(folder + "/log", SECTORS), 1)
        for number, entry in enumerate(entries):
            store.append(number == 0, 7, 2, number + 1, [entry])

        again = Store(opened(folder + "/log/", 2 * SECTORS), 1)

        assert (again.term, again.vote, again.last, again.sectors) == (7, 2, 40, SECTORS)
        assert not again.damage and not again.torn


def test_an_interrupted_creation_is_completed_and_an_empty_folder_is_used():
    with Folder() as folder:
        os.mkdir(folder + "/log")
        os.mkdir(folder + "/log.new")
        os.mkdir(folder + "/log.new/0")
        open(folder + "/log.new/0/0", "wb").close()

        assert FileDevice(folder + "/log", SECTORS).ioctl(4, 0) == SECTORS
        assert os.listdir(folder) == ["log"]


def test_what_is_no_log_is_refused_and_left_alone():
    with Folder() as folder:
        FileDevice(folder + "/log", SECTORS)
        open(folder + "/log/.DS_Store", "wb").close()
        assert not refusal(folder + "/log")
        os.remove(folder + "/log/1/5")

        assert "no whole log" in refusal(folder + "/log")
        assert "no whole log" in refusal(folder)
        assert "must be a folder" in refusal(folder + "/log/0/0")
        assert "its parent" in refusal(folder + "/none/log")
        assert os.listdir(folder) == ["log"]

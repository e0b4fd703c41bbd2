"""The log in a folder of files."""

import os
import sys

from raft.refusals import StoreError
from raft.standalone.log_owner import Owner
from raft.storage.files import FileDevice
from raft.storage.folder import FolderLock, make_folder
from raft.storage.store import Store
from raft.wire.messages import COMMAND
from tests.firmware.storage.folders import Folder, remove
from tests.support.portable.asserts import raises

PORTABLE = True
SECTORS = 16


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


def test_an_interrupted_creation_is_completed_in_place():
    with Folder() as folder:
        os.mkdir(folder + "/lost+found")
        os.mkdir(folder + "/0")
        for name in "/raft.unfinished", "/0/0":
            open(folder + name, "wb").close()

        device = opened(folder, SECTORS)

        assert device.ioctl(4, 0) == SECTORS and not device.short_files()
        assert sorted(os.listdir(folder)) == ["0", "1", "lost+found"]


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


def owner_of(path):
    return Owner(path, 1, "test", [1])


def written(path):
    """A log with one entry, as a node leaves it."""
    device, owner = opened(path, SECTORS), owner_of(path)
    owner.check_files(device)
    Store(device, 1).append(True, 7, 2, 1, [(7, COMMAND, b"a" * 100)])
    owner.save(77)
    device.close()
    return device


def shorten(path, size):
    with open(path, "rb") as file:
        data = file.read(size)
    with open(path, "wb") as file:
        file.write(data)


def test_a_node_whose_newest_file_was_cut_short_stays_untrusted():
    for size in 0, 48, 100:
        with Folder() as folder:
            written(folder)
            shorten(folder + "/0/0", size)
            device = opened(folder, SECTORS)

            assert owner_of(folder).check_files(device) == [0]
            assert owner_of(folder).check_files(device) == []
            assert Store(device, 1).doubt == Store.ALL


def test_the_newest_sector_file_of_earlier_versions_is_no_damage():
    with Folder() as folder:
        device = written(folder)
        with open(folder + "/raft.newest", "wb") as file:
            file.write(b"%10d%10d" % (19, 19))

        assert owner_of(folder).check_files(device) == []


def test_the_short_files_of_log_folder_1_are_no_damage():
    with Folder() as folder:
        device = written(folder)
        shorten(folder + "/0/0", 400)
        with open(folder + "/owner.json", "wb") as file:
            file.write(b'{"id": 1, "cluster": "test", "founders": [1], "identity": 77}')

        assert owner_of(folder).check_files(device) == []
        store = Store(device, 1)
        assert (store.last, store.doubt, owner_of(folder).load()) == (1, 0, 77)
        device.close()
        shorten(folder + "/0/0", 400)
        assert owner_of(folder).check_files(device) == [0]


def test_the_loss_of_the_last_subfolder_or_of_all_is_refused():
    with Folder() as folder:
        written(folder)
        remove(folder + "/1")
        raises(StoreError, owner_of(folder).check_files, opened(folder, SECTORS))
        remove(folder + "/0")
        assert "no whole log" in refusal(folder)


def test_a_new_folder_is_private_and_has_one_user_by_whichever_name():
    with Folder() as folder:
        make_folder(folder + "/log")
        lock = FolderLock(folder + "/log")
        raises(StoreError, FolderLock, folder + "/log")
        if sys.platform in ("linux", "darwin"):  # WebAssembly has neither locks nor modes
            raises(StoreError, FolderLock, folder + "/./log")
            assert os.stat(folder + "/log")[0] & 0o777 == 0o700
        lock.unlock_folder()
        FolderLock(folder + "/log").unlock_folder()


def test_a_short_file_is_noticed_without_the_record_of_the_owner():
    with Folder() as folder:
        written(folder)
        shorten(folder + "/0/0", 100)
        os.remove(folder + "/owner.json")
        device = opened(folder, SECTORS)

        assert owner_of(folder).check_files(device) == [0]


def test_no_write_succeeds_after_the_folder_is_deleted():
    with Folder() as folder:
        device = opened(folder + "/log", SECTORS)
        device.writeblocks(0, b"a", 0)
        if sys.platform != "win32":  # which deletes no open file
            remove(folder + "/log")
            raises(StoreError, device.writeblocks, 0, b"b", 1)
        device.close()

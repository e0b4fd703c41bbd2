"""Cuts the power at each write to the medium below FAT or littlefs. It needs MicroPython.

The workload and the checks are those of test_power_cut.py.
"""

import vfs  # type: ignore[import-not-found]

from raft.standalone.log_owner import Owner
from raft.storage.files import FileDevice
from tests.firmware.storage.cuts import ERASE
from tests.firmware.storage.life import Life, check_image
from tests.support.portable.flash import RamFlash

SECTORS = 24
IDENTITY = 77


class Medium:
    """images: its contents after each write. A card writes a whole block or none; flash tears."""

    def __init__(self, name, data):
        self.name, self.data = name, memoryview(bytearray(data))
        self.size = 512 if name == "VfsFat" else 4096
        self.images = None

    def readblocks(self, block, buffer, offset=0):
        buffer[:] = self.data[block * self.size + offset :][: len(buffer)]

    def writeblocks(self, block, buffer, offset=0):
        step = 512 if self.name == "VfsFat" else len(buffer) // 2
        for done in range(0, len(buffer), step):
            at = block * self.size + offset + done
            self.data[at : at + step] = buffer[done : done + step]
            if self.images is not None:
                self.images.append(bytes(self.data))

    def ioctl(self, operation, block):
        if operation == 6:
            self.writeblocks(block, b"\xff" * self.size)
        return {4: len(self.data) // self.size, 5: self.size}.get(operation, 0)

    def mount(self, path, is_new=False):
        system = getattr(vfs, self.name)
        options = {} if self.name == "VfsFat" else {"progsize": 256}
        if is_new:
            system.mkfs(self, **options)
        vfs.mount(system(self, **options), path)

    def after_each_cut(self, sectors):
        """The log, opened from each image."""
        images, self.images = self.images or [], None
        for image in images:
            Medium(self.name, image).mount("/cut")
            device = start("/cut/log", sectors)
            yield device
            device.close()
            vfs.umount("/cut")


def start(path, sectors):
    """Open a log as a node does. No power cut may look like damage."""
    device = FileDevice(path, sectors)
    owner = Owner(path, 1, "test", [1])
    assert owner.check_files(device) == [] and device.ioctl(4, 0) == sectors
    if owner.load() != IDENTITY:
        owner.save(IDENTITY)
    return device


def contents(device):
    flash, buffer = RamFlash(device.ioctl(4, 0)), bytearray(4096)
    for sector in range(device.ioctl(4, 0)):
        device.readblocks(sector, buffer)
        flash.fill(sector, bytes(buffer))
    return flash


def used_medium(name):
    medium = Medium(name, b"old data" * 24 * 1024)
    medium.mount("/sd", True)
    return medium


def cut_creation(name):
    medium, cuts = used_medium(name), 0
    medium.images = []
    start("/sd/log", 16).close()
    for device in medium.after_each_cut(16):
        flash = contents(device)
        assert all(bytes(flash.sector(sector)) == b"\xff" * 4096 for sector in range(16))
        cuts += 1
    return cuts


def cut_life(name):
    medium, cuts = used_medium(name), 0
    device = start("/sd/log", SECTORS)

    def mirror(life, operation):
        nonlocal cuts
        if operation.offset == ERASE or life.operations % 13 == 0:
            medium.images = []
        if operation.offset == ERASE:
            device.ioctl(6, operation.sector)
        else:
            device.writeblocks(operation.sector, operation.data, operation.offset)
        for restarted in medium.after_each_cut(SECTORS):
            check_image(life, contents(restarted))
            cuts += 1

    life = Life(1, mirror, RamFlash(SECTORS))
    while life.store.newest < SECTORS + 6:
        life.turn()
    device.close()
    return cuts

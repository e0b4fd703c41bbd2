"""ROMFS as on an ESP32 whose MicroPython was built with it (esp32_partition.c, extmod/vfs.c).

The partition is mapped into the memory of this process, as it is into an ESP32's: what lies there
takes nothing of the heap.
"""

import ffi  # type: ignore[import-not-found]
import uctypes  # type: ignore[import-not-found]
import vfs

from tests.boards.micropython.chip import chip

EINVAL = 22
COUNT, GET = 1, 2  # what rom_ioctl is asked for
PROT_READ, MAP_SHARED = 1, 1

_mmap = ffi.open(None).func("p", "mmap", "pLiiil")


def rom_ioctl(what, *args):
    """In place of `vfs.rom_ioctl`."""
    found = chip.partitions(lambda label, kind: label == "romfs")
    if what == COUNT:
        return len(found)
    return found[0] if found and what == GET else -EINVAL


def mount():
    """Put at /rom what lies there, if anything does. Gives what that adds to `sys.path`."""
    if not rom_ioctl(COUNT):
        return []
    place = rom_ioctl(GET, 0)
    with open(place.path, "rb") as f:
        address = _mmap(None, place.size, PROT_READ, MAP_SHARED, f.fileno(), place.start)
    try:
        files = vfs.VfsRom(uctypes.bytearray_at(address, place.size))
    except OSError:
        return []  # no file system
    vfs.mount(files, "/rom")
    return ["/rom", "/rom/lib"]

"""The three places where a log and its note are kept, each opened as the product's start does."""

from host_tools.virtual.flash import Flash
from raft.standalone.log_owner import Owner
from raft.storage.files import GROUP, OWNER_FILE, FileDevice
from raft.storage.mending import mend
from raft.storage.note_file import NOTE_FILE, NoteFile
from raft.storage.recovery import check_note, identify, needs_mending
from raft.storage.store import Store
from tests.firmware.storage.model import NODE
from tests.support.portable.flash import RamFlash

SECTORS = 24
IDENTITY = 77


class Medium:
    """This base is its own `memory` and `keeper` (`Node.open`), as a board's NVS is."""

    note = b""
    device = None

    def load(self):
        return IDENTITY

    def save(self, identity):
        assert identity == IDENTITY

    def load_note(self):
        return self.note

    def save_note(self, note):
        self.note = note

    def close(self):
        if self.device:
            self.device.close()

    def start(self):
        self.close()
        device, memory, self.keeper = self.open()
        store = Store(device, NODE)
        if needs_mending(store):
            mend(store, device)
        while store.idle():
            pass
        identify(store, memory, None)
        check_note(store, self.keeper)
        return store


class Ring(Medium):
    """A board's partition."""

    unit = 256  # the bytes that one fault or one torn step hits

    def __init__(self, folder=None):
        self.flash = RamFlash(SECTORS)

    def put(self, sectors, note):
        self.flash, self.note = Nor(SECTORS), note
        for number, data in enumerate(sectors):
            self.flash.fill(number, data)

    def open(self):
        return self.flash, self, self


class Nor(RamFlash):
    """A program onto cleared bits spoils its data, as on a chip, and raises nothing."""

    def writeblocks(self, block, buf, offset=None):
        data = self.sector(block)
        for at, byte in enumerate(bytes(buf), offset):
            data[at] &= byte
        self.fill(block, data)


class Folder(Medium):
    """The library's log in files."""

    unit = 512

    def __init__(self, folder):
        self.path = folder / "log"
        self.device = FileDevice(str(self.path), SECTORS)
        owner = self._owner()
        owner.check_files(self.device)
        owner.save(IDENTITY)
        self._owner_file = (self.path / OWNER_FILE).read_bytes()

    def _owner(self):
        return Owner(str(self.path), NODE, "test", [1, 2, 3])

    def put(self, sectors, note):
        self.close()
        for number, data in enumerate(sectors):
            (self.path / str(number // GROUP) / str(number % GROUP)).write_bytes(data)
        (self.path / OWNER_FILE).write_bytes(self._owner_file)
        (self.path / NOTE_FILE).write_bytes(note)

    def open(self):
        self.device, owner = FileDevice(str(self.path), SECTORS), self._owner()
        owner.check_files(self.device)
        return self.device, owner, NoteFile(str(self.path))


class FlashFile(Medium):
    """The `raft.flash` of a local node."""

    unit = 512

    def __init__(self, folder):
        self.path = folder

    def put(self, sectors, note):
        self.close()
        (self.path / "raft.flash").write_bytes(b"".join(sectors))
        (self.path / NOTE_FILE).write_bytes(note)

    def open(self):
        self.device = Flash(str(self.path / "raft.flash"))
        return self.device, self, NoteFile(str(self.path))

"""Unpacks the image of a release, and puts its boards on a desk."""

import fcntl
import json
import tarfile
from contextlib import ExitStack, contextmanager
from pathlib import Path

from host_tools.config import cluster
from host_tools.device.images import partition_table
from tests.boards.board import Board
from tests.boards.several_boards import Desk

IMAGES = Path(__file__).with_name("images")
CHIP = "esp32"
# The oldest comes first.
RELEASES = (
    "0.1.0-a351110", "0.1.0-9130dab", "0.1.0-546fdb9", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0",
    "0.7.0", "0.8.0", "0.9.0", "0.10.0",
)  # fmt: skip


def image_of(release):
    return IMAGES / f"{release}.tar.xz"


def unpack(release, part, folder):
    """Returns the folder of that part, such as "node", within `folder`."""
    with tarfile.open(image_of(release)) as archive:
        members = (member for member in archive if Path(member.name).parts[0] == part)
        archive.extraction_filter = getattr(tarfile, "tar_filter", None)  # since Python 3.11.4
        archive.extractall(folder, members)
    return folder / part


def seen_in(folder):
    """What the release's own tools read there just before the end."""
    seen = json.loads((folder / "seen.json").read_bytes())
    values = seen.get("values", {})
    return seen | {"values": {bytes.fromhex(key): bytes.fromhex(values[key]) for key in values}}


@contextmanager
def ports_of(release):
    """Wait until no other test uses the release's UDP ports, which its logs and boards fix."""
    with image_of(release).open("rb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield


@contextmanager
def boards_of(release, folder):
    """A `Desk` whose boards are on USB and run the release, with its files, log and NVS.

    Its cluster.toml, secrets.toml and app are the release's too. Its raftctl is today's, whose
    upgrade step for the clock has been taken.
    """
    folder = unpack(release, "boards", folder)
    text = (file := folder / "cluster.toml").read_text()
    if "server" not in text:
        file.write_text(text.replace("[clock]\n", "[clock]\nserver = false\n"))
    with ports_of(release), ExitStack() as stack:
        boards = []
        for number, member in enumerate(cluster.load(folder / "cluster.toml").nodes.values()):
            board = Board(folder / f"ttyUSB{number}", CHIP, member.mac)
            board.heap = seen_in(folder)["heap"]
            boards.append(stack.enter_context(board))
        for board in boards:
            board.until_printed(" recovered ")
        yield Desk(folder, boards)


def partition_of(flash, name):
    """flash: the file of a virtual board's whole flash."""
    data = flash.read_bytes()
    table = partition_table.decode(data[partition_table.OFFSET :][: partition_table.TABLE_BYTES])
    (found,) = (one for one in table if one.name == name)
    return data[found.offset : found.end]


def nvs_in(text):
    """The namespace `raft` of a virtual NVS."""
    stored = json.loads(text)["raft"]
    return {key: bytes.fromhex(v) if isinstance(v, str) else v for key, v in stored.items()}


def nvs_of(flash):
    # A running board may be rewriting it.
    return nvs_in(partition_of(flash, "nvs").partition(b"\xff")[0] or '{"raft": {}}')

"""firmware/raft/wire/native.py: machine code for the chips that have it, and the same as Python."""

import subprocess

import pytest

from host_tools import micropython
from host_tools.config import boards
from host_tools.toolchain import building
from host_tools.toolchain.firmware import linked_firmware
from tests.support.interpreter.linked import MACHINE_CODES

SCRIPT = """
import sys
from os import urandom
from struct import unpack_from
sys.path.insert(0, ".")
from raft.native import is_same, number

for _ in range(300):
    digest, frame = urandom(32), bytearray(urandom(48))
    assert not is_same(digest, frame, 32)
    frame[32:48] = digest[:16]
    assert is_same(digest, memoryview(frame), 32)
    frame[32 + _ % 16] ^= 1 << _ % 8
    assert not is_same(digest, frame, 32)
    assert number(memoryview(frame), _ % 40) == unpack_from("<I", frame, _ % 40)[0]
print("well")
"""


HERE = [found for found in micropython.interpreters() if found.name in MACHINE_CODES]


@pytest.mark.parametrize("interpreter", HERE, ids=str)
def test_compiled_it_tells_right_from_wrong(interpreter, tmp_path) -> None:
    (tmp_path / "raft").mkdir()
    (tmp_path / "raft" / "native.mpy").write_bytes(
        linked_firmware.native(MACHINE_CODES[interpreter.name])
    )

    done = subprocess.run(
        [*interpreter.argv, "-c", SCRIPT], cwd=tmp_path, capture_output=True, text=True, timeout=60
    )

    assert (done.stdout, done.stderr) == ("well\n", "")


@pytest.mark.usefixtures("unlinked")
def test_each_kind_of_board_gets_that_of_its_chip() -> None:
    made = {}
    for name in boards.names():
        kind = boards.load(name)
        files = building.build("", frozenset(kind.config())).files
        made[kind.chip] = files["raft/native.mpy"]

    assert made["esp32"] == made["esp32s3"] != made["esp32c3"] == made["esp32c6"]

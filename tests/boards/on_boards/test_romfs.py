"""The library in ROMFS, where MicroPython knows that: `up` and `deploy` on one virtual board."""

import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from host_tools.device import romfs
from host_tools.device.images import partition_table
from host_tools.device.romfs import ROM
from host_tools.ops.deploy import plan
from host_tools.ops.deploy.cable import cable
from host_tools.raftlib import FIRMWARE
from host_tools.toolchain import archive, building
from tests.boards import images
from tests.boards.board import PROMPT, Board
from tests.boards.images import firmware
from tests.boards.one_board import CHIP, KIND, PORT, OneBoard, described

pytestmark = pytest.mark.slow

SAVED_BYTES = 30_000  # of heap, at least


def library() -> set[str]:
    files = plan.files({"board": KIND.config()})
    return {path for path in files if path.startswith(("raft/", "board/"))}


def beside_rare_code(paths):
    """The usual ROMFS is too small for the modules of board/, so they stay in files."""
    return [path for path in paths if not path.startswith("board/")]


@pytest.fixture
def desk(tmp_path: Path) -> Iterator[OneBoard]:
    """With a blank board, and two firmware files: `plain`, and `rom`, which knows ROMFS."""
    described(tmp_path)
    for name, text in ("plain", b""), ("rom", romfs.FUNCTION):
        (tmp_path / name).write_bytes(firmware(CHIP, KIND.firmware_offset, text=text))
    with Board(tmp_path / PORT, CHIP) as board:
        board.until_printed("invalid header")
        yield OneBoard(tmp_path, board)


def heap_of_leader(board: Board) -> int:
    """Bytes in use."""
    seen = len(board.events("stat"))
    board.until(lambda: len(board.events("stat")) > seen + 1)
    assert board.events("stat")[-1].facts["role"] == "leader"
    return board.memory.lives


def test_code_runs_in_flash_where_micropython_can_and_all_else_stays(desk: OneBoard) -> None:
    # given a node whose MicroPython knows no ROMFS, and what was stored there
    assert ROM not in desk.done("up", "--firmware", str(desk.folder / "plain"))["written"]
    usual = heap_of_leader(desk.board)
    with desk.client() as client:
        client.put("lamp", b"on")
    desk.told("exec", "open('notes.txt', 'w').close()")

    # when it gets one that does
    done = desk.done("up", "--firmware", str(desk.folder / "rom"))

    # then all code that stays loaded is there, and nowhere else, and takes far less of the heap
    assert done["flashed"] == ["partition table", "application"] and not done["wiped"]
    assert beside_rare_code(done["written"]) == [ROM, "raft-node.json", "main.py"]
    rare_code = {path for path in done["written"] if path.startswith("board/")}
    assert set(done["removed"]) == library() and done["room_kb"] == 24
    heap = heap_of_leader(desk.board)
    print(f"\nheap of a leader: {usual} bytes in use, with its code in ROMFS {heap}")
    assert heap < usual - SAVED_BYTES
    with desk.client() as client:
        assert client.get("lamp") == b"on"

    # when all is as it should be, nothing is written
    assert desk.done("up", "--firmware", str(desk.folder / "rom"))["was_up"]
    assert desk.done("deploy", "--force")["written"] == []
    assert "notes.txt" in desk.told("fs", "ls")

    # when it gets the old one again, its library is a file system's as before
    done = desk.done("up", "--firmware", str(desk.folder / "plain"))
    assert set(done["written"]) == library() | {"main.py", "raft-node.json"}
    assert set(done["removed"]) == rare_code and done["room_kb"] == 15
    with desk.client() as client:
        assert client.get("lamp") == b"on"


def test_a_larger_romfs_also_holds_the_rare_code(desk, monkeypatch):
    monkeypatch.setattr(romfs, "BYTES", 192 * 1024)

    done = desk.done("up", "--firmware", str(desk.folder / "rom"))

    assert done["written"] == [ROM, "raft-node.json", "main.py"]
    with desk.client() as client:
        client.put("lamp", b"on")
        assert client.get("lamp") == b"on"


def test_no_application_loses_its_place_and_nothing_stored_moves() -> None:
    app, *behind = KIND.partitions[2:]
    most = romfs.FUNCTION.ljust(app.size - romfs.BYTES)

    smaller, place, *rest = romfs.table(KIND.partitions, most)[2:]

    assert (smaller.offset, smaller.end, place.end) == (app.offset, place.offset, app.end)
    assert rest == behind
    for application in most + b" ", most.replace(romfs.FUNCTION, b""):
        assert romfs.table(KIND.partitions, application) == list(KIND.partitions)


def test_a_table_without_a_place_gets_one(desk: OneBoard) -> None:
    """Though MicroPython is there already."""
    contents = bytearray((desk.folder / "rom").read_bytes())
    table = partition_table.encode(KIND.partitions)
    at = partition_table.OFFSET - KIND.firmware_offset
    contents[at : at + len(table)] = table
    desk.board.flash.program(KIND.firmware_offset, bytes(contents))
    desk.board.until_printed(PROMPT)

    done = desk.done("up", "--firmware", str(desk.folder / "rom"))

    assert done["flashed"] == ["partition table"] and ROM in done["written"]


def test_half_a_library_is_none_until_the_next_deploy(desk: OneBoard) -> None:
    place = KIND.partitions[2].end - romfs.BYTES

    def pull() -> None:
        desk.board.until(lambda: b".mpy" in desk.board.flash.read(place, romfs.BYTES))
        desk.board.unplug()

    hand = threading.Thread(target=pull)
    hand.start()
    problem = desk.refusal("up", "--firmware", str(desk.folder / "rom"))
    hand.join()

    assert "has gone away" in problem
    assert desk.board.flash.read(place, romfs.MAGIC_BYTES) == b"\xff" * romfs.MAGIC_BYTES
    said = len(desk.board.text)
    desk.board.plug_in()
    desk.board.until(lambda: desk.board.text[said:].endswith(PROMPT))
    assert "Traceback" not in desk.board.text[said:]
    assert beside_rare_code(desk.done("deploy")["written"]) == [ROM, "raft-node.json", "main.py"]


def test_a_board_that_has_lost_its_library_says_what_to_do(desk: OneBoard) -> None:
    """As when another firmware was flashed, which knows no ROMFS."""
    images.install(desk.board.flash, CHIP, KIND.partitions)
    desk.board.until_printed(PROMPT)
    desk.told("fs", "cp", str(FIRMWARE / "main.py"), ":main.py")

    desk.board.press_reset()

    desk.board.until_printed("`raftctl deploy` brings it")


def test_a_library_too_large_for_the_romfs_that_its_plan_counts_on_is_refused():
    made = {"raft/node.mpy": bytes(romfs.BYTES), "main.py": b""}

    with pytest.raises(cable.DeployError, match=r"takes 131,\d+ bytes, .* has 131,072"):
        cable._placed(made, romfs.BYTES)
    assert cable._placed(made, 0) == archive.packed(made)
    assert cable._placed(made, romfs.BYTES, is_small=False) == archive.packed(made)


def test_the_largest_shipped_app_fits_into_romfs() -> None:
    built = building.build("mqtt_gateway", frozenset({*KIND.config(), "romfs"}))

    assert len(cable._placed(built.files, romfs.BYTES)[ROM]) <= romfs.BYTES

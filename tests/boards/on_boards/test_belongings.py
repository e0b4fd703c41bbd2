"""Somebody's own work on a board is told, saved and asked about before anything is written."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from click.testing import CliRunner

from host_tools.cli import main, prompts
from host_tools.cli.options import NEGATIVE
from host_tools.config.partitions import APP, DATA, NVS, Partition
from host_tools.device import backup, downloads
from host_tools.device.repl import Repl
from tests.boards.board import PROMPT, Board, flashed
from tests.boards.images import LATER_STOCK_TABLE, STOCK_TABLE, description, firmware, install
from tests.boards.one_board import CHIP, KIND, PORT, OneBoard, described

pytestmark = pytest.mark.slow

MAIN = "import time\nprint('waters', 'plants')\nwhile True: time.sleep(0.05)\n"
BYTES = bytes(range(256)) * 9
ARDUINO_TABLE = (
    Partition("nvs", DATA, NVS, 0x9000, 0x5000),
    Partition("otadata", DATA, 0x00, 0xE000, 0x2000),
    Partition("app0", APP, 0x10, 0x10000, 0x140000),
    Partition("spiffs", DATA, 0x82, 0x290000, 0x160000),
)
THEIRS = {
    "main.py": MAIN.encode(),
    "log/2026 May.csv": BYTES,
    "lib/pump.py": b"",
    "naïve.txt": b"x",
}


@pytest.fixture
def file(tmp_path: Path) -> Path:
    """Firmware for CHIP."""
    file = tmp_path / "firmware.bin"
    file.write_bytes(firmware(CHIP, KIND.firmware_offset))
    return file


@pytest.fixture
def desk(tmp_path: Path) -> Iterator[OneBoard]:
    """Somebody's own program runs on its board, with their files."""
    described(tmp_path)
    theirs = tmp_path / "theirs"
    for path, data in THEIRS.items():
        (theirs / path).parent.mkdir(parents=True, exist_ok=True)
        (theirs / path).write_bytes(data)
    with flashed(tmp_path / PORT, CHIP, partitions=STOCK_TABLE) as board:
        board.until_printed(PROMPT)
        desk = OneBoard(tmp_path, board)
        desk.told("fs", "cp", "-r", f"{theirs}/.", ":")
        board.press_reset()
        board.until_printed("waters plants")
        yield desk


def files(board: Board) -> bytes:
    """What somebody may have on a board: all of its flash but where it notes its starts."""
    return board.flash.read(0, board.flash.size)


def test_in_a_script_nothing_is_written_to_it_and_the_flags_are_named(
    desk: OneBoard, file: Path
) -> None:
    before = files(desk.board)

    for command in (["up", "--firmware", str(file)], ["deploy"]):
        problem = desk.refusal(*command)

        assert "MicroPython" in problem and "main.py (67 B)" in problem
        assert "log/2026 May.csv (2.2 KB)" in problem and "boot.py" not in problem
        assert "pass --backup FOLDER to save its files first, or --yes" in problem
        assert files(desk.board) == before
    desk.board.until_printed("waters plants", times=3)  # it goes on


def test_what_was_saved_comes_back_with_mpremote(
    desk: OneBoard, file: Path, tmp_path: Path
) -> None:
    command = ["flash", "--port", desk.port, "--firmware", str(file), "--wipe"]

    done = CliRunner().invoke(main, [*command, "--backup", str(tmp_path / "saved")])

    assert done.exit_code == 0, done.output
    (folder,) = (tmp_path / "saved").iterdir()
    copies = {str(p.relative_to(folder)): p.read_bytes() for p in folder.rglob("*") if p.is_file()}
    assert copies.items() >= THEIRS.items() and set(copies) - set(THEIRS) == {"boot.py"}
    assert "main.py" not in desk.told("fs", "ls")

    # as it is told then
    assert f"fs cp -r {folder}/. :" in done.stderr
    desk.told("fs", "cp", "-r", f"{folder}/.", ":")

    read = f"print({{path: open(path, 'rb').read() for path in {list(THEIRS)}}} == {THEIRS})"
    assert desk.told("exec", read) == "True\n"
    desk.board.press_reset()
    desk.board.until_printed("waters plants", times=2)


@pytest.mark.parametrize("answer", ["no", "save", "--backup"])
def test_who_is_there_is_asked(
    desk: OneBoard, monkeypatch: pytest.MonkeyPatch, answer: str
) -> None:
    before = files(desk.board)
    monkeypatch.setattr(prompts, "is_somebody_there", lambda: True)
    monkeypatch.setattr(downloads, "FOLDER", desk.folder)  # so that there is nothing to write yet
    is_told = answer == "--backup"
    flags = [answer, str(desk.folder / "backup")] if is_told else []

    result = desk.run("up", *flags, typed=answer)

    assert is_told != ("main.py (67 B)" in result.stderr and "[no]: " in result.output)
    assert ("was left as it is" if answer == "no" else "raftctl firmware") in result.stderr
    assert files(desk.board) == before
    saved = list(desk.folder.glob("backup/*/main.py"))
    assert [path.read_text() for path in saved] == ([] if answer == "no" else [MAIN])


def test_a_node_of_any_version_is_no_strange_board_nor_is_a_new_one(tmp_path: Path) -> None:
    old = '"""A board\'s entry: safe mode or not, program, network, node.\n"""\nimport asyncio\n'
    config = '{"id": 1, "cluster": "demo", "nodes": {"1": {}}}'
    notes = {"notes.txt": "", "lib/pump.py": ""}
    ours: list[dict[str, str]] = [
        {},
        {"main.py": old, "config.json": config, **notes},
        {"config.json": config, **notes},  # it was kept from starting
        {"apps/lock.mpy": "", "raft/core.mpy": "", "raft/node.mpy.new": ""},  # cut off
        {"board/__init__.mpy": "", "board/modules.bin": ""},
    ]
    theirs: list[dict[str, str]] = [
        notes,
        {"main.py": MAIN, "config.json": config},
        {"boot.py": "import webrepl\nwebrepl.start()\n"},
        {"config.json": "[1, 2]"},
        {"board/pins.py": ""},
    ]
    write = """
def write(files):
    import os
    for path in files:
        folder = path.rpartition("/")[0]
        if folder and folder not in os.listdir():
            os.mkdir(folder)
        with open(path, "w") as f:
            f.write(files[path])
"""
    with flashed(tmp_path / PORT, CHIP) as board, Repl(str(board.port)) as repl:
        boot = repl.value("print(repr(open('boot.py').read()))")
        for made in ours + theirs:
            repl.run(f"{write}\nwrite({made})")

            found = backup.strange(repl)

            assert dict(found) == ({p: len(made[p]) for p in made} if made in theirs else {})
            repl.run(f"import os\nfor path in {list(made)}: os.remove(path)")
            repl.run(f"{write}\nwrite({{'boot.py': {boot!r}}})")


def test_flash_asks_who_is_there(
    desk: OneBoard, file: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    before = files(desk.board)
    command = ["flash", "--port", desk.port, "--firmware", str(file), "--wipe"]
    monkeypatch.setattr("host_tools.cli.commands.flash.is_somebody_there", lambda: True)

    asked = CliRunner().invoke(main, command, "n\n")

    assert asked.exit_code == NEGATIVE and "main.py (67 B)" in asked.stdout
    assert files(desk.board) == before


def test_stock_micropython_without_a_vfs_partition_is_recognised_and_saved(tmp_path):
    described(tmp_path)
    program = "import micropython, time\nmicropython.kbd_intr(-1)\n" + MAIN
    (tmp_path / "main.py").write_text(program)
    with flashed(tmp_path / PORT, CHIP, partitions=LATER_STOCK_TABLE) as board:
        board.until_printed(PROMPT)
        desk = OneBoard(tmp_path, board)
        desk.told("fs", "cp", str(tmp_path / "main.py"), ":main.py")
        board.press_reset()
        board.until_printed("waters plants")

        desk.run("up", "--yes", "--backup", str(tmp_path / "saved"))

    assert [path.read_text() for path in tmp_path.glob("saved/*/main.py")] == [program]


def test_firmware_that_is_not_micropython_is_named(tmp_path: Path, file: Path) -> None:
    described(tmp_path)
    board = Board(tmp_path / PORT, CHIP)
    sketch = description("arduino-lib-builder", "esp-idf: v4.4.7", "v4.4.7")
    install(board.flash, CHIP, ARDUINO_TABLE, sketch)
    with board:
        board.until_printed("a sketch runs")
        desk = OneBoard(tmp_path, board)
        before = files(board)

        problem = desk.refusal("up", "--firmware", str(file))
        flash = ["flash", "--port", desk.port, "--firmware", str(file)]
        refused = CliRunner().invoke(main, flash)

        for said in (problem, refused.stderr):
            assert "arduino-lib-builder esp-idf: v4.4.7" in said
        assert "--yes" in problem and "--backup" not in problem and "--wipe" in refused.stderr
        unsaved = desk.refusal("up", "--firmware", str(file), "--yes", "--backup", str(tmp_path))
        assert "none were saved" in unsaved and "read-flash" in unsaved
        assert files(board) == before
        assert CliRunner().invoke(main, [*flash, "--wipe"]).exit_code == 0
        board.until_printed(PROMPT)

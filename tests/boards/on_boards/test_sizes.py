"""Boards of other chips and sizes become clusters: as in test_up.py, and no further."""

import shutil
from pathlib import Path

import pytest
from click.testing import CliRunner

from host_tools.cli import main
from host_tools.config import boards
from host_tools.config.boards import BOARD_FILE, BOARDS, PARTITIONS_FILE
from host_tools.device import downloads
from host_tools.device.images import partition_table
from tests.boards.board import PROMPT, several
from tests.boards.several_boards import PATIENCE_S, PROJECT, Desk

pytestmark = pytest.mark.slow

MINE = "mine"


def project_with_a_kind(folder: Path, chip: str, mb: int) -> Path:
    """That has MINE in boards/, with so much flash, all of which its partition table uses."""
    project = folder / "project"
    shutil.copytree(PROJECT / "host_tools", project / "host_tools")
    (project / "firmware").symlink_to(PROJECT / "firmware")
    kind = project / "boards" / MINE
    shutil.copytree(BOARDS / f"{chip}_generic", kind)
    text = (kind / BOARD_FILE).read_text()
    (kind / BOARD_FILE).write_text(text.replace("flash_mb = 4", f"flash_mb = {mb}"))
    files = boards.load(f"{chip}_generic").partitions[-1]
    table = (
        (kind / PARTITIONS_FILE)
        .read_text()
        .replace(f"{files.size:#X}".replace("X", "x"), hex((mb << 20) - files.offset))
    )
    (kind / PARTITIONS_FILE).write_text(table)
    assert boards.load(MINE, project / "boards").partitions[-1].end == mb << 20
    return project


@pytest.mark.parametrize(
    ("chip", "flash_mb", "table_mb"),
    [("esp32c6", (4, 8, 32), 4), ("esp32s3", (4, 8, 16), 4), ("esp32", (8, 8, 16), 8)],
)
def test_blank_boards_of_several_sizes_elect_a_leader(
    tmp_path: Path, chip: str, flash_mb: tuple[int, ...], table_mb: int
) -> None:
    is_known = table_mb == 4
    project = PROJECT if is_known else project_with_a_kind(tmp_path, chip, table_mb)
    sizes = [mb << 20 for mb in flash_mb]
    with several(tmp_path, 3, chip, blank=True, flash_bytes=sizes) as blank:
        desk = Desk(tmp_path, blank, project)
        desk.init(*([] if is_known else ["--board", MINE]))

        desk.up()

        desk.told("put", "lamp", "on", "--timeout", str(PATIENCE_S))  # when there is a leader
        told = desk.told("status", "--timeout", str(PATIENCE_S))
        assert (told.count(" leader "), told.count(" follower ")) == (2, 2), told


def is_well(start: str) -> bool:
    """Whether a board has come to its prompt so, and can use its flash."""
    return start.endswith(PROMPT) and "ERR_FLASH" not in start


def test_a_board_that_can_not_use_its_flash_is_flashed_again(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """As an ESP32-S3 with 4 MB is, when MicroPython 1.25 was put there as it comes."""
    monkeypatch.setattr(downloads, "FOLDER", tmp_path)
    with several(tmp_path, 1, "esp32s3", blank=True) as (board,):
        desk = Desk(tmp_path, [board])
        contents = bytearray(desk.firmware.read_bytes())
        table = partition_table.encode(boards.load("esp32s3_generic").partitions)
        contents[partition_table.OFFSET : partition_table.OFFSET + len(table)] = table
        board.flash.program(0, bytes(contents))
        board.until_printed("ESP_ERR_FLASH_NOT_INITIALISED")
        desk.init()

        refused = CliRunner().invoke(main, ["up", "--cluster", str(desk.file), *desk.ports])
        assert "no MicroPython that can keep a raft log" in refused.stderr
        told = (
            CliRunner()
            .invoke(main, ["flash", *desk.ports, "--firmware", str(desk.firmware)])
            .stdout
        )

        assert "boot loader written and verified" in told
        board.until(lambda: is_well(board.text.rpartition("rst:")[2]))

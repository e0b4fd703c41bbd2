"""Boards that ESP-IDF or the power supply resets, again and again."""

from pathlib import Path

import pytest
from click.testing import CliRunner

from host_tools.cli import main
from host_tools.device import ports
from tests.boards import boot
from tests.boards.board import PROMPT, several
from tests.boards.several_boards import CHIP, Desk

pytestmark = pytest.mark.slow

STARTS = " start deployed="  # the radio has come on a moment ago


def test_a_panic_and_a_weak_supply_end_in_safe_mode_and_status_says_why(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with several(tmp_path, 3, CHIP) as boards:
        desk = Desk(tmp_path, boards)
        desk.init()
        desk.told("deploy", *desk.ports)
        panics, sags, well = boards

        # when two boards are reset whenever their radio comes on
        for board, trouble in ((panics, boot.PANIC), (sags, boot.BROWN_OUT)):
            board.trouble = trouble, STARTS
            prompts = board.text.count(PROMPT)
            board.press_reset()
            board.until_printed("No node runs here.")
            board.until_printed(PROMPT, prompts + 1)

        # then each has given up after three of them
        for board, cause in ((panics, "panic"), (sags, "brown_out")):
            assert [
                (event.facts["after"], event.facts["crashes"])
                for event in board.events("restarted")
            ] == [(cause, "3")]
            (event,) = board.events("safe_mode")
            assert event.facts == {"reason": "crashes", "retry_s": "60"}
        # and status says so, at whoever's desk they are plugged in
        monkeypatch.setattr(ports, "found", lambda: [str(board.port) for board in boards])
        said = CliRunner().invoke(main, ["status", "--cluster", str(desk.file)]).stdout
        assert "node 1 is in safe mode: ESP-IDF has panicked" in said
        assert "node 2 is in safe mode: its supply voltage has fallen 3 times in a row: " in said
        assert "power supply" in said
        assert not well.events("stopped")

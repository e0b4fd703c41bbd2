"""Boards that can't join at full transmit power, as many a C3 SuperMini."""

import pytest

from tests.boards.board import several
from tests.boards.several_boards import CHIP, PATIENCE_S, Desk

pytestmark = pytest.mark.slow


def test_a_blank_board_becomes_a_leader_and_up_names_the_setting(tmp_path, monkeypatch):
    monkeypatch.setenv("RAFT_DESK_DBM", "11")
    with several(tmp_path, 1, CHIP, blank=True) as boards:
        desk = Desk(tmp_path, boards)
        desk.init()

        (row,) = desk.up()

        assert any("`tx_power_dbm = 8.5`" in warning for warning in row["warnings"])
        assert "leader" in desk.told("status", "--timeout", str(PATIENCE_S))

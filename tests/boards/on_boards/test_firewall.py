"""raftctl reaches a board from behind a firewall that drops the replies to broadcasts."""

import sys
from pathlib import Path

import pytest

from host_tools.cli.options import NOT_COMMITTED
from host_tools.client.finding import address_book
from tests.boards.board import several
from tests.boards.several_boards import CHIP, PATIENCE_S, Desk
from tests.support.clients import firewall

pytestmark = pytest.mark.slow

PATIENTLY = "--timeout", str(PATIENCE_S)


def test_put_works_after_up(tmp_path: Path) -> None:
    with several(tmp_path, 1, CHIP, blank=True) as boards:
        desk = Desk(tmp_path, boards, raftctl=(sys.executable, "-m", firewall.__name__))
        assert "c3_supermini" in desk.init()
        desk.file.write_text(desk.file.read_text().replace("esp32c3_generic", "c3_supermini"))
        firewall.use_broadcasts(desk.file)

        desk.up()
        desk.told("put", "lamp", "on", *PATIENTLY)

        # Without the address, the error says what to do, and that helps.
        addresses = list(tmp_path.glob(f"{address_book.FOLDER}/address-*"))
        assert addresses
        for file in addresses:
            file.unlink()
        done = desk.run("get", "lamp", "--timeout", "1")
        assert done.returncode == NOT_COMMITTED
        assert all(words in done.stderr for words in ("ufw", "WSL2", "`raftctl up`"))
        desk.up()
        assert desk.told("get", "lamp", *PATIENTLY) == "on\n"

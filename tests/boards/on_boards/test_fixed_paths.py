"""A board in virtual time has no path of this machine in its heap."""

import pytest

from host_tools.local.supervisor import PROJECT
from tests.boards.greenhouse import Greenhouse

pytestmark = pytest.mark.slow

SHOW_NAMES = b"import micropython, sys; micropython.qstr_info(1); print(sys.argv)"


def test_neither_the_checkout_nor_the_flash_is_among_its_names_and_arguments(tmp_path):
    house = Greenhouse(tmp_path, 1, {"boot.py": SHOW_NAMES})
    house.end()

    printed = house.boards[0].log.read_text(errors="replace")
    assert "/power_on.py" in printed and "/node-1.flash" in printed
    assert str(PROJECT) not in printed and str(tmp_path) not in printed

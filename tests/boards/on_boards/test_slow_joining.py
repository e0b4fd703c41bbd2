"""`up` of a blank board that doesn't join its network at the first attempt."""

import random
import re

import pytest

from tests.boards.board import several
from tests.boards.several_boards import CHIP, PATIENCE_S, Desk

pytestmark = pytest.mark.slow

REASONS = 2, 4, 15, 204, 205, 1001  # of local/runtime/access_point.py
ALONE = [{"MAX_DBM": "11 15"}, {"POINTS": "-91 -45"}, {"REFUSALS": "2 205 2"}]


def mix(seed):
    rng = random.Random(seed)
    return {
        "MAX_DBM": f"{rng.choice((11, 20))} {rng.choice(REASONS)}",
        "POINTS": rng.choice(("-55", "-91 -45")),
        "REFUSALS": " ".join(str(rng.choice(REASONS)) for _ in range(rng.randrange(1, 3))),
    }


@pytest.fixture
def desk(tmp_path, monkeypatch, faults):
    for name, value in faults.items():
        monkeypatch.setenv(f"RAFT_DESK_{name}", value)
    with several(tmp_path, 1, CHIP, blank=True) as boards:
        made = Desk(tmp_path, boards)
        made.init()
        yield made


@pytest.mark.parametrize("faults", [*ALONE, *map(mix, range(4))], ids=str)
def test_it_becomes_a_leader_and_up_names_a_power_that_is_needed(desk, faults):
    (row,) = desk.up()

    if faults.get("MAX_DBM", "").startswith("11"):
        assert any("`tx_power_dbm = 8.5`" in warning for warning in row["warnings"])
    assert "leader" in desk.told("status", "--timeout", str(PATIENCE_S))


@pytest.mark.parametrize("faults", [{"PASSWORD": "correct house"}], ids=str)
def test_a_wrong_password_is_named_within_a_minute(desk):
    done = desk.run("up", *desk.ports, "--firmware", desk.firmware)

    assert done.returncode and "password" in done.stdout + done.stderr
    named_ms = re.search(r"n1 (\d+) wifi_down reason=wrong_password", desk.boards[0].text)[1]
    assert int(named_ms) < 60_000

"""A newcomer's first project is accepted on every kind of board."""

import json
from dataclasses import replace
from pathlib import Path

import pytest
from click.testing import CliRunner

from host_tools.cli import main
from host_tools.config import boards
from host_tools.toolchain import building
from tests.support.project import starter_edits

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("kind", boards.names())
def test_the_starter_fits(tmp_path: Path, kind: str) -> None:
    file = starter_edits.project(tmp_path, kind)

    checked = CliRunner().invoke(main, ["deploy", "--check", "--json", "--cluster", str(file)])

    assert checked.exit_code == 0, checked.output
    (plan,) = json.loads(checked.stdout)
    assert "apps/pump.py" in plan["modules"] and not plan["missing"]
    assert plan["warnings"] == []


def test_the_starters_node_can_grow_by_8_kb_on_a_plain_esp32(tmp_path: Path) -> None:
    starter_edits.project(tmp_path, "esp32_generic")
    board = frozenset({*boards.load("esp32_generic").config(), "released"})
    plan = building.build("pump", board, tmp_path).memory

    grown = replace(plan, node=plan.node + 8192, min_kb=plan.room_kb)

    assert not grown.missing and grown.loan <= grown.sure_loan

"""A newcomer's first project is accepted on every kind of board."""

import json
from pathlib import Path

import pytest
from click.testing import CliRunner

from host_tools.cli import main
from host_tools.config import boards
from tests.support import starter_edits

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("kind", boards.names())
def test_the_starter_fits(tmp_path: Path, kind: str) -> None:
    file = starter_edits.project(tmp_path, kind)

    checked = CliRunner().invoke(main, ["deploy", "--check", "--json", "--cluster", str(file)])

    assert checked.exit_code == 0, checked.output
    (plan,) = json.loads(checked.stdout)
    assert "apps/pump.py" in plan["modules"] and not plan["missing"]

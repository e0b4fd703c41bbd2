"""`raftctl init` without boards."""

import pytest
from click.testing import CliRunner

from host_tools.cli import main
from host_tools.config import cluster
from host_tools.device import ports
from tests.boards import one_board


def test_the_secrets_are_kept_out_of_git(tmp_path):
    CliRunner().invoke(main, ["init", "--desk", "--cluster", str(tmp_path / "cluster.toml")])

    assert "secrets.toml" in (tmp_path / ".gitignore").read_text().splitlines()


@pytest.mark.parametrize("has_boards", [False, True])
def test_the_starter_is_added_to_a_project_without_an_app(tmp_path, monkeypatch, has_boards):
    monkeypatch.setattr(ports, "found", list)
    file = tmp_path / "cluster.toml"
    init = ["init", "--cluster", str(file)]
    if has_boards:
        one_board.described(tmp_path)
    else:
        CliRunner().invoke(main, init)
    before = file.read_text()

    assert CliRunner().invoke(main, [*init, "--starter"]).exit_code == 0

    assert file.read_text().startswith(before) and (tmp_path / "apps/pump.py").exists()
    assert cluster.load(file).app == {"name": "pump", "pin": 4 if has_boards else 26}
    assert "has an app" in CliRunner().invoke(main, [*init, "--starter"]).stderr

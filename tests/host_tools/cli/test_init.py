"""`raftctl init` without boards."""

from click.testing import CliRunner

from host_tools.cli import main


def test_the_secrets_are_kept_out_of_git(tmp_path):
    CliRunner().invoke(main, ["init", "--desk", "--cluster", str(tmp_path / "cluster.toml")])

    assert "secrets.toml" in (tmp_path / ".gitignore").read_text().splitlines()

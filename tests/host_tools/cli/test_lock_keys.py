"""Commands that would harm a load: deleting a lock, and a text in place of a truth value."""

import pytest
from click.testing import CliRunner

from host_tools.cli.group import main
from host_tools.client import Client
from host_tools.raftlib import hold_format
from tests.support.clients.fake import fake_cluster, leads


@pytest.fixture
def run(tmp_path):
    with fake_cluster(tmp_path / "cluster.toml", leads(1)) as cluster:
        with Client(cluster.file, 20) as client:
            client.lock("pump", "2-123456789", 600)
            client.put("_hold/pump", hold_format.encoded_holds(hold_format.NO_HOLDS))
            client.lock("backup", "laptop", 600)
            client.lock("free", "laptop", 600)
            client.unlock("free", "laptop")
            client.put("expired", "3 laptop 0")
            client.unlock("expired", "other")
            client.put("date", "24 December 2026")

        def invoke(command):
            options = "--cluster", str(cluster.file), "--timeout", "20"
            return CliRunner().invoke(main, [*command.split(), *options])

        yield invoke


@pytest.mark.parametrize("command", ["delete backup", "delete --prefix b"])
def test_a_held_lock_without_a_job_stays(run, command):
    result = run(command)

    assert result.exit_code == 2 and "backup is a lock that is held" in result.stderr
    assert "laptop" in run("get backup").stdout


@pytest.mark.parametrize("key", ["pump", "free", "expired", "date"])
def test_any_other_key_goes_without_a_word(run, key):
    result = run(f"delete {key}")

    assert (result.exit_code, result.stderr, run(f"get {key}").exit_code) == (0, "", 1)


def test_a_text_that_an_app_would_misread_replaces_no_truth_value(run):
    run("put lamps/porch true")

    assert "write true or false" in run("put lamps/porch off").stderr
    assert run("get lamps/porch").stdout == "true\n"
    assert run('put lamps/porch "off"').exit_code == 0


@pytest.mark.parametrize(
    "old, new, is_refused",
    [
        (None, "off", True), (None, "on", True), (None, "1,5", True), (None, "None", True),
        ("true", "flase", True), ("20", "30s", True), ("20", "1:30", True), (None, "[a]", True),
        (None, "30s", False), (None, "yes", False), ('"on"', "off", False), ("eco", "off", False),
        (None, "192.168.100.200", False), ("20", '"unknown"', False),
    ],
)  # fmt: skip
def test_a_value_that_plainly_means_something_else_needs_force(run, old, new, is_refused):
    assert not old or run(f"put garden/x {old}").exit_code == 0

    result = run(f"put garden/x {new}")

    assert (result.exit_code, "--force" in result.stderr) == (2 * is_refused, is_refused)
    assert (run("get garden/x").stdout == f"{new}\n") != is_refused
    assert run(f"put garden/x {new} --force").exit_code == 0

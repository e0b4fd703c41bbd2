"""Commands that write or delete a lock's key."""

import pytest
from click.testing import CliRunner

from host_tools.cli import lock_warnings
from host_tools.cli.group import main
from host_tools.client import Client, locks
from host_tools.client.pending import NotCommitted
from tests.support.fake import fake_cluster, leads


@pytest.fixture
def run(tmp_path, monkeypatch):
    monkeypatch.setattr(lock_warnings, "READ_S", 20)
    with fake_cluster(tmp_path / "cluster.toml", leads(1)) as cluster:
        with Client(cluster.file, 20) as client:
            client.lock("pump", "2-123456789", 600)
            client.lock("backup", "laptop", 600)
            client.lock("free", "laptop", 600)
            client.unlock("free", "laptop")
            client.put("date", "24 December 2026")

        def stderr(command):
            options = "--cluster", str(cluster.file), "--timeout", "20"
            result = CliRunner().invoke(main, [*command.split(), *options])
            assert result.exit_code == 0, result.output
            return result.stderr

        yield stderr


@pytest.mark.parametrize(
    "command, words",
    [
        ("delete pump", "held by board 2"),
        ("delete --prefix b", "held by 'laptop'"),
        ("put free on", "free is a lock"),
        ("cas free 1 0", "free is a lock"),
        ("count free -1", "free is a lock"),
    ],
)
def test_it_works_and_warns(run, command, words):
    assert words in run(command)


def test_other_keys_get_no_warning(run):
    assert not any(map(run, ["put fre 1", "delete date", "delete free"]))


def test_a_failed_read_does_not_stop_the_write(run, monkeypatch):
    def fail(client, key):
        raise NotCommitted("no leader")

    monkeypatch.setattr(locks, "is_marked", fail)

    assert not run("put free 5")

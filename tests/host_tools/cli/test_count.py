"""`raftctl count`."""

import pytest
from click.testing import CliRunner

from host_tools.cli.group import main
from host_tools.cli.options import NOT_POSSIBLE
from tests.support.clients.fake import fake_cluster, leads


@pytest.fixture
def run(tmp_path):
    with fake_cluster(tmp_path / "cluster.toml", leads(1)) as cluster:
        options = "--cluster", str(cluster.file), "--timeout", "20"
        yield lambda *words: CliRunner().invoke(main, [*words, *options])


def test_it_adds_and_prints_the_sum(run):
    sums = [run("count", "stock", *delta).stdout for delta in ([], ["10"], ["-15"], ["0"])]

    assert sums == ["1\n", "11\n", "-4\n", "-4\n"]
    assert run("get", "stock").stdout == "-4\n"


@pytest.mark.parametrize(
    ("value", "delta", "cause"),
    [
        ("on", "1", "the value of key is not a number"),
        ("1", "1.5", "not a valid integer"),
        ("1", str(2**63), "64 bits"),
        (str(2**63 - 1), "1", "64 bits"),
    ],
)
def test_what_has_no_sum_changes_nothing(run, value, delta, cause):
    run("put", "key", value)

    result = run("count", "key", delta)

    assert result.exit_code == NOT_POSSIBLE and cause in result.stderr
    assert run("get", "key").stdout == f"{value}\n"

"""The hosts of cluster.toml: what can be none is told when the file is read."""

from pathlib import Path

import pytest
from click.testing import CliRunner

from host_tools.cli import main
from host_tools.cli.options import NOT_POSSIBLE
from host_tools.config import cluster
from host_tools.config.cluster import ClusterFileError, on_desk


def load(folder: Path, host: str) -> str:
    """The host of a node with that one, as the file is read again."""
    described = on_desk(folder / "cluster.toml", 2)
    text = described.to_toml()
    at = text.rindex('host = "127.0.0.1"')
    described.path.write_text(text[:at] + f"host = '{host}'" + text[at + 18 :], encoding="utf-8")
    return cluster.load(described.path).nodes[2].host


@pytest.mark.parametrize(
    "host",
    [
        "auto",
        "192.168.7.21",
        "127.1",
        "localhost",
        "pump.local",
        "pump_2",
        "m\u00fchle.local",
        "x.",
    ],
)
def test_addresses_and_names_are_taken_as_they_are(tmp_path: Path, host: str) -> None:
    assert load(tmp_path, host) == host


def test_a_host_that_is_typed_is_looked_at_before_anything_is_written(tmp_path: Path) -> None:
    file = tmp_path / "cluster.toml"
    cluster.save(on_desk(file, 3))
    before = file.read_bytes()

    said = CliRunner().invoke(main, ["add", "4", "--host", "pump:7104", "--cluster", str(file)])

    assert said.exit_code == NOT_POSSIBLE
    assert "node 4's host 'pump:7104' can't be found: it has more than the host" in said.stderr
    assert file.read_bytes() == before


@pytest.mark.parametrize(
    ("host", "remedy"),
    [
        ("", "give a string, such as"),
        ("  ", "is empty: give an address, such as"),
        ("192.168.7.21 ", 'make it "192.168.7.21"'),
        ("\u00a0pump.local\u200b", 'make it "pump.local"'),
        ("192.168.7.21:7102", 'make it "192.168.7.21"; ports are port and client_port'),
        ("http://192.168.7.21:80/", 'make it "192.168.7.21"'),
        ("socket://pump.local:4000", 'make it "pump.local"'),
        ("192.168.7.0/24", 'make it "192.168.7.0"'),
        ("0.0.0.0", "the node's own address, such as"),
        ("255.255.255.255", "the node's own address, such as"),
        ("224.0.0.1", "the node's own address, such as"),
        ("::1", "an IPv6 address"),
        ("fe80::1%eth0", "an IPv6 address"),
        ("[fe80::1]:7102", "an IPv6 address"),
        ("*", "neither an address nor a name"),
        ("192.168.7.256", "neither an address nor a name"),
        ("the pump", "neither an address nor a name"),
        ("x" * 64, "neither an address nor a name"),
    ],
)
def test_what_can_be_none_is_told_with_its_node_and_what_to_write(
    tmp_path: Path, host: str, remedy: str
) -> None:
    with pytest.raises(ClusterFileError) as error:
        load(tmp_path, host)

    assert f"[[node]] number 2: host is {host!r}" in str(error.value)
    assert remedy in str(error.value)

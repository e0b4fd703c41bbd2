"""Where a node listens and broadcasts: by its own host, unless its configuration names it."""

from raft.config import ConfigError, checked
from raft.node.events import Events
from raft.node.node import Node
from raft.remote.connection import Connection
from raft.wire.udp import host_of
from tests.support.portable.asserts import raises
from tests.support.portable.failing_node import close
from tests.support.portable.flash import RamFlash
from tests.support.portable.keys import SECRET
from tests.support.portable.solo import SECTORS

PORTABLE = True

AUTO = {"host": "auto", "port": 7102, "client_port": 7202}


def config_of(host: str, **more: object) -> dict:  # type: ignore[type-arg]
    nodes = {"1": {"host": host, "port": 0, "client_port": 0}, "2": AUTO}
    return dict(more, id=1, cluster="test", keys=[SECRET], nodes=nodes)


def addresses(host: str, **more: object) -> tuple:  # type: ignore[type-arg]
    """Where it listens, where it reaches itself, and where it looks for node 2. Nothing is sent."""
    node = Node(config_of(host, **more), events=Events(1, lambda line: None))
    node.open(RamFlash(SECTORS))
    close(node)
    asked = []
    node._clients.send = lambda data, address: asked.append(host_of(address))  # type: ignore[method-assign]
    node.greeter.step(0)
    assert node._clients.host == node.endpoint.host
    return node.endpoint.host, host_of(node.clients[1]), asked


def test_a_node_on_loopback_stays_there() -> None:
    for host in ("127.0.0.1", "localhost"):
        assert addresses(host) == ("127.0.0.1", "127.0.0.1", ["127.0.0.1"])


def test_another_node_listens_at_all_addresses_and_broadcasts() -> None:
    for host in ("192.0.2.7", "auto"):
        assert addresses(host) == ("0.0.0.0", "127.0.0.1", ["255.255.255.255"])


def test_the_configuration_overrides_both() -> None:
    hosts = ["127.0.0.2", "127.0.0.3"]

    assert addresses("auto", listen="127.0.0.1", broadcast=hosts) == (
        "127.0.0.1", "127.0.0.1", hosts,
    )  # fmt: skip
    assert addresses("127.0.0.1", listen="0.0.0.0", broadcast=[]) == ("0.0.0.0", "127.0.0.1", [])


def test_a_client_takes_the_same_keys() -> None:
    credential = {"key": SECRET, "key_number": 1, "number": 2, "role": 2}
    config = {"credential": credential, "nodes": {"2": AUTO}}
    local = Connection(dict(config, listen="127.0.0.1", broadcast=["127.0.0.2"]), None)
    local.open(0)
    local.endpoint.close()

    assert local.endpoint.host == "127.0.0.1" and local._places == [("127.0.0.2", 7202)]
    assert Connection(config, None)._places == [("255.255.255.255", 7202)]


def test_addresses_of_the_wrong_type_are_refused() -> None:
    for wrong in ({"listen": ["127.0.0.1"]}, {"broadcast": "127.0.0.1"}, {"broadcast": [1]}):
        assert next(iter(wrong)) in str(raises(ConfigError, checked, config_of("auto", **wrong)))

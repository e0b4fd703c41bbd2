"""The allocator of loopback ports."""

import socket

import pytest

from host_tools.config.cluster import LOOPBACK, on_free_ports
from host_tools.config.free_ports import PORTS_VARIABLE, free_port, port_range


def test_no_port_is_repeated_although_none_is_bound(tmp_path):
    ports = []
    for _ in range(len(port_range()) // 12):
        node = on_free_ports(tmp_path, 1).nodes[1]
        ports += node.port, node.client_port, free_port()

    assert len(set(ports)) == len(ports)


@pytest.mark.parametrize("protocol", [socket.SOCK_DGRAM, socket.SOCK_STREAM])
def test_a_port_is_skipped_while_it_is_bound(monkeypatch, protocol):
    port = free_port()
    monkeypatch.setenv(PORTS_VARIABLE, f"{port}-{port}")

    with socket.socket(socket.AF_INET, protocol) as server:
        server.bind((LOOPBACK, port))
        with pytest.raises(OSError, match="too few"):
            free_port()

    assert free_port() == port

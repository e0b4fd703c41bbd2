"""What only macOS does, as far as its calls can stand in for it."""

import errno
import fcntl
import socket
import sys

import pytest

from host_tools import compat, raftlib
from host_tools.client import Client, NotCommitted
from host_tools.client.finding import discovery
from host_tools.virtual import system
from tests.support.processes.clusters import free_cluster


def test_a_sync_reaches_the_drive(tmp_path, monkeypatch):
    calls = []
    with (tmp_path / "file").open("wb") as file, monkeypatch.context() as patch:
        patch.setattr(fcntl, "fcntl", lambda file, command: calls.append(command))
        patch.setattr(fcntl, "F_FULLFSYNC", 51, raising=False)
        patch.setattr(system, "IS_MAC", True)
        patch.setattr(sys, "platform", "darwin")
        system.sync(file)
        raftlib.sync(file)

    assert calls == [51, 51]


@pytest.mark.parametrize("sync", [system.sync, raftlib.sync])
def test_a_drives_error_is_raised_but_not_a_shares_refusal(tmp_path, monkeypatch, sync):
    errors = [errno.EIO, errno.ENOTSUP]

    def fail(file, command):
        raise OSError(errors.pop(), "of the drive")

    with (tmp_path / "file").open("wb") as file, monkeypatch.context() as patch:
        patch.setattr(fcntl, "fcntl", fail)
        patch.setattr(fcntl, "F_FULLFSYNC", 51, raising=False)
        patch.setattr(system, "IS_MAC", True)
        patch.setattr(sys, "platform", "darwin")
        sync(file)
        with pytest.raises(OSError, match="of the drive"):
            sync(file)


def test_a_denied_local_network_is_named(tmp_path, monkeypatch):
    class Denied(socket.socket):
        def sendto(self, *arguments):
            raise OSError(errno.EHOSTUNREACH, "No route to host")

    file = free_cluster(tmp_path / "cluster.toml", 1).path
    monkeypatch.setattr(discovery, "IS_MAC", True)
    monkeypatch.setattr(compat, "udp_socket", lambda: Denied(socket.AF_INET, socket.SOCK_DGRAM))

    with Client(file, 0.1) as client, pytest.raises(NotCommitted, match="Local Network"):
        client.get("lamp")

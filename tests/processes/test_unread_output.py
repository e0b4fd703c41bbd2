"""A node whose output nobody reads drops lines, counts them, and goes on."""

import os
import re
import select
import socket
import sys

import pytest

from tests.processes.one_node import each_interpreter, each_node, one_node
from tests.support.waiting import until

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform == "win32", reason="it has no pty")]


def pipe():
    return os.pipe()


def terminal():
    return os.openpty()


def stream_socket():
    """As to systemd's journal."""
    return [end.detach() for end in socket.socketpair()]


@each_node
@each_interpreter
@pytest.mark.parametrize("ends", [pipe, terminal, stream_socket])
def test_unread_lines_are_dropped_whole_and_counted(tmp_path, kind, interpreter, ends, request):
    reader, writer = ends()
    request.addfinalizer(lambda: (os.close(reader), os.close(writer)))
    read = bytearray()

    def chatter():
        node.client.put("d/chatter", "true")
        until(lambda: node.client.get("d/chatter") == b"false")

    def has_read_a_later_line():
        while select.select([reader], [], [], 0)[0]:
            read.extend(os.read(reader, 1 << 16))
        return b" stat " in read.rpartition(b" said ")[2]

    with one_node(tmp_path, kind, interpreter) as node:
        node.start(stdout=writer)

        chatter()

        lost = node.client.statuses()[1]["lines_lost"]
        until(has_read_a_later_line)
        said = re.findall(rb"^\[raft\] n1 \d+ said number=\d+ text=x{300}\r?$", read, re.M)
        assert 0 < len(said) == read.count(b" said ") < 1000 <= len(said) + lost

        chatter()
        node.process.terminate()
        assert node.exit_status() == 0

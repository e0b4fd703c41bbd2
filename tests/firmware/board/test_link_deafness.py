"""board/radio/link.py: when a board with ESP-NOW takes its UDP for broken."""

import runpy
import sys
from unittest.mock import Mock

from host_tools.folders import FIRMWARE


def test_a_node_that_refuses_all_its_peers_is_deaf_only_if_their_answers_stop(monkeypatch):
    for name in "board.radio.espnow", "board.supervision.tasks":
        monkeypatch.setitem(sys.modules, name, Mock())
    lacks_udp = runpy.run_path(str(FIRMWARE / "board/radio/link.py"))["Link"].lacks_udp
    link = Mock(indirect={1: b"", 2: b""}, _refused=0)
    link._node.others.return_value = [1, 2]
    link._node.greeter.refused = 2

    assert not lacks_udp(link)
    assert lacks_udp(link)

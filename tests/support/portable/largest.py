"""The node with the longest status there can be; portable."""

from raft.consensus.constants import CANDIDATE
from raft.members import MAX_MEMBERS
from raft.node.events import Events
from raft.node.node import Node
from raft.wire.messages import MAX_NUMBER
from tests.support.portable.flash import RamFlash
from tests.support.portable.keys import SECRET
from tests.support.portable.solo import SECTORS, offline

IDS = range(255 - MAX_MEMBERS, 255)
NAME = "a-name-as-long-as-one-may-be-for"
OTHER = "ab" * 32


def largest() -> Node:
    """The leader of as many voters as there may be, of whom nearly half are silent."""
    place = {"host": "192.168.100.100", "port": 65535, "client_port": 65535}
    nodes = {str(node): place for node in IDS}
    nodes[str(IDS[0])] = dict(place, host="127.0.0.1", port=0, client_port=0)
    dead = {"after_s": 1}
    config = {"id": IDS[0], "cluster": NAME, "keys": [SECRET, OTHER], "nodes": nodes, "dead": dead}
    node = Node(config, events=Events(IDS[0], write=lambda line: None))
    node.open(RamFlash(SECTORS))
    offline(node)
    core = node.core
    core.term = MAX_NUMBER - 1
    core.role = CANDIDATE
    core.become_leader()
    for silent in list(IDS)[MAX_MEMBERS // 2 + 1 :]:
        core.peers[silent].silent = MAX_NUMBER
    return node

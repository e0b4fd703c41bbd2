"""What a node tells of itself and of the members has to fit into a datagram."""

import json

from raft import members
from raft.members import MAX_MEMBERS
from raft.report import status
from raft.wire.messages import MAX_NUMBER, MAX_REPLY
from tests.support.largest import largest

PORTABLE = True


def widened(found: object) -> object:
    """The same with numbers as long as they may be."""
    if isinstance(found, dict):
        return {name: widened(value) for name, value in found.items()}
    return MAX_NUMBER if isinstance(found, int) and found > 255 or found == 0 else found


def through_a_reply(found):
    return json.loads(bytes(status.packed([found], memoryview(bytearray(MAX_REPLY)))))


def test_the_status_of_the_largest_cluster_fits_into_a_datagram() -> None:
    node = largest()
    node.facts.append({"restarts": 0, "failures": 0, "rssi": -100, "gc": 0, "gc_ms": 0})
    node.facts.append({"blamed": "x" * 20, "cause": "brown_out", "left_out": "task", "retry_s": 0})
    node.facts.append({"blocked": "x" * 20, "blocked_ms": 0})
    node.about = {"deployed": "0123abcd.0123abcd", "gone_back": "0123abcd.0123abcd"}

    told = status.status(node)

    assert len(told["silent"]) == MAX_MEMBERS // 2 - 1
    assert through_a_reply(widened(told))["term"] == MAX_NUMBER


def test_so_do_its_members() -> None:
    core = largest().core

    told = status.members(core)

    assert len(core.members.data) > members.MAX_BYTES // 2
    longest = members.MAX_BYTES - len(core.members.data)
    assert len(told) + longest <= MAX_REPLY


def test_the_status_is_json() -> None:
    told = status.status(largest())

    assert through_a_reply(told) == json.loads(json.dumps(told))

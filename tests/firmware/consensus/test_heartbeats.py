"""When a leader sends a heartbeat, and what stands for one."""

from raft.consensus.constants import HEARTBEAT_MS
from raft.wire.messages import APPEND, APPEND_REPLY, COMMAND, TRANSFER
from tests.firmware.consensus.nodes import settled_leader

PORTABLE = True

GAP_MS = 20  # between two calls
CALLS = 20


def answer(node, sent, peers=(2, 3)):
    for m in sent:
        if m.kind == APPEND and m.dst in peers:
            node.hear(APPEND_REPLY, m.dst, 1, m.index + len(m.entries), ctx=m.ctx)


def write(core):
    core.propose(COMMAND, b"command")


def read(core):
    core.read("token")


def between_calls(node, call, peers=(2, 3), calls=CALLS):
    """What the leader sends because time has gone by. peers: those that answer."""
    found = []
    for _ in range(calls):
        sent = node.tick(GAP_MS)
        found += sent
        call(node.core)
        node.work()
        answer(node, sent + node.take(), peers)
    return [(m.kind, m.dst) for m in found]


def test_writes_and_reads_stand_for_heartbeats_until_they_end():
    for call in (write, read):
        node = settled_leader()

        assert between_calls(node, call) == []
        assert node.tick(HEARTBEAT_MS - 1) == []
        assert [(m.kind, m.dst) for m in node.tick(1)] == [(APPEND, 2), (APPEND, 3)]


def test_a_voter_whose_answers_were_lost_is_asked_however_many_writes_there_are():
    sent = between_calls(settled_leader(), write, peers=(2,))

    assert sent.count((APPEND, 3)) >= CALLS // 4


def test_the_news_of_a_commit_stands_for_none():
    node = settled_leader()
    write(node.core)
    node.work()
    sent = node.take()
    node.tick(GAP_MS)

    answer(node, sent)

    assert node.core.commit == 2 and node.core.due_ms() == HEARTBEAT_MS - GAP_MS


def test_a_lease_is_renewed_however_many_writes_there_are():
    node = settled_leader(lease=True)

    between_calls(node, write)

    assert node.core.leading.leases.is_held()


def test_a_successor_is_told_again_however_many_reads_there_are():
    node = settled_leader()
    node.core.transfer(2)
    node.work()
    node.take()

    assert (TRANSFER, 2) in between_calls(node, read, calls=4)

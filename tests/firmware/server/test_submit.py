"""Commands and reads that a node's own program asks for: by messages that every version knows."""

from host_tools.scenarios.entries import entries
from raft import requests
from raft.consensus.constants import HEARTBEAT_MS
from raft.state.sessions import OPEN, command, entry, restamped
from raft.wire import messages
from raft.wire.messages import APPEND, COMMAND, RESCUE
from tests.firmware.consensus.nodes import Member, settled_leader
from tests.support.portable.failing_node import (
    Told,
    close,
    failure_of_serving,
    node_that_leads,
    raising,
)

PORTABLE = True


def logged(number: int, stamp: int = 0) -> bytes:
    """A command of session 5 as the log carries it."""
    return entry(stamp, command(5, number, b"\0payload"))


def test_a_follower_hands_a_command_to_its_leader_as_if_it_were_rescued() -> None:
    node = Member(2, (1, 2, 3))
    node.hear(APPEND, 1, 7)

    node.core.submit(logged(1))
    node.work()

    (sent,) = node.take()
    assert (sent.kind, sent.src, sent.dst, sent.term) == (RESCUE, 2, 1, 7)
    # session, number and the machine's part, behind a stamp that the leader makes anew
    data = b"\0\0\0\0\5\0\0\0\1\0\0\0\0payload"
    assert list(sent.entries) == [(7, COMMAND, data)]


def test_nobody_is_told_of_it_while_there_is_no_leader() -> None:
    node = Member(2, (1, 2, 3))

    node.core.submit(logged(1))
    node.work()

    assert node.take() == []


def test_what_has_come_back_in_the_log_is_not_handed_on_again() -> None:
    for commit in (0, 2):
        node = Member(2, (1, 2, 3))
        found = entries(1, 1)
        found.append((1, COMMAND, restamped(logged(1), 9)))
        node.hear(APPEND, 1, 1, commit=commit, entries=found)

        node.core.submit(logged(1))
        node.core.submit(logged(2))
        node.work()

        (sent,) = node.take()
        assert list(sent.entries) == [(1, COMMAND, logged(2))]


def test_a_leader_proposes_what_is_not_in_its_log_yet() -> None:
    node = settled_leader()
    node.tick(HEARTBEAT_MS)
    before = node.log.last

    node.core.submit(logged(1))
    node.core.submit(logged(1))
    node.replicate()  # it is committed
    node.core.submit(logged(1))
    node.hear(RESCUE, 2, node.core.term, entries=[(1, COMMAND, logged(1))])
    node.core.submit(logged(2))

    found = [node.log.entry(index)[2] for index in range(before + 1, node.log.last + 1)]
    assert found == [logged(1), logged(2)]


def test_a_command_of_an_app_enters_no_log_that_has_too_much_uncommitted() -> None:
    node = settled_leader()
    node.core.uncommitted_bytes = len(logged(1))
    before = node.log.last

    node.core.submit(logged(1))
    node.hear(RESCUE, 2, node.core.term, entries=[(1, COMMAND, logged(2))])

    assert node.log.last == before + 1


def test_a_programs_read_is_answered_as_a_clients_is() -> None:
    node = node_that_leads(Told())
    answers: list[tuple[int, bytes]] = []
    for query in (requests.get_query(b"k"), b"\0what"):
        node.do(node.service.read_for_node, answers, query)

    close(node)
    assert answers == [(messages.OK, b"\0"), (messages.BAD, b"")]


def test_a_step_for_a_program_that_fails_is_the_nodes_failure() -> None:
    for error in (MemoryError(), ValueError(1)):
        told = Told()
        node = node_that_leads(told)
        node.store.write = raising(error)

        async def come(node=node):  # type: ignore[no-untyped-def]
            node.do(node.core.propose, COMMAND, entry(0, OPEN))
            node.do(raising(AssertionError("another step has begun")))

        assert failure_of_serving(node, come) is error
        (crash,) = told.crashes()
        assert crash == "crash error=%s task=program" % repr(error).replace(" ", "_")

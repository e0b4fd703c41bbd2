"""A step of a node that fails in the middle is its last: nothing goes on in the RAM that it leaves.

Exceptions come from where they may: in each task of a node, between flash and network, while
something is told, and out of what should never raise.
"""

import asyncio

from raft.node.events import Events
from raft.node.server.service import MAX_MEMORY_ERRORS
from raft.state.sessions import OPEN, entry
from raft.wire.messages import COMMAND, WRITE
from raft.wire.udp import Endpoint, resolve
from tests.support.portable.asserts import raises
from tests.support.portable.failing_node import (
    Told,
    close,
    failure_of_serving,
    node_that_leads,
    raising,
)
from tests.support.portable.solo import found

PORTABLE = True


def knock(node, address):  # type: ignore[no-untyped-def]
    """Send it a datagram at that port."""
    endpoint = Endpoint(None)
    endpoint.send(b"knock", address)
    endpoint.close()


def bind_anew(endpoint):  # type: ignore[no-untyped-def]
    """Put a socket at a port that is known; its address, which MicroPython doesn't tell."""
    endpoint.close()
    for port in range(20011, 60000, 7):
        endpoint._address = resolve("127.0.0.1", port)
        try:
            endpoint._open()
            return endpoint._address
        except OSError:
            endpoint.close()  # somebody else is there
    raise AssertionError("no port is free")


def test_to_fail_a_node_needs_no_larger_table_of_attributes() -> None:
    node = node_that_leads(Told())
    node.endpoint.close()
    node._clients.close()
    before = len(node.__dict__)

    node.failed("peers", MemoryError())

    assert node._is_stopped and len(node.__dict__) == before


class Guest:
    """Who may write. number: of the credential."""

    role = 3
    number = key_number = 0


def test_a_request_that_finds_no_memory_is_dropped_unless_it_has_changed_something() -> None:
    node = node_that_leads(Told())
    found(node)
    request = WRITE, 1, OPEN, (Guest, 1, False)
    waiting = [(b"request", ("127.0.0.1", 1))]
    node._clients.close()
    node.service.endpoint.receive_from = lambda most: waiting.pop() if waiting else None
    node.gate.hear = lambda *args: request
    propose, is_valid = node.core.propose, node.sessions.is_valid

    node.sessions.is_valid = raising(MemoryError())
    node.service.receive(9)
    assert node.service.dropped == 1

    waiting.append((b"request", ("127.0.0.1", 1)))
    node.sessions.is_valid = is_valid
    node.core.propose = raising(MemoryError())
    raises(MemoryError, node.service.receive, 9)

    node.core.propose = propose
    node.endpoint.close()


def test_only_an_unbroken_row_of_reads_without_memory_ends_the_node():
    node = node_that_leads(Told())
    node._clients.close()
    node.endpoint.close()
    service = node.service

    for _ in range(2):
        service.endpoint.receive_from = lambda most: None
        service.receive(1)
        service.endpoint.receive_from = raising(MemoryError())
        for _ in range(MAX_MEMORY_ERRORS - 1):
            service.receive(1)

    raises(MemoryError, service.receive, 1)


def test_after_a_step_that_fails_behind_the_flash_nothing_is_written_or_sent() -> None:
    node = node_that_leads(Told())
    sent: list = []  # type: ignore[type-arg]
    write = node.store.write

    def write_and_fail(ready):  # type: ignore[no-untyped-def]
        write(ready)
        raise MemoryError

    node.store.write = write_and_fail
    node.core.propose(COMMAND, entry(0, OPEN))
    raises(MemoryError, node._hear_clients)
    node.store.write = write
    programs = node.store.programs

    node._send = sent.append
    node.core.propose(COMMAND, entry(0, OPEN))
    node.hear_peers()
    node._hear_clients()
    asyncio.run(tick_for_a_while(node))

    assert node.store.programs == programs
    assert not sent
    assert not node.tick_count
    close(node)


async def tick_for_a_while(node):  # type: ignore[no-untyped-def]
    ticking = asyncio.create_task(node._tick())
    await asyncio.sleep(0.1)
    ticking.cancel()


def test_a_failure_of_any_task_ends_the_node_and_is_told() -> None:
    for name, spoil in (
        ("tick", lambda node, fail: setattr(node.core, "tick", fail)),
        ("tick", lambda node, fail: setattr(node.store, "idle", fail)),
        ("tick", lambda node, fail: setattr(node._reporter, "on_report_due", fail)),
        ("peers", lambda node, fail: setattr(node.endpoint, "receive", fail)),
        ("clients", lambda node, fail: setattr(node.service, "receive", fail)),
    ):
        for error in (MemoryError(), ValueError(1)):
            told = Told()
            node = node_that_leads(told)
            node._report_ms = 0
            at = {"peers": node.endpoint, "clients": node._clients}.get(name)
            address = bind_anew(at) if at else None
            spoil(node, raising(error))

            async def come(node=node, address=address):  # type: ignore[no-untyped-def]
                await asyncio.sleep(0)
                if address:
                    knock(node, address)

            assert failure_of_serving(node, come) is error
            (crash,) = told.crashes()
            assert crash == "crash error=%s task=%s" % (repr(error).replace(" ", "_"), name)


def test_a_cancellation_that_nobody_meant_for_the_node_ends_it() -> None:
    told = Told()
    node = node_that_leads(told)
    node.core.tick = raising(asyncio.CancelledError())

    failure = failure_of_serving(node)

    assert isinstance(failure, RuntimeError)
    assert "it_was_cancelled" in told.crashes()[0]

    # and where CPython's asyncio calls the node, which then prints a line and goes on
    node = node_that_leads(told)
    address = bind_anew(node._clients)
    node.service.receive = raising(asyncio.CancelledError())

    async def come():  # type: ignore[no-untyped-def]
        await asyncio.sleep(0)
        knock(node, address)

    assert isinstance(failure_of_serving(node, come), RuntimeError)


def test_a_task_that_ends_though_it_never_should_ends_the_node() -> None:
    told = Told()
    node = node_that_leads(told)

    async def end():  # type: ignore[no-untyped-def]
        pass

    node._tick = end

    failure = failure_of_serving(node)

    assert isinstance(failure, RuntimeError)
    assert "it_has_ended" in told.crashes()[0] and "task=tick" in told.crashes()[0]


def test_a_failure_while_it_hands_over_ends_the_node() -> None:
    told = Told()
    node = node_that_leads(told)
    node.core.transfer = raising(MemoryError())

    assert isinstance(failure_of_serving(node, node.leave), MemoryError)
    assert "task=leave" in told.crashes()[0]


def test_what_can_not_be_told_for_want_of_memory_ends_the_node_all_the_same() -> None:
    node = node_that_leads(Told())
    error = ValueError(2)
    node.core.tick = raising(error)
    node.events = raising(MemoryError())

    assert failure_of_serving(node) is error


def test_lines_that_can_not_be_written_are_counted_and_stop_nobody() -> None:
    node = node_that_leads(Told())
    node.events = Events(1, raising(OSError(28)))

    node._reporter.on_report_due()
    node._reporter.on_report_due()

    assert node.events.lost == 2
    close(node)


def test_a_cancellation_within_a_step_of_an_app_ends_the_node():
    told = Told()
    node = node_that_leads(told)

    async def step():
        node.do(raising(asyncio.CancelledError()))

    assert isinstance(failure_of_serving(node, step), RuntimeError)
    assert "it_was_cancelled" in told.crashes()[0]

"""What only the asyncio client does: many calls at the same time, and calls that are cancelled.

All that it has in common with the blocking one is in test_client.py and test_client_members.py.
"""

import asyncio
import gc
from collections.abc import Awaitable, Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from host_tools.aio import AsyncClient, ClusterError, NotCommitted, Unknown
from host_tools.client.transport import limiter
from host_tools.raftlib import messages, requests, sessions
from tests.support.clients.fake import (
    Behaviour,
    FakeCluster,
    Reply,
    Request,
    fake_cluster,
    follows,
    leads,
    silent,
)

CALLS = 300
SHORT_S = 0.5  # for what isn't to succeed
LONG_S = 20.0  # for what is, on the slowest machine
BOARD_TAKES = 8  # commands at a time


@pytest.fixture(autouse=True)
def nothing_is_left(caplog: pytest.LogCaptureFixture) -> Iterator[None]:
    """No loop complains of a task or a future that nobody has waited for."""
    yield
    gc.collect()
    assert not [record for record in caplog.records if record.name == "asyncio"]


def asking(
    tmp_path: Path,
    timeout: float,
    work: Callable[[AsyncClient, FakeCluster], Awaitable[Any]],
    *behaviours: Behaviour,
) -> Any:
    """What `work` returns, with a client and the nodes 1, 2, ... that behave so."""

    async def main() -> Any:
        async with AsyncClient(file, timeout) as client:
            result = await work(client, cluster)
            assert is_idle(client)
            assert asyncio.all_tasks() == {asyncio.current_task()}
            return result

    file = tmp_path / "cluster.toml"
    with fake_cluster(file, *behaviours) as cluster:
        return asyncio.run(main())


def is_idle(client: AsyncClient) -> bool:
    """Nothing is asked, nobody waits, and no timer runs.

    What may come yet is a session, for the next command.
    """
    asks, its = client._asks, client._turns
    left = asks._questions, its._waiting, its._unsettled, its._going, its._settling
    opening = {question.payload for question in asks._numbers.values()} <= {sessions.OPEN}
    return not any(left) and opening and client._timer is None


async def until(is_so: Callable[[], bool]) -> None:
    async with asyncio.timeout(LONG_S):
        while not is_so():
            await asyncio.sleep(0.001)


async def cancel(*tasks: "asyncio.Task[Any]") -> None:
    for task in tasks:
        task.cancel()
    for task in tasks:
        with pytest.raises(asyncio.CancelledError):
            await task


# Many at a time


def test_hundreds_of_calls_at_once_are_each_done_once_by_few_sessions(tmp_path: Path) -> None:
    async def work(client: AsyncClient, cluster: FakeCluster) -> None:
        sums = await asyncio.gather(*(client.add("n") for _ in range(CALLS)))

        assert sorted(sums) == list(range(1, CALLS + 1))
        values = await asyncio.gather(*(client.get("n") for _ in range(CALLS)))
        assert set(values) == {b"%d" % CALLS}
        assert len({r.number for r in cluster.requests if r.is_open}) <= limiter.MOST
        assert len(set(cluster.senders)) == 1  # one socket

    asking(tmp_path, LONG_S, work, follows(2), leads(2), silent)


def test_calls_that_wait_go_in_order(tmp_path: Path) -> None:
    async def work(client: AsyncClient, cluster: FakeCluster) -> None:
        done: list[int] = []

        async def put(i: int) -> None:
            await client.put(f"{i}", b"")
            done.append(i)

        client._turns._most = client._turns._limit = 1
        await asyncio.gather(*(put(i) for i in range(CALLS)))
        assert done == list(range(CALLS))

    asking(tmp_path, LONG_S, work, leads(1))


def test_a_leader_that_takes_few_at_a_time_is_asked_for_fewer(tmp_path: Path) -> None:
    held: dict[int, Reply] = {}

    def spoil(request: Request, reply: Reply) -> list[Reply | bytes]:
        """Answers what it has when there is too much of it, or when it is asked again."""
        if not request.is_command:
            return [reply]
        if request.number not in held and len(held) < BOARD_TAKES:
            held[request.number] = reply
            return []
        answers = [Reply(r.status, r.leader, r.result, number) for number, r in held.items()]
        is_held = request.number in held
        held.clear()
        return [*answers] if is_held else [*answers, Reply(messages.BUSY, 1)]

    async def work(client: AsyncClient, cluster: FakeCluster) -> None:
        await asyncio.gather(*(client.put(f"{i}", b"v") for i in range(limiter.MOST)))

        assert client._asks.busy
        assert client._turns._limit < limiter.MOST / 2
        assert len(await client.keys()) == limiter.MOST

    asking(tmp_path, LONG_S, work, leads(1, spoil))


def test_what_never_had_its_turn_had_no_effect(tmp_path: Path) -> None:
    async def work(client: AsyncClient, cluster: FakeCluster) -> None:
        calls = [client.put(f"{i}", b"") for i in range(CALLS)]
        errors = await asyncio.gather(*calls, return_exceptions=True)

        assert {type(error) for error in errors} == {NotCommitted}
        assert all("no node has answered" in str(error) for error in errors)
        assert cluster.commands() == []

    asking(tmp_path, SHORT_S, work, silent)


# Calls that are cancelled


def test_a_cancelled_call_leaves_nothing_behind(tmp_path: Path) -> None:
    async def work(client: AsyncClient, cluster: FakeCluster) -> None:
        await client.put("k", b"")
        cluster.behaviours[1] = silent
        watch = client.watch("k", 0)
        calls: list[Awaitable[Any]] = [client.put("k", b"v") for _ in range(CALLS)]
        calls += [client.get("k"), client.statuses(), client.members(), client.keys()]
        tasks = [asyncio.ensure_future(call) for call in (*calls, watch.__anext__())]
        await until(lambda: len(cluster.commands()) > 1)

        await cancel(*tasks)

        assert is_idle(client)

    asking(tmp_path, LONG_S, work, leads(1))


def test_a_session_that_nobody_waits_for_is_there_for_the_next_command(tmp_path: Path) -> None:
    held: list[tuple[Request, Reply]] = []

    def spoil(request: Request, reply: Reply) -> list[Reply | bytes]:
        if request.is_open and not held:
            held.append((request, reply))
            return []
        return [reply]

    async def work(client: AsyncClient, cluster: FakeCluster) -> None:
        task = asyncio.create_task(client.put("k", b""))
        await until(lambda: bool(held))
        await cancel(task)
        frame = cluster.frame(*held[0])
        cluster.sockets[1].sendto(frame, cluster.senders[-1])
        await until(lambda: not client._asks._numbers)

        await client.put("k", b"")

        assert len([request for request in cluster.requests if request.is_open]) == 1

    asking(tmp_path, LONG_S, work, leads(1, spoil))


def test_a_turn_that_was_given_to_a_cancelled_call_goes_to_the_next(tmp_path: Path) -> None:
    async def work(client: AsyncClient, cluster: FakeCluster) -> None:
        its = client._turns
        its._most = its._limit = 1
        leader, cluster.behaviours[1] = cluster.behaviours[1], silent
        first, second, third = (asyncio.create_task(client.put(k, b"")) for k in "abc")
        await until(lambda: len(its._waiting) == 2)
        cluster.behaviours[1] = leader
        given = its._waiting[0]
        given_on = given.on_news

        def cancel_then() -> None:  # before it can do anything with its turn
            assert given_on
            given_on()
            second.cancel()

        given.on_news = cancel_then
        await first
        await third
        await cancel(second)

    asking(tmp_path, LONG_S, work, leads(1))


def test_what_a_cancelled_command_does_late_undoes_nothing(tmp_path: Path) -> None:
    async def work(client: AsyncClient, cluster: FakeCluster) -> None:
        # given commands that were sent, and not answered when they were cancelled
        await asyncio.gather(*(client.put("k", b"first") for _ in range(CALLS)))
        leader, cluster.behaviours[1] = cluster.behaviours[1], silent
        cluster.requests.clear()
        tasks = [asyncio.create_task(client.put("k", b"late")) for _ in range(BOARD_TAKES)]
        await until(lambda: len({r.payload[:4] for r in cluster.commands()}) == BOARD_TAKES)
        await cancel(*tasks)
        late = cluster.commands()
        cluster.behaviours[1] = leader

        # when others are done, and then copies of those arrive
        await asyncio.gather(client.put("k", b"new"), client.put("other", b"new"))
        for request in late:
            leader(request)

        assert await client.get("k") == b"new"

    asking(tmp_path, LONG_S, work, leads(1))


def test_what_is_in_doubt_and_cannot_be_settled_keeps_the_next_command(tmp_path: Path) -> None:
    async def work(client: AsyncClient, cluster: FakeCluster) -> None:
        await client.put("k", b"")
        cluster.behaviours[1] = silent
        with pytest.raises(Unknown):
            await client.put("k", b"old")
        before = len(cluster.commands())

        calls = (client.put("k", b"new") for _ in range(3))
        errors = await asyncio.gather(*calls, return_exceptions=True)

        assert {type(error) for error in errors} == {NotCommitted}
        nothing = requests.unlock(b"?", b"?")[:4]
        assert {request.payload[8:12] for request in cluster.commands()[before:]} == {nothing}

    asking(tmp_path, SHORT_S, work, leads(1))


def test_what_was_in_doubt_is_settled_when_its_session_is_over(tmp_path: Path) -> None:
    expired = Reply(messages.OK, 1, bytes((sessions.EXPIRED,)))
    left: list[list[Reply | bytes]] = []

    def spoil(request: Request, reply: Reply) -> list[Reply | bytes]:
        return left.pop(0) if left and request.is_command else [reply]

    async def work(client: AsyncClient, cluster: FakeCluster) -> None:
        await client.put("k", b"")
        leader, cluster.behaviours[1] = cluster.behaviours[1], silent
        client.timeout = SHORT_S
        with pytest.raises(Unknown):
            await client.put("k", b"old")
        left.extend([[], [expired]])  # an answer is lost before that is told
        cluster.behaviours[1] = leader
        client.timeout = LONG_S

        await client.put("k", b"new")

        assert await client.get("k") == b"new"

    asking(tmp_path, LONG_S, work, leads(1, spoil))


# The end


def test_calls_under_way_end_with_the_client(tmp_path: Path) -> None:
    async def main() -> None:
        async with AsyncClient(file, LONG_S) as client:
            await client.put("k", b"")
            cluster.behaviours[1] = silent
            calls = client.put("k", b"v"), client.get("k"), client.watch("k", 0).__anext__()
            tasks = [asyncio.ensure_future(call) for call in calls]
            await until(lambda: len(cluster.requests) > 5)
        errors = await asyncio.gather(*tasks, return_exceptions=True)
        assert [type(error) for error in errors] == [Unknown, NotCommitted, NotCommitted]
        for is_new in (False, True):
            client = AsyncClient(file, LONG_S) if is_new else client
            for call in (client.get("k"), client.put("k", b""), client.watch("k").__anext__()):
                with pytest.raises(ClusterError, match="inside its `with`"):
                    await call

    file = tmp_path / "cluster.toml"
    with fake_cluster(file, leads(1)) as cluster:
        asyncio.run(main())


def test_a_lone_request_leaves_before_the_loop_has_another_turn(tmp_path: Path) -> None:
    async def work(client: AsyncClient, cluster: FakeCluster) -> None:
        await client.put("first", b"")
        client._asks._batcher.on_reply(1, messages.OK)  # as if the leader took batches
        watching = asyncio.ensure_future(anext(client.watch()))
        await until(client._asks.under_way)
        call = client.put("lone", b"")

        call.send(None)  # up to its first wait

        cluster.answer_all()
        assert b"lone" in cluster.commands()[-1].payload
        call.close()
        watching.cancel()
        await asyncio.wait([watching])

    def spoil(request: Request, reply: Reply) -> list[Reply | bytes]:
        return [] if request.kind == messages.WATCH else [reply]

    asking(tmp_path, LONG_S, work, leads(1, spoil))

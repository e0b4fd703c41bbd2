"""The asyncio client and real processes: hundreds of calls at once, whatever happens to nodes."""

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from contextlib import AsyncExitStack, contextmanager
from pathlib import Path
from typing import Any

import pytest

from host_tools.aio import AsyncClient, ClusterError, Unknown
from host_tools.client.transport import limiter
from host_tools.local.launcher import CPYTHON
from host_tools.local.supervisor import Processes
from host_tools.raftlib import sessions
from tests.support.processes.clusters import INTERPRETERS, free_cluster
from tests.support.processes.founded import until_founded

pytestmark = pytest.mark.slow

PATIENCE_S = 60.0
IN_FLIGHT = 64
BEFORE = 5  # writes of each of them before something happens ...
AFTER = 5  # ... and after it
LARGE = bytes(1000)  # of these a leader takes 8 at a time


@contextmanager
def running(file: Path, interpreter: str = CPYTHON, **desk: Any) -> Iterator[Processes]:
    cluster = free_cluster(file, 3, **desk)
    with Processes(cluster, interpreter, lambda node, line: None) as processes:
        for node in cluster.nodes:
            processes.start(node)
        until_founded(file)
        yield processes


def with_client(file: Path, work: Callable[[AsyncClient], Awaitable[None]]) -> None:
    async def main() -> None:
        async with AsyncClient(file, PATIENCE_S) as client:
            await work(client)
            assert asyncio.all_tasks() == {asyncio.current_task()}

    asyncio.run(main())


def test_each_write_counts_once_when_the_leader_is_killed_with_64_in_flight(
    tmp_path: Path,
) -> None:
    file = tmp_path / "cluster.toml"
    with running(file) as processes:

        async def work(client: AsyncClient) -> None:
            acknowledged = [0] * IN_FLIGHT
            is_killed = asyncio.Event()

            async def write(i: int) -> None:
                """Counts up its own number: each sum tells whether one was lost, or done twice."""
                left = AFTER
                while left:
                    left -= is_killed.is_set()
                    acknowledged[i] += 1
                    assert await client.add(f"n{i}") == acknowledged[i]

            async def kill() -> None:
                while min(acknowledged) <= BEFORE:
                    await asyncio.sleep(0.001)
                assert client._turns._going == IN_FLIGHT
                assert client.leader in client._asks._batcher._takers
                processes.kill(client.leader)
                is_killed.set()

            await asyncio.gather(kill(), *(write(i) for i in range(IN_FLIGHT)))

            found = await asyncio.gather(*(client.get(f"n{i}") for i in range(IN_FLIGHT)))
            assert [int(value or b"0") for value in found] == acknowledged

        with_client(file, work)


@pytest.mark.parametrize("interpreter", INTERPRETERS)
def test_more_than_a_leader_takes_at_a_time_is_done_nevertheless(
    interpreter: str, tmp_path: Path
) -> None:
    file = tmp_path / "cluster.toml"

    async def work(client: AsyncClient) -> None:
        keys = [f"{i:03}" for i in range(100)]
        await asyncio.gather(*(client.put(key, LARGE) for key in keys))

        assert client._asks.busy
        assert await client.keys() == keys

    with running(file, interpreter):
        with_client(file, work)


def test_clients_that_want_more_sessions_than_there_are_make_do_with_fewer(tmp_path: Path) -> None:
    file = tmp_path / "cluster.toml"

    async def main() -> None:
        async with AsyncExitStack() as stack:
            clients = [
                await stack.enter_async_context(AsyncClient(file, PATIENCE_S))
                for _ in range(2 * sessions.MAX_SESSIONS // limiter.MOST)
            ]
            calls = [client.add("n") for client in clients for _ in range(10 * limiter.MOST)]
            results = await asyncio.gather(*calls, return_exceptions=True)

            sums = [result for result in results if isinstance(result, int)]
            unknown = [result for result in results if isinstance(result, Unknown)]
            assert len(sums) + len(unknown) == len(results)
            assert len(set(sums)) == len(sums) > len(results) / 2
            assert len(sums) <= int(await clients[0].get("n") or b"0") <= len(results)
            assert any(client._turns._limit < limiter.MOST for client in clients)

    with running(file):
        asyncio.run(main())


def test_with_all_habits_of_boards_hundreds_of_calls_are_done(tmp_path: Path) -> None:
    file = tmp_path / "cluster.toml"

    async def work(client: AsyncClient) -> None:
        sums = await asyncio.gather(*(client.add("n") for _ in range(200)))
        assert sorted(sums) == list(range(1, 201))

    with running(file, habits=("all",)):
        with_client(file, work)


def test_cancelled_writes_are_done_once_or_not_at_all(tmp_path: Path) -> None:
    file = tmp_path / "cluster.toml"

    async def work(client: AsyncClient) -> None:
        sums: list[int] = []
        cancelled = 0

        async def add() -> None:
            sums.append(await client.add("n"))

        for round_ in range(10):
            tasks = [asyncio.create_task(add()) for _ in range(IN_FLIGHT)]
            while len(sums) < 10 * round_ + 10:
                await asyncio.sleep(0)
            for task in tasks:
                cancelled += task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)

        total = int(await client.get("n") or b"0")
        assert len(set(sums)) == len(sums)
        assert max(sums) <= total <= len(sums) + cancelled
        # what comes later has no effect any more
        assert await client.add("n") >= total + 1
        settled = await client.get("n")
        await asyncio.gather(*(client.put(f"{i}", b"") for i in range(IN_FLIGHT)))
        assert await client.get("n") == settled

    with running(file):
        with_client(file, work)


def test_watches_go_on_over_the_death_of_nodes_beside_all_else(tmp_path: Path) -> None:
    file = tmp_path / "cluster.toml"
    writes = 40
    with running(file) as processes:

        async def work(client: AsyncClient) -> None:
            async def write() -> None:
                for i in range(writes):
                    await client.put(f"w/{i % 3}", b"%d" % i)
                    if i == writes // 2:
                        processes.kill(client.leader)

            async def follow() -> list[bytes | None]:
                seen = []
                async for change in client.watch("w/", after=0):
                    seen.append(change.value)
                    if len(seen) == writes:
                        break
                return seen

            await client.put("other", b"")
            seen, also, _ = await asyncio.gather(follow(), follow(), write())
            assert seen == also == [b"%d" % i for i in range(writes)]

        with_client(file, work)


def test_a_cluster_without_a_majority_is_told_as_by_the_other_client(tmp_path: Path) -> None:
    file = tmp_path / "cluster.toml"
    with running(file) as processes:

        async def work(client: AsyncClient) -> None:
            await client.put("k", b"v")
            for node in (1, 2, 3):
                if node != client.leader:
                    processes.kill(node)
            client.timeout = 1.0
            with pytest.raises(Unknown, match="raftctl members"):
                await client.put("k", b"w")
            with pytest.raises(ClusterError, match="nothing was changed"):
                await client.put("k", b"x")
            assert (await client.local("k")).value == b"v"

        with_client(file, work)

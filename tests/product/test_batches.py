"""A client's concurrent calls share datagrams, and each counts once, whatever version leads."""

import asyncio

import pytest

from host_tools.raftlib import messages
from tests.product.test_outcomes import cluster, lead, roll_back, start

pytestmark = pytest.mark.slow
TASKS = 12


class Counting:
    """Tasks of one client, each of which counts up its own key and checks every sum."""

    def __init__(self, site):
        self.site, self.computer = site, site.simulation.computer()
        self.calls = self.datagrams = 0
        self.is_stopped = False
        site.simulation.network.hearer = self._hear
        self.task = self.computer.start(self._count_all())

    def _hear(self, data, to):
        self.datagrams += to[0] == self.computer.host

    async def _count_all(self):
        async with self.computer.async_client(60) as client:
            await asyncio.gather(*(self._count(client, f"n{i}") for i in range(TASKS)))

    async def _count(self, client, key):
        expected = 0
        while not self.is_stopped:
            expected += 1
            assert await client.add(key) == expected
            self.calls += 1

    def replies_per_call(self):
        """Of the next calls, once the client has settled on the present leader."""
        for _ in range(2):
            self.calls = self.datagrams = 0
            self.site.until(lambda: self.calls >= 10 * TASKS or self.task.done())
        assert not self.computer.errors
        return self.datagrams / self.calls

    def stop(self):
        self.is_stopped = True
        self.site.until(self.task.done)
        assert not self.computer.errors


def test_batches_are_used_only_while_a_leader_takes_them_and_survive_losses(released):
    with cluster(False, released) as site:
        counting = Counting(site)
        assert counting.replies_per_call() < 0.6
        lead(site, 3)
        assert counting.replies_per_call() > 0.9
        lead(site, 1)
        site.simulation.network.lost = site.simulation.network.doubled = 50
        counting.replies_per_call()
        site.simulation.network.lost = site.simulation.network.doubled = 0

        roll_back(site, released)
        assert counting.replies_per_call() > 0.9
        start(site, 1)
        lead(site, 1)
        assert counting.replies_per_call() < 0.6
        counting.stop()


def test_a_refused_batch_is_repeated_without_a_timeout():
    with cluster(False) as site:
        computer, gate = site.simulation.computer(), site.boards[1].node.gate
        site.simulation.network.doubled = 0

        async def read_after_new_challenge():
            async with computer.async_client() as client:
                for _ in range(3):
                    await asyncio.gather(*(client.get("a") for _ in range(4)))
                client._asks.round_trips[messages.READ].wait_s = 0.5
                gate.evict_channels()
                began = site.simulation.now
                await asyncio.gather(*(client.get("a") for _ in range(4)))
                return site.simulation.now - began

        task = computer.start(read_after_new_challenge())
        site.until(task.done)
        assert task.result() < 250


def test_a_board_gets_no_batches():
    with cluster() as site:
        counting = Counting(site)
        assert counting.replies_per_call() > 0.9
        counting.stop()

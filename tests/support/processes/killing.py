"""A cluster of processes that are killed while clients write."""

import random
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from host_tools.client import Client, Unknown
from host_tools.config.cluster import Cluster
from host_tools.local.load import Load
from host_tools.local.replay import Replay
from host_tools.local.supervisor import Processes
from host_tools.raftlib import requests
from tests.support.waiting import until

WRITE_PAUSE_S = 0.01
WRITE_TIMEOUT_S = 20.0
ALIVE = 3  # at least, at any time: a majority
SHARES = 10  # of the wanted writes; a kill beyond the wanted ones waits for one share
SETTLE_S = 120.0
VALUE_BYTES = 600  # so that a small flash is soon compacted


class Writer(Load):
    """Counts its own key up, each step a cas on the value before it.

    A command that took effect twice, or was lost after its acknowledgement, makes a later
    cas fail: nobody else writes the key.
    """

    def __init__(self, cluster: Cluster, number: int) -> None:
        super().__init__(cluster.path, WRITE_PAUSE_S, WRITE_TIMEOUT_S)
        self.key = f"counter-{number}"
        self.acknowledged: dict[int, bytes] = {}  # step: its command
        self.value: bytes | None = None
        self._doubtful: bytes | None = None  # what may have become the value
        self._is_abandoned = False

    def step(self, client: Client) -> None:
        self._resolve(client) if self._doubtful else self._count_up(client)

    def is_unfinished(self) -> bool:
        return self._doubtful is not None and not self._is_abandoned

    def abandon(self) -> None:
        """Let the thread end after this step, even if an outcome stays unknown."""
        self._is_abandoned = True
        self.end()

    def _count_up(self, client: Client) -> None:
        new = (b"%d" % (int(self.value or b"0") + 1)).ljust(VALUE_BYTES)
        try:
            assert client.cas(self.key, self.value, new), f"{self.key} was not {self.value!r}"
        except Unknown:
            self._doubtful = new
            return
        self.acknowledged[int(new)] = requests.cas(self.key.encode(), self.value, new)
        self.value = new

    def _resolve(self, client: Client) -> None:
        client.delete("nothing")  # once this is done, a late copy of that one does nothing
        found = client.get(self.key)
        may_be = self.value, self._doubtful
        assert found in may_be, f"{self.key} is {found!r}, and not one of {may_be!r}"
        self.value, self._doubtful = found, None


@contextmanager
def writing(writers: Sequence[Writer]) -> Iterator[None]:
    """Run the writers. At the end they resolve unknown outcomes, unless the test has failed."""
    for writer in writers:
        writer.start()
    try:
        yield
        for writer in writers:
            writer.stop()
    finally:
        for writer in writers:
            writer.abandon()
        for writer in writers:
            writer.join()


def kill_at_random(
    processes: Processes,
    kills: int,
    life_s: float,
    writers: Sequence[Writer],
    writes: int,
    dice: random.Random,
) -> None:
    """`kill -9` on any node at any moment; the dead come back after a while.

    After so many kills it goes on until more than `writes` are acknowledged. Each further kill
    waits for some writes, because a busy machine starts nodes more slowly than they are killed.
    """

    def written() -> int:
        return sum(len(writer.acknowledged) for writer in writers)

    def wait_for_a_write() -> None:
        before = written()
        until(lambda: written() > before, lambda: "no write is acknowledged")

    dead: list[int] = []
    while kills > 0 or written() <= writes:
        kills -= 1
        wanted = written() + writes // SHARES
        while kills < 0 and written() <= wanted:
            wait_for_a_write()
        time.sleep(dice.uniform(0, life_s))
        while dead and (len(processes.nodes) <= ALIVE or dice.random() < 0.6):
            processes.start(dead.pop(dice.randrange(len(dead))))
        assert not processes.ended()
        victim = dice.choice(sorted(processes.nodes))
        processes.kill(victim)
        dead.append(victim)
    for node in dead:
        processes.start(node)


def settled_commit(cluster: Cluster) -> int:
    """The commit index, once all nodes have applied all that any log holds."""
    deadline = time.monotonic() + SETTLE_S
    with Client(cluster.path) as client:
        while time.monotonic() < deadline:
            statuses = client.statuses().values()
            ends = {status[name] for status in statuses for name in ("applied", "last")}
            if len(statuses) == len(cluster.nodes) and len(ends) == 1 and 0 not in ends:
                return int(ends.pop())
            time.sleep(0.05)
    raise AssertionError(f"no common end of the logs within {SETTLE_S} s: {statuses}")


def lacks_or_repeats(replayed: Replay, writer: Writer) -> list[bytes]:
    """The acknowledged commands of the writer that the node has not applied exactly once.

    Each of its steps was possible only once, behind the one before it. So the value in the
    snapshot tells which of them the snapshot stands for, and that it has them once.
    """
    reached = int(replayed.before.get(writer.key.encode(), b"0"))
    return [
        command
        for step, command in writer.acknowledged.items()
        if (step <= reached) + replayed.applied[command] != 1
    ]

"""Cores on `MemoryLog` agree through lost messages, partitions and restarts."""

import random

from raft.consensus.core import Busy, Core
from raft.consensus.memory_log import MemoryLog
from raft.consensus.rpc import COMMAND, CONFIG, NOOP, Message, copy_of
from raft.members import founders

PORTABLE = True

IDS = (1, 2, 3)


class Cluster:
    """stored: per node the term, vote and entries that its Readys have made durable."""

    def __init__(self) -> None:
        self.stored = {i: [0, 0, []] for i in IDS}
        self.cores = {i: self.restarted(i) for i in IDS}
        self.network: list[Message] = []
        self.committed: list[tuple[int, int, bytes]] = []
        self.replaced = 0

    def restarted(self, node: int) -> Core:
        term, vote, entries = self.stored[node]
        return Core(node, founders(IDS), MemoryLog(list(entries)), term, vote, random.randint)

    def drive(self, core: Core) -> None:
        stored = self.stored[core.node]
        while ready := core.ready():
            if ready.save:
                stored[0], stored[1] = ready.term, ready.vote
            if ready.entries:
                self.replaced += ready.first <= len(stored[2])
                stored[2] = stored[2][: ready.first - 1] + ready.entries
            self.network += [copy_of(m) for m in ready.early + ready.after]
            core.advance()
        self.committed += stored[2][len(self.committed) : core.commit]
        assert stored[2][: core.commit] == self.committed[: core.commit]

    def run(self, steps: int, cut_off: int, loss_percent: int) -> None:
        for _ in range(steps):
            for core in self.cores.values():
                core.tick(25)
                self.drive(core)
            arriving, self.network = self.network, []
            for m in arriving:
                if cut_off not in (m.src, m.dst) and random.randint(1, 100) > loss_percent:
                    self.cores[m.dst].step(m)
                    self.drive(self.cores[m.dst])

    def propose(self, data: bytes) -> None:
        for core in self.cores.values():
            if core.leading:
                try:
                    core.propose(COMMAND, data)
                except Busy:
                    pass


def test_logs_agree_after_faults_and_no_command_is_changed_or_repeated() -> None:
    random.seed(1)
    cluster = Cluster()
    proposed = [b"command number %d" % i + b"." * 20 * i for i in range(40)]
    for data in proposed:
        cluster.propose(data)
        cluster.run(30, random.randint(0, 3), 10)
        if random.randint(0, 3) == 0:
            node = random.randint(1, 3)
            cluster.cores[node] = cluster.restarted(node)
    cluster.run(200, 0, 0)

    commands = [data for _, kind, data in cluster.committed if kind == COMMAND]
    assert commands == [data for data in proposed if data in commands]
    assert len(commands) >= 10 and cluster.replaced
    assert [stored[2] for stored in cluster.stored.values()] == [cluster.committed] * 3


def test_a_slice_is_bounded_but_never_empty_before_the_end() -> None:
    entries = [(1, COMMAND, b"12345")] * 3
    log = MemoryLog(entries)

    assert [len(log.slice(1, size, 5)) for size in (0, 19, 20, 99)] == [1, 1, 2, 3]
    assert log.slice(4, 99, 5) == []


def test_a_restart_finds_the_last_two_configurations() -> None:
    log = MemoryLog([(1, CONFIG, b"a"), (1, CONFIG, b"b"), (2, NOOP, b""), (2, CONFIG, b"c")])

    assert log.configurations() == [(2, b"b"), (4, b"c")]

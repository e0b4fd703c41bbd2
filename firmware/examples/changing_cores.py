"""Cores that add up numbers and compact their logs. One joins, and one loses its disk."""

import random

from examples.compacting_log import CompactingLog, Snapshot

from raft.consensus.core import Core
from raft.consensus.rpc import COMMAND, MAX_NUMBER
from raft.members import STANDBY, founders, record


class Disk:
    """What survives a restart."""

    def __init__(self, doubt: int = 0) -> None:
        self.term, self.vote, self.doubt = 0, 0, doubt
        self.snapshot = Snapshot()
        self.entries: list = []  # those after the snapshot

    def save_snapshot(self, snapshot: Snapshot, keeps_entries: bool) -> None:
        """On a real disk, this must be one atomic step."""
        self.entries = self.entries[snapshot.index - self.snapshot.index :] if keeps_entries else []
        self.snapshot = snapshot


class Server:
    def __init__(self, node: int, first_voters: list, disk: Disk) -> None:
        self.disk = disk
        self.log = CompactingLog(list(disk.entries), disk.snapshot)
        self.core = Core(
            node, founders(first_voters), self.log, disk.term, disk.vote, random.randint,
            doubt=disk.doubt,
        )  # fmt: skip
        self.applied = self.total = 0

    def drive(self) -> None:
        core, log, disk = self.core, self.log, self.disk
        while ready := core.ready():
            if ready.save:
                disk.term, disk.vote, disk.doubt = ready.term, ready.vote, ready.doubt
            if ready.installed:
                disk.save_snapshot(ready.installed, ready.keeps)
            if ready.entries:
                disk.entries[ready.first - disk.snapshot.index - 1 :] = ready.entries
            network.extend(ready.early + ready.after)
            core.advance()
        if self.applied < disk.snapshot.index:
            self.applied, self.total = disk.snapshot.index, int(disk.snapshot.state())
        while self.applied < core.commit:
            self.applied += 1
            _, kind, data = log.entry(self.applied)
            if kind == COMMAND:
                self.total += int(data)
        if self.applied >= disk.snapshot.index + 8:
            log.compact(self.applied, b"%d" % self.total)
            disk.save_snapshot(log.snapshot(), True)


def run(ms: int) -> None:
    for _ in range(ms // 10):
        for server in servers.values():
            server.core.tick(10)
            server.drive()
        while network:
            m = network.pop(0)
            servers[m.dst].core.step(m)
            servers[m.dst].drive()


def show(node: int) -> None:
    """Print that node's state now, and after five seconds."""
    server = servers[node]
    before = server.core.role_name()
    run(5000)
    print("node", node, "was a", before, "and is a", server.core.role_name(), "with", server.total)


network: list = []
servers = {i: Server(i, [1, 2, 3], Disk()) for i in (1, 2, 3)}
while not (leaders := [server.core for server in servers.values() if server.core.leading]):
    run(10)
leader = leaders[0]
for number in range(1, 21):
    leader.propose(COMMAND, b"%d" % number)
    run(20)

servers[4] = Server(4, [], Disk())  # a new node has no founders
leader.change(leader.members.with_member(record(4, STANDBY)))
show(4)

servers[4] = Server(4, [], Disk(doubt=MAX_NUMBER))  # its disk was replaced
show(4)

servers[4] = Server(4, [], servers[4].disk)  # an ordinary restart
show(4)

"""Three Raft cores in one process, with lists for logs and a queue for a network."""

import random

from raft.consensus.core import Core
from raft.consensus.memory_log import MemoryLog
from raft.consensus.rpc import COMMAND
from raft.members import founders

IDS = (1, 2, 3)
logs: dict = {i: [] for i in IDS}  # of entries: (term, kind, data)
cores = {i: Core(i, founders(IDS), MemoryLog(logs[i]), 0, 0, random.randint) for i in IDS}
network: list = []


def drive(core: Core) -> None:
    """Do what the core asks for."""
    while ready := core.ready():
        # A real driver makes ready.term, ready.vote, ready.doubt and ready.entries durable here.
        network.extend(ready.early + ready.after)
        core.advance()


def run(ms: int) -> None:
    for _ in range(ms // 10):
        for core in cores.values():
            core.tick(10)
            drive(core)
        while network:
            m = network.pop(0)
            if m.dst in cores:
                cores[m.dst].step(m)
                drive(cores[m.dst])


for command in (b"open the valve", b"close the valve"):
    while not (leaders := [core for core in cores.values() if core.leading]):
        run(10)
    leaders[0].propose(COMMAND, command)
    run(100)
    for i, core in cores.items():
        committed = [data for _, kind, data in logs[i][: core.commit] if kind == COMMAND]
        print("node", i, core.role_name(), "in term", core.term, "has committed", committed)
    del cores[leaders[0].node]  # the leader crashes

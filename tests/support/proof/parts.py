"""What there is to show, and by which command."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Part:
    """A module that uses all cores, and takes --json FILE.

    options: those that show the claim. short: those that only show that the part works.
    """

    name: str
    claim: str
    module: str
    options: str
    short: str

    def command(self, is_short: bool) -> str:
        return f"{self.module} {self.short if is_short else self.options}".strip()


PARTS = (
    Part(
        "lab",
        "all scenarios of MIT 6.5840's lab 3, alike under all interpreters",
        "tests.cluster.mit_lab",
        options="",
        short="--seeds 1",
    ),
    Part(
        "model",
        "no state that three nodes can reach breaks a property",
        "tests.cluster.model",
        options="",
        short="--terms 1 --elections 1 --commands 1 --letters 1",
    ),
    Part(
        "founding",
        "silence founds no cluster, and an intact majority elects a leader",
        "tests.cluster.founding",
        options="",
        short="--quick",
    ),
    Part(
        "mutants",
        "each mistake that is planted in the core is found",
        "tests.cluster.mutants",
        options="--all --seconds 200",
        short="--seconds 1",
    ),
    Part(
        "specification",
        "what nodes do, simulated or real, are steps of Ongaro's TLA+ specification",
        "tests.cluster.specification",
        options="",
        short="--seeds 1-2 --real 5",
    ),
    Part(
        "simulator",
        "ten million steps under faults break nothing, and all heals",
        "tests.cluster.endless",
        options="--steps 10000000 --seed 1",
        short="--steps 10000 --seed 1",
    ),
    Part(
        "product",
        "apps, clients, capacity, expiry and restores keep their promises together",
        "tests.product",
        options="--seeds 1-500",
        short="--seeds 1-2",
    ),
    Part(
        "pump",
        "no two boards drive a guarded output at once",
        "tests.product",
        options="--pump --seeds 1-200",
        short="--pump --seeds 1-2",
    ),
    Part(
        "search",
        "random seeds find each fault that is planted in the product",
        "tests.product.search",
        options="",
        short="vote-without-entries-is-not-written",
    ),
    Part(
        "coverage",
        "the simulator takes nine in ten branches of the core",
        "tests.cluster.coverage",
        options="",
        short="--seeds 4 --percent 70",
    ),
    Part(
        "histories",
        "what clients see of killed, paused and parted processes is linearizable",
        "tests.processes.histories",
        options="--minutes 2 --seed 1",
        short="--minutes 0.2 --seed 1",
    ),
    Part(
        "leases",
        "so it is when leaders answer reads by their lease",
        "tests.processes.histories",
        options="--lease --minutes 1 --seed 2",
        short="--lease --minutes 0.2 --seed 2",
    ),
    Part(
        "boards",
        "deployed boards have the memory for crowds of clients, and lose nothing",
        "tests.boards.hour",
        options="--minutes 20 --seed 1",
        short="--minutes 1 --seed 1 --nodes 3",
    ),
    Part(
        "elections",
        "a leader is replaced as fast as in the paper",
        "tests.benchmarks.elections",
        options="--trials 1000",
        short="--trials 30",
    ),
    Part(
        "memory",
        "every shipped app lives for hours in a heap that can't grow, with a full store",
        "tests.boards.hours",
        options="",
        short="shared_settings --seeds 1 --minutes 1 --nodes 3",
    ),
    Part(
        "ageing",
        "nothing on a board grows with what it repeats",
        "tests.boards.ageing",
        options="",
        short="--cycles 9 --link wifi",
    ),
)

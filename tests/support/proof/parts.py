"""What there is to show, and by which command."""

from dataclasses import dataclass


@dataclass(frozen=True)
class Part:
    """command: a module and its options. It uses all cores, and takes --json FILE."""

    name: str
    claim: str
    command: str


PARTS = (
    Part(
        "lab",
        "all scenarios of MIT 6.5840's lab 3, alike under all interpreters",
        "tests.cluster.mit_lab",
    ),
    Part("model", "no state that three nodes can reach breaks a property", "tests.cluster.model"),
    Part("mutants", "the ten classic mistakes are found", "tests.cluster.mutants --seconds 200"),
    Part(
        "specification",
        "what nodes do, simulated or real, are steps of Ongaro's TLA+ specification",
        "tests.cluster.specification",
    ),
    Part(
        "simulator",
        "ten million steps under faults break nothing, and all heals",
        "tests.cluster.endless --steps 10000000 --seed 1",
    ),
    Part(
        "product",
        "apps, clients, capacity, expiry and restores keep their promises together",
        "tests.product --seeds 1-500",
    ),
    Part(
        "pump", "no two boards drive a guarded output at once", "tests.product --pump --seeds 1-200"
    ),
    Part("coverage", "each branch of the core is taken, or explained", "tests.cluster.coverage"),
    Part(
        "histories",
        "what clients see of killed, paused and parted processes is linearizable",
        "tests.processes.histories --minutes 2 --seed 1",
    ),
    Part(
        "leases",
        "so it is when leaders answer reads by their lease",
        "tests.processes.histories --lease --minutes 1 --seed 2",
    ),
    Part(
        "boards",
        "deployed boards have the memory for crowds of clients, and lose nothing",
        "tests.boards.hour --minutes 20 --seed 1",
    ),
    Part(
        "elections",
        "a leader is replaced as fast as in the paper",
        "tests.benchmarks.elections --trials 1000",
    ),
    Part(
        "memory",
        "every shipped app lives for hours in a heap that can't grow, with a full store",
        "tests.boards.hours",
    ),
    Part("ageing", "nothing on a board grows with what it repeats", "tests.boards.ageing"),
)

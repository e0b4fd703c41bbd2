"""A log that goes round a small flash again and again, while nodes lose their power; portable.

As ever, `cluster/invariants.py` looks at every step: a state that was restored from a snapshot is
held against the one that all committed entries lead to.
"""

from tests.cluster.calm import calm, until
from tests.cluster.simulator import Plan, World

PORTABLE = True
SLOW = True
ONLY = "micropython-oldest"
TIMEOUT_S = 1800  # it takes a minute or two

WRITES = 6000
CRASHES = 12


def with_many_clients(plan: Plan) -> None:
    calm(plan)
    plan.clients = 16
    plan.reads = 0
    plan.sectors = 22
    plan.value_bytes = 300
    plan.delay_us = (200, 900)


def test_thousands_of_writes_are_compacted_while_each_node_crashes_and_nothing_is_lost() -> None:
    # given clients that write as fast as they are answered
    world = World(1, adapt=with_many_clients)
    happened = world.watch.happened

    # when the leader and any other node are robbed of their power in turn
    for i in range(1, CRASHES + 1):
        until(world, lambda i=i: happened.get("writes", 0) >= WRITES * i // CRASHES)
        leaders = world.leaders()
        world._crash(leaders[0] if leaders and i % 2 else world.boards[i // 2 % 3])

    # then all have the same, and each log is short
    world.heal()
    print("%d steps: %s" % (world.steps, happened))
    for board in world.boards:
        assert board.node and board.node.store.snapshot.index > WRITES * 9 // 10

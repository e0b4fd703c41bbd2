"""The situations that the simulation must reach, like the probes of FoundationDB.

A check proves nothing about a situation that never occurs. A run of SEEDS seeds or more fails if
one of these was never counted.
"""

from tests.product.harness.plan import SICKNESSES

SEEDS = 100
SITUATIONS = (
    # The ring
    "old clusters", "sectors reused", "writes torn", "snapshots written", "snapshots received",
    "snapshots restored", "snapshots broken off", "transfers of snapshots cut",
    "outages during a snapshot", "rings reclaimed", "bits repaired", "damage reported",
    "nodes trusted again", "last indexes reached", "debts of slices carried over",
    # The state
    "long values swapped", "keys expired", "sessions expired", "sessions evicted", "stores filled",
    "commands logged twice", "commands of an app's machine", "nodes overfull",
    "MAX_WAITING reached", "MAX_WATCHERS reached", "MAX_CHANNELS reached", "logs read",
    # Apps and clients
    "ticks wrapped under a lock", "locks lost", "relays closed", "failovers in a full store",
    "locks expired in a quiet cluster", "steps of leader-only tasks", "calls of sleepers",
    "keys expired in a quiet cluster",
    "own writes read", "changes watched", "watches told of missed changes",
    "runs done", "runs cut", "runs missed",
    # The administrator
    "members added", "members removed", "transfers", "updates rolled back", "trials finished",
    "outages during an update", "imports", "clusters wiped", "clusters recovered",
    "foundings interrupted", "old logs refused", "empty logs caught up", "old copies noticed",
    "non-voters paced by their replies",
    # Liveness
    "calm periods", "leaders stuck",
    *(f"a minority {sickness.replace('_', ' ')}" for sickness in SICKNESSES),
)  # fmt: skip


def missed(happened):
    return [situation for situation in SITUATIONS if not happened[situation]]

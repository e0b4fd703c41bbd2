"""What a cluster's statuses say together: who leads, who is a member, how full the store is."""

from dataclasses import dataclass

from host_tools.client.reports.status import AnyStatuses, Members, Status, parsed
from host_tools.raftlib import summaries

NEARLY_FULL = 0.8


def foreign_of(statuses: AnyStatuses) -> list[int]:
    """The nodes whose logs are of another founding than the cluster's."""
    standings = {node: summaries.standing(s.fields) for node, s in parsed(statuses).items()}
    return summaries.foreign_among(standings)


def rightful(statuses: AnyStatuses) -> dict[int, Status]:
    """The statuses that describe the cluster: a foreign node's terms and indexes don't compare."""
    foreign = foreign_of(statuses)
    return {node: status for node, status in parsed(statuses).items() if node not in foreign}


def all_trusted(statuses: AnyStatuses) -> bool:
    """Whether no node still waits for its vote, as a founder does that has started late."""
    return not any(status.recovery_index or status.is_empty for status in parsed(statuses).values())


def leader_of(statuses: AnyStatuses) -> int:
    """The node that leads in the newest term of those that answer; 0: none."""
    own = rightful(statuses)
    leaders = {s.term: node for node, s in own.items() if s.role == "leader"}
    newest = max((s.term for s in own.values()), default=0)
    return leaders.get(newest, 0)


def silent_leaders(statuses: AnyStatuses) -> set[int]:
    """The nodes that others follow, but that have sent no status."""
    return {status.leader for status in rightful(statuses).values()} - {0, *statuses}


def members_of(statuses: AnyStatuses) -> Members:
    """The newest configuration of those that nodes know."""
    known = [status.members for status in rightful(statuses).values() if status.members]
    return max(known, key=lambda members: members.index, default=Members())


@dataclass(frozen=True)
class Usage:
    """The store, in bytes (firmware/raft/state/kv.py).

    used: by all keys and values. outside: the part of that which boards leave in their flash. ram,
    flash: the cluster's room in either.
    """

    used: int
    outside: int
    ram: int
    flash: int

    def in_ram(self, flash: int) -> int:
        """What a member with that much room in flash holds in RAM."""
        return self.used - min(self.outside, flash)

    @property
    def is_nearly_full(self) -> bool:
        return self.used >= NEARLY_FULL * (self.ram + min(self.outside, self.flash))


def usage_of(statuses: AnyStatuses) -> Usage | None:
    """None if no node tells."""
    newest = fullest(statuses)
    if not (newest and newest.store):
        return None
    used, limit, outside, flash = newest.store
    return Usage(used, outside, limit - min(outside, flash), flash)


def fullest(statuses: AnyStatuses) -> Status | None:
    """The status with the newest state; of equals, the one with the lowest limit."""
    ranked = [((s.applied, -s.store.limit), s) for s in rightful(statuses).values() if s.store]
    return max(ranked, key=lambda pair: pair[0])[1] if ranked else None

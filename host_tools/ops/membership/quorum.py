"""What a cluster that may be running says of itself, for whoever is about to restart its nodes."""

import time
from collections.abc import Iterable
from dataclasses import dataclass, replace
from pathlib import Path

from host_tools.client import Client, ClusterError
from host_tools.client.reports.membership import Known, Membership
from host_tools.client.reports.overview import leader_of
from host_tools.client.reports.status import NO_STATUS, parsed
from host_tools.client.transport import busy
from host_tools.config.cluster import ClusterFileError
from host_tools.raftlib import LEARNER

ASK_S = 2.0
APPLY_S, LOOK_S = 30.0, 0.3
ALIVE_MS = 3000  # heard by the leader since then
CLOSE = 64  # entries that a node may lack and still confirm new ones at once


@dataclass(frozen=True)
class Voters:
    """standing: those that are known to run, of a total. late: those of them that lack much yet.

    is_led: a node leads, so a majority runs even if fewer are known to.
    """

    standing: set[int]
    total: int
    late: frozenset[int] = frozenset()
    is_led: bool = False

    @property
    def needed(self) -> int:
        return self.total // 2 + 1

    @property
    def can_lead(self) -> bool:
        """Whether they are a majority."""
        return self.is_led or len(self.standing) >= self.needed

    def can_spare(self, node: int) -> bool:
        """Whether its absence costs no majority that is there, or can't be helped: of two.

        Until one that is late has caught up, nothing would be committed by its answers.
        """
        others = len(self.standing - self.late - {node})
        return others >= self.needed or not self.can_lead or self.total <= 2


class Inferred(Membership):
    """Made of the nodes' statuses. A member counts as heard if it replies and names the leader.

    Its index is 0 if all nodes are busy. Then it lacks addresses, and non-voters that are down.
    """


def membership(client: Client) -> Membership:
    """As `client.members()`, but `Inferred` if the leader is busy. Raises NotCommitted."""
    try:
        told = client.members()
    except busy.TooBusy:
        if not busy.newest(client.short_statuses).short_voters:
            raise
        told = Membership(0, 0, {})
    if told.leader or not client.busy_nodes:
        return told
    statuses = parsed(client.statuses(told.nodes) if told.nodes else {})
    statuses |= parsed(client.short_statuses)
    leader = leader_of(busy.detailed(statuses))
    voting = statuses.get(leader, busy.newest(client.short_statuses)).short_voters
    if not voting or told.index and not leader:
        return told
    following = {node for node in statuses if leader and statuses[node].leader == leader}
    nodes = {}
    for node in sorted({*voting, *(told.nodes or following)}):
        status, known = statuses.get(node, NO_STATUS), told.nodes.get(node)
        known = known or Known(node, LEARNER, 0, "", 0, 0)
        role = "voter" if node in voting else LEARNER if known.role == "voter" else known.role
        is_heard = node in following and not status.is_removed and not status.recovery_index
        heard_ms = 0 if is_heard else ALIVE_MS + 1
        match = status.commit if is_heard else 0
        nodes[node] = replace(known, role=role, match=match, heard_ms=heard_ms if leader else None)
    return Inferred(told.index, leader, nodes)


def members(path: Path) -> Membership | None:
    """The members of that file's cluster; None if nobody answers, or there is no cluster yet."""
    try:
        with Client(path, ASK_S) as client:
            told = membership(client)
    except (ClusterError, ClusterFileError, OSError):
        return None
    return told if told.index or isinstance(told, Inferred) else None


def voters(told: Membership) -> Voters:
    """Those of members that their leader has told, and which of them it hears."""
    standing = {
        node
        for node in told.voters
        if node == told.leader or (told.nodes[node].heard_ms or 0) <= ALIVE_MS
    }
    late = {node for node in standing if (told.behind(node) or 0) > CLOSE}
    return Voters(standing, len(told.voters), frozenset(late), isinstance(told, Inferred))


def applying(path: Path, nodes: Iterable[int], or_damaged: bool = False) -> set[int]:
    """Those that have yet to go through their logs after a start.

    Who leads before that is done answers nobody: with a long log it takes a board many seconds.
    or_damaged: also those that can't vote until they trust their flash again.
    """
    try:
        with Client(path, ASK_S) as client:
            told = parsed(client.statuses(nodes)) | busy.detailed(client.short_statuses)
    except (ClusterError, ClusterFileError, OSError):
        return set()
    # An overfull node applies nothing, however long one waits.
    able = {node: status for node, status in told.items() if not status.is_overfull}
    late = {node for node, status in able.items() if status.commit - status.applied > CLOSE}
    return late | {node for node, status in told.items() if or_damaged and status.recovery_index}


def await_caught_up(path: Path, node: int) -> None:
    """Until the node has applied its log, for APPLY_S at most."""
    end = time.monotonic() + APPLY_S
    while applying(path, [node]) and time.monotonic() < end:
        time.sleep(LOOK_S)


def hand_over(path: Path, successor: int = 0) -> bool:
    """Let that node lead, or any other; whether it does."""
    try:
        with Client(path, ASK_S) as client:
            client.transfer(successor)
    except (ClusterError, ClusterFileError, OSError):
        return False
    return True

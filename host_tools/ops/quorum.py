"""What a cluster that may be running says of itself, for whoever is about to restart its nodes."""

import time
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path

from host_tools.client import Client, ClusterError
from host_tools.client.membership import Membership
from host_tools.config.cluster import ClusterFileError

ASK_S = 2.0
APPLY_S, LOOK_S = 30.0, 0.3
ALIVE_MS = 3000  # heard by the leader since then
CLOSE = 64  # entries that a node may lack and still confirm new ones at once


@dataclass(frozen=True)
class Voters:
    """standing: those that are known to run, of a total. late: those of them that lack much yet."""

    standing: set[int]
    total: int
    late: frozenset[int] = frozenset()

    @property
    def needed(self) -> int:
        return self.total // 2 + 1

    @property
    def can_lead(self) -> bool:
        """Whether they are a majority."""
        return len(self.standing) >= self.needed

    def can_spare(self, node: int) -> bool:
        """Whether its absence costs no majority that is there, or can't be helped: of two.

        Until one that is late has caught up, nothing would be committed by its answers.
        """
        others = len(self.standing - self.late - {node})
        return others >= self.needed or not self.can_lead or self.total <= 2


def members(path: Path) -> Membership | None:
    """The members of that file's cluster; None if nobody answers, or there is no cluster yet."""
    try:
        with Client(path, ASK_S) as client:
            told = client.members()
    except (ClusterError, ClusterFileError, OSError):
        return None
    return told if told.index else None


def voters(told: Membership) -> Voters:
    """Those of members that their leader has told, and which of them it hears."""
    standing = {
        node
        for node in told.voters
        if node == told.leader or (told.nodes[node].heard_ms or 0) <= ALIVE_MS
    }
    late = {node for node in standing if (told.behind(node) or 0) > CLOSE}
    return Voters(standing, len(told.voters), frozenset(late))


def applying(path: Path, nodes: Iterable[int]) -> set[int]:
    """Those that have yet to go through their logs after a start.

    Who leads before that is done answers nobody: with a long log it takes a board many seconds.
    """
    try:
        with Client(path, ASK_S) as client:
            told = client.statuses(nodes)
    except (ClusterError, ClusterFileError, OSError):
        return set()
    # An overfull node applies nothing, however long one waits.
    able = {node: facts for node, facts in told.items() if not facts.get("overfull")}
    return {node for node, facts in able.items() if facts["commit"] - facts["applied"] > CLOSE}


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

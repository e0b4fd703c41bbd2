"""What there is to say of one mistake."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any
from unittest.mock import patch

from raft.consensus.doubt import Recovery
from raft.consensus.leader import Leading
from raft.consensus.membership import Membership, Reconfiguration
from raft.consensus.raft import Raft
from raft.consensus.reads import Leases, ReadQueue, ReadRequests
from raft.consensus.snapshots import Snapshots
from raft.consensus.transfer import Transfer
from raft.node import wiring
from tests.cluster.simulator import World

STEPS = 3000  # of one seed
NODES_PARTS = Membership, ReadRequests, Recovery, Snapshots
LEADERS_PARTS = Leases, ReadQueue, Reconfiguration, Transfer


def with_part(owner: type, part: type) -> type:
    """A subclass of the owner that has this part in place of the one that it is derived from."""

    def __init__(self, *arguments, **keywords):
        with patch(f"{owner.__module__}.{part.__base__.__name__}", part):
            owner.__init__(self, *arguments, **keywords)

    return type(part.__name__, (owner,), {"__init__": __init__})


@dataclass(frozen=True)
class Mutant:
    """A mistake, and the simulated worlds in which it shows.

    made: derived from the part of a node that it stands in for. is_of_ten: it breaks a safety
    property of the paper, and is one of the ten that must be found. kind, adapt, steps: as
    `simulator.run` takes them.
    """

    made: type
    is_of_ten: bool = False
    kind: type[World] = World
    adapt: Callable[[Any], None] | None = None
    steps: int = STEPS

    @property
    def name(self) -> str:
        return self.made.__name__

    @property
    def breaks(self) -> str:
        """What is wrong, in one line: the first of its class's text."""
        assert self.made.__doc__, self.name
        return self.made.__doc__.splitlines()[0]

    @property
    def core(self) -> type[Raft] | None:
        """The core that makes the mistake; None if another part of the node does."""
        made = self.made
        if issubclass(made, LEADERS_PARTS):
            made = with_part(Leading, made)
        if issubclass(made, Leading):
            return type(self.name, (Raft,), {"leading_class": made})
        if issubclass(made, NODES_PARTS):
            return with_part(Raft, made)
        return made if issubclass(made, Raft) else None

    @property
    def parts(self) -> dict[str, type]:
        """What of a node is to be exchanged, by its name in `raft.node.wiring`."""
        if self.core:
            return {"Raft": self.core}
        real = [
            base.__name__ for base in self.made.__mro__ if vars(wiring).get(base.__name__) is base
        ]
        return {real[0]: self.made}

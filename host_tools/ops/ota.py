"""Finds running boards in the network, and gives them orders (firmware/board/ota/update.py)."""

# mypy: allow-untyped-calls

import struct
from collections.abc import Iterable
from dataclasses import dataclass, replace

from host_tools.client import operations
from host_tools.client.reports.status import Status, parsed
from host_tools.client.transport.connection import Asking
from host_tools.client.transport.pending import Each, Question, Steps, text
from host_tools.config.cluster import AUTO, Cluster
from host_tools.ops.membership import quorum
from host_tools.ops.ota_window import Window
from host_tools.raftlib import CLIENT, LEARNER, OUT, admin, draw, messages
from host_tools.raftlib import board_requests as wire

ANSWER_S = 10.0  # for a board that erases flash, on a bad network
BEGIN_S = 60.0  # for a board to restart without its app
SLOW_STATUS_S = 1.0  # A board that is starting takes about so long for one.


class UpdateError(Exception):
    """A board can't be updated over the network; one line that says what to do."""


class BrokenOff(UpdateError):
    """A board is silent, has restarted or is out of memory. The last order may have been done."""


class Updater(Asking):
    """Gives one node after the other orders. timeout: for each answer (s)."""

    def __init__(self, described: Cluster, timeout: float = ANSWER_S) -> None:
        # Among what is sent are the cluster's keys and the password of its network.
        super().__init__(replace(described, secrecy=True), timeout)
        self._number = draw(0, messages.MAX_NUMBER // 2)

    def statuses(self, nodes: Iterable[int]) -> dict[int, Status]:
        return parsed(self._run(operations.statuses(self._asks, nodes)))

    def expect_start(self, node: int) -> None:
        """Repeat a request for its status slowly: each waiting copy takes 1.8 KB from its radio."""
        self._asks.status_trips[node].wait_s = SLOW_STATUS_S

    def has_found(self, node: int) -> bool:
        """Whether it has replied to a broadcast."""
        return self._asks.cluster.nodes[node].host == AUTO and self._asks.knows_where([node])

    def pause(self, seconds: float) -> None:
        self._run(_pause(self._asks.now() + seconds))

    def now(self) -> float:
        return self._asks.now()

    def order(self, node: int, what: int, data: bytes = b"") -> bytes:
        """What the board answers. Raises UpdateError."""
        deadline = self.now() + BEGIN_S if what == wire.BEGIN else 0.0
        return self._checked(node, self._run(_ask(node, self._numbered(what, data), deadline)))

    def orders(self, node: int, orders: Iterable[tuple[int, bytes]]) -> bytes:
        """Give (what, data) in turn, several at a time; the last one's answer. See `order`."""
        window = Window(node, [self._numbered(*order) for order in orders], self.timeout)
        return self._checked(node, self._run(_await(window)))

    def ask(self, node: int, what: int, data: bytes) -> tuple[int, bytes] | None:
        """Give an order that needs no turn; (status, answer), or None if the board is silent."""
        return self._run(_ask(node, self._numbered(what, data), 0.0))

    def _numbered(self, what: int, data: bytes) -> bytes:
        self._number += 1
        return struct.pack("<BIB", admin.UPDATE, self._number, what) + data

    def _checked(self, node: int, reply: tuple[int, bytes] | None) -> bytes:
        if reply is None:
            raise BrokenOff(
                f"node {node} doesn't answer any more, and goes on with what it has: deploy again "
                "when it does"
            )
        status, answer = reply
        if status == messages.OK and answer[:1] == wire.DONE:
            return bytes(answer[1:])
        if answer == wire.OUT_OF_TURN:
            raise BrokenOff(
                f"node {node} has restarted meanwhile, or somebody else deploys to it; it goes on "
                "with what it has: deploy again"
            )
        why = text(answer[1:] if status == messages.OK else answer) or "its firmware is too old"
        raise (BrokenOff if why.startswith("MemoryError") else UpdateError)(
            f"node {node} can't be updated over the network: {why}; it goes on with what it has"
        )


def _ask(node: int, order: bytes, deadline: float) -> Steps[tuple[int, bytes] | None]:
    reply = yield Each({node}, messages.ADMIN, order, deadline)
    return reply and (reply[1], reply[3])


def _await(window: Window) -> Steps[tuple[int, bytes] | None]:
    reply: tuple[int, bytes] | None = yield window
    return reply


def _pause(until: float) -> Steps[None]:
    yield Question(deadline=until)


@dataclass(frozen=True)
class Reached:
    """A node that answers. status: as it has told. described: its cluster, with its place.

    places: the same, with those where it may be when it has started anew.
    is_foreign: its log is of another founding, which only the others' statuses show.
    is_busy: the status is a short one (client/transport/busy.py).
    """

    status: Status
    described: Cluster
    places: tuple[Cluster, ...]
    is_foreign: bool = False
    is_busy: bool = False

    @property
    def deployed(self) -> str:
        """The mark of what was deployed; empty where that can't be updated over the network."""
        return self.status.mark

    @property
    def has_vote(self) -> bool:
        return self.status.role not in (LEARNER, OUT, CLIENT) and not self.is_foreign

    @property
    def micropython(self) -> str:
        return self.status.interpreter_version


def reach(described: Cluster, nodes: Iterable[int]) -> dict[int, Reached]:
    """Those of the nodes that answer: where cluster.toml says, or where the cluster knows them."""
    missing = set(nodes)
    found: dict[int, Reached] = {}
    # If others answer, a node may only be busy: it is asked once more.
    for turn, place in enumerate((described, _moved(described), described)):
        if missing and place and (turn < 2 or found):
            try:
                with Updater(place, quorum.ASK_S) as asks:
                    told = asks.statuses(missing)
            except OSError:  # no host can be found
                continue
            places = (place,) if place == described else (described, place)
            found |= {node: Reached(status, place, places) for node, status in told.items()}
            missing -= set(told)
    return found


def _moved(described: Cluster) -> Cluster | None:
    """The same with the places that the members themselves know, if these are others."""
    told = quorum.members(described.path)
    places = {
        node: replace(described.nodes[node], host=known.host, client_port=known.client_port)
        for node, known in (told.nodes if told else {}).items()
        if node in described.nodes
    }
    nodes = described.nodes | places
    return None if nodes == described.nodes else replace(described, nodes=nodes)

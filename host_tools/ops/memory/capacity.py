"""Whether a node has room for the cluster's keys and values, before it is added or deployed to.

The nodes keep to the smallest member's room by themselves (firmware/raft/node/capacity/table.py).
"""

# mypy: allow-untyped-calls

from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any

from host_tools.client import operations
from host_tools.client.reports.membership import Membership
from host_tools.client.reports.overview import Usage, usage_of
from host_tools.client.reports.status import NO_STATUS, Status, Statuses, parsed
from host_tools.client.transport import busy
from host_tools.client.transport.connection import Asking
from host_tools.client.transport.pending import ClusterError, Each, Question, Steps
from host_tools.config.boards import NODE_STATE_KB, Board
from host_tools.config.cluster import Cluster, Member
from host_tools.config.tomlfile import FileError
from host_tools.ops import board_setup
from host_tools.ops.memory import board_plan
from host_tools.raftlib import admin, capacity, draw, kv, messages
from host_tools.text import size
from host_tools.toolchain.errors import BuildError
from host_tools.toolchain.memory.plan import FLASH_KB, USUAL_ROOM_KB

LEAST_BYTES = 1024
ASK_S = 2.0
LOOK_S = 0.2
COMPACT_S = 20.0
COMPACT_BYTES_PER_S = 2048  # an idle node writes one slice of a snapshot per heartbeat


class TooSmall(Exception):
    """A node has too little room; one line that says what to do."""


@dataclass(frozen=True)
class Room:
    """For keys and values. is_small: the node has a small heap. flash: for long values besides."""

    bytes: int
    is_small: bool
    flash: int = 0


class Rooms(Asking):
    """Asks nodes how much they hold, and prepares them for a change of that."""

    def statuses(self, nodes: Iterable[int] | None = None) -> dict[int, Status]:
        return parsed(self._run(operations.statuses(self._asks, nodes)))

    def reserve(self, node: int, room: Room) -> None:
        """Announce a node's room on its behalf. Raises ClusterError."""
        flags = capacity.SMALL * room.is_small | room.flash >> capacity.FLASH_SHIFT
        data = capacity.announcement(draw(0, 65535), flags, node, room.bytes)
        self._run(operations.change(self._asks, admin.RESERVE, record=data))

    def compact(self, node: int) -> None:
        """Let the node write a snapshot, and wait for that, unless it can't."""
        self._run(self._compact(node))

    def _compact(self, node: int) -> Steps[None]:
        asks = self._asks
        end = asks.now() + COMPACT_S
        status = parsed((yield from operations.statuses(asks, [node]))).get(node)
        if status and status.store:
            end += status.store.used / COMPACT_BYTES_PER_S
        reply = yield Each({node}, messages.ADMIN, bytes((admin.COMPACT,)))
        wanted = status.applied if status and reply and reply[1] == messages.OK else 0
        while status and status.flash.snapshot_index < wanted and asks.now() < end:
            yield Question(deadline=asks.now() + LOOK_S)
            status = parsed((yield from operations.statuses(asks, [node]))).get(node)


def planned(described: Cluster, member: Member, kind: Board | None = None) -> Room:
    """What a deployment would give the node now. kind: if it was measured. Raises FileError."""
    if not member.mac:
        return Room(described.state_kb * 1024, False)
    kind = kind or board_plan.assumed_kind(described, member)
    if kind.has_psram:
        return Room(kind.state_kb * 1024, False)
    board = board_setup.node_config(described, member, kind)
    room_kb = described.room_kb or USUAL_ROOM_KB
    with suppress(BuildError):  # `deploy` will say what is wrong with the app
        built = board_plan.build(described, member, board)
        room_kb = board_plan.of(described, member, built).room_kb
    return Room(room_kb * 1024, True, 0 if described.room_kb else FLASH_KB * 1024)


def configured(config: Mapping[str, Any]) -> Room:
    """What a board gets with that configuration."""
    room_kb = config.get("room_kb") or config.get("state_kb", NODE_STATE_KB)
    return Room(room_kb * 1024, "room_kb" in config, config.get("flash_kb", 0) * 1024)


def admit(described: Cluster, member: Member, told: Membership, timeout: float) -> None:
    """Make the cluster keep to the room of a node that is about to be added, and may not run yet.

    Raises TooSmall, ClusterError, FileError.
    """
    with Rooms(described, min(timeout, ASK_S)) as asks:
        asked = [told.leader] if told.leader else told.nodes
        usage = _current_usage(asks.statuses(asked), parsed(asks.short_statuses))
        if usage is None and asks.busy_nodes:
            usage = _current_usage(asks.statuses(told.nodes), parsed(asks.short_statuses))
        if usage is None and asks.busy_nodes:
            room = planned(described, member)
            _require_fit(parsed(asks.short_statuses), room, f"node {member.id}")
            return _reserve(asks, member.id, room, timeout)
        if usage is None:
            return  # the leader has no key-value store
        used, limit = usage.used, usage.ram
        # If it runs it knows best; that isn't worth waiting for where any node has room.
        own = asks.statuses([member.id]).get(member.id) if used > LEAST_BYTES else None
        room = planned(described, member)
        room = replace(room, bytes=own.capacity_or(room.bytes)) if own else room
        used = usage.in_ram(room.flash)
        # A full store may be a little beyond its limit, which every node holds.
        if used > room.bytes + (capacity.SLACK_BYTES if room.bytes >= limit else 0):
            more = "use a board with PSRAM" if member.mac else "raise its `state_kb`"
            raise TooSmall(
                f"node {member.id} has room for {size(room.bytes)} of keys and values, and "
                f"the cluster holds {size(used)}: delete some (`raftctl keys`), or {more}"
            )
        if room.bytes < limit + usage.flash or room.is_small:
            _reserve(asks, member.id, room, timeout)


def _current_usage(told: Statuses, short: Statuses) -> Usage | None:
    """By whole statuses, unless a busy node has a newer state, as beside a wiped node."""
    applied = busy.newest(short).applied
    return usage_of({n: s for n, s in told.items() if s.applied >= applied})


def _reserve(asks: Rooms, node: int, room: Room, timeout: float) -> None:
    asks.timeout = timeout
    with suppress(ClusterError):  # the node announces it itself, as soon as it runs
        asks.reserve(node, room)


def _require_fit(short: Statuses, room: Room, subject: str, remedy: str = "") -> None:
    """Raises TooSmall."""
    if not (newest := busy.newest(short)):
        unknown = f"it is unknown whether {subject} has room for the keys and values"
        raise TooSmall(busy.explained(short, unknown) + remedy)
    used = newest.short_ram_bytes(room.flash)
    if used > room.bytes + kv.JOB_BYTES:
        raise TooSmall(
            f"{subject} would have room for {size(room.bytes)} of keys and values, and the busy "
            f"nodes hold {size(used)}: delete some (`raftctl keys`){remedy}"
        )


def replies(described: Cluster, nodes: Iterable[int]) -> tuple[Statuses, Statuses]:
    """The statuses of the nodes that reply soon, and the short ones of those that are busy."""
    try:
        with Rooms(described, ASK_S) as asks:
            return asks.statuses(nodes), parsed(asks.short_statuses)
    except (ClusterError, FileError, OSError):
        return {}, {}


def shrinks(told: Statuses, short: Statuses, node: int, room: Room) -> bool:
    """Whether a deployment with that room may leave the member less than it has.

    Raises TooSmall if that is less than the cluster holds, too.
    """
    usage = _current_usage(told, short)
    if usage is None and short:
        _require_fit(short, room, "it", ", or go on with --force")
        return True
    if usage is None:
        return False
    keeps_ram = room.bytes >= told.get(node, NO_STATUS).capacity_or(usage.ram)
    if keeps_ram and room.bytes + room.flash >= usage.ram + usage.flash:
        return False
    # A full store may be a little beyond its limit, which any node with that room holds.
    excess = max(0, usage.in_ram(usage.flash) - usage.ram) if room.bytes >= usage.ram else 0
    if room.bytes + min(excess, kv.SLACK_BYTES) < (used := usage.in_ram(room.flash)):
        raise TooSmall(
            f"it would have room for {size(room.bytes)} of keys and values, and the cluster holds "
            f"{size(used)}: delete some (`raftctl keys`), let the app import less, or go "
            "on with --force"
        )
    return True


def compact(described: Cluster, node: int) -> None:
    """Let a node that runs write a snapshot, if it can.

    A start goes through the log from the last snapshot on, and so through states that may be larger
    than today's.
    """
    with suppress(ClusterError, OSError), Rooms(described, ASK_S) as asks:
        asks.compact(node)

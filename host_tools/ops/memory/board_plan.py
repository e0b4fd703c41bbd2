"""One board's memory plan within its cluster. `add`, `up`, `deploy` and `--check` all use it.

A node keeps its capacity while its app, its board and `room_kb` stay the same, so that a better
estimate shrinks no store. Only the heap that its jobs need goes first. A file beside cluster.toml
records that capacity for each node.
"""

import json
import math
from collections.abc import Collection
from contextlib import suppress
from dataclasses import asdict, dataclass, replace
from pathlib import Path

from host_tools.client.reports.status import Status
from host_tools.config.boards import Board
from host_tools.config.cluster import Cluster, Member
from host_tools.device import heaps
from host_tools.files import make_folder, write_whole
from host_tools.ops import board_setup
from host_tools.raftlib import kv, limits
from host_tools.toolchain import building, symbols
from host_tools.toolchain.analysis.description import Description
from host_tools.toolchain.building import Built
from host_tools.toolchain.errors import BuildError
from host_tools.toolchain.memory import costs, records
from host_tools.toolchain.memory.plan import CLIENTS_ROW, FLASH_KB, PAGE_ROW, Plan, min_room_kb


@dataclass(frozen=True)
class Kept:
    """inputs: what that capacity was planned for; None if only the node has reported it.

    is_minimum: the node was too busy to report its capacity, and has stored that much.
    """

    room_kb: int
    inputs: str | None = None
    is_minimum: bool = False


def assumed_kind(described: Cluster, member: Member, is_flashing: bool = False) -> Board:
    """As the board was seen last; if it is new or about to be flashed, as `up` leaves it."""
    kind = heaps.kind_of(described, member)
    if is_flashing or not symbols.exist(described.folder, member.id):
        return replace(kind, is_released=board_setup.wants_release(described, member, kind))
    return kind


def declared(described: Cluster, member: Member) -> Description:
    """The member's app, which it has. Raises BuildError."""
    app = described.app_of(member)
    return building.declared(app, member.id, described.folder, described.recordings)


def build(described: Cluster, member: Member, board: Collection[str]) -> Built:
    """board: the keys of its board's configuration. Raises BuildError."""
    app = described.app_of(member)
    return building.build(app.get("name", ""), board, described.folder, app, described.recordings)


def of(described: Cluster, member: Member, built: Built) -> Plan:
    """built: for that member."""
    plan = fresh(described, member, built)
    if member.is_client:
        return plan
    # A node without a record, such as a replacement, gets what others of its kind have.
    peers = [node.id for node in described.nodes.values() if node.board == member.board]
    own = load(described.folder, member.id)
    for kept in [own] if own else filter(None, (load(described.folder, id) for id in peers)):
        if kept.inputs is None:
            running = costs.of_parts("heap", plan.counts)
            # No release gave more than the files alone leave. With less, the app must have grown.
            is_same = replace(built.memory, min_kb=kept.room_kb).reserve + running >= 0
        else:
            is_same = kept.inputs == inputs(built)
        if is_same:
            most_kb = plan.most_store // 1024 if plan.has_jobs else kept.room_kb
            plan = replace(plan, min_kb=max(plan.min_kb, min(kept.room_kb, most_kb)))
    return plan


def fresh(described: Cluster, member: Member, built: Built) -> Plan:
    """The plan without any earlier capacity."""
    plan = built.memory
    if member.is_client:  # It caches only the keys that its app uses.
        return replace(plan, min_kb=member.cache_kb) if plan.counts.get("dict") else plan
    if any(not client.sleeps for client in described.clients.values()):
        watches = costs.of_parts("heap", {"watches": 1})
        plan = replace(plan, modules={**plan.modules, CLIENTS_ROW: watches})
    return replace(plan, min_kb=max(plan.min_kb, min_room_kb(own_records(described))))


def own_records(described: Cluster) -> int:
    """What the records of all boards' apps take of the capacity. Each node stores them all."""
    boards = []
    for member in described.everyone.values():
        if described.app_of(member):
            with suppress(BuildError):  # That board's build reports it.
                boards.append(declared(described, member))
    size = records.of_cluster(boards)
    return size.ram + size.flash * bool(described.room_kb)


def inputs(built: Built) -> str:
    """All that the owner decides of a plan. A new release changes none of it."""
    plan = built.memory
    options = built.board.uses_espnow, built.board.has_romfs, PAGE_ROW in plan.modules
    return json.dumps([built.app_hash, plan.heap, plan.chosen_kb, *options])


def is_known(folder: Path, node: int) -> bool:
    """Whether the node's exact capacity is recorded."""
    kept = load(folder, node)
    return kept is not None and not kept.is_minimum


def note_status(described: Cluster, member: Member, status: Status) -> None:
    """Record what a whole or a short status shows of the node's capacity."""
    if status.has_capacity:
        note_reported(described, member, status.capacity >> 10)
    elif status.has_short_usage and not is_known(described.folder, member.id):
        in_ram = status.short_ram_bytes(FLASH_KB * 1024)
        in_ram = max(0, in_ram - kv.SETTINGS_BYTES)  # Settings may exceed the capacity.
        note_reported(described, member, math.ceil(in_ram / 1024), is_minimum=True)


def note_reported(
    described: Cluster, member: Member, room_kb: int, is_minimum: bool = False
) -> None:
    """Record a capacity that an earlier release, or another computer, has given that node."""
    kept = load(described.folder, member.id)
    is_small = member.mac and not heaps.kind_of(described, member).has_psram
    if room_kb and is_small and not (kept and kept.room_kb == room_kb and not kept.is_minimum):
        save(described.folder, member.id, Kept(room_kb, is_minimum=is_minimum))


def save(folder: Path, node: int, kept: Kept) -> None:
    with suppress(OSError):  # The node reports its capacity again.
        make_folder(_file(folder, node).parent)
        write_whole(_file(folder, node), json.dumps(asdict(kept)).encode())


def load(folder: Path, node: int) -> Kept | None:
    """None if there is no record, or a damaged one."""
    with suppress(OSError, ValueError, TypeError):
        kept = Kept(**json.loads(_file(folder, node).read_text(encoding="utf-8")))
        if isinstance(kept.room_kb, int) and 0 < kept.room_kb <= limits.STATE_KB:
            return kept
    return None


def _file(folder: Path, node: int) -> Path:
    return folder / symbols.FOLDER / f"capacity-{node}.json"

"""One board's memory plan within its cluster. `add`, `up`, `deploy` and `--check` all use it."""

import json
from collections.abc import Collection
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from host_tools.config.boards import Board
from host_tools.config.cluster import Cluster, Member
from host_tools.device import heaps
from host_tools.files import make_folder, write_whole
from host_tools.ops import board_setup
from host_tools.toolchain import building, symbols
from host_tools.toolchain.analysis.description import Description
from host_tools.toolchain.building import Built
from host_tools.toolchain.errors import BuildError
from host_tools.toolchain.memory import costs, records
from host_tools.toolchain.memory.plan import CLIENTS_ROW, MEMBERS_ROW, PAGE_ROW, Plan, min_room_kb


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
    plan = built.memory
    if member.is_client:  # It caches only the keys that its app uses.
        return replace(plan, min_kb=member.cache_kb) if plan.counts.get("dict") else plan
    if any(not client.sleeps for client in described.clients.values()):
        watches = costs.of_parts("heap", {"watches": 1})
        plan = replace(plan, modules={**plan.modules, CLIENTS_ROW: watches})
    if further := max(0, len(described.nodes) - costs.COUNTED_NODES):
        members = costs.of_parts("heap", {"member": further})
        plan = replace(plan, modules={**plan.modules, MEMBERS_ROW: members})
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


def save_inputs(folder: Path, node: int, built: Built) -> None:
    """Record what that node was deployed with."""
    with suppress(OSError):  # Its next deployment then counts as no edit.
        make_folder(_file(folder, node).parent)
        write_whole(_file(folder, node), json.dumps({"inputs": inputs(built)}).encode())


def has_other_inputs(folder: Path, node: int, built: Built) -> bool:
    """Whether the node is known to have been deployed with others."""
    with suppress(OSError, ValueError, TypeError, KeyError):
        saved = json.loads(_file(folder, node).read_text(encoding="utf-8"))["inputs"]
        return saved not in (None, inputs(built))
    return False


def _file(folder: Path, node: int) -> Path:
    return folder / symbols.FOLDER / f"capacity-{node}.json"

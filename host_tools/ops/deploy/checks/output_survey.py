"""Finds out which guarded outputs each board has, and which it would get."""

from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import replace

from host_tools.client import Client, ClusterError, locks
from host_tools.client.reports.status import NO_STATUS, Status
from host_tools.config import boards
from host_tools.config.cluster import Cluster, Member
from host_tools.config.tomlfile import FileError
from host_tools.device.detect import NOTHING, Asked
from host_tools.device.repl import Repl
from host_tools.ops import client_boards, ota
from host_tools.ops.backup import fencing
from host_tools.ops.deploy import plan
from host_tools.ops.deploy.checks.output_changes import Board
from host_tools.ops.membership import quorum
from host_tools.ops.memory import board_plan
from host_tools.toolchain import building, symbols
from host_tools.toolchain.analysis.description import Output
from host_tools.toolchain.errors import BuildError

# The record of firmware/board/levels.py
LEVELS = """
import esp32
record = bytearray(32)
try:
    esp32.NVS("raft").get_blob("outputs", record)
except OSError:
    pass
print(list(record[1 : 1 + record[0]]))
"""


def survey(described: Cluster, targets: Collection[int], asked: Mapping[str, Asked]) -> list[Board]:
    """All boards, or none if no pin is concerned. asked: those on USB, by MAC. None is stopped."""
    members = [member for member in described.everyone.values() if member.mac]
    planned = [_planned(described, member, member.id in targets) for member in members]
    folder = described.path.parent
    if not any(b.new or b.unguarded or symbols.outputs(folder, b.id) for b in planned):
        return []
    running = [one for one in members if one.mac not in asked or asked[one.mac].takes_part]
    statuses = _statuses(described, running)
    olds = [
        _running(described, one, asked.get(one.mac), statuses.get(one.id, NO_STATUS))
        for one in members
    ]
    surveyed = [replace(board, old=old) for board, old in zip(planned, olds, strict=True)]
    surveyed = [_with_stops(described, one, statuses.get(one.id, NO_STATUS)) for one in surveyed]
    if any(board.old is None and board.new for board in surveyed):
        holders = _holders(described)
        return [_with_abandoned(described, board, holders) for board in surveyed]
    return surveyed


def recorded(repl: Repl) -> list[Output]:
    """The pins and safe levels in a stopped board's NVS. Raises ReplError."""
    return decoded(repl.value(LEVELS))


def decoded(levels: list[int]) -> list[Output]:
    """The same from the entries of that record."""
    return [Output(entry & 127, None, entry >> 7) for entry in levels]


def reported(described: Cluster, member: Member, reached: ota.Reached) -> frozenset[Output] | None:
    """Those of the very deployment that the board names; None if they are unknown."""
    return _running(described, member, None, reached.status) if reached.deployed else None


def _planned(described: Cluster, member: Member, is_target: bool) -> Board:
    app, unguarded = described.app_of(member), frozenset[int]()
    with suppress(BuildError, FileError):  # the board's job reports it
        chip = boards.load(member.board, project=described.folder).chip if app else ""
        uses = building.pins_of(app, chip, described.folder) if app else ()
        unguarded = frozenset(use.pin for use in uses if not use.by.startswith("output"))
    return Board(member.id, None, plan.outputs(described, member), is_target, unguarded)


def _running(
    described: Cluster, member: Member, asked: Asked | None, status: Status
) -> frozenset[Output] | None:
    """By its status, or else by what was deployed from this folder; None if neither says.

    Without the board's mark the record may be stale, so the rollout checks again in its turn.
    """
    if asked and asked.node is None and (asked.micropython or asked.runs == NOTHING):
        return frozenset()
    mark = asked.deployed if asked else status.mark
    rows = status.outputs or symbols.outputs(described.path.parent, member.id, mark)
    return None if rows is None else frozenset(Output(*row[:3]) for row in rows)


def _with_stops(described: Cluster, board: Board, status: Status) -> Board:
    """Only a status that lists the board's outputs shows which of them lack the stop so far."""
    if not (board.new and status.outputs):
        return board
    app = board_plan.declared(described, described.everyone[board.id])
    pins = {
        pin if isinstance(pin := call.get("pin"), int) else None
        for call in app.node_calls("output")
        if call.get("max_on_s") and call.get("stop_on_overrun", True)
    }
    known = {*status.stopping_pins, None} if status.stopping_pins else set()
    return replace(board, new_stops=frozenset(pins - known))


def _statuses(described: Cluster, members: list[Member]) -> dict[int, Status]:
    nodes = [member.id for member in members if not member.is_client]
    reached = ota.reach(described, nodes) if nodes else {}
    statuses = {id: reached[id].status for id in reached}
    for member in members:
        if member.is_client and not member.sleeps:
            statuses[member.id] = client_boards.status(described, member.id) or NO_STATUS
    return statuses


def _holders(described: Cluster) -> dict[str, int | None]:
    """The board that holds each lock, as far as the cluster answers."""
    holders = {}
    with suppress(ClusterError, FileError, OSError), Client(described.path, quorum.ASK_S) as client:
        for key in locks.marked(client, b""):
            holders[key.decode(errors="replace")] = fencing.board(client.get(key))
    return holders


def _with_abandoned(described: Cluster, board: Board, holders: Mapping[str, int | None]) -> Board:
    if board.old is not None or all(holders.get(output.lock or "") for output in board.new):
        return board
    app = board_plan.declared(described, described.everyone[board.id])
    named = app.locks()
    held = {lock for lock, holder in holders.items() if holder == board.id}
    return replace(board, abandoned=frozenset(held - named))

"""Measures a board's heap, on which its plan depends."""

# mypy: allow-untyped-calls

from dataclasses import replace

from host_tools.client.reports.status import Status
from host_tools.config import boards
from host_tools.config.boards import NO_PSRAM, NODE_STATE_KB, OCTAL, PSRAM_BYTES
from host_tools.config.cluster import Cluster, Member, flash_kb_needed
from host_tools.config.partitions import RAFT
from host_tools.device import flashing, heaps, romfs
from host_tools.device.detect import Asked, Facts
from host_tools.device.heaps import Measured
from host_tools.device.repl import Repl
from host_tools.ops.deploy.outcome import DeployError
from host_tools.ops.memory.capacity import TooSmall, planned, replies, shrinks

# This finds the capacity of a node that the network doesn't reach.


def measure(repl: Repl, facts: Facts, described: Cluster, member: Member, force: bool) -> None:
    """Measure the heap of the member's board, which `heaps.kind_of` gives from then on.

    Raises DeployError if the board can't hold what its kind promises or the cluster has; ReplError,
    FileError.
    """
    kind, measured = boards.load(member.board, project=described.folder), heaps.measure(repl)
    measured = replace(measured, is_released=facts.is_released)
    if facts.rom >= romfs.BYTES and not measured.has_psram:
        measured = replace(measured, has_romfs=True)
    if kind.has_psram and not measured.has_psram and not force:
        raise DeployError(
            f"{repl.port} has no PSRAM that its MicroPython uses, and {kind.name} has: flash "
            f"{kind.micropython} (`raftctl firmware`, `raftctl up`), or correct `board` in "
            f"{described.path}"
        )
    if member.is_client:
        return _save(described, member, measured)
    log = next((part for part in facts.partitions if part.name == RAFT), None)
    if log and kind.state_kb > NODE_STATE_KB and log.size < flash_kb_needed(kind.state_kb) * 1024:
        raise DeployError(f"{repl.port} {flashing.other_log(log, kind)}")
    before = heaps.load(described, member)
    _save(described, member, measured)
    # PSRAM's measured size varies a little, and has no effect on the room.
    has_lost_romfs = before.has_romfs and not (measured.has_romfs or measured.has_psram)
    has_lost = has_lost_romfs or before.is_released and not measured.is_released
    if (measured.bytes < min(before.bytes, PSRAM_BYTES) or has_lost) and not force:
        others, short = replies(described, described.nodes.keys() - {member.id})
        try:
            shrinks(
                others,
                short,
                member.id,
                planned(described, member, heaps.kind_of(described, member)),
            )
        except TooSmall as e:
            raise DeployError(f"{repl.port} has less memory than before; {e}") from e


def note_memory(described: Cluster, member: Member, seen: Asked | Status) -> None:
    """Record the PSRAM and the released memory of a board, by cable or from its status.

    Raises DeployError, FileError.
    """
    if isinstance(seen, Asked):
        has_psram = bool(seen.micropython) and NO_PSRAM not in seen.psram
        variant = boards.SPIRAM_OCT if seen.psram == (OCTAL,) else ""
        is_released = bool(seen.is_released)
    else:
        has_psram, variant = (seen.heap_free or 0) >= PSRAM_BYTES, ""
        is_released = seen.has_released_bluetooth
    before = heaps.load(described, member)
    if member.mac and is_released != before.is_released:
        _save(described, member, replace(before, is_released=is_released))
    if member.mac and has_psram and not before.has_psram:
        chip = boards.load(member.board, project=described.folder).chip
        variant = boards.SPIRAM if chip == "esp32" else variant
        _save(described, member, Measured(PSRAM_BYTES, variant))


def _save(described: Cluster, member: Member, measured: Measured) -> None:
    try:
        heaps.save(described, member, measured)
    except OSError as e:
        raise DeployError(f"{e.filename} can't be written: {e.strerror}") from e

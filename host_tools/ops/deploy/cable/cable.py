"""Carries out a plan by cable: stops the board, writes its files, and waits until it is up."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from host_tools.config.cluster import Cluster
from host_tools.device import backup, detect, romfs
from host_tools.device.detect import Facts
from host_tools.device.flashing import Report
from host_tools.device.repl import Repl
from host_tools.device.romfs import ROM
from host_tools.ops.deploy.cable import boot_check
from host_tools.ops.deploy.cable.board_files import synchronise
from host_tools.ops.deploy.job import NotTried
from host_tools.ops.deploy.outcome import Deployed, DeployError, ProgramError, status_bytes
from host_tools.ops.deploy.plan import (
    CONFIG,
    built,
    check_format,
    check_imports,
    contents,
    files,
    record,
    too_large,
)
from host_tools.raftlib import CLIENT, excuses
from host_tools.toolchain import archive, symbols
from host_tools.toolchain.apps import libraries
from host_tools.toolchain.firmware.module_names import file_of

# Only a cable can update code in ROMFS, so these would waste its room.
FOR_UPDATES = [file_of(f"board.ota.{name}") for name in ("acceptance", "reuse", "trial", "update")]
OLDEST = (1, 22)  # MicroPython

# A watchdog that runs can't be stopped, and takes a longer time: it must not bite meanwhile.
# Ctrl-C may have come before the firmware has put out the safe levels (firmware/board/levels.py).
LOOSEN = """
import esp32, machine
record = bytearray(32)
try:
    esp32.NVS("raft").get_blob("outputs", record)
    for entry in record[1 : 1 + record[0]]:
        machine.Pin(entry & 127, machine.Pin.OUT, value=entry >> 7)
except (OSError, ValueError):
    pass
machine.WDT(timeout=3600000)
"""

WAS_CLIENT = f"""
import os
print({CONFIG!r} in os.listdir() and '"credential": {{' in open({CONFIG!r}).read())
"""


def deploy(
    port: str,
    config: Mapping[str, Any],
    mac: str,
    firmware_mark: str,
    report: Report,
    described: Cluster,
    is_led: bool = False,
    force: bool = False,
    refit: Callable[[Repl, Facts], Mapping[str, Any]] | None = None,
    excused: Sequence[str] = (excuses.SHORT_HEAP,),
) -> Deployed:
    """Make the board with that MAC the node of that configuration, and wait until it is up.

    firmware_mark: of the MicroPython image that was flashed; empty leaves it as it is known there.
    is_led: wait until it leads or follows,
    too. force: deploy an app that seems too large. refit: measures the stopped board, and gives the
    configuration for it. excused: see `regressions.excused`.
    Raises PortError, ReplError, DeployError.
    """
    report("stopping what runs", None)
    old_boot = ""
    with Repl(port, reset=detect.Resetter()) as repl:
        try:
            repl.run(LOOSEN)
            facts = detect.facts(repl)
            _check(repl.port, facts, mac, files(config, described))
            _check_use(repl, facts, CLIENT in config["board"])
            if repl.has_slow_boot and (old_boot := backup.set_boot_aside(repl)):
                repl.renew()
            config = refit(repl, facts) if refit else config
            if not force and (why := too_large(config, described, facts.rom > 0)):
                raise ProgramError(why)
            absent = libraries.absent(repl, built(config, described).missing)
            notes = backup.boot_warnings(old_boot) + check_imports(port, config, absent, described)
            mark, written, removed = _bring(repl, config, facts, firmware_mark, report, described)
        except (DeployError, NotTried):
            if old_boot:
                backup.put_boot_back(repl, old_boot)
            repl.restart()  # what has run may run on
            raise
        report("starting the node", None)
        known = built(config, described).symbols
        line = repl.restart()
        started = boot_check.until_up(repl.port, line, config, known, is_led, excused, report)
    heap = started.heap
    failure = started.failure or ("" if force or heap is None else heap.failure)
    if heap and excuses.SHORT_HEAP not in excused and heap.free < status_bytes(config):
        failure = failure or f"it leaves {heap.free:,} bytes of heap, too little for a status"
    if not failure:
        symbols.note_run(described.folder, config["id"])
    notes += started.notes
    return Deployed(written, removed, started.has_vote, started.address, failure, heap, notes, mark)


def _bring(
    repl: Repl,
    config: Mapping[str, Any],
    facts: Facts,
    firmware_mark: str,
    report: Report,
    described: Cluster,
) -> tuple[str, tuple[str, ...], tuple[str, ...]]:
    """The new mark, what was written, and what was removed."""
    firmware_mark = firmware_mark or facts.deployed.partition(".")[2]
    deployed, wanted = contents(config, facts.version, firmware_mark, described)
    wanted = {**built(config, described).files, CONFIG: wanted[CONFIG]}
    wanted = _placed(wanted, facts.rom, "small_heap" in config["board"])
    report("comparing files", None)
    done = synchronise(repl, wanted, report)
    record(described, config, deployed, "app" not in config)
    return deployed, *done


def _placed(made: Mapping[str, bytes], rom: int, is_small: bool = True) -> dict[str, bytes]:
    """What goes onto a board with so many bytes for ROMFS: the library there, or in an archive.

    Raises DeployError if the memory plan counts on that ROMFS, and the library doesn't fit.
    """
    library = {path: data for path, data in made.items() if archive.is_library(path)}
    image, spilled = romfs.fitted({p: library[p] for p in library if p not in FOR_UPDATES}, rom)
    if len(image) > rom >= romfs.BYTES and is_small:
        raise DeployError(
            f"the node's code for this app takes {len(image):,} bytes, and the board's ROMFS has "
            f"{rom:,}: use less of the API, or give the kind a larger partition `{romfs.LABEL}`"
        )
    if len(image) > rom:
        return archive.packed(made)
    return {ROM: image, **spilled} | {
        path: data for path, data in made.items() if path not in library
    }


def _check(port: str, facts: Facts, mac: str, wanted: Mapping[str, bytes]) -> None:
    """Whether this is the board, and can run what it gets."""
    if facts.mac != mac:
        raise DeployError(f"{port} has the board {facts.mac}, not {mac}: see `raftctl boards`")
    if tuple(map(int, facts.version.split(".")[:2])) < OLDEST:
        raise DeployError(
            f"{port} has MicroPython {facts.version}: flash {OLDEST[0]}.{OLDEST[1]} or later"
        )
    check_format(port, f"MicroPython {facts.version}", facts.mpy, wanted)


def no_partition(port: str) -> DeployError:
    return DeployError(
        f"{port} has no partition for the raft log: flash it first, with `raftctl flash`"
    )


def _check_use(repl: Repl, facts: Facts, is_client: bool) -> None:
    """Whether it can be a node, or a client board."""
    if not is_client and not facts.has_raft:
        raise no_partition(repl.port)
    # A file system keeps what is overwritten, until it needs the room.
    if is_client and facts.node is not None and not repl.value(WAS_CLIENT):
        raise DeployError(
            f"{repl.port} was node {facts.node}, so its flash holds the cluster's key: `raftctl "
            f"erase --port {repl.port}`, then `raftctl up`"
        )

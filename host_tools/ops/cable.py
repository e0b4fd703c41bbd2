"""Brings the firmware, the app and a node's configuration onto a board by cable, and starts it."""

import hashlib
import json
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from threading import Lock
from typing import Any

from host_tools.config import app_settings, keys, secrets_file
from host_tools.config.boards import (
    APP,
    MACHINE_CODES,
    NODE_STATE_KB,
    RAFT,
    USUAL_HEAP_BYTES,
    Board,
)
from host_tools.config.cluster import Cluster, Member
from host_tools.config.model import ESPNOW
from host_tools.config.secrets_file import Secrets, Wifi
from host_tools.device import detect, flashing, heaps, romfs
from host_tools.device.detect import Facts
from host_tools.device.flashing import Report
from host_tools.device.repl import Repl
from host_tools.device.romfs import ROM
from host_tools.ops import board_setup, boot_check
from host_tools.ops.board_files import CONFIG, OURS_ALONE, sha256, synchronise
from host_tools.ops.boot_check import DeployError, Heap, ProgramError
from host_tools.raftlib import CLIENT
from host_tools.toolchain import budget, building, libraries, symbols, tls
from host_tools.toolchain.building import Built
from host_tools.toolchain.errors import BuildError
from host_tools.toolchain.usage import Need

OLDEST = (1, 22)  # MicroPython
CLIENT_WATCHDOG_MS = 60_000
# The key of a client board that leaves TLS so much of its heap (firmware/board/tls_heap.py)
TLS, TLS_BYTES = "tls", 32_000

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

_compiling = Lock()  # for all boards at a time ask for the same files


@dataclass(frozen=True)
class Deployed:
    """What was done: paths on the board. has_vote: no learner, as far as it has said.

    address: in its network. failure, heap, notes: see `starting.Started`.
    """

    written: tuple[str, ...]
    removed: tuple[str, ...]
    has_vote: bool
    address: str
    failure: str = ""
    heap: Heap | None = None
    notes: tuple[str, ...] = ()


def files(config: Mapping[str, Any]) -> Mapping[str, bytes]:
    """All that goes onto a board with that configuration, by its path there. Raises DeployError."""
    return built(config).files


def built(config: Mapping[str, Any]) -> Built:
    """What was made for a board with that configuration. Raises DeployError."""
    with _compiling:
        try:
            app = config.get("app", {}).get("name", "")
            return building.build(app, frozenset(config.get("board", {})))
        except BuildError as e:
            raise DeployError(f"{e}: correct it, and deploy again") from e


def secrets_of(described: Cluster) -> Secrets:
    """What `config_of` needs of secrets.toml. Raises SecretsError."""
    sections = [secrets_file.CLUSTER] + [secrets_file.WIFI] * (described.link != ESPNOW)
    return secrets_file.load(secrets_file.path_beside(described.path), *sections)


def config_of(described: Cluster, member: Member, kind: Board, secrets: Secrets) -> dict[str, Any]:
    """That node's configuration on a board (host_tools/CONFIGURATION.md).

    secrets: with keys, and with Wi-Fi unless the link is ESP-NOW alone. Raises DeployError.
    """
    wifi = Wifi("", "") if described.link == ESPNOW else secrets.wifi
    assert wifi
    kind = heaps.kind_of(described, member, kind)
    if member.is_client:
        config = keys.client_board_config(described, member)
    else:
        config = described.config(member.id, secrets.keys)
    config["board"] = board_config(described, member, kind)
    config["wifi"] = {"ssid": wifi.ssid, "password": wifi.password}
    if app := described.app_of(member):
        config |= app_settings.config(app)
        if (entry := built(config).entry) != f"apps.{app['name']}":
            config["entry"] = entry
        if built(config).shared:
            config["shared"] = list(built(config).shared)
    if member.is_client:
        return config
    if "small_heap" in config["board"]:
        config |= built(config).budget.config()
    elif kind.state_kb != NODE_STATE_KB:
        config["state_kb"] = kind.state_kb
    return config


def board_config(described: Cluster, member: Member, kind: Board) -> dict[str, Any]:
    """The key `board` of that configuration."""
    if not member.is_client:
        return board_setup.node_config(described, member, kind)
    kind = board_setup.fitted(described, member, kind)
    # No peer waits for a client, so its app may block: a TLS handshake takes seconds.
    config = {CLIENT: True, "watchdog_ms": CLIENT_WATCHDOG_MS}
    is_scarce = not kind.has_psram and kind.measured_bytes < 2 * USUAL_HEAP_BYTES
    if is_scarce and _uses_tls(described.app_of(member), kind):
        kind = replace(kind, measured_bytes=kind.measured_bytes - TLS_BYTES)
        config[TLS] = True
    config = kind.config() | config
    is_dark = member.sleeps  # an RGB LED would stay lit through the sleep
    return {key: value for key, value in config.items() if not (is_dark and key.startswith("led"))}


def _uses_tls(app: Mapping[str, Any], kind: Board) -> bool:
    with _compiling, suppress(BuildError):  # `built` reports that
        code = MACHINE_CODES[kind.chip]
        return bool(app) and (any(tls.in_settings(app)) or building.uses_tls(app["name"], code))
    return False


def mark(config: Mapping[str, Any], micropython: str) -> str:
    """What tells one deployment from another, without what must not be told. Nodes that differ in
    their number alone have the same.

    micropython: the version that it runs on.
    """
    public = {key: value for key, value in config.items() if key not in ("id", "wifi", "deployed")}
    public["ssid"] = config.get("wifi", {}).get("ssid")
    public["keys"] = [keys.number(key, config["cluster"]) for key in config["keys"]]
    if "credential" in config:
        public["credential"] = {**config["credential"], "key": ""}
    parts = [micropython, json.dumps(public, sort_keys=True)]
    parts += [f"{path} {sha256(data)}" for path, data in sorted(files(config).items())]
    return sha256("\n".join(parts).encode())[:8]


def contents(
    config: Mapping[str, Any], micropython: str, firmware_mark: str
) -> tuple[str, dict[str, bytes]]:
    """What tells that deployment, and all its files by their paths. Raises DeployError."""
    deployed = f"{mark(config, micropython)}.{firmware_mark}"
    # MicroPython joins no pair of escapes to one character.
    text = json.dumps({**config, "deployed": deployed}, sort_keys=True, ensure_ascii=False)
    return deployed, {**files(config), CONFIG: text.encode()}


def deploy(
    port: str,
    config: Mapping[str, Any],
    mac: str,
    firmware_mark: str,
    report: Report,
    folder: Path,
    is_led: bool = False,
    force: bool = False,
    refit: Callable[[Repl, Facts], Mapping[str, Any]] | None = None,
) -> Deployed:
    """Make the board with that MAC the node of that configuration, and wait until it is up.

    firmware_mark: of the MicroPython image that was flashed; empty leaves it as it is known there.
    folder: where cluster.toml is, for the board's symbols. is_led: wait until it leads or follows,
    too. force: deploy an app that seems too large. refit: measures the stopped board, and gives the
    configuration for it. Raises PortError, ReplError, DeployError.
    """
    report("stopping what runs", None)
    with Repl(port, reset=detect.Resetter()) as repl:
        try:
            repl.run(LOOSEN)
            facts = detect.facts(repl)
            _check(repl.port, facts, mac, files(config))
            _check_use(repl, facts, CLIENT in config["board"])
            config = refit(repl, facts) if refit else config
            if not force and (why := too_large(config, facts.rom > 0)):
                raise ProgramError(why)
            absent = libraries.absent(repl, built(config).missing)
            notes = check_imports(port, config, absent)
            written, removed = _bring(repl, config, facts, firmware_mark, report, folder)
        except DeployError:
            repl.restart()  # what has run may run on
            raise
        report("starting the node", None)
        known = built(config).symbols
        started = boot_check.until_up(port, repl.restart(), config, known, is_led)
    heap = started.heap
    failure = started.failure or ("" if force or heap is None else heap.failure)
    if not failure:
        symbols.note_run(folder, config["id"])
    notes += started.notes
    return Deployed(written, removed, started.has_vote, started.address, failure, heap, notes)


def _bring(
    repl: Repl,
    config: Mapping[str, Any],
    facts: Facts,
    firmware_mark: str,
    report: Report,
    folder: Path,
) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """What was written, and what was removed."""
    firmware_mark = firmware_mark or facts.deployed.partition(".")[2]
    deployed, wanted = contents(config, facts.version, firmware_mark)
    wanted = _placed(wanted, facts.rom)
    report("comparing files", None)
    done = synchronise(repl, wanted, report)
    symbols.save(folder, config["id"], deployed, built(config).symbols, "app" not in config)
    return done


def too_large(config: Mapping[str, Any], has_romfs: bool = False) -> str:
    """Why the app doesn't fit into the heap of its kind of board; empty if it does."""
    estimated = built(config).budget
    if has_romfs and not estimated.in_flash:
        estimated = replace(estimated, node=estimated.node - budget.IN_ROMFS)
    return estimated.refusal() if "small_heap" in config["board"] and estimated.missing else ""


def check_imports(port: str, config: Mapping[str, Any], absent: Sequence[str]) -> tuple[str, ...]:
    """A warning for modules that the board lacks, and that the app may never import.

    Raises ProgramError if it certainly imports one.
    """
    missing = built(config).missing
    if needed := [module for module in absent if missing[module].need == Need.CERTAIN]:
        raise ProgramError(libraries.remedy(port, needed, missing[needed[0]].file))
    return tuple(
        f"{file} may import {', '.join(name for name in absent if missing[name].file == file)}, "
        "which the board doesn't have; that is harmless in code for other platforms"
        for file in sorted({missing[module].file for module in absent})
    )


def _placed(made: Mapping[str, bytes], rom: int) -> dict[str, bytes]:
    """What goes onto a board with so many bytes for ROMFS: with room there, the library in one."""
    library = {path: data for path, data in made.items() if path.split("/")[0] in OURS_ALONE}
    image = romfs.image(library)
    if len(image) > rom:
        return dict(made)
    return {ROM: image} | {path: data for path, data in made.items() if path not in library}


def _check(port: str, facts: Facts, mac: str, wanted: Mapping[str, bytes]) -> None:
    """Whether this is the board, and can run what it gets."""
    if facts.mac != mac:
        raise DeployError(f"{port} has the board {facts.mac}, not {mac}: see `raftctl boards`")
    if tuple(map(int, facts.version.split(".")[:2])) < OLDEST:
        raise DeployError(
            f"{port} has MicroPython {facts.version}: flash {OLDEST[0]}.{OLDEST[1]} or later"
        )
    check_format(port, f"MicroPython {facts.version}", facts.mpy, wanted)


def _check_use(repl: Repl, facts: Facts, is_client: bool) -> None:
    """Whether it can be a node, or a client board."""
    if not is_client and not facts.has_raft:
        raise DeployError(
            f"{repl.port} has no partition for the raft log: flash it first, with `raftctl flash`"
        )
    # A file system keeps what is overwritten, until it needs the room.
    if is_client and facts.node is not None and not repl.value(WAS_CLIENT):
        raise DeployError(
            f"{repl.port} was node {facts.node}, so its flash holds the cluster's key: `raftctl "
            f"erase --port {repl.port}`, then `raftctl up`"
        )


def check_format(board: str, interpreter: str, mpy: int, wanted: Mapping[str, bytes]) -> None:
    """Whether it loads what mpy-cross makes here. mpy: the format that it knows."""
    made = next(data for path, data in wanted.items() if path.endswith(".mpy"))[1]
    if mpy != made:
        raise DeployError(
            f"{board} has {interpreter}, which loads bytecode of format {mpy}, and mpy-cross here "
            f"makes format {made}: flash another MicroPython, or install another mpy-cross"
        )


# Where the boot loader takes the flash for larger than it is, MicroPython starts and can't use it.
CAN_READ = """
def can_read(label):
    from esp32 import Partition
    try:
        Partition.find(Partition.TYPE_DATA, label=label)[0].readblocks(0, bytearray(16))
    except OSError:
        return False
    return True
"""
# The hash of as many bytes of the application as the firmware file has of it; some blocks at a
# time, for a board that is silent for long is taken for one that doesn't answer
APPLICATION_HASH = """
from binascii import hexlify
from esp32 import Partition
from hashlib import sha256
buf = memoryview(bytearray(4096))
app = Partition.find(Partition.TYPE_APP, label={label!r})[0]
sum = sha256()
def take(first, last):
    for block in range(first, last):
        app.readblocks(block, buf)
        sum.update(buf[:min(4096, {size} - block * 4096)])
"""
HASH_BLOCKS = 64
BLOCK_BYTES = 4096


def has_all(repl: Repl, board: Board, image: Path | None) -> bool:
    """And the partitions of its kind. image: its file; None if any will do. Raises ReplError."""
    repl.run(LOOSEN)
    partitions = detect.facts(repl).partitions
    if board.partition(RAFT) not in partitions:
        return False
    repl.run(CAN_READ)
    if not repl.value(f"print(can_read({RAFT!r}))"):
        return False
    if image is None:
        return True
    data = flashing.application(image, board)
    if romfs.place(board.partitions, data) not in (None, *partitions):
        return False
    label = next(p.name for p in board.partitions if p.type == APP)
    repl.run(APPLICATION_HASH.format(label=label, size=len(data)))
    blocks = -(-len(data) // BLOCK_BYTES)
    for first in range(0, blocks, HASH_BLOCKS):
        repl.run(f"take({first}, {min(first + HASH_BLOCKS, blocks)})")
    held = repl.value("print(repr(hexlify(sum.digest()).decode()))")
    return bool(held == hashlib.sha256(data).hexdigest())

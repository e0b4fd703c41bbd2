"""What one board gets: its configuration, its memory plan and its files. No board is touched."""

import hashlib
import json
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from threading import Lock
from typing import Any

from host_tools.config import app_settings, keys, secrets_file
from host_tools.config.boards import (
    MACHINE_CODES,
    NODE_STATE_KB,
    USUAL_HEAP_BYTES,
    Board,
)
from host_tools.config.cluster import Cluster, Member
from host_tools.config.model import ESPNOW
from host_tools.config.secrets_file import Secrets, Wifi
from host_tools.config.target import PAGE_KEY, TLS_KEY
from host_tools.device import heaps
from host_tools.ops import board_setup, page
from host_tools.ops.deploy.outcome import DeployError, ProgramError
from host_tools.ops.memory import board_plan, memory_advice
from host_tools.raftlib import CLIENT
from host_tools.toolchain import archive, building, symbols
from host_tools.toolchain.analysis import opened_keys, timing, tls
from host_tools.toolchain.analysis.description import Output
from host_tools.toolchain.apps import app_folder, libraries
from host_tools.toolchain.apps.usage import Need
from host_tools.toolchain.building import Built
from host_tools.toolchain.errors import BuildError
from host_tools.toolchain.firmware import page_server
from host_tools.toolchain.memory.plan import TLS_BYTES

CONFIG = "raft-node.json"
HASH_DIGITS = 32  # as in firmware/board/ota/reuse.py
CLIENT_WATCHDOG_MS = 60_000

_compiling = Lock()  # for all boards at a time ask for the same files


def sha256(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()


def files(config: Mapping[str, Any], described: Cluster | None = None) -> Mapping[str, bytes]:
    """All that goes onto a board with that configuration, by its path there. Raises DeployError."""
    return archive.packed(built(config, described).files)


def built(config: Mapping[str, Any], described: Cluster | None = None) -> Built:
    """What was made for a board with that configuration. Raises DeployError.

    described: None if the app is a shipped one.
    """
    with _compiling:
        try:
            app, board = _app_of(config), config.get("board", {})
            folder, seen = (described.folder, described.recordings) if described else (None, None)
            return building.build(app.get("name", ""), board, folder, app, seen)
        except BuildError as e:
            raise DeployError(f"{e}: correct it, and deploy again") from e


def _app_of(config: Mapping[str, Any]) -> dict[str, Any]:
    """The table [app], without what a deployment adds to it."""
    added = page.SETTING, app_settings.LOGIN
    return {key: value for key, value in config.get("app", {}).items() if key not in added}


def outputs(described: Cluster, member: Member) -> frozenset[Output]:
    with _compiling, suppress(BuildError):  # `built` reports that
        if described.app_of(member):
            return board_plan.declared(described, member).outputs
    return frozenset()


def record(
    described: Cluster, config: Mapping[str, Any], deployed: str, has_run: bool = True
) -> None:
    """Keep the symbols, outputs and inputs of that deployment; see `symbols.save`."""
    guarded = outputs(described, described.everyone[config["id"]])
    app = _app_hash(config, described)
    known = built(config, described).symbols
    symbols.save(described.folder, config["id"], deployed, known, has_run, guarded, app)
    board_plan.save_inputs(described.folder, config["id"], built(config, described))


def _app_hash(config: Mapping[str, Any], described: Cluster) -> str:
    """Unlike `mark`, this covers only code and the app's settings, not the list of nodes."""
    code = {path: sha256(data) for path, data in built(config, described).files.items()}
    app = config.get("app") and _app_of(config)
    return sha256(json.dumps([app, code], sort_keys=True).encode())[:8]


def secrets_of(described: Cluster) -> Secrets:
    """What `config_of` needs of secrets.toml. Raises SecretsError."""
    sections = [secrets_file.CLUSTER] + [secrets_file.WIFI] * (described.link != ESPNOW)
    secrets = secrets_file.load(secrets_file.path_beside(described.path), *sections)
    if page.serving(described):  # before any board is touched
        page.password(described, secrets)
    return secrets


def config_of(described: Cluster, member: Member, kind: Board, secrets: Secrets) -> dict[str, Any]:
    """That node's configuration on a board (manual/configuration.md).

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
    # The page's server needs an app, which has no name if there is no other.
    if app := described.app_of(member) or ({"name": ""} if described.page_port(member) else {}):
        config |= app_settings.config(app)
        made = built(config, described)
        if made.entry != f"apps.{app['name']}":
            config["entry"] = made.entry
        if PAGE_KEY in config["board"]:
            config["app"][page.SETTING] = page.config(described, member, secrets)
            config["entry"] = f"{page_server.MODULE} {made.entry}"
        if app["name"]:
            main = building.main_file(app["name"], described.folder)
            config["source"] = app_folder.source_id(main, described.app)
            config |= timing.started_clock(config, main) | opened_keys.followed(config, main)
            config["app"] |= app_settings.login(main, secrets)
        if made.shared:
            config["shared"] = list(made.shared)
    if "small_heap" in config["board"]:
        memory = board_plan.of(described, member, built(config, described))
        config |= memory.heap_config() | ({} if member.is_client else memory.store_config())
    elif kind.state_kb != NODE_STATE_KB and not member.is_client:
        config["state_kb"] = kind.state_kb
    return config


def board_config(described: Cluster, member: Member, kind: Board) -> dict[str, Any]:
    """The key `board` of that configuration."""
    if not member.is_client:
        return board_setup.node_config(described, member, kind)
    with_page = {PAGE_KEY: True} if described.page_port(member) else {}
    kind = board_setup.fitted(described, member, kind)
    # No peer waits for a client, so its app may block: a TLS handshake takes seconds.
    config = {CLIENT: True, "watchdog_ms": CLIENT_WATCHDOG_MS}
    is_scarce = not kind.has_psram and kind.measured_bytes < 2 * USUAL_HEAP_BYTES
    if is_scarce and _uses_tls(described.app_of(member), kind, described.folder):
        kind = replace(kind, measured_bytes=kind.measured_bytes - TLS_BYTES)
        config[TLS_KEY] = True
    config = kind.config() | config | with_page
    is_dark = member.sleeps  # an RGB LED would stay lit through the sleep
    return {key: value for key, value in config.items() if not (is_dark and key.startswith("led"))}


def _uses_tls(app: Mapping[str, Any], kind: Board, project: Path) -> bool:
    with _compiling, suppress(BuildError):  # `built` reports that
        code = MACHINE_CODES[kind.chip]
        if app:
            return any(tls.in_settings(app)) or building.uses_tls(app["name"], code, project)
    return False


def mark(config: Mapping[str, Any], micropython: str, described: Cluster) -> str:
    """What tells one deployment from another. Nodes that differ only in id have the same.

    It covers the passwords, and can't confirm a guess at one, because it covers the keys too.

    micropython: the version that it runs on.
    """
    marked = {key: config[key] for key in config.keys() - {"id", "deployed", "source"}}
    parts = [micropython, json.dumps(marked, sort_keys=True)]
    parts += [f"{path} {sha256(data)}" for path, data in sorted(files(config, described).items())]
    return sha256("\n".join(parts).encode())[:8]


def contents(
    config: Mapping[str, Any], micropython: str, firmware_mark: str, described: Cluster
) -> tuple[str, dict[str, bytes]]:
    """What tells that deployment, and all its files by their paths. Raises DeployError."""
    deployed = f"{mark(config, micropython, described)}.{firmware_mark}"
    made = files(config, described)
    return deployed, {**made, CONFIG: config_file({**config, "deployed": deployed}, made)}


def config_file(config: Mapping[str, Any], made: Mapping[str, bytes]) -> bytes:
    """It begins with the archive's hash, so that an update needn't read that (ota/reuse.py)."""
    first = {"archive": sha256(made.get(archive.PATH, b""))[:HASH_DIGITS]}
    rest = json.loads(json.dumps(config, sort_keys=True))
    # MicroPython joins no pair of escapes to one character.
    return json.dumps(first | rest, ensure_ascii=False).encode()


def too_large(config: Mapping[str, Any], described: Cluster, has_romfs: bool = False) -> str:
    """Why the app doesn't fit into the heap of its kind of board; empty if it does."""
    board = {**config["board"], "romfs": True} if has_romfs else config["board"]
    made = built({**config, "board": board}, described)
    member = described.everyone[config["id"]]
    release = board_setup.how_to_release(described, member, heaps.kind_of(described, member))
    return memory_advice.refusal(board_plan.of(described, member, made), made.board, release)


def check_imports(
    port: str, config: Mapping[str, Any], absent: Sequence[str], described: Cluster
) -> tuple[str, ...]:
    """A warning for modules that the board lacks, and that the app may never import.

    Raises ProgramError if it certainly imports one.
    """
    missing = built(config, described).missing
    if needed := [module for module in absent if missing[module].need == Need.CERTAIN]:
        raise ProgramError(libraries.remedy(port, needed, missing[needed[0]].file))
    return tuple(
        f"{file} may import {', '.join(name for name in absent if missing[name].file == file)}, "
        "which the board doesn't have; that is harmless in code for other platforms"
        for file in sorted({missing[module].file for module in absent})
    )


def check_format(board: str, interpreter: str, mpy: int, wanted: Mapping[str, bytes]) -> None:
    """Whether it loads what mpy-cross makes here. mpy: the format that it knows."""
    made = next(data for path, data in wanted.items() if path.endswith(".mpy"))[1]
    if mpy != made:
        raise DeployError(
            f"{board} has {interpreter}, which loads bytecode of format {mpy}, and mpy-cross here "
            f"makes format {made}: flash another MicroPython, or install another mpy-cross"
        )

"""Nodes as processes of this machine, each in a folder that takes the place of a board."""

import errno
import json
import socket
import sys
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from host_tools import compat, micropython
from host_tools.client.finding.resolver import Names
from host_tools.config import app_settings, boards, keys, secrets_file
from host_tools.config.cluster import AUTO, LOOPBACK, Cluster, Member
from host_tools.files import make_folder, write_whole
from host_tools.folders import PACKAGE
from host_tools.raftlib import NOTE_FILE, sync_folder
from host_tools.toolchain import building
from host_tools.toolchain.analysis import app_warnings, conflicts, estimate, inner_locks, timing
from host_tools.toolchain.apps import app_folder, sharing
from host_tools.toolchain.apps.app_folder import (
    CODE,
    DATA_LIST,
    FAILURE_FILE,
    FIXED,
    NODE_IMPORTS,
    RESERVED,
)
from host_tools.toolchain.errors import BuildError
from host_tools.virtual import loopback
from host_tools.virtual.hardware.modules import FOLDER, IMITATED, INPUTS, PINS

CPYTHON = "cpython"
MICROPYTHON = "micropython"
RUN = PACKAGE / "local" / "runtime" / "run.py"
CONFIG_FILE = "raft-node.json"
OLD_CONFIG_FILE = "config.json"  # of earlier versions; now that name is the app's
OLD_CONFIG_BYTES = 8192
APP_ENTRY = "host_tools.local.runtime.app"
FLASH_FILE = "raft.flash"
SIZE_FILE = "raft.size"  # the size that FLASH_FILE was made with
# No data of an app, though they may lie beside it: what raftctl keeps, and a desk's hardware
NOT_DATA = (
    *RESERVED, secrets_file.FILE, "backup", "credentials", "state", "symbols", FLASH_FILE,
    "nvs.json", "rtc.bin", SIZE_FILE, NOTE_FILE, INPUTS, PINS, FOLDER,
)  # fmt: skip
ERASED_KB = b"\xff" * 1024
ALL = "0.0.0.0"  # addresses of this machine
DEBIAN_OWN = "127.0.1.1"  # where /etc/hosts has all names of the machine itself
LOOK_UP_S = 2.0  # for the name of the own machine


class DeskError(Exception):
    """A node can't run here; the message says why and what to do."""


def become_node(
    cluster: Cluster,
    node: int,
    interpreter: str = CPYTHON,
    state: Path | None = None,
    app: Path | None = None,
    hardware: Path | None = None,
) -> None:
    """Turn this process into that node or client. Doesn't return; raises DeskError, SecretsError.

    app: the program that has the node; its settings are those of `[app]` in the cluster's file. A
    client has its own by default. hardware: the folder of the user's fake devices.
    """
    member = cluster.everyone.get(node)
    if member is None:
        known = ", ".join(str(i) for i in sorted(cluster.nodes))
        raise DeskError(f"{cluster.path} has no node {node}: its nodes are {known}")
    if member.mac and not member.is_client:
        raise DeskError(
            f"node {node} is the board {member.mac}, and not on this machine: `raftctl up {node}` "
            "starts it, and `raftctl view --desk` imitates all boards here"
        )
    command = interpreter_command(interpreter)
    if member.is_client and not app:
        app = app_file(cluster, member)
    config = _config(cluster, member, app, hardware or cluster.path.parent / FOLDER)
    if app:
        declared = estimate.describe(app, config["app"], member.id)
        if timing.needs_zone(declared) and not cluster.clock.zone:
            cluster.clock.require_rule()  # the app would take UTC for local time
        warnings = app_warnings.find(declared, imitates_board(cluster, member, hardware))
        for warning in (*warnings, *timing.errors(cluster, {member.id: declared})):
            print(f"warning: {warning}", file=sys.stderr)
    if cluster.clock.problem:
        print(f"warning: {cluster.clock.problem}", file=sys.stderr)
    if app and not imitates_board(cluster, member, hardware):
        config["desk"]["computer"] = True
        if any(board.mac for board in cluster.everyone.values()):
            config["desk"]["spectator"] = True
            config["desk"]["boards_jobs"] = inner_locks.jobs(declared)
    elif app:
        config["desk"]["chip"] = _chip(member, (hardware or cluster.path).parent)
    # A client imitates a board's pins, so it must not take a real cluster's jobs.
    address = config["listen"] = LOOPBACK if member.is_client else _listens_at(member)
    state = (state or state_folder(cluster, node)).resolve()
    try:
        make_folder(state)
        lock = _lock(state)
        # A client's log is empty, and only marks its folder.
        _prepare_log(state, ERASED_KB * cluster.flash_kb * (not member.is_client))
        # MicroPython joins no pair of escapes to one character.
        secrets_file.write(state / CONFIG_FILE, json.dumps(config, ensure_ascii=False).encode())
        _remove_old_config(state / OLD_CONFIG_FILE)
        if app:
            _warn_of_hidden(app.resolve().parent)
            (state / FAILURE_FILE).unlink(missing_ok=True)  # the app may be another by now
            write_whole(state / DATA_LIST, _data_list(app.resolve().parent, cluster), private=True)
    except OSError as e:
        raise DeskError(f"the folder {state} can't be used: {e.strerror}") from e
    _check_ports(cluster, member, address)
    compat.become([*command, str(RUN), str(state), str(lock), *command], state)


def _chip(member: Member, project: Path) -> tuple[str, ...]:
    """The arguments of its `Spec`."""
    if not member.board:
        return ()
    try:
        kind = boards.load(member.board, project=project)
    except boards.BoardFileError as e:
        raise DeskError(str(e)) from e
    return kind.chip, kind.psram


def imitates_board(cluster: Cluster, member: Member, hardware: Path | None) -> bool:
    """Whether the process stands in for a board. If not, this computer itself is the member.

    Fake devices alone don't decide it: a real member may need them to import the boards' app.
    """
    has_fakes = hardware is not None or (cluster.path.parent / FOLDER).is_dir()
    return member.is_client or _is_local(cluster) and has_fakes


def _is_local(cluster: Cluster) -> bool:
    return all(
        not node.mac and (node.host in (AUTO, "localhost") or node.host.startswith("127."))
        for node in cluster.nodes.values()
    )


def app_file(cluster: Cluster, member: Member) -> Path | None:
    """That of the app which cluster.toml gives the member; None for none. Raises DeskError."""
    if not (app := cluster.running_app(member)):
        return None
    try:
        return building.main_file(app["name"], cluster.path.parent).resolve()
    except BuildError as e:
        raise DeskError(f"{member.title}: {e}: correct `name` in {cluster.path}") from e


def _config(cluster: Cluster, member: Member, app: Path | None, hardware: Path) -> dict[str, Any]:
    if member.is_client:
        config = keys.client_board_config(replace(cluster, clock=cluster.clock.on_desk()), member)
        config["wifi"] = {"ssid": "desk", "password": ""}
        config["broadcast"] = loopback.ADDRESSES
    else:
        config = cluster.desk_config(member.id, keys.of(cluster.path))
        # A computer without a clock chip starts with an old time, which must not reach boards.
        sharing_mode = "always" if _is_local(cluster) else "synchronized"
        config.setdefault("desk", {})["share_clock"] = sharing_mode
    if app is not None:
        config |= app_settings.config(cluster.app_of(member) | {"name": app.stem})
        secrets = secrets_file.load(secrets_file.path_beside(cluster.path))
        config["app"] |= app_settings.login(app, secrets)
        config |= timing.started_clock(config, app)
        config["entry"] = APP_ENTRY
        sources = conflicts.sources_beside(app)
        config["shared"] = sharing.on_a_desk(sources)
        for conflict in conflicts.find(sources, sharing.ALL):
            if conflict.applies(member.is_client, is_small=False):
                print(f"warning: on a board, {conflict.line}", file=sys.stderr)
        config.setdefault("desk", {}).update(
            apps=str(app.resolve().parent), main=app.name, hardware=str(hardware.resolve())
        )
    return config


def _remove_old_config(file: Path) -> None:
    """Unless it is an app's own."""
    with suppress(FileNotFoundError), file.open("rb") as opened:
        text = opened.read(OLD_CONFIG_BYTES)
        if text.startswith(b'{"id": ') and b'"keys"' in text and b'"nodes"' in text:
            file.unlink()


def _warn_of_hidden(folder: Path) -> None:
    for name in (*FIXED, *NODE_IMPORTS):
        if (file := folder / f"{name}.py").is_file():
            remedy = f"move it to {FOLDER}/ if it is a fake" if name in IMITATED else "rename it"
            print(f"warning: `import {name}` may not give {file}: {remedy}", file=sys.stderr)


def _data_list(folder: Path, cluster: Cluster) -> bytes:
    """The files there that the node copies into its folder for the app, as a board does."""
    try:
        found = {
            path: file
            for path, file in app_folder.files(folder).items()
            if path.partition("/")[0] not in NOT_DATA
            and f"{file}".isprintable() and file != cluster.path.resolve()
        }  # fmt: skip
        # Modules are imported from where they are; the copies are for an app that reads them.
        data = {path for path in found if not path.endswith(CODE)}
        left_out = app_folder.too_many({path: found[path].stat().st_size for path in found}, data)
        kept = [path for path in found if path not in left_out]
        entries = [(app_folder.read(found[path]), str(found[path]), path) for path in kept]
    except BuildError as e:
        print(f"warning: the app gets no data files: {e}", file=sys.stderr)
        return b""
    if data.intersection(left_out):
        files = app_folder.listed(data.intersection(left_out))
        print(f"warning: left out, since a board has no room for them: {files}", file=sys.stderr)
    return app_folder.data_list(entries)


def state_folder(cluster: Cluster, node: int) -> Path:
    """Where a node has its state unless told otherwise."""
    return cluster.path.parent / "state" / f"node-{node}"


def interpreter_command(name: str) -> list[str]:
    """The command of the interpreter of that name: cpython, micropython, micropython-i386...

    `micropython` is the first of those that this machine should have: the one of 32 bits, as
    a board is, if it runs here. Raises DeskError.
    """
    if name == CPYTHON:
        return [sys.executable, *compat.PYTHON_OPTIONS]
    if name != MICROPYTHON and not name.startswith(micropython.PREFIX):
        raise DeskError(f"no interpreter is called {name}: use {CPYTHON} or {MICROPYTHON}")
    if compat.IS_WINDOWS:
        raise DeskError(
            "nodes under MicroPython need its Unix port, which doesn't run on Windows: use "
            f"{CPYTHON}, or WSL"
        )
    reasons = []
    for candidate in micropython.expected() if name == MICROPYTHON else [name]:
        try:
            # All of the firmware takes most of the default heap of 32 bits.
            return [*micropython.find(candidate).argv, "-X", "heapsize=2m"]
        except micropython.Unavailable as e:
            reasons.append(f"{candidate}: {e}")
    raise DeskError(f"no MicroPython ({'; '.join(reasons)}): run `raftctl micropython` first")


def _lock(state: Path) -> int:
    """The number of an open file that keeps other nodes out of the folder."""
    try:
        return compat.lock_folder(state)
    except BlockingIOError:
        raise DeskError(
            f"another node runs in {state}: stop it first, or choose a folder with --state"
        ) from None


def _prepare_log(state: Path, erased: bytes) -> None:
    """Create the log, or check that it is whole: the ring would take any size for its own."""
    log, record = state / FLASH_FILE, state / SIZE_FILE
    if not log.exists():
        if (state / "0" / "0").exists():
            raise DeskError(f"{state} has the log of a script's own node: start that script")
        record.unlink(missing_ok=True)
        write_whole(log, erased, private=True)
        for folder in state.parents:  # any of them may be new
            try:
                sync_folder(folder)
            except OSError as e:  # Other errors say that this folder can't be synced at all.
                if e.errno in (errno.EIO, errno.ENOSPC):
                    raise
    size = b"%d" % log.stat().st_size
    if not record.exists():
        write_whole(record, size, private=True)
    elif record.read_bytes() != size:
        raise DeskError(
            f"{log} is damaged, since its size has changed: if all other nodes are healthy, delete "
            "only that file, and they bring this node up to date"
        )


def _listens_at(member: Member) -> str:
    """Its host, if that is an address of this machine now; else all of its addresses."""
    if member.host == AUTO:
        return LOOPBACK
    names = Names()
    # What a machine takes itself for is often on loopback, and where it is others know better.
    if member.host.split(".")[0].lower() != socket.gethostname().split(".")[0].lower():
        names.look_up([member.host])
        names.wait(LOOK_UP_S)
    address = names.found.get(member.host, ALL)
    if address == DEBIAN_OWN and address != member.host:
        return ALL
    try:
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
            probe.bind((address, 0))
    except OSError:
        return ALL
    return address


def _check_ports(cluster: Cluster, member: Member, host: str) -> None:
    for key, port in (("port", member.port), ("client_port", member.client_port)):
        try:
            with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
                probe.bind((host, port))
        except OSError as e:
            what = f"node {member.id}: its {key}, UDP {host}:{port},"
            if e.errno == errno.EADDRINUSE:
                problem = "is in use: stop the other program, or change it"
            else:
                problem = f"can't be used ({e.strerror}): change it"
            raise DeskError(f"{what} {problem} in {cluster.path}") from e

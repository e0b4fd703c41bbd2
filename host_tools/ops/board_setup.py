"""Fits a kind of board to one board: its settings in cluster.toml, and the pins of its app."""

from dataclasses import replace
from threading import Lock
from typing import Any

from host_tools.config.boards import MACHINE_CODES, ROOM_KEY, Board
from host_tools.config.cluster import Cluster, Member
from host_tools.config.target import PAGE_KEY
from host_tools.device.images import bluetooth_memory
from host_tools.toolchain import building
from host_tools.toolchain.analysis.pins import Use
from host_tools.toolchain.errors import BuildError

_compiling = Lock()  # all boards of a deployment ask at once


def fitted(described: Cluster, member: Member, kind: Board) -> Board:
    """The kind with the board's settings, and without an LED or a button on a pin of its app."""
    return _fit(described, member, kind)[0]


def node_config(described: Cluster, member: Member, kind: Board) -> dict[str, Any]:
    """The key `board` of a node's configuration."""
    config = fitted(described, member, kind).config() | described.link_config()
    if described.room_kb and not kind.has_psram:
        config[f"{ROOM_KEY}{described.room_kb}"] = True
    if described.lease:
        config["lease"] = True
    if described.page_port(member):
        config[PAGE_KEY] = True
    return config


def wants_release(described: Cluster, member: Member, kind: Board) -> bool:
    """Whether Bluetooth's memory is to be released when that board is flashed."""
    kind, app = kind.with_settings(described.settings_of(member)), described.app_of(member)
    if kind.chip != bluetooth_memory.CHIP or kind.has_psram or kind.keep_bluetooth:
        return False
    try:
        with _compiling:
            code = MACHINE_CODES[kind.chip]
            return not (app and building.uses_bluetooth(app["name"], code, described.folder))
    except BuildError:  # the build itself reports that
        return False


def how_to_release(described: Cluster, member: Member, kind: Board) -> str:
    """What the owner has to do to get Bluetooth's memory on that board; empty if nothing can."""
    release = "let `raftctl up` release Bluetooth's memory"
    if kind.chip != bluetooth_memory.CHIP or kind.has_psram:
        return ""
    if kind.with_settings(described.settings_of(member)).keep_bluetooth:
        return f"remove `keep_bluetooth` from cluster.toml and {release}"
    is_unused = wants_release(described, member, kind)
    return f"{release} by cable" if is_unused else f"do without Bluetooth and {release}"


def notes(described: Cluster, member: Member, kind: Board) -> list[str]:
    """A warning for each part that `fitted` leaves out."""
    return _fit(described, member, kind)[1]


def chip_notes(described: Cluster, member: Member, kind: Board) -> list[str]:
    """A warning for each pin, timer and bus that its chip would refuse. Raises BuildError."""
    kind, app, spec = fitted(described, member, kind), described.app_of(member), kind.spec
    with _compiling:
        found = building.chip_warnings(app, spec, described.folder) if app else []
    own = (
        ("led.pin", kind.led.pin if kind.led else None, "output"),
        ("button", kind.button, "input"),
    )
    for key, pin, use in own:
        if pin is not None and (refusal := spec.refusal(pin, use)):
            found.append(f"`{key}` is {pin}, but {refusal}: {spec.advice(use)}")
    return found


def _fit(described: Cluster, member: Member, kind: Board) -> tuple[Board, list[str]]:
    kind = kind.with_settings(described.settings_of(member))
    uses = _uses(described, member, kind)
    left_out = []

    def note(part: str, key: str, pin: int, users: list[str]) -> None:
        left_out.append(
            f"the app uses pin {pin} for {min(users)}, so {kind.name} goes without its {part}: "
            f"move that with `{key}` in cluster.toml, or set `{key.partition('.')[0]} = false`"
        )

    if kind.led and (users := [use.by for use in uses if use.pin == kind.led.pin]):
        if not member.sleeps:  # a sleeper has no status LED anyway
            note("status LED", "led.pin", kind.led.pin, users)
        kind = replace(kind, led=None)
    # Also if the app only reads it: a line that is low at the start would pass for a press.
    users = [use.by for use in uses if use.pin == kind.button]
    if kind.button is not None and kind.led and kind.led.pin == kind.button:
        left_out.append(f"the status LED has pin {kind.button}, so {kind.name} has no button")
        kind = replace(kind, button=None)
    elif kind.button is not None and users:
        note("button for safe mode", "button", kind.button, users)
        kind = replace(kind, button=None)
    return kind, left_out


def _uses(described: Cluster, member: Member, kind: Board) -> frozenset[Use]:
    app = described.app_of(member)
    try:
        with _compiling:
            return building.pins_of(app, kind.chip, described.folder) if app else frozenset()
    except BuildError:  # the build itself reports that
        return frozenset()

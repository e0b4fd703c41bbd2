"""From a board's reset until its node's code is loaded: safe mode or not, radio, configuration.

The radio comes first: Python's heap grows as code is loaded, and never gives back what the radio
needs (design/architecture.md). This module is unloaded before the app starts.
"""

import gc
import json

import machine

from board.supervision.crash import restart
from board.supervision.safe_mode import begin_life
from board.versions import BACK, KEPT, NEW
from raft.interpreter import (
    IS_CLIENT,
    LEAST_GARBAGE,
    MAY_SET_CLOCK,
    USES_TLS,
    WAKES_LATE,
    collect_early,
)
from raft.loader import BEFORE_NODE, end_stage
from raft.node.events import Events

if IS_CLIENT:
    from board.sleep import woken

# What a node consists of is loaded in these parts, with a collection behind each: what is loaded
# takes a third more for a moment.
PARTS = ("raft.node.node",)
CLIENT_PARTS = ("raft.remote.driver",)
CONFIG_FILE = "raft-node.json"  # as in raft/config.py


def made(make_board, folder, state, mark):
    """The board, with its node's code loaded; None if it is in safe mode. See `start.main`."""
    lives = None
    try:
        from board.levels import restore

        restore()  # again: no update over the network replaces the `versions.enter` that ran
        del restore  # or this frame would keep its code
        if state == KEPT:
            settle()
        if IS_CLIENT:
            kept = woken()  # before Lives overwrites it
        lives = begin_life()
        if IS_CLIENT:
            lives.saved, lives.is_followed = kept  # type: ignore[attr-defined]
        if state == NEW:
            from board.ota.trial import Trial

            lives.trial = Trial(lives, folder)
        elif lives.is_loop:
            return give_up(lives, folder)
        wifi = radio(folder)
        if USES_TLS:
            from board.memory.tls_heap import grow

            lives.anchor = grow()  # type: ignore[attr-defined]
        end_stage(BEFORE_NODE)
        load_node()
        settings = configuration(folder, lives.trial)
        if settings is None:
            return None
        expire_levels(settings.get("deployed", ""))
        collect_early(LEAST_GARBAGE)  # all that is made until the node is open lives long
        return make_board(settings, lives, wifi, mark if state == BACK else "")
    except KeyboardInterrupt:
        from board.supervision.halt import end_well

        end_well()
        raise
    except BaseException as e:  # nobody has foreseen it: else it were a ConfigError
        return restart(e, lives)


def settle() -> None:
    """A kept version's trial was cut short. Accept it if the power has failed; else roll back."""
    from board import versions

    folder, _, other, mark = versions.now()
    if machine.reset_cause() == machine.PWRON_RESET or not machine.RTC().memory():
        versions.note(folder, versions.GOOD, "", "")
    else:
        versions.explain(folder)
        versions.note(folder, versions.TRIED, other, mark)
        machine.reset()


def expire_levels(deployed: str) -> None:
    from board.levels import expire

    expire(deployed)


def configuration(folder, trial):
    """The settings, or None: then the board is in safe mode.

    trial: of the version in that folder; None if it isn't on trial. Raises ConfigError if it is.
    """
    if IS_CLIENT:
        return unchecked(folder)
    from raft.config import ConfigError, load

    try:
        return load(folder)
    except ConfigError as e:
        if trial:
            raise
        from board.supervision.halt import enter

        enter(e, Events(0), {})  # another start would find the same
        return None


def unchecked(folder):
    """The configuration there; if something is wrong with it, `configuration` finds out."""
    try:
        with open(folder + CONFIG_FILE) as f:
            if f.read(1) != "\ufeff":  # what editors of Windows put in front
                f.seek(0)
            settings = json.load(f)
    except (OSError, ValueError):
        return {}
    return settings if isinstance(settings, dict) else {}


def give_up(lives, folder):
    """Safe mode, after too many bad ends: before the radio comes on, which may be their cause."""
    settings = unchecked(folder)
    events = Events(settings.get("id", 0))
    events("restarted", after=lives.cause, crashes=lives.crashes)
    from board.supervision.halt import enter

    enter("crashes", events, settings.get("board", {}), lives.crashes)


def radio(folder):
    """The board's Wifi, which has its memory by then; None if no network is configured."""
    settings = unchecked(folder)
    try:
        network = settings["wifi"]
        ssid, password, node = network["ssid"], network["password"], settings["id"]
    except (KeyError, TypeError):
        return None
    if MAY_SET_CLOCK and "cpu_mhz" in settings.get("board", {}):
        machine.freq(settings["board"]["cpu_mhz"] * 1000000)
    from board.radio.wifi import Wifi

    events = Events(node, writer(settings))
    if "deployed" in settings:
        # Before the node is loaded: the host needs the mark to decode its tracebacks.
        events("start", deployed=settings["deployed"])

    def lend(wifi: Wifi) -> None:
        if WAKES_LATE:  # on a board
            from board.memory.heap_loan import size_heap

            wifi.anchor = size_heap(settings, wifi)  # type: ignore[attr-defined]

    tx_dbm = settings.get("board", {}).get("txpower", 0)
    return Wifi(ssid, password, "raft-%d" % node, events, tx_dbm, lend)


def writer(settings):
    """What prints events."""
    if "usb" in settings.get("board", {}):
        from board.serial.usb import Writer

        return Writer()
    return print


def load_node():
    """Load the node's code."""
    for part in CLIENT_PARTS if IS_CLIENT else PARTS:
        __import__(part)
        gc.collect()
    if not IS_CLIENT:
        # Before the app: its import stays on the C stack with a stale pointer, and a module that is
        # later loaded at that address is never collected. This is the largest that is unloaded.
        from raft.storage.recovery import identify  # noqa: F401

        gc.collect()

"""Sentences about a board that repairs its link or restarts itself (manual/raftctl.md)."""

from collections.abc import Mapping
from typing import Any

MEMORY_REMEDY = "use fewer sockets and threads and no TLS on this board, or use a board with PSRAM"
# By cause: what has happened, and what to do if it repeats
CAUSES = {
    "deaf": (
        "its Wi-Fi was connected but received nothing",
        "check the access point, and the board's signal and power supply",
    ),
    "no_address": ("its Wi-Fi was connected without an address", "check the router's DHCP server"),
    "no_join": (
        "it kept failing to join the Wi-Fi",
        "check the access point, and the reason of `wifi_down` in `raftctl monitor`",
    ),
    "espnow": ("ESP-NOW could no longer send", "check the board's signal and power supply"),
    "radio_memory": ("ESP-IDF's heap, which the radio needs, was nearly empty", MEMORY_REMEDY),
    "flash": ("no leader had a copy of a record in which it then repaired a bit", "replace it"),
    "app": ("its app had ended with an error", "see the traceback with `raftctl logs`"),
    "soft_reset": ("a soft reset had left too little memory in one piece", "press RESET instead"),
    "clock": (
        "its clock stood still",
        "start any timer once and let it run, since the 255th `Timer.init` stops the clock of "
        "MicroPython 1.26 to 1.28",
    ),
}
LINK_CAUSES = "deaf", "no_address", "no_join", "espnow"
ACTIONS = {
    "rejoin": "it joins the Wi-Fi again",
    "reopen": "it reopens its link",
    "restart": "it restarts itself",
}


def restart_cause(fields: Mapping[str, Any]) -> str:
    """Why the board restarted itself, by a status or a `stat` or `board` event; else empty."""
    cause = str(fields.get("healed"))
    return cause if cause in CAUSES else ""


def restart(cause: str) -> tuple[str, str]:
    """(what has happened, remedy) for one of CAUSES."""
    what, remedy = CAUSES[cause]
    return f"it has restarted itself because {what}", f"if that repeats, {remedy}"


def sentences(statuses: Mapping[int, Mapping[str, Any]]) -> list[str]:
    return [
        f"node {node}: {': '.join(restart(cause))}"
        for node, status in statuses.items()
        if (cause := restart_cause(status))
    ]


def explain(event: str, fields: Mapping[str, Any]) -> str:
    """An event in words; empty unless it is about healing, with a known cause and action."""
    if event == "restarted" and fields.get("after") in CAUSES:
        return restart(fields["after"])[0]
    if event == "heal" and fields.get("cause") in CAUSES and fields.get("action") in ACTIONS:
        return f"{ACTIONS[fields['action']]} because {CAUSES[fields['cause']][0]}"
    return ""

"""Gives an open node its second link. Loaded for the start only."""

from esp32 import NVS

from board.radio.link import Link
from board.record import CHANNEL_KEY, NAMESPACE
from raft.interpreter import MAY_JOIN


def second_link(node, settings, wifi):
    """The link, which is a part for the board's beat."""
    channel = settings["board"]["espnow"]
    link = Link(node, settings["nodes"][str(node.id)]["port"], wifi)
    if "offline" in settings["board"]:
        wifi.stay(channel)
    elif MAY_JOIN:
        # Only once: MicroPython never closes a handle.
        nvs = link.nvs = NVS(NAMESPACE)  # type: ignore[attr-defined]
        try:
            channel = nvs.get_i32(CHANNEL_KEY)
        except OSError:
            pass  # it has never had a leader
        link.home = wifi.facts["channel"] = channel
        wifi.pause = link.await_turn
    return link

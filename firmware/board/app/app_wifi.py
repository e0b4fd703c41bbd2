"""The module `network` for an app that uses the station, which the node keeps on its network.

The app may join, leave and switch off as it would on its own, and sees the link as it expects. But
the real link stays: MQTT libraries drop it whenever their broker is away.

Deployed as it is written, and only with such an app (host_tools/toolchain/apps/sharing.py).
"""

import sys
import time

import network as _network

_RETRY_MS = 10000
_KEPT = "pm", "reconnects", "channel", "mac", "protocol"  # the settings that the node depends on


def install(wifi: dict, events, is_alone) -> None:
    """wifi: as in the configuration. is_alone(): true until the node runs, and keeps the link."""
    this = sys.modules[__name__]
    for name in dir(_network):
        if name[0] != "_":
            setattr(this, name, getattr(_network, name))
    this.WLAN = _Station(wifi["ssid"], wifi["password"], events, is_alone)  # type: ignore[attr-defined]
    this.raft_station = this.WLAN.real  # type: ignore[attr-defined]
    sys.modules["network"] = this


class _Station:
    """Stands for the class `WLAN`, with its constants, and for its station."""

    def __init__(self, ssid: str, password: str, events, is_alone) -> None:
        self.real = _network.WLAN(_network.STA_IF)
        self._login = ssid, password
        self._events = events
        self._is_alone = is_alone
        self._is_on = self._wants_link = True  # as the app believes
        self._tried = time.ticks_ms()
        self._told = ""

    def __call__(self, interface: int = _network.STA_IF):
        return self if interface == _network.STA_IF else _network.WLAN(interface)

    def __getattr__(self, name: str):
        return getattr(self.real, name)

    def active(self, *on):
        if on:
            self._is_on = bool(on[0])
            if not self._is_on:
                self._wants_link = False
                self._tell("active")
        return self._is_on

    def connect(self, ssid=None, *args, **named) -> None:
        self._wants_link = True
        if ssid and ssid not in (self._login[0], self._login[0].encode()):
            self._tell("connect")

    def disconnect(self) -> None:
        self._wants_link = False
        self._tell("disconnect")

    def isconnected(self) -> bool:
        self._retry()
        return self._wants_link and self.real.isconnected()

    def status(self, *what):
        self._retry()
        return self.real.status(*what) if what or self._wants_link else _network.STAT_IDLE

    def config(self, *name, **settings):
        for key in _KEPT:
            settings.pop(key, None)
        try:
            return self.real.config(*name, **settings) if name or settings else None
        except OSError:  # While the node joins, the driver makes a setting and then raises.
            if name:
                raise

    def _retry(self) -> None:
        """For an app that waits for the link before node.run(), while the router starts."""
        is_due = not 0 <= time.ticks_diff(time.ticks_ms(), self._tried) < _RETRY_MS
        if is_due and self._is_alone() and not self.real.isconnected():
            self._tried = time.ticks_ms()
            self.real.disconnect()
            time.sleep_ms(200)  # or else the end of that attempt ends the next one
            self.real.connect(*self._login)

    def _tell(self, call: str) -> None:
        if call != self._told:
            self._told = call
            self._events("link_kept", call=call)

"""The state of a chip's Wi-Fi station, after MicroPython's ports/esp32/network_wlan.c.

The reason of a failure stays until there is an address, and some reasons hide that another attempt
is under way. The news of having left takes a moment, and ends an attempt that was begun meanwhile.
"""

IDLE, CONNECTING, GOT_IP = 1000, 1001, 1010
# Of ESP-IDF's reasons
AUTH_EXPIRED, LEFT, HANDSHAKE_TIMEOUT, NO_AP_FOUND, AUTH_FAIL = 2, 8, 15, 201, 202
_CONNECTION_FAIL = 205
_HIDING = NO_AP_FOUND, 210, 211, 212, AUTH_FAIL

PM_NONE, PM_PERFORMANCE, PM_POWERSAVE = 0, 1, 2
LEAVE_MS = 100
NO_ADDRESS = "0.0.0.0"


class Radio:
    """wants_link: it has a link, or an attempt is under way. point: the access point's index.

    address: the last that it was given. settings: those of `WLAN.config`.
    """

    def __init__(self, chip, mac: bytes) -> None:
        self.is_active = self.wants_link = self.has_link = False
        self.reason = self.point = self.attempts = 0
        self.password: str | None = None
        self.address = NO_ADDRESS
        self.settings: dict = {
            "pm": PM_PERFORMANCE, "reconnects": -1, "mac": mac, "channel": 1, "txpower": 20,
            "ssid": "", "hostname": "mpy-" + chip.spec.name, "protocol": 7, "ifname": "st1",
        }  # fmt: skip
        self._chip = chip
        self._began_at, self._left_at = 0, -LEAVE_MS

    def saves_power(self) -> bool:
        """Whether it sleeps from beacon to beacon."""
        return self.is_active and self.settings["pm"] != PM_NONE

    def join(self) -> None:
        self.poll()
        if not self.wants_link:
            self._attempt()
        elif not self.has_link:
            raise OSError("Wifi Internal Error")

    def tune(self, channel: int) -> None:
        self.settings["channel"] = channel

    def leave(self) -> None:
        if self.wants_link:
            self._left_at, self.reason = self._chip.now(), LEFT
        self.wants_link = self.has_link = False
        self._chip.on_radio("left")

    def fail(self, reason: int) -> None:
        """The link or the attempt ends."""
        self.reason = reason
        self.wants_link = self.has_link = False
        if self.settings["reconnects"]:
            self._attempt()

    def poll(self) -> None:
        """Find out what has become of the link."""
        chip = self._chip
        if self.has_link or self.wants_link and chip.now() - self._began_at >= chip.JOIN_MS:
            reason = LEFT if self._began_at - self._left_at < LEAVE_MS else chip.link_failure()
            if reason == CONNECTING:  # It waits for an address.
                self.has_link = False
            elif reason:
                self.fail(reason)
            else:
                self.has_link, self.reason, self.address = True, 0, chip.address()

    def status(self) -> int:
        if self.has_link:
            return GOT_IP
        reason = AUTH_FAIL if self.reason == _CONNECTION_FAIL else self.reason
        if reason in _HIDING:
            return reason
        if reason == LEFT:
            return IDLE
        return CONNECTING if self.wants_link else reason or IDLE

    def _attempt(self) -> None:
        self.attempts += 1
        self.wants_link, self._began_at = True, self._chip.now()
        self._chip.on_radio("joining")

"""Wi-Fi as a station that joins its network again and again, and says so.

How an ESP32 behaves: MicroPython's ports/esp32/network_wlan.c. Any call of the driver may fail.
Joining needs only `connect`, so every other call that changes something goes through `try_call`.
"""

import network

from raft.interpreter import sleep_ms, ticks_diff, ticks_ms

POLL_MS = 250
STABLE_MS = 1000  # it counts as up only after it has stayed up that long
ATTEMPT_MS = 15000  # for joining and DHCP
SEARCH_MS = 3000  # for one scan and associating, while the last failure's status hides the next
PROTOCOL = 7  # 802.11b, g and n
RETRY_MS = 500  # a pause, doubled from one attempt to the next (retry.py)
WEAK_DBM = -70
WEAK_MS = 60000  # until it first looks for a better access point: those of a mesh start slowly

IDLE, CONNECTING, GOT_IP = 1000, 1001, 1010  # statuses


class Wifi:
    """Keeps the board on the network `ssid`. Nobody ever waits for it but who wants to.

    is_up: whether the link is there, and was stable; clearing it makes the board join again.
    has_joined: whether it ever was there. ip: the board's address, as last seen; on_address: called
    when that is another one, if it isn't None. reason: of the last failure, while the link isn't
    there. facts: `rssi`, as last seen (dBm). events: all of the board's, so that they have one
    time. wlan: the station. node: the board's, once there is one. pause(ms): is awaited before each
    attempt but the first. tx_dbm: the configured transmit power, or 0. bssid: the access point for
    the next attempt, or None for any. failures: attempts in a row, as retry.py counts them.
    on_active: gets this object once the radio is on, before it joins.
    """

    bssid = None
    scan_pause_ms = 0  # see strongest.py
    failures, is_power_on_trial = 0, False

    def __init__(self, ssid, password, hostname, events, tx_dbm=0, on_active=None):
        self.is_up = False
        self.reason = ""
        self.has_joined = False
        self.ip = ""
        self.on_address = None
        self.facts = {"rssi": 0}
        self.tx_dbm = tx_dbm
        self.ssid = ssid
        self.password = password
        self.node = None
        self.events = events
        self.pause = sleep_ms
        self.wlan = network.WLAN(network.STA_IF)
        # After a soft reset the radio is still on, perhaps in another network: `run` leaves that.
        self._is_joining = not self.wlan.active()  # type: ignore[func-returns-value, unused-ignore]
        self.wlan.active(True)  # now, while there is the memory for it
        if on_active:  # Once it joins, each frame that arrives may split its largest free block.
            on_active(self)
        self.try_call(network.hostname, hostname)
        self.set_up()
        try:
            if self._is_joining and ssid:  # it goes on while the node's code is loaded
                self.wlan.connect(ssid, password)
        except Exception:  # `run` meets it again, and reports it
            self._is_joining = False

    def try_call(self, call, *args, **settings):
        """The result of a call of the driver, or None if it fails."""
        try:
            return call(*args, **settings)
        except Exception:  # OSError, or RuntimeError for a code that MicroPython has no text for
            return None

    def set_up(self):
        """Called before each attempt, so that a setting that has failed is made again."""
        wlan = self.wlan
        # Power save, the default, holds datagrams back for hundreds of ms. And the firmware's
        # own reconnecting knows no pause, and hides the reason of a failure.
        self.try_call(wlan.config, pm=wlan.PM_NONE)
        self.try_call(wlan.config, reconnects=0)
        # The driver loads its protocol from NVS, where another program may have left the
        # long-range one. A chip with two bands refuses this call.
        self.try_call(wlan.config, protocol=PROTOCOL)
        if self.tx_dbm:
            self.try_call(wlan.config, txpower=self.tx_dbm)

    def stay(self, channel: int) -> None:
        """In place of `run`, for a board without a network: keep the radio on that channel."""
        self.try_call(self.wlan.disconnect)
        self.wlan.config(channel=channel)
        self.facts["channel"] = channel
        self.is_up = self.has_joined = True

    async def run(self):
        """Join, and join again, for ever."""
        wlan = self.wlan
        pause, patience = RETRY_MS, WEAK_MS
        while self.ssid:
            self.is_up = False
            before = CONNECTING
            if not self._is_joining:
                # `connect` fails where an attempt is under way, and the news of that one's end,
                # which takes a moment, must not be taken for the next one's.
                self.try_call(wlan.disconnect)
                await self.pause(pause)
                from board.radio.retry import connect

                before = connect(self)
                del connect
            self._is_joining = False
            pause *= 2
            if await self._is_stable(before):
                pause = RETRY_MS
                self.is_up = True
                self.reason = ""
                self.failures, self.is_power_on_trial = -1, False  # The link's loss is no attempt.
                self._look_at_address()
                self.events("wifi_up", ip=self.ip, **self.facts)
                while self.is_up and wlan.isconnected():
                    self._look()
                    self._look_at_address()
                    if self.facts["rssi"] < WEAK_DBM:
                        patience -= POLL_MS
                        if patience <= 0:
                            from board.radio.strongest import look_around

                            patience = look_around(self)
                            del look_around
                    await sleep_ms(POLL_MS)
                self.is_up = False
            from board.radio.retry import after_failure

            pause = after_failure(self, pause)
            del after_failure  # or this frame would keep its code

    async def _is_stable(self, before):
        """Whether the attempt ends with a link that stays. before: a status that is no failure."""
        wlan = self.wlan
        begun = ticks_ms()
        up_since = None
        # If it is joining when that ends, the status changes, and the next attempt has more time.
        limit_ms = SEARCH_MS if before < IDLE else ATTEMPT_MS
        while True:
            now = ticks_ms()
            if wlan.isconnected():
                self.has_joined = True
                self._look()
                if up_since is None:
                    up_since = now
                if ticks_diff(now, up_since) >= STABLE_MS:
                    return True
            else:
                if self._look():
                    limit_ms = ATTEMPT_MS  # it has associated, and waits for an address
                # The link may have come up since `isconnected` was called.
                has_failed = wlan.status() not in (CONNECTING, GOT_IP, before)
                if has_failed or up_since is not None or ticks_diff(now, begun) >= limit_ms:
                    return False
            await sleep_ms(POLL_MS)

    def _look_at_address(self):
        ip = self.wlan.ifconfig()[0]
        if ip != self.ip:
            before, self.ip = self.ip, ip
            if before and self.on_address:
                self.events("address", ip=ip)
                self.on_address()

    def _look(self):
        """Note the signal; whether there is one."""
        try:  # without `try_call`, which allocates
            self.facts["rssi"] = self.wlan.status("rssi")
        except Exception:
            return False
        return True

"""Reports why a board isn't in its network, and starts the next attempt. Loaded for that.

After any two failed attempts, a board tries something else. It takes the network's access points in
turn, the strongest first, and each at its usual transmit power and then at the other one. The
antennas of some small boards distort at full power, and ESP-IDF joins the first access point that
it finds. No reason of a failure tells those apart from a wrong password or a busy router.

What has worked becomes usual. An attempt that finds no access point has tried nothing, and doesn't
count: otherwise half of all boards that start before their router would join at low power.
"""

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from board.radio.wifi import Wifi

# esp_wifi_types.h, wifi_err_reason_t. 202 stands for all that MicroPython takes for a refusal.
NO_AP_FOUND = 201
HANDSHAKE_TIMEOUT, WRONG_PASSWORD = "handshake_timeout", "wrong_password"
_REASONS = {
    2: "auth_expired",
    4: "assoc_expired",
    15: HANDSHAKE_TIMEOUT,
    200: "beacon_timeout",
    NO_AP_FOUND: "no_ap_found",
    202: "refused",
    204: HANDSHAKE_TIMEOUT,
    210: "unsupported_security",
    211: "weak_security",
    1000: "no_address",  # network.STAT_IDLE: from ending the last attempt, and no failure since
    1001: "no_address",  # network.STAT_CONNECTING
    1010: "no_traffic",  # network.STAT_GOT_IP: the board leaves by itself (board/radio/heal.py)
}

MAX_SEARCH_PAUSE_MS = 4000  # while there is no access point: such an attempt disturbs nobody
MAX_PAUSE_MS = 30000  # some access points block a station that fails often
PLAIN_ATTEMPTS = 2  # One or two failures are routine.
LOW_DBM, FULL_DBM = 8.5, 20
GOOD_DBM = -70  # of a signal that loses no handshake


def after_failure(wifi: "Wifi", pause_ms: int) -> int:
    """An attempt has failed, or the link is lost. Returns the next pause, given the last one."""
    status = wifi.wlan.status()
    reason = "roaming" if wifi.bssid else _REASONS.get(status, "dropped")
    if reason == HANDSHAKE_TIMEOUT and _is_password_wrong(wifi):
        reason = WRONG_PASSWORD
    wifi.reason = reason
    wifi.failures += status != NO_AP_FOUND
    pause_ms = min(pause_ms, MAX_SEARCH_PAUSE_MS if status == NO_AP_FOUND else MAX_PAUSE_MS)
    code = {"code": status} if reason == "dropped" else {}
    wifi.events("wifi_down", reason=reason, retry_ms=pause_ms, **dict(code, **wifi.facts))
    if wifi.is_power_on_trial:  # ESP-NOW needs the usual power meanwhile.
        wifi.try_call(wifi.wlan.disconnect)  # `config` raises while an attempt is under way.
        _change_power(wifi)
    return pause_ms


def _is_password_wrong(wifi: "Wifi") -> bool:
    """Whether the handshake with a near access point has failed at both powers."""
    has_tried_both = wifi.failures > PLAIN_ATTEMPTS and wifi.failures % 2
    is_near = GOOD_DBM <= wifi.facts["rssi"] < 0
    is_power_sound = wifi.tx_dbm <= LOW_DBM  # 0 if it isn't configured
    if wifi.reason == HANDSHAKE_TIMEOUT:
        return bool(has_tried_both and is_near and is_power_sound)
    return wifi.reason == WRONG_PASSWORD


def connect(wifi: "Wifi") -> int:
    """Start an attempt. Returns the status: what ended the last link or attempt, even before a
    soft reset, may stay to be seen until there is an address, and hide this attempt."""
    wifi.try_call(wifi.wlan.active, True)
    wifi.set_up()
    _vary(wifi)
    wifi.wlan.connect(wifi.ssid, wifi.password, bssid=wifi.bssid)
    wifi.bssid = None
    return wifi.wlan.status()


def _vary(wifi: "Wifi") -> None:
    """Choose the access point and the power of the attempt that begins now."""
    step = wifi.failures - PLAIN_ATTEMPTS
    if step < 0 or wifi.reason == _REASONS[NO_AP_FOUND]:
        return
    from board.radio.strongest import access_points, is_working  # not while the router is off

    points = () if wifi.node and is_working(wifi.node) else access_points(wifi)
    wifi.facts["rssi"], wifi.bssid = points[step // 2 % len(points)] if points else (0, None)
    if step % 2 and not wifi.tx_dbm:
        _change_power(wifi)


def _change_power(wifi: "Wifi") -> None:
    dbm = FULL_DBM if (wifi.try_call(wifi.wlan.config, "txpower") or 0) <= LOW_DBM else LOW_DBM
    wifi.try_call(wifi.wlan.config, txpower=dbm)
    wifi.is_power_on_trial = not wifi.is_power_on_trial
    wifi.events("tx_power", dbm=dbm)

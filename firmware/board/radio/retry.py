"""Reports why a board isn't in its network, and prepares the next attempt. Loaded for that.

Without `tx_power_dbm`, a board tries 8.5 dBm after two attempts in a row have failed with
`auth_expired`, and returns to full power if that fails too. Once it has joined, it keeps its power
until about five attempts in a row have failed.
"""

# esp_wifi_types.h, wifi_err_reason_t. A wrong password leads to 15 with WPA2, and that comes as 204
# from some versions of ESP-IDF; 202 stands for all that MicroPython takes for a refusal.
AUTH_EXPIRED, NO_AP_FOUND = 2, 201
_REASONS = {
    AUTH_EXPIRED: "auth_expired",
    15: "wrong_password",
    200: "beacon_timeout",
    NO_AP_FOUND: "no_ap_found",
    202: "refused",
    204: "wrong_password",
    210: "unsupported_security",
    211: "weak_security",
    1001: "no_address",  # network.STAT_CONNECTING
    1010: "no_traffic",  # network.STAT_GOT_IP: the board leaves by itself (board/radio/heal.py)
}

MAX_SEARCH_PAUSE_MS = 4000  # while there is no access point: such an attempt disturbs nobody
MAX_PAUSE_MS = 30000  # some access points block a station that fails often
LOW_DBM, FULL_DBM = 8.5, 20
PROVEN_MS = 16000  # the pause after five failed attempts: until then a power that has worked stays


def after_failure(wifi, pause_ms: int) -> int:
    """An attempt has failed, or the link is lost. Returns the next pause, given the last one."""
    status, before = wifi.wlan.status(), wifi.reason
    wifi.reason = "roaming" if wifi.bssid else str(_REASONS.get(status, status))
    pause_ms = min(pause_ms, MAX_SEARCH_PAUSE_MS if status == NO_AP_FOUND else MAX_PAUSE_MS)
    wifi.events("wifi_down", reason=wifi.reason, retry_ms=pause_ms, **wifi.facts)
    is_proven = wifi.has_joined and pause_ms < PROVEN_MS
    if not (wifi.tx_dbm or is_proven):
        # Access points send one AUTH_EXPIRED to each station when they reload, so wait for two.
        _choose_power(wifi, status == AUTH_EXPIRED and wifi.reason == before)
    return pause_ms


def _choose_power(wifi, is_unheard: bool) -> None:
    """The antennas of some small boards distort at full power. But a board that is too far away
    fails in the same way, so low power gets one attempt at a time."""
    is_low = wifi.wlan.config("txpower") <= LOW_DBM
    if is_low or is_unheard:
        dbm = FULL_DBM if is_low else LOW_DBM
        wifi.wlan.config(txpower=dbm)
        wifi.events("tx_power", dbm=dbm)

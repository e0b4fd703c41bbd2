"""What to do about each reason of a failure to join the Wi-Fi (firmware/board/radio/retry.py)."""

WRONG_PASSWORD = "wrong_password"

_PASSWORD = "correct its password in secrets.toml, and `raftctl deploy`"
_NEARER = "put the board nearer to the access point, and away from metal and a breadboard"
_SECURITY = "set the access point to WPA2, or an open network"
_REMEDIES = {
    "no_ap_found": "correct its name in secrets.toml, or put the board nearer to it; "
    "an ESP32 supports only 2.4 GHz",
    WRONG_PASSWORD: _PASSWORD,
    "handshake_timeout": f"the password is wrong, or the link poor: {_PASSWORD}, or {_NEARER}",
    "refused": f"the access point refuses it: {_PASSWORD}; if it is right, set the access point to "
    "accept WPA2 and more stations",
    "unsupported_security": _SECURITY,
    "weak_security": _SECURITY,
    "no_address": f"check the router's DHCP server, or {_NEARER}",
}


def remedy_for(reason: str) -> str:
    return _REMEDIES.get(reason, _NEARER)

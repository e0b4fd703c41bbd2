"""The module `network`."""

from host_tools.virtual.hardware import radio
from host_tools.virtual.hardware.arguments import as_bytes
from host_tools.virtual.hardware.chip import Chip, Peripheral

STA_IF, AP_IF = 0, 1
SCAN_MS = 2000  # in which the caller stands still
MAX_HOSTNAME = 32
_ALIASES = {"essid": "ssid", "dhcp_hostname": "hostname", "authmode": "security", "password": "key"}


class Interface(Peripheral):
    """What the station and the access point share. A fixed address is only shown, not used."""

    IF_STA, IF_AP = STA_IF, AP_IF
    PM_NONE, PM_PERFORMANCE, PM_POWERSAVE = radio.PM_NONE, radio.PM_PERFORMANCE, radio.PM_POWERSAVE
    SEC_OPEN, SEC_WEP, SEC_WPA, SEC_WPA2, SEC_WPA_WPA2 = range(5)
    SEC_WPA2_ENT, SEC_WPA3, SEC_WPA2_WPA3 = 5, 6, 7
    _fixed: tuple = ()

    def __init__(self, chip: Chip, settings: dict) -> None:
        self.chip, self._settings = chip, settings

    def config(self, *name, **settings):
        if name and settings:
            raise TypeError("either pos or kw args are allowed")
        for given in name or settings:
            key = _ALIASES.get(given, given)
            if key not in self._settings:
                raise ValueError("unknown config param")
            if name:
                return self._settings[key]
            if key == "channel":
                self.chip.radio.tune(settings[given])
            self._settings[key] = settings[given]
        return None

    def ifconfig(self, fixed=None):
        """(address, netmask, gateway, DNS server)"""
        if fixed is not None:
            self._fixed = () if fixed == "dhcp" else tuple(fixed)
            return None
        self.chip.radio.poll()
        return self._fixed or (self.chip.radio.address,) + self.chip.NETWORK

    def ipconfig(self, *name, **settings):
        now = self.ifconfig()
        values = {"addr4": now[:2], "gw4": now[2], "dhcp4": not self._fixed}
        if any([key not in values for key in name or settings]):
            raise ValueError("unexpected key")
        return values[name[0]] if name else None


class Station(Interface):
    def config(self, *name, **settings):
        """From ESP-IDF 5.5 on, a setting during an attempt to join takes effect, and raises."""
        value, state = super().config(*name, **settings), self.chip.radio
        if settings and not self.isconnected() and state.wants_link:
            raise OSError("Wifi Internal State Error")
        return value

    def active(self, on=None) -> bool:
        state = self.chip.radio
        if on is not None and bool(on) != state.is_active:
            state.is_active = bool(on)
            if on:
                self.chip.on_radio("started")
            else:
                state.leave()
        return state.is_active

    def connect(self, ssid=None, key=None, *, bssid=None) -> None:
        state = self.chip.radio
        if not state.is_active:
            raise OSError("Wifi Invalid Mode")
        state.join()
        if ssid is not None:
            self._settings["ssid"], state.password = ssid, key
        state.point = bssid[0] if bssid else 0

    def disconnect(self) -> None:
        self.chip.radio.leave()

    def isconnected(self) -> bool:
        self.chip.radio.poll()
        return self.chip.radio.has_link

    def status(self, param=None) -> int:
        has_link = self.isconnected()
        if param is None:
            return self.chip.radio.status()
        if param != "rssi":
            raise ValueError("unknown status param")
        if not has_link:
            raise OSError("Wifi Not Connected")
        return self.chip.signals()[self.chip.radio.point]

    def scan(self) -> list:
        if not self.active():
            raise OSError("STA must be active")
        self.chip.sleep(SCAN_MS)
        found = [(b"next door", bytes(6), 1, -20, 3, False)]
        for i, dbm in enumerate(self.chip.signals()):
            found.append((as_bytes(self._settings["ssid"]), bytes([i] * 6), 1, dbm, 3, False))
        return found


class AccessPoint(Interface):
    """No station ever joins it."""

    _fixed = "192.168.4.1", "255.255.255.0", "192.168.4.1", radio.NO_ADDRESS
    _is_active = False

    def active(self, on=None) -> bool:
        if on is not None:
            self._is_active = bool(on)
        return self._is_active

    def isconnected(self) -> bool:
        return False

    def status(self, param=None):
        return [] if param == "stations" else None


def attributes(chip: Chip) -> dict:
    settings, region = chip.radio.settings, ["XX"]
    of_point = dict(settings, ssid="ESP", key="", security=0, hidden=False, max_clients=10)
    interfaces = Station(chip, settings), AccessPoint(chip, of_point)

    class WLAN(Interface):
        def __new__(cls, interface=STA_IF):
            if interface not in (STA_IF, AP_IF):
                raise ValueError("invalid WLAN interface identifier")
            chip.on_radio("made")
            return interfaces[interface]

    def hostname(name=None):
        if name is None:
            return settings["hostname"]
        if len(name) > MAX_HOSTNAME:
            raise ValueError("a hostname has at most %d characters" % MAX_HOSTNAME)
        settings["hostname"] = name
        return None

    def country(code=None):
        if code is None:
            return region[0]
        if len(code) != 2:
            raise ValueError("a country has two letters")
        region[0] = code
        return None

    return {
        "WLAN": WLAN, "hostname": hostname, "country": country, "STA_IF": STA_IF, "AP_IF": AP_IF,
        "STAT_IDLE": radio.IDLE, "STAT_CONNECTING": radio.CONNECTING, "STAT_GOT_IP": radio.GOT_IP,
        "STAT_BEACON_TIMEOUT": 200, "STAT_NO_AP_FOUND": radio.NO_AP_FOUND, "STAT_ASSOC_FAIL": 203,
        "STAT_WRONG_PASSWORD": radio.AUTH_FAIL, "STAT_CONNECT_FAIL": 203,
        "STAT_HANDSHAKE_TIMEOUT": 204, "AUTH_OPEN": 0, "AUTH_WEP": 1, "AUTH_WPA_PSK": 2,
        "AUTH_WPA2_PSK": 3, "AUTH_WPA_WPA2_PSK": 4, "AUTH_WPA3_PSK": 6, "AUTH_WPA2_WPA3_PSK": 7,
    }  # fmt: skip

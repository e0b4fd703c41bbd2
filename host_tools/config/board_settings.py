"""The settings of a kind of board that `cluster.toml` can change, for all boards or for one."""

from dataclasses import dataclass
from typing import Literal

from host_tools.config.tomlfile import Table

TX_POWER = "tx_power_dbm"
KEYS = (TX_POWER, "led", "button", "keep_bluetooth")
CLUSTER_KEYS = (*KEYS, "page")  # a kind of board has no `page`
MIN_DBM, MAX_DBM = 2, 20  # ESP-IDF's esp_wifi_set_max_tx_power
LED_KINDS = ("plain", "inverted", "rgb")
MAX_PIN = 54
PAGE_PORT, MAX_PORT = 80, 65535

Pin = int | Literal[False]  # False: switched off. Compare with `is`, since 0 == False.


@dataclass(frozen=True)
class BoardSettings:
    """What one section sets; None where it leaves the value to a more general one."""

    tx_power_dbm: float | None = None
    led_pin: Pin | None = None
    led_kind: str | None = None
    button: Pin | None = None
    keep_bluetooth: bool | None = None
    page: int | None = None  # the port at which it serves the owner's page; 0 for none

    def over(self, general: "BoardSettings") -> "BoardSettings":
        own = {key: value for key, value in vars(self).items() if value is not None}
        return BoardSettings(**vars(general) | own)


def read(table: Table) -> BoardSettings:
    """Of a section of `cluster.toml`. Raises the table's error."""
    led_pin: Pin | None = False if is_led_off(table) else None
    kind = None
    if "led" in table.values and led_pin is None:
        led = table.inner("led")
        led.known("pin", "kind")
        led_pin = led.number("pin", 0, MAX_PIN) if "pin" in led.values else None
        kind = led_kind(led) if "kind" in led.values else None
    keeps = table.flag("keep_bluetooth") if "keep_bluetooth" in table.values else None
    return BoardSettings(tx_power(table), led_pin, kind, button(table), keeps, _page(table))


def _page(table: Table) -> int | None:
    value = table.values.get("page")
    if isinstance(value, bool):
        return PAGE_PORT * value
    if value is None or isinstance(value, int) and 1 <= value <= MAX_PORT:
        return value
    table.fail("page", f"is {value!r}, and must be true, false or a TCP port, such as 8080")


def tx_power(table: Table) -> float | None:
    value = table.values.get(TX_POWER)
    if value is None:
        return None
    if type(value) not in (int, float) or not MIN_DBM <= value <= MAX_DBM:
        problem = f"is {value!r}, and must be a number from {MIN_DBM} to {MAX_DBM}, such as 8.5"
        table.fail(TX_POWER, problem)
    return float(value)


def is_led_off(table: Table) -> bool:
    """If not, `led` is a table or absent."""
    value = table.values.get("led", {})
    if value is not False and not isinstance(value, dict):
        table.fail("led", f'is {value!r}, and must be false, or like {{ pin = 4, kind = "plain" }}')
    return value is False


def led_kind(led: Table) -> str:
    kind = led.text("kind")
    if kind not in LED_KINDS:
        led.fail("kind", f"is {kind}: set it to one of {', '.join(LED_KINDS)}")
    return kind


def button(table: Table) -> Pin | None:
    value: Pin | None = table.values.get("button")
    if value is None or value is False or type(value) is int and 0 <= value <= MAX_PIN:
        return value
    table.fail("button", f"is {value!r}, and must be a number from 0 to {MAX_PIN}, or false")

"""Finds the pins that an app uses, so that the status LED and the BOOT button can give way."""

from collections.abc import Hashable, Iterable, Iterator, Mapping
from dataclasses import dataclass

from host_tools.toolchain.analysis import constants
from host_tools.toolchain.analysis.constants import UNKNOWN, Call
from host_tools.toolchain.mpy.bytecode import Module

# Their first argument is a pin; `output` is the node's method.
OF_ONE_PIN = ("Pin", "Signal", "PWM", "ADC", "DAC", "TouchPad", "output")
BUSES = ("I2C", "SoftI2C", "I2CTarget", "SPI", "SoftSPI", "UART", "I2S", "SDCard")
LINES = ("scl", "sda", "sck", "mosi", "miso", "cs", "tx", "rx", "rts", "cts", "ws", "sd")

# The pins of a bus for which none are given, by class, number and chip; "" for the other chips.
# From MicroPython's ports/esp32: machine_i2c.h, machine_hw_spi.c and machine_uart.c.
_I2C_LOW = {"scl": 9, "sda": 8}
DEFAULTS = {
    ("I2C", 0): {"esp32c3": _I2C_LOW, "esp32s3": _I2C_LOW, "": {"scl": 18, "sda": 19}},
    ("I2C", 1): {"esp32": {"scl": 25, "sda": 26}, "": _I2C_LOW},
    ("SPI", 1): {
        "esp32": {"sck": 14, "mosi": 13, "miso": 12},
        "esp32c3": {"sck": 6, "mosi": 7, "miso": 2},
    },
    ("SPI", 2): {"esp32": {"sck": 18, "mosi": 23, "miso": 19}},
    ("UART", 1): {"": {"tx": 10, "rx": 9}},
}


@dataclass(frozen=True)
class Use:
    """by: what takes the pin, such as `I2C(0)`."""

    pin: int
    by: str


def numbers_in(settings: Mapping[str, object]) -> Iterator[tuple[str, Hashable]]:
    """The settings that may be pins, at any depth: (key, number or tuple of numbers)."""
    for key, value in settings.items():
        items = value if isinstance(value, list) else [value]
        for item in items:
            if isinstance(item, dict):
                yield from numbers_in(item)
        if isinstance(value, list):
            yield key, tuple(item if type(item) is int else None for item in value)
        elif type(value) is int:
            yield key, value


def uses(
    modules: Iterable[Module], numbers: Iterable[tuple[str, Hashable]], chip: str
) -> frozenset[Use]:
    """Pins that are constants, settings or a bus's defaults. numbers: see `numbers_in`."""
    found: set[Use] = set()
    for call in constants.calls(modules, (*OF_ONE_PIN, *BUSES), numbers):
        if call.name in OF_ONE_PIN:
            found.update(Use(pin, f"{call.name}({pin})") for pin in _first(call))
        elif call.name in BUSES:
            found.update(_of_bus(call, chip))
    return frozenset(found)


def _of_bus(call: Call, chip: str) -> Iterator[Use]:
    for line in call.keywords.keys() & LINES:
        yield from (Use(pin, call.name) for pin in constants.numbers(call.keywords[line]))
    has_number = bool(call.arguments) or "id" in call.keywords
    for number in _first(call) if has_number else [0]:
        by_chip = DEFAULTS.get((call.name, number), {})
        for line, pin in by_chip.get(chip, by_chip.get("", {})).items():
            if line not in call.keywords:
                yield Use(pin, f"{call.name}({number})")


def _first(call: Call) -> frozenset[int]:
    return constants.numbers(first_argument(call))


def first_argument(call: Call) -> constants.Values:
    named = call.keywords.get("pin" if call.name == "output" else "id", UNKNOWN)
    return call.arguments[0] if call.arguments else named

"""What the modules of a board have, for one chip."""

from host_tools.virtual.hardware import buses, clocks, drivers, framebuf, pins
from host_tools.virtual.hardware.chip import Chip
from host_tools.virtual.hardware.circuit import NotImitated

FOLDER = "desk"  # beside cluster.toml: the user's own modules, and WIRING
WIRING = "wiring"  # its `wire(circuit)` attaches devices and sets inputs
INPUTS, PINS = "inputs.json", "pins.json"  # in a local node's folder (virtual/desk.py)
PIN_WAKE, TIMER_WAKE = 2, 4  # what has ended a deep sleep

# A file in FOLDER that is named like one of these adds to it, or replaces parts of it.
IMITATED = (
    "dht", "ds18x20", "esp", "esp32", "framebuf", "machine", "neopixel", "network", "ntptime",
    "onewire",
)  # fmt: skip
# What a board has, and a desk hasn't
MISSING = {
    "machine": "ADCBlock Counter Encoder I2CTarget I2S SDCard bitstream dht_readinto wake_pins",
    "esp32": "PCNT RMT ULP",
    "esp": "flash_erase flash_read flash_size flash_user_start flash_write",
}
MISSING_MODULES = (
    "aioespnow", "apa106", "bluetooth", "btree", "cryptolib", "deflate", "espnow", "mip",
    "requests", "ubluetooth", "ucryptolib", "uctypes", "umqtt", "urequests", "vfs", "webrepl",
)  # fmt: skip


def missing_module(name: str) -> ImportError:
    """For one of MISSING_MODULES."""
    return ImportError(
        "a board has the module %s, which isn't imitated: put a copy or a fake of it into the "
        "project's %s/" % (name, FOLDER)
    )


def add_own(names, variables_of, module_of, circuit) -> None:
    """Apply the user's FOLDER, just before the app starts.

    names: of the modules there. variables_of(name): runs that file, and returns its globals.
    module_of(name): imports a module as the app would.
    """
    for name in sorted(names):
        if name in IMITATED:
            for key, value in variables_of(name).items():
                if key[:2] != "__":
                    setattr(module_of(name), key, value)
    if WIRING in names:
        inputs = dict(circuit.inputs)
        module_of(WIRING).wire(circuit)
        circuit.inputs.update(inputs)  # what a test or the page has set goes before


def attributes(chip: Chip, wake_reason: int) -> dict:
    """By the module's name. Those of `machine`, `esp32` and `time` add to what the firmware uses.

    wake_reason: 0 unless the board comes out of a deep sleep.
    """

    def bound(*classes) -> dict:
        return {cls.__name__: type(cls.__name__, (cls,), {"chip": chip}) for cls in classes}

    calendar = clocks.Calendar(chip)
    found = {
        "machine": bound(
            pins.ADC, pins.DAC, pins.PWM, pins.Pin, pins.Signal, pins.TouchPad, buses.I2C,
            buses.SPI, buses.SoftI2C, buses.SoftSPI, buses.UART, clocks.RTC, clocks.Timer,
        ),
        "dht": bound(drivers.DHT11, drivers.DHT22),
        "ds18x20": bound(drivers.DS18X20),
        "neopixel": bound(drivers.NeoPixel),
        "onewire": bound(drivers.OneWire),
        "framebuf": bound(framebuf.FrameBuffer),
        "ntptime": {
            "host": "pool.ntp.org", "timeout": 1, "time": calendar.from_network,
            "settime": lambda: calendar.set(calendar.from_network()),
        },
        "time": {
            "time": calendar.time, "time_ns": calendar.time_ns, "gmtime": calendar.gmtime,
            "localtime": calendar.gmtime, "mktime": calendar.mktime,
        },
        "esp": {"osdebug": lambda *level: None},  # ESP-IDF isn't there to print anything
        "esp32": _esp32(chip),
    }  # fmt: skip
    chip.Pin = found["machine"]["Pin"]
    found["machine"].update(_machine(chip, wake_reason))
    found["onewire"]["OneWireError"] = drivers.OneWireError
    found["framebuf"].update(framebuf.FORMATS, FrameBuffer1=found["framebuf"]["FrameBuffer"])
    for module, names in MISSING.items():
        found[module].update({name: _missing(module, name) for name in names.split()})
    return found


def _missing(module: str, name: str):
    def refuse(*args, **named):
        raise NotImitated(module, name)

    return refuse


def _machine(chip: Chip, wake_reason: int) -> dict:
    hz = [160_000_000]

    def freq(value=None):
        if value is None:
            return hz[0]
        if value not in (20_000_000, 40_000_000, 80_000_000, 160_000_000, 240_000_000):
            raise ValueError("frequency must be 20MHz, 40MHz, 80MHz, 160MHz or 240MHz")
        hz[0] = value
        return None

    def time_pulse_us(pin, pulse_level, timeout_us=1000000):
        us = int(chip.circuit.reading(pins.number_of(pin), "pulse_us"))
        return us if us <= timeout_us else -1

    def lightsleep(time_ms=None):
        if time_ms is None:
            raise NotImitated("machine", "lightsleep() without a time")
        chip.sleep(time_ms)

    # Callbacks never interrupt other code here, so there is nothing to switch off.
    return {
        "freq": freq, "time_pulse_us": time_pulse_us, "lightsleep": lightsleep,
        "idle": lambda: chip.sleep(1), "disable_irq": lambda: 0, "enable_irq": lambda state: None,
        "wake_reason": lambda: wake_reason,
        "SLEEP": 2, "DEEPSLEEP": 4, "PIN_WAKE": PIN_WAKE, "EXT0_WAKE": PIN_WAKE, "EXT1_WAKE": 3,
        "TIMER_WAKE": TIMER_WAKE, "TOUCHPAD_WAKE": 5, "ULP_WAKE": 6, "SOFT_RESET": 5,
    }  # fmt: skip


def _esp32(chip: Chip) -> dict:
    def wake_on_ext0(pin, level) -> None:
        wake_on_ext1(() if pin is None else (pin,), level)

    def wake_on_ext1(pins_, level) -> None:
        for pin in pins_ or ():
            chip.input(pins.number_of(pin))
            chip.wake_levels[pins.number_of(pin)] = 1 if level else 0

    return {
        "wake_on_ext0": wake_on_ext0, "wake_on_ext1": wake_on_ext1, "WAKEUP_ALL_LOW": False,
        "WAKEUP_ANY_HIGH": True, "raw_temperature": lambda: 120, "mcu_temperature": lambda: 49,
        "wake_on_touch": _missing("esp32", "wake_on_touch"),
    }  # fmt: skip

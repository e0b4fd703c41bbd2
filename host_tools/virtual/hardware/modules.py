"""What the modules of a board have, for one chip."""

from host_tools.virtual.hardware import (
    clocks,
    drivers,
    esp32_module,
    framebuf,
    machine_module,
    network_module,
    samples,
)
from host_tools.virtual.hardware.chip import Chip
from host_tools.virtual.hardware.circuit import missing

FOLDER = "desk"  # beside cluster.toml: the user's own modules, and WIRING
WIRING = "wiring"  # its `wire(circuit)` attaches devices and sets inputs
INPUTS, PINS = "inputs.json", "pins.json"  # in a local node's folder (local/runtime/desk.py)

# A file in FOLDER that is named like one of these adds to it, or replaces parts of it.
IMITATED = (
    "dht", "ds18x20", "esp", "esp32", "framebuf", "machine", "neopixel", "network", "ntptime",
    "onewire",
)  # fmt: skip
# What a board has, and a desk hasn't
MISSING_MODULES = (
    "aioespnow", "apa106", "bluetooth", "btree", "cryptolib", "deflate", "espnow", "mip",
    "requests", "ubluetooth", "ucryptolib", "uctypes", "umqtt", "umqtt.robust", "urequests",
    "vfs", "webrepl",
)  # fmt: skip


def missing_module(name: str) -> ImportError:
    """For one of MISSING_MODULES."""
    return ImportError(
        "a board has the module %s, which isn't imitated: put a copy or a fake of it into the "
        "project's %s/" % (name, FOLDER),
        name=name,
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
    chip = circuit.chip
    circuit.feed_samples = lambda: samples.feed(chip, module_of)
    if circuit.samples:
        circuit.feed_samples()
    if WIRING in names:
        inputs, given = dict(circuit.inputs), dict(circuit.samples)
        module_of(WIRING).wire(circuit)
        circuit.inputs.update(inputs)  # what a test or the page has set goes before
        circuit.samples.update(given)


def attributes(chip: Chip) -> dict:
    """By the module's name."""
    return dict(
        of_drivers(chip), machine=machine_module.attributes(chip),
        esp32=esp32_module.attributes(chip), network=network_module.attributes(chip),
    )  # fmt: skip


def of_drivers(chip: Chip) -> dict:
    """The same without the three modules that every node needs."""
    calendar = clocks.Calendar(chip)
    screen = chip.bound(framebuf.FrameBuffer)["FrameBuffer"]

    def mono_screen(buffer, width, height, stride=None):
        return screen(buffer, width, height, framebuf.FORMATS["MONO_VLSB"], stride)

    return {
        "dht": chip.bound(drivers.DHT11, drivers.DHT22),
        "ds18x20": chip.bound(drivers.DS18X20),
        "neopixel": chip.bound(drivers.NeoPixel),
        "onewire": dict(chip.bound(drivers.OneWire), OneWireError=drivers.OneWireError),
        "framebuf": dict(framebuf.FORMATS, FrameBuffer=screen, FrameBuffer1=mono_screen),
        "ntptime": {
            "host": "pool.ntp.org", "timeout": 1, "time": calendar.from_network,
            "settime": lambda: calendar.set(calendar.from_network()),
        },
        "esp": dict(
            missing("esp", "flash_erase flash_read flash_size flash_user_start flash_write"),
            osdebug=lambda *level: None,  # ESP-IDF isn't there to print anything
        ),
    }  # fmt: skip

"""Which pins an app is seen to use."""

import pytest

from host_tools.folders import FIRMWARE
from host_tools.toolchain.analysis import pins
from host_tools.toolchain.mpy import compiler
from host_tools.toolchain.mpy.bytecode import Module

SETTINGS = {"pin": 8, "every_s": 9, "relays": [8, 9], "screen": {"reset": 8}, "on": True}
CLASS = "class Led:\n def __init__(self, n, p=8):\n  self.n = n\n def on(self, q):\n  "


def uses(*sources: str, chip: str = "esp32c3") -> frozenset[pins.Use]:
    modules = [Module(compiler.as_written("app.py", source.encode())) for source in sources]
    return pins.uses(modules, pins.numbers_in(SETTINGS), chip)


@pytest.mark.parametrize(
    "source, wanted",
    [
        ("import machine\nmachine.Pin(8, machine.Pin.OUT, value=9)", {8}),
        ("from machine import Pin as P\nP(48); P(300); P(-20)", {48, 300}),
        ("from machine import *\nPWM(8, freq=9); ADC(Pin(2))", {2, 8}),
        ("I2C(0)", {8, 9}),
        ("I2C(freq=100_000)", {8, 9}),
        ("I2C(id=0, sda=Pin(4))", {4, 9}),
        ("I2C(0, scl=5, sda=Pin(4))", {4, 5}),
        ("I2C(0, scl=find(), sda=find())", set()),
        ("SoftI2C(Pin(9), Pin(8))", {8, 9}),
        ("SPI(1, 8, bits=9)", {2, 6, 7}),
        ("UART(1, 9600, bits=8, tx=4)", {4, 9}),
        ("LED = const(8)\nPin(LED)", {8}),
        ("def f():\n Pin(LED)\nLED = 8\nOTHER = 9", {8}),
        ("def f():\n p = 8\n Pin(p)\ndef g():\n p = 9\n print(p)", {8}),
        ("def f():\n n = 9\n p = 8\n def g(a):\n  Pin(p), Pin(a), n\n g(3)", {3, 8}),
        ("def f(n, p):\n Pin(p)\nf(9, 8); f(p=3, n=9)", {3, 8}),
        (CLASS + "Pin(self.n); Pin(q)\nLed(3).on(4)", {3, 4}),
        ("def f(n=9, p=8):\n Pin(p)", {8}),
        ("p, n = 8, 9\nPin(p)", {8}),
        ("a = b = 8\nPin(a), Pin(b)", {8}),
        ("for p in (8, 9):\n Pin(p)", {8, 9}),
        ("PINS = [3, 8]\n[Pin(p) for p in PINS]\n[print(p) for p in (9,)]", {3, 8}),
        ("for p, n in ((8, 9), (3, 9)):\n Pin(p)", {3, 8}),
        ("PINS = (3, 8, 9)\nPin(PINS[1])", {8}),
        ('C = {"led": 8, "tries": 9}\nPin(C["led"])', {8}),
        ("Pin(8 if new else 3, 1 if new else 9)", {3, 8}),
        ("Pin(given or 8)", {8}),
        ("with a as b:\n try:\n  Pin(8)\n finally:\n  Pin(3, *more, **named)", {3, 8}),
        ('Pin(node.settings["pin"]); sleep(node.settings["every_s"])', {8}),
        ('s = node.settings\nPin(s.get("pin", 3)); Pin(s.get("other", 4))', {4, 8}),
        ('for p in node.settings["relays"]:\n Pin(p)', {8, 9}),
        ('Pin(node.settings["screen"]["reset"])', {8}),
        ('Pin(node.settings["on"]); Pin(1 + n, 8); Pin(f(8)); Pin("LED"); Pin()', set()),
        ("x = 8\nx = [x, x]\nx = (x, x)\nPin(x)", {8}),
        ("@micropython.native\ndef f(p):\n pass\nPin(8)", {8}),
        ("BIG = (1 << 20000, 1.5, b'', None, 8)\nfor p in BIG:\n Pin(p)", {8}),
    ],
)
def test_the_pins_of(source: str, wanted: set[int]) -> None:
    module = Module(compiler.as_written("app.py", source.encode(), "-march=rv32imc"))

    found = pins.uses([module], pins.numbers_in(SETTINGS), "esp32c3")

    assert {use.pin for use in found} == wanted


def test_a_pin_is_followed_through_modules() -> None:
    main = "import config, screen\nscreen.Screen(128, sda=config.SDA)"
    screen = "class Screen:\n def __init__(self, width, sda):\n  SoftI2C(sda=Pin(sda))"

    assert uses(main, screen, "SDA = 8\nWIDTH = 9") == {pins.Use(8, "Pin(8)")}


def test_a_bus_has_other_pins_on_another_chip() -> None:
    assert {use.pin for use in uses("I2C(0)", chip="esp32")} == {18, 19}


def test_a_large_program_has_no_pins_that_it_does_not_use() -> None:
    sources = [file.read_text("utf-8") for file in FIRMWARE.glob("raft/consensus/*.py")]

    assert sources and not uses(*sources)

"""What `deploy --check` says of pins, timers and buses."""

import pytest

from host_tools.toolchain import building
from host_tools.toolchain.analysis import chip_check
from host_tools.toolchain.mpy import compiler
from host_tools.toolchain.mpy.bytecode import Module
from host_tools.virtual.hardware.specs import Spec


@pytest.mark.parametrize(
    "chip, source, wanted",
    [
        ("esp32", "ADC(Pin(34)); Pin(35, Pin.IN); Pin(2, Pin.OUT); Timer(3); UART(2, rx=36)", ""),
        ("esp32c3", 'node.output(node.settings["pin"], lock="a")', "ESP32-C3 has no pin 26"),
        ("esp32", "probe = Pin(4)\nADC(probe)", "beside Wi-Fi: use one of 32, 33"),
        ("esp32", "ADC(Pin(21))", "doesn't support ADC"),
        ("esp32", "Pin(35, Pin.OUT)", "can only be an input"),
        ("esp32", "I2C(0, scl=Pin(34))", "can only be an input"),
        ("esp32", "Pin(6, Pin.IN)", "belongs to the flash"),
        ("esp32", 'node.output(12, lock="a")', "reads it at boot"),
        ("esp32 quad", "PWM(Pin(16))", "belongs to the PSRAM"),
        ("esp32s3 octal", "Pin(35)", "belongs to the PSRAM"),
        ("esp32s3", "DAC(Pin(17))", "use another chip"),
        ("esp32c6", "Timer(2)", "lacks: use 0 or 1"),
        ("esp32c3", "Timer(1)", ""),
        ("esp32c3", 'node.output(4, lock="a"); Timer(0)', ""),
        ("esp32c3", 'node.output(4, lock="a"); Timer(1)', "guarded outputs: use 0"),
        ("esp32c3", "UART(2)", "lacks: use 0 or 1"),
    ],
)
def test_the_warning(chip: str, source: str, wanted: str) -> None:
    module = Module(compiler.as_written("app.py", source.encode()))

    found = chip_check.warnings([module], [("pin", 26)], Spec(*chip.split()))

    assert [wanted in line for line in found] == [True] * bool(wanted), found


@pytest.mark.parametrize("use, count", [("def f(n): Timer(n)\nf(2)", 1), ("Timer(2)", 0)])
def test_the_outputs_timer_is_reported_unless_it_is_a_known_conflict(use, count, tmp_path):
    (tmp_path / "apps").mkdir()
    (tmp_path / "apps/pump.py").write_text(f'node.output(4, lock="a")\n{use}')

    assert len(building.chip_warnings({"name": "pump"}, Spec("esp32"), tmp_path)) == count

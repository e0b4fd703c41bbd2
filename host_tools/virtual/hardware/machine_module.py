"""The module `machine`."""

from host_tools.virtual.hardware import buses, clocks, pins
from host_tools.virtual.hardware.chip import (
    DEEPSLEEP_RESET,
    HARD_RESET,
    PIN_WAKE,
    PWRON_RESET,
    SOFT_RESET,
    TIMER_WAKE,
    WDT_RESET,
    Chip,
    Peripheral,
)
from host_tools.virtual.hardware.circuit import NotImitated, missing

MISSING = "ADCBlock Counter Encoder I2CTarget I2S SDCard bitstream dht_readinto wake_pins"


class WDT(Peripheral):
    """A chip has one watchdog: a later object replaces the timeout, and nothing switches it off."""

    def __init__(self, id=0, timeout=5000) -> None:
        if self.chip.integer(timeout) <= 0 or id != 0:
            raise ValueError("the watchdog is number 0, and its timeout is in ms")
        self.chip.watchdog_ms = timeout
        self.feed()

    def feed(self) -> None:
        self.chip.reset_after(self.chip.watchdog_ms)


class _Registers:
    """Any of them is the one with the reason of the reset, and a write has no effect."""

    def __init__(self, chip: Chip) -> None:
        self._chip = chip

    def __getitem__(self, address: int) -> int:
        return self._chip.reset_register

    def __setitem__(self, address: int, value: int) -> None:
        self._chip.check()


def attributes(chip: Chip) -> dict:
    hz = [160_000_000]

    def freq(value=None):
        if value is None:
            return hz[0]
        if chip.integer(value) // 1_000_000 not in chip.spec.mhz:
            raise ValueError("frequency must be one of %s MHz" % (chip.spec.mhz,))
        hz[0] = value
        return None

    def time_pulse_us(pin, pulse_level, timeout_us=1000000):
        us = int(chip.circuit.reading(chip.pin(pin), "pulse_us"))
        return us if us <= chip.integer(timeout_us) else -1

    def lightsleep(time_ms=None):
        if time_ms is None:
            raise NotImitated("machine", "lightsleep() without a time")
        chip.sleep(chip.integer(time_ms))

    found = chip.bound(
        pins.ADC, pins.DAC, pins.PWM, pins.Pin, pins.Signal, pins.TouchPad, buses.I2C, buses.SPI,
        buses.SoftI2C, buses.SoftSPI, buses.UART, clocks.RTC, clocks.Timer, WDT,
    )  # fmt: skip
    chip.Pin = found["Pin"]
    found.update(
        missing("machine", MISSING), freq=freq, time_pulse_us=time_pulse_us, lightsleep=lightsleep,
        idle=lambda: chip.sleep(1), unique_id=lambda: chip.unique_id,
        mem8=_Registers(chip), mem16=_Registers(chip), mem32=_Registers(chip),
        # Callbacks never interrupt other code here, so there is nothing to switch off.
        disable_irq=lambda: 0, enable_irq=lambda state: None,
        reset=lambda: chip.reset(HARD_RESET), soft_reset=lambda: chip.reset(SOFT_RESET),
        deepsleep=lambda time_ms=0: chip.deep_sleep(chip.integer(time_ms)),
        reset_cause=lambda: chip.cause, wake_reason=lambda: chip.wake_reason,
        PWRON_RESET=PWRON_RESET, HARD_RESET=HARD_RESET, WDT_RESET=WDT_RESET, SOFT_RESET=SOFT_RESET,
        DEEPSLEEP_RESET=DEEPSLEEP_RESET, SLEEP=2, DEEPSLEEP=4, PIN_WAKE=PIN_WAKE,
        EXT0_WAKE=PIN_WAKE, EXT1_WAKE=3, TIMER_WAKE=TIMER_WAKE, TOUCHPAD_WAKE=5, ULP_WAKE=6,
    )  # fmt: skip
    return {name: found[name] for name in found if name not in chip.spec.lacks}

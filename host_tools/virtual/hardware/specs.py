"""One table for each chip: its pins, and how many it has of each peripheral.

What MicroPython accepts is from its ports/esp32 of 1.28: machine_pin.h, machine_adc.c,
machine_touchpad.c and modesp32.h.
"""

USUAL = "esp32"  # where cluster.toml names no kind of board
COMPUTER = "computer"  # a member that stands for no board, and refuses as little as possible

# pins: those that `Pin` accepts. quad, octal: taken from those by that type of PSRAM. boot: their
# levels at a reset decide how the chip starts. console: UART 0 and USB. wake: can end a deep
# sleep. timers, uarts, i2cs, spis: their ids. mhz: clock rates. lacks: in `machine` and `esp32`.
# no_pull_up, no_pull_down: without that resistor, by ESP-IDF's "GPIO & RTC GPIO".
_XTENSA = {"timers": "0-3", "i2cs": "0-1", "spis": "1-2", "mhz": "20 40 80 160 240"}
_RISC_V = {"timers": "0-1", "spis": "1", "mhz": "20 40 80 160"}
_S = dict(_XTENSA, adc1="1-10", adc2="11-20", touch="1-14", wake="0-21", console="19-20 43-44")
_C_LACKS = "DAC TouchPad raw_temperature wake_on_touch wake_on_ext0"
TABLES = {
    "esp32": dict(
        _XTENSA, pins="0-23 25-27 32-39", input_only="34-39", flash="6-8 11", quad="16-17",
        boot="0 2 5 12 15", console="1 3", adc1="32-39", adc2="0 2 4 12-15 25-27", dac="25-26",
        touch="0 2 4 12-15 27 32-33", wake="0 2 4 12-15 25-27 32-39", uarts="0-2",
        lacks="mcu_temperature", no_pull_up="34-39", no_pull_down="34-39",
    ),
    "esp32s2": dict(
        _S, pins="0-21 33-46", input_only="46", boot="0 45-46", dac="17-18", uarts="0-1",
        lacks="raw_temperature", no_pull_up="46",
    ),
    "esp32s3": dict(
        _S, pins="0-21 33-48", octal="33-37", boot="0 45-46", uarts="0-2",
        lacks="DAC raw_temperature",
    ),
    "esp32c2": dict(
        _RISC_V, pins="0-10 18-20", boot="8-9", console="19-20", adc1="0-4", wake="0-5",
        timers="0", uarts="0-1", i2cs="0", mhz="80 120", lacks=_C_LACKS + " wake_on_ext1",
    ),
    "esp32c3": dict(
        _RISC_V, pins="0-13 20-21", flash="11", boot="2 8-9", console="20-21", adc1="0-4",
        adc2="5", wake="0-5", uarts="0-1", i2cs="0", lacks=_C_LACKS + " wake_on_ext1",
    ),
    "esp32c5": dict(
        _RISC_V, pins="0-12 23-28", boot="26-28", console="11-12", adc1="1-6", wake="0-6",
        uarts="0-2", i2cs="0-1", mhz=_XTENSA["mhz"], lacks=_C_LACKS,
    ),
    "esp32c6": dict(
        _RISC_V, pins="0-11 14-23", boot="4-5 8-9 15", console="16-17", adc1="0-6", wake="0-7",
        uarts="0-2", i2cs="0-1", lacks=_C_LACKS,
    ),
    COMPUTER: dict(_XTENSA, pins="0-48", adc1="0-48", dac="0-48", touch="0-48", wake="0-48"),
}  # fmt: skip


class Spec:
    """name: as esptool has it. psram: "none", "quad" or "octal". The rest: see TABLES."""

    def __init__(self, name: str = USUAL, psram: str = "none") -> None:
        def row(key: str) -> tuple:
            spans = [span.split("-") for span in TABLES[name].get(key, "").split()]
            return tuple([n for span in spans for n in range(int(span[0]), int(span[-1]) + 1)])

        self.name, self.is_board = name, name != COMPUTER
        self.title = name.upper().replace("32", "32-").rstrip("-") if self.is_board else name
        self.psram, self.flash = row(psram), row("flash")
        self.pins = tuple([pin for pin in row("pins") if pin not in self.psram])
        self.input_only, self.boot, self.console = row("input_only"), row("boot"), row("console")
        self.adc1, self.adc2, self.wake = row("adc1"), row("adc2"), row("wake")
        self.no_pull_up, self.no_pull_down = row("no_pull_up"), row("no_pull_down")
        self.timers, self.mhz = row("timers"), row("mhz")
        self.buses = {"UART": row("uarts"), "I2C": row("i2cs"), "SPI": row("spis")}
        self.lacks = TABLES[name].get("lacks", "").split()
        self.wifi_holds_adc2 = name == "esp32"  # on the others, only some readings fail
        self._able = {
            "ADC": self.adc1 + self.adc2, "DAC": row("dac"), "TouchPad": row("touch"),
            "waking": self.wake,
        }  # fmt: skip

    def free_outputs(self) -> list:
        """The pins that can drive a relay, and have no other job."""
        taken = self.input_only + self.flash + self.boot + self.console
        # Most modules wire these to the flash too, or have no pad for them.
        taken += {"esp32": (9, 10, 20), "esp32c3": (12, 13)}.get(self.name, ())
        return [pin for pin in self.pins if pin not in taken]

    def refusal(self, pin: int, use: str = "") -> str:
        """Why the pin can't serve; empty if it can.

        use: "input", "output", "ADC", "DAC", "TouchPad" or "waking"; empty if it need only exist.
        """
        if pin in self.psram:
            return "pin %d belongs to the PSRAM of this %s" % (pin, self.title)
        if pin not in self.pins:
            return "the %s has no pin %d" % (self.title, pin)
        if use and pin in self.flash:
            return "pin %d belongs to the flash of the %s" % (pin, self.title)
        if use == "output" and pin in self.input_only:
            return "pin %d of the %s can only be an input" % (pin, self.title)
        if pin not in self._able.get(use, self.pins):
            return "pin %d of the %s doesn't support %s" % (pin, self.title, use)
        return ""

    def advice(self, use: str = "") -> str:
        """Which pins to take instead."""
        pins = self.adc1 if use == "ADC" else self._able.get(use, self.free_outputs())
        return "use one of " + ", ".join([str(pin) for pin in pins]) if pins else "use another chip"

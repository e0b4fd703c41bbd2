"""The classes of `machine` that use a single pin, as MicroPython's ports/esp32 has them."""

from host_tools.virtual.hardware.arguments import integer
from host_tools.virtual.hardware.chip import FALLING, RISING, Peripheral
from host_tools.virtual.hardware.circuit import NotImitated
from host_tools.virtual.hardware.specs import COMPUTER, Spec

PINS = len(Spec(COMPUTER).pins)  # no chip has more


class Pin(Peripheral):
    IN, OUT, OPEN_DRAIN = 1, 3, 7
    PULL_DOWN, PULL_UP = 1, 2
    IRQ_RISING, IRQ_FALLING, WAKE_LOW, WAKE_HIGH = RISING, FALLING, 4, 5
    DRIVE_0, DRIVE_1, DRIVE_2, DRIVE_3 = 0, 1, 2, 3

    def __init__(self, id, mode=-1, pull=-1, *, value=None, drive=None, hold=None) -> None:
        self.id = self.chip.pin(id)
        self.init(mode, pull, value=value)

    def init(self, mode=-1, pull=-1, *, value=None, drive=None, hold=None) -> None:
        chip, pin = self.chip, self.id
        if value is None:
            value = chip.level(pin)  # which outlives a reset
        if value is not None:
            chip.latches[pin] = 1 if value else 0
        if mode not in (-1, None):
            chip.pin(pin, "input" if mode == self.IN else "output")
            chip.open_drains.discard(pin)
        if mode == self.OPEN_DRAIN:
            chip.open_drains.add(pin)
        if pull != -1 or mode == self.IN and str(pin) not in chip.circuit.used:
            # A pin without that resistor floats. It reads the other level, so that a test fails.
            is_low = (pull == self.PULL_DOWN) != self._lacks(pull)
            chip.circuit.used[str(pin)] = 0 if is_low else 1
        if mode == self.IN:
            chip.drive(pin, None)
        elif mode in (self.OUT, self.OPEN_DRAIN) or chip.level(pin) is not None:
            self._put_out(chip.latches.get(pin, 0))

    def _lacks(self, pull: int) -> bool:
        """Whether that is a resistor which the pin hasn't got."""
        spec = self.chip.spec
        lacking = {self.PULL_UP: spec.no_pull_up, self.PULL_DOWN: spec.no_pull_down}
        return self.id in lacking.get(pull, ())

    def _put_out(self, level: int) -> None:
        self.chip.drive(self.id, None if level and self.id in self.chip.open_drains else level)

    def value(self, x=None):
        chip, driven = self.chip, self.chip.level(self.id)
        if x is None:
            return chip.input(self.id) if driven is None else driven
        chip.latches[self.id] = 1 if x else 0
        if driven is not None or self.id in chip.open_drains:
            self._put_out(chip.latches[self.id])
        return None

    def __call__(self, x=None):
        return self.value(x)

    def on(self) -> None:
        self.value(1)

    def off(self) -> None:
        self.value(0)

    def toggle(self) -> None:
        self.value(not self.value())

    def irq(self, handler=None, trigger=RISING | FALLING, wake=None, *, hard=None):
        if hard is not None and self.chip.spec.is_board:
            raise TypeError("extra keyword arguments given: an ESP32's Pin.irq has no `hard`")
        if wake is not None and trigger in (self.WAKE_LOW, self.WAKE_HIGH):
            self.chip.wake_levels[self.chip.pin(self, "waking")] = trigger - self.WAKE_LOW
        self.chip.input(self.id)
        self.chip.handlers[self.id] = trigger, handler, self

    def __eq__(self, other) -> bool:  # a board has one object for each pin
        return isinstance(other, Pin) and other.id == self.id

    def __hash__(self) -> int:
        return self.id

    def __repr__(self) -> str:
        return "Pin(%d)" % self.id


class Signal(Peripheral):
    def __init__(self, pin_obj, *args, invert=False, **named) -> None:
        if isinstance(pin_obj, int):
            pin_obj = self.chip.Pin(pin_obj, *args, **named)
        elif args:
            invert = args[0]
        self._pin, self._invert = pin_obj, 1 if invert else 0

    def value(self, x=None):
        if x is None:
            return self._pin.value() ^ self._invert
        return self._pin.value(bool(x) ^ self._invert)

    def __call__(self, x=None):
        return self.value(x)

    def on(self) -> None:
        self.value(1)

    def off(self) -> None:
        self.value(0)


class ADC(Peripheral):
    """Converts the reading "volts", without an ESP32's noise and bends."""

    ATTN_0DB, ATTN_2_5DB, ATTN_6DB, ATTN_11DB = 0, 1, 2, 3
    WIDTH_9BIT, WIDTH_10BIT, WIDTH_11BIT, WIDTH_12BIT = 9, 10, 11, 12
    _FULL_VOLTS = 1.1, 1.5, 2.2, 3.3  # by attenuation

    def __init__(self, id, *, sample_ns=None, atten=ATTN_11DB) -> None:
        self._pin, self._bits = self.chip.pin(id, "ADC"), 12
        self.atten(atten)
        self.read_uv()

    def init(self, *, sample_ns=None, atten=None) -> None:
        if atten is not None:
            self.atten(atten)

    def atten(self, atten) -> None:
        if not 0 <= atten < len(self._FULL_VOLTS):
            raise ValueError("invalid attenuation")
        self._full = self._FULL_VOLTS[atten]

    def width(self, bits) -> None:
        if not 9 <= bits <= 12:
            raise ValueError("invalid bits")
        self._bits = bits

    def block(self):
        raise NotImitated("machine", "ADC.block")

    def read_uv(self) -> int:
        chip, volts = self.chip, self.chip.circuit.reading(self._pin, "volts")
        if chip.radio.is_active and chip.spec.wifi_holds_adc2 and self._pin in chip.spec.adc2:
            return 0  # as MicroPython 1.26 to 1.28 do; others raise OSError
        return round(1e6 * min(max(0, volts), self._full))

    def read(self) -> int:
        return round(self.read_uv() / 1e6 / self._full * ((1 << self._bits) - 1))

    def read_u16(self) -> int:
        return round(self.read_uv() / 1e6 / self._full * 65535)

    def deinit(self) -> None:
        self.chip.circuit.used.pop("%d.volts" % self._pin, None)


class DAC(Peripheral):
    def __init__(self, id) -> None:
        self._pin = self.chip.pin(id, "DAC")

    def write(self, value) -> None:
        if not 0 <= self.chip.integer(value) <= 255:
            raise ValueError("value out of range")
        self.chip.show("%d.volts" % self._pin, round(value * 3.3 / 255, 3))


class TouchPad(Peripheral):
    def __init__(self, pin) -> None:
        self._pin = self.chip.pin(pin, "TouchPad")
        self.read()

    def config(self, threshold) -> None:
        self.chip.show("%d.threshold" % self._pin, threshold)

    def read(self) -> int:
        return int(self.chip.circuit.reading(self._pin, "touch"))


class PWM(Peripheral):
    """Shows "freq" in Hz and "duty" from 0 to 1. The pin's level counts as 1 unless that is 0."""

    def __init__(self, dest, *args, **named) -> None:
        self._pin = self.chip.pin(dest, "output")
        self._hz, self._share, self._invert = 5000, 0.5, False
        self.init(*args, **named)

    def init(
        self, freq=None, duty=None, *, duty_u16=None, duty_ns=None, invert=None, lightsleep=None
    ) -> None:
        if freq is not None:
            if not 1 <= self.chip.integer(freq) <= 40_000_000:
                raise ValueError("frequency must be from 1Hz to 40MHz")
            self._hz = freq
        for value, full in ((duty, 1023), (duty_u16, 65535), (duty_ns, 1e9 / self._hz)):
            if value is not None:
                if integer(value) < 0:
                    raise ValueError("duty must be from 0 to %d" % full)
                self._share = min(value / full, 1)
        if invert is not None:
            self._invert = invert
        share = 1 - self._share if self._invert else self._share
        self._show(self._hz, round(share, 4), 1 if share else 0)

    def _show(self, hz, share, level: int) -> None:
        self.chip.show("%d.freq" % self._pin, hz)
        self.chip.show("%d.duty" % self._pin, share)
        self.chip.drive(self._pin, level)

    def freq(self, value=None):
        return self._hz if value is None else self.init(freq=value)

    def duty(self, value=None):
        return round(self._share * 1023) if value is None else self.init(duty=value)

    def duty_u16(self, value=None):
        return round(self._share * 65535) if value is None else self.init(duty_u16=value)

    def duty_ns(self, value=None):
        return round(self._share * 1e9 / self._hz) if value is None else self.init(duty_ns=value)

    def deinit(self) -> None:
        self._show(None, None, 0)

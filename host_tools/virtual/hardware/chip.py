"""One run of a board, as its peripherals need it: time, power, and the callbacks that are due."""

from host_tools.virtual.hardware.arguments import integer
from host_tools.virtual.hardware.circuit import Circuit
from host_tools.virtual.hardware.radio import Radio
from host_tools.virtual.hardware.specs import Spec

RISING, FALLING = 1, 2
PWRON_RESET, HARD_RESET, WDT_RESET, DEEPSLEEP_RESET, SOFT_RESET = 1, 2, 3, 4, 5
PIN_WAKE, TIMER_WAKE = 2, 4  # what has ended a deep sleep


class Alarm:
    """Calls `callback(argument)` after `period_ms`: once, or again and again.

    due: when, by `Chip.now`. key: its place in `Chip.alarms`, where it replaces any other.
    """

    def __init__(self, chip, key, period_ms: int, repeats: bool, callback, argument) -> None:
        self._chip = chip
        self._key = key
        self.period_ms = period_ms
        self._repeats = repeats
        self._call = callback, argument
        chip.alarms[key] = self
        self._schedule()

    def run_if_due(self) -> None:
        chip = self._chip
        if self.due > chip.now() or chip.alarms.get(self._key) is not self or chip.is_in_callback:
            return
        if self._repeats:
            self._schedule()
        else:
            del chip.alarms[self._key]
        callback, argument = self._call
        chip.is_in_callback = True
        try:
            if callback:
                callback(argument)
        except chip.PRINTED as e:  # MicroPython prints it, and continues
            chip.print_exception(e)
        finally:
            chip.is_in_callback = False

    def _schedule(self) -> None:
        self.due = self._chip.now() + self.period_ms
        self._chip.on_alarm(self)


class Chip:
    """A subclass supplies the methods that raise NotImplementedError.

    rate: of its clock, 1.0 if that is exact. latches, open_drains, handlers: of the pins.
    cause: of the reset; reset_register: the same as the chip has it. wake_reason: 0 unless it comes
    out of a deep sleep.
    """

    PRINTED: tuple = (Exception,)  # of what a callback raises
    JOIN_MS = 300  # that an attempt to join the network takes
    NETWORK = "255.0.0.0", "127.0.0.1", "127.0.0.1"  # netmask, gateway, DNS server
    rate = 1.0
    cause, reset_register, wake_reason = PWRON_RESET, 1, 0
    Pin: type  # its own `machine.Pin`

    def __init__(self, circuit: Circuit, spec: Spec, mac: bytes) -> None:
        self.spec = spec
        self.unique_id = mac
        self.radio = Radio(self, mac)
        self.watchdog_ms = 0
        self.circuit = circuit
        circuit.chip = self  # type: ignore[assignment]
        self.alarms: dict = {}
        self.is_in_callback = False
        self.latches: dict = {}
        self.open_drains: set = set()
        self.handlers: dict = {}  # by pin: (trigger, handler, its argument)
        self.wake_levels: dict = {}  # by pin: the level that ends a deep sleep
        self.timer_starts = 0  # see wear.py
        self._deferred = 0

    # Time and power

    def now(self) -> int:
        """In ms; it never wraps."""
        raise NotImplementedError

    def real_time(self) -> float:
        """Seconds since 2000, in UTC."""
        raise NotImplementedError

    def sleep(self, ms: int) -> None:
        """As `time.sleep_ms`: callbacks run meanwhile."""
        raise NotImplementedError

    def print_exception(self, error: BaseException) -> None:
        raise NotImplementedError

    def reset(self, cause: int) -> None:
        """Doesn't return."""
        raise NotImplementedError

    def deep_sleep(self, ms: int) -> None:
        """Reset after that time, or when `is_woken`. ms: 0 for no limit. Doesn't return."""
        raise NotImplementedError

    def reset_after(self, ms: int) -> None:
        """Let the watchdog bite then, unless this is called again before."""
        raise NotImplementedError

    # Storage

    def rtc_memory(self, data: bytes | None) -> bytes | None:
        """Replace the contents, or return them."""
        raise NotImplementedError

    def nvs_get(self, namespace: str, key: str) -> int | bytes | None:
        raise NotImplementedError

    def nvs_put(self, namespace: str, key: str, value: int | bytes | None) -> None:
        """None erases the key."""
        raise NotImplementedError

    def partitions(self, is_wanted) -> list:
        """Each `NorFlash` for which `is_wanted(label, kind)` is true."""
        raise NotImplementedError

    def idf_heap(self) -> list:
        """As `esp32.idf_heap_info`: (bytes, free, largest piece, lowest) of each region."""
        return [(1 << 20,) * 4]

    def take_idf(self, size: int) -> None:
        """So many bytes of that heap are gone until the next reset."""

    # Transport

    def link_failure(self) -> int:
        """ESP-IDF's reason why the radio can't be in its network now; 0 if it can."""
        return 0

    def address(self) -> str:
        """The one that the network gives it now."""
        raise NotImplementedError

    def signals(self) -> list:
        """Of the network's access points, in dBm."""
        return [-55]

    def on_radio(self, event: str) -> None:
        """event: "made", "started", "joining" or "left"."""

    def is_online(self) -> bool:
        """Whether it reaches servers beyond the router."""
        return True

    # The model

    def check(self) -> None:
        """Called before each effect: raises if this run is over."""

    def stop_clock(self) -> None:
        """A timer was started once too often. Only virtual time can imitate that."""

    def on_alarm(self, alarm: Alarm) -> None:
        """The alarm has a new `due`."""

    def integer(self, value):
        """The argument, which on a board must be an int."""
        return integer(value) if self.spec.is_board else value

    def pin(self, pin, use: str = "") -> int:
        """The number of a Pin or a number. use: see `Spec.refusal`. Raises ValueError."""
        number = getattr(pin, "id", pin)
        if not isinstance(number, int):
            raise ValueError("invalid pin")
        refusal = self.spec.refusal(number, use)
        if refusal:
            raise ValueError("invalid pin: %s: %s" % (refusal, self.spec.advice(use)))
        return number

    def bound(self, *classes) -> dict:
        """By name: its own subclass of each `Peripheral`."""
        return {cls.__name__: type(cls.__name__, (cls,), {"chip": self}) for cls in classes}

    def level(self, pin: int) -> int | None:
        """That the board drives; None if the pin is no output."""
        return self.circuit.outputs.get(str(pin))

    def drive(self, pin: int, level: int | None) -> None:
        self.show(str(pin), level)

    def input(self, pin: int) -> int:
        """A pin that nothing drives or pulls down is high."""
        name = str(pin)
        return self.circuit.inputs.get(name, self.circuit.used.setdefault(name, 1))

    def show(self, name: str, value) -> None:
        """Set an output; None removes it."""
        self.check()
        if value is None:
            self.circuit.outputs.pop(name, None)
        else:
            self.circuit.outputs[name] = value

    def defer(self, function, argument) -> None:
        """As `micropython.schedule`."""
        self._deferred += 1
        Alarm(self, ("deferred", self._deferred), 0, False, function, argument)

    def on_edge(self, pin: int, level: int) -> None:
        trigger, handler, argument = self.handlers.get(pin, (0, None, None))
        if handler and trigger & (RISING if level else FALLING):
            self.defer(handler, argument)

    def is_woken(self) -> bool:
        """Whether an input ends its deep sleep."""
        return any([self.input(pin) == level for pin, level in self.wake_levels.items()])

    def run_due(self) -> None:
        for alarm in sorted(self.alarms.values(), key=lambda alarm: alarm.due):
            alarm.run_if_due()


class Peripheral:
    """chip: set on the subclass that `Chip.bound` makes."""

    chip: Chip = None  # type: ignore[assignment]

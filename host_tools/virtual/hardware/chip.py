"""One run of a board, as its peripherals need it: time, power, and the callbacks that are due."""

from host_tools.virtual.hardware.circuit import Circuit

RISING, FALLING = 1, 2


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
    """

    PRINTED: tuple = (Exception,)  # of what a callback raises
    rate = 1.0
    Pin: type  # its own `machine.Pin`

    def __init__(self, circuit: Circuit) -> None:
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

    def rtc_memory(self, data: bytes | None) -> bytes | None:
        """As `machine.RTC.memory`."""
        raise NotImplementedError

    def has_link(self) -> bool:
        return True

    def check(self) -> None:
        """Called before each effect: raises if this run is over."""

    def stop_clock(self) -> None:
        """A timer was started once too often. Only virtual time can imitate that."""

    def on_alarm(self, alarm: Alarm) -> None:
        """The alarm has a new `due`."""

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
    """Of `machine`. chip: set on the subclass that `modules.py` makes for each chip."""

    chip: Chip = None  # type: ignore[assignment]

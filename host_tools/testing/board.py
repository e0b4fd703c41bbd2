"""One simulated board, as a test sees it."""

import json
from collections import deque
from collections.abc import Callable
from functools import cache, cached_property
from typing import Any

from host_tools import simulation
from host_tools.simulation.board import CONFIG_FILE
from host_tools.simulation.hardware import FOR_EVER_MS
from host_tools.testing.journal import Journal
from host_tools.virtual.hardware.circuit import Circuit

KEPT_LINES = 10_000


class Board:
    """A node or a client board of a `Project`. No method lets time pass.

    id: as in cluster.toml. circuit: where fake devices are attached. lines: the last that it has
    printed, the node's events included. has_link: false between `cut_link` and `restore_link`.
    """

    def __init__(
        self, inner: simulation.Board, journal: Journal, readings: Callable[[], set[str | None]]
    ) -> None:
        self.id = inner.id
        self.circuit: Circuit = inner.circuit
        self.lines = deque[str](maxlen=KEPT_LINES)
        self.has_link = True
        self._has_router = True
        self._inner = inner
        self._journal = journal
        self._readings = cache(readings)  # their names in its app; None for one that is computed

    def __repr__(self) -> str:
        return f"<board {self.id}>"

    # Its pins

    def pin(self, number: int) -> int | None:
        """The level that it drives; None if the pin is no output, or the board has no power."""
        return self._inner.pins.level_at(number, self._inner.timeline.now)

    @property
    def outputs(self) -> dict[str, Any]:
        """All but plain levels, such as "5.duty" of a PWM, "13.colours" or "display"."""
        return dict(self.circuit.outputs)

    def set_input(self, pin: int, level: int) -> None:
        """Pull a pin high or low. That triggers its interrupt, and can end a deep sleep."""
        self._note(f"input {pin} is set to {level}")
        self.circuit.set_input(pin, level)

    def set_reading(self, pin: int, name: str, value: float) -> None:
        """name: "volts", "temperature", "humidity", "touch" or "pulse_us"."""
        self.circuit.set_reading(pin, name, value)
        self._note(f"{name} at pin {pin} is set to {value}")

    def set_sample(self, name: str, value: float) -> None:
        """Give it a sensor that keeps measuring that value for `node.reading(name)`.

        The app's own samples of that reading are ignored from now on. Raises ValueError.
        """
        self._require_reading(name)
        self.circuit.set_sample(name, value)
        self._note(f"measures {value} for {name}")

    def fail_sample(self, name: str) -> None:
        """Its sensor for that reading delivers nothing usable, until `set_sample`."""
        self._require_reading(name)
        self.circuit.fail_sample(name)
        self._note(f"its sensor for {name} fails")

    def _has_reading(self, name: str) -> bool:
        declared = {one.row[0] for one in getattr(self._inner.node, "readings", ())}
        return bool({name, None} & (declared or self._readings()))

    def _require_reading(self, name: str) -> None:
        if not self._has_reading(name):
            known = sorted(filter(None, self._readings()))
            raise ValueError(f"board {self.id} has no reading {name!r}; its app names {known}")

    # Faults

    @property
    def has_power(self) -> bool:
        return self._inner.is_on

    def cut_power(self) -> None:
        self._note("loses its power")
        self._inner.cut_power()

    def restore_power(self) -> None:
        self._note("has power again")
        self._inner.restore_power()

    def cut_link(self) -> None:
        """It keeps running, out of reach of all others."""
        self._note("loses its link")
        self.has_link = False
        self._update_link()

    def restore_link(self) -> None:
        self._note("is in reach again")
        self.has_link = True
        self._update_link()

    def restart(self) -> None:
        """A software reset, through which an ESP32's pins keep their levels."""
        self._note("restarts")
        self._inner.restart()

    def stall(self, seconds: float) -> None:
        """Its code stands still, as in a blocking call. After 8 s its watchdog resets it."""
        self._note(f"stands still for {seconds:.1f} s")
        self._inner.stall(round(1000 * seconds))

    def fail_sensors(self) -> None:
        """Its DHT and 1-Wire sensors no longer reply, and reads from I2C devices raise OSError."""
        self._note("its sensors fail")
        self.circuit.are_sensors_failing = True

    def restore_sensors(self) -> None:
        self._note("its sensors work again")
        self.circuit.are_sensors_failing = False

    @cached_property
    def _firmware_pins(self) -> set[str]:
        """The status LED and the button for safe mode, as the circuit names them."""
        config = json.loads(self._inner.files.locate("/" + CONFIG_FILE).read_bytes())["board"]
        return {str(config[key]) for key in ("led", "button") if key in config}

    def _set_router(self, is_on: bool) -> None:
        self._has_router = is_on
        self._update_link()

    def _update_link(self) -> None:
        if self.has_link and self._has_router:
            self._inner.regain_link()
        else:
            self._inner.lose_link(FOR_EVER_MS)

    def _note(self, text: str) -> None:
        self._journal.add(self._inner.timeline.now, self.id, text)

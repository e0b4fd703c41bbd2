"""Stands in for what is around a board, and notes how far the app has relied on that."""

import asyncio
import importlib
import sys
import threading
from collections.abc import Callable, Generator, Iterator
from enum import IntEnum
from functools import partial
from pathlib import Path
from types import FrameType, ModuleType, SimpleNamespace
from typing import Any, Self

from host_tools.dry_run import stock
from host_tools.dry_run.app_code import AppCode, callers, path_of
from host_tools.folders import PACKAGE
from host_tools.simulation.app_library import OF_BOARDS
from host_tools.simulation.boot import Boot
from host_tools.simulation.system import module
from host_tools.testing.findings import APP_FOLDER
from host_tools.testing.simulate.inputs import RANGES
from host_tools.virtual.hardware.circuit import NotImitated, Registers, SerialLine

# CPython's modules of these names are like MicroPython's, and reach nothing outside.
HOST_MODULES = {
    "__future__", "array", "binascii", "cmath", "errno", "heapq", "io", "math", "re", "struct",
}  # fmt: skip
I2C_ADDRESSES = range(0x08, 0x78)
USUAL_RANGE = 1, 100  # of a reading that declares none


class Reliance(IntEnum):
    """On what the app's state may depend that is different on a real board."""

    NONE = 0
    INPUTS = 1  # Pins, sensors, the time and the store have given other values of the right type.
    # A device or a network hasn't replied, or the app has read what only its own board has.
    SILENCE = 2


# At the app's start, a value from one of these imitations is an input. A value from any other
# imitation of hardware may be one that only the real board has.
OF_INPUTS = "pins", "drivers", "time_module", "system"
HARDWARE = PACKAGE / "virtual" / "hardware"
WRAPPERS = "board/app/app_*.py"  # The firmware puts these between an app and the hardware.


class Surroundings:
    def __init__(self, boot: Boot, code: AppCode) -> None:
        self.reliance = Reliance.NONE
        self.has_read_unwired = False  # whether the app has read a device that isn't wired
        self._boot, self._code = boot, code
        self._brought = {  # The user's fakes go first.
            name: package
            for name, package in code.brought.items()
            if stock.module_of(name) == name
            and not Path(str(boot.board.fakes), f"{name}.py").exists()
        }
        self._share: float | None = None  # of their ranges, at which the readings are
        importer, board = boot.importer, boot.board
        self._import, self._open = importer.builtins["__import__"], importer.builtins["open"]
        self._add_fakes, importer.on_main = importer.on_main, self._prepare
        importer.builtins |= {
            "__import__": self._import_as_on_board, "open": self._open_on_board, "input": _input,
        }  # fmt: skip
        board.on_import["raft.app.settings.reading"] = self._imitate_readings
        board.on_import["board.app.proof"] = self._imitate_proofs

    def rely_on(self, reliance: Reliance) -> None:
        self.reliance = max(self.reliance, reliance)

    def note_unwired(self) -> None:
        self.rely_on(Reliance.SILENCE)
        self.has_read_unwired = True

    def note_start(self) -> None:
        """The node starts. From now on, any value may stem from the store or from another task."""
        sys.setprofile(None)
        self.rely_on(Reliance.INPUTS)

    def set_readings(self, share: float) -> None:
        """Every second reading goes the other way, for apps that compare two."""
        self._share = share

    def set_inputs(self, share: float, with_levels: bool = True) -> None:
        circuit = self._boot.board.circuit
        for name in [one for one in circuit.used if with_levels or not one.isdigit()]:
            low, high = RANGES.get(name.partition(".")[2], (0, 1))
            circuit.set(name, round(share) if name.isdigit() else low + share * (high - low))

    # Devices

    def _prepare(self) -> None:
        """The app is about to be imported."""
        assert self._add_fakes
        self._add_fakes()
        circuit = self._boot.board.circuit
        for address in I2C_ADDRESSES:
            circuit.i2c.setdefault(address, _BlankDevice(self))
        for bus in ("soft", -1, *self._boot.board.spec.buses["SPI"]):
            circuit.spi.setdefault(bus, _BlankDevice(self))
        for bus in self._boot.board.spec.buses["UART"]:
            circuit.uart.setdefault(bus, _SilentLine(self))
        chip = self._boot.chip
        chip.input = partial(self._read_pin, chip.input)  # type: ignore[method-assign]
        self._boot.importer.module("_thread").allocate_lock = _Lock
        sys.setprofile(self._note_call)

    def _read_pin(self, read: Callable[[int], int], pin: int) -> int:
        """A driver that reads a pin is listening to its device."""
        if (place := next(callers(), None)) and place.path not in self._code.own:
            self.note_unwired()
        return read(pin)

    def _note_call(self, frame: FrameType, event: str, result: object) -> None:
        """The app relies on each value that an imitation or a fake returns to it."""
        if event == "return" and frame.f_back and path_of(frame.f_back) and result is not None:
            file = Path(frame.f_code.co_filename)
            if file.match(WRAPPERS) or any(map(file.is_relative_to, self._boot.importer.fakes)):
                self.rely_on(Reliance.SILENCE)
            elif not file.is_relative_to(PACKAGE) or frame.f_locals.get("same") is result:
                pass  # `const` returns its argument.
            elif file.stem in OF_INPUTS:
                self.rely_on(Reliance.INPUTS)
            elif file.is_relative_to(HARDWARE):
                self.rely_on(Reliance.SILENCE)

    def _imitate_readings(self, boot: Boot, firmware: Any) -> None:
        """Another board may have the sensor, so readings get their values from here."""

        def value(reading: Any) -> float | None:
            if self._share is None:
                return None
            low, high = reading.row[firmware.MIN], reading.row[firmware.MAX]
            low = min(USUAL_RANGE[0], high or 0) if low is None else low
            high = low + USUAL_RANGE[1] if high is None else high
            share = abs(reading.node.readings.index(reading) % 2 - self._share)
            # An int serves wherever a float does, and the real sensor may give either.
            return round(float(low + share * (high - low)))

        firmware.Reading.value = property(value)

    def _imitate_proofs(self, boot: Boot, firmware: Any) -> None:
        create = firmware.Proof.__init__

        def create_working(proof: Any, node: object, output: Any, *more: object) -> None:
            create(proof, node, output, *more)
            proof._read = lambda: output.is_active

        firmware.Proof.__init__ = create_working

    # Modules and files

    def _import_as_on_board(
        self, name: str, globals: Any = None, locals: Any = None, fromlist: Any = (), level: int = 0
    ) -> Any:
        importer, caller = self._boot.importer, sys._getframe(1)
        # MicroPython takes a relative import's package from the caller, and any true `fromlist`.
        fromlist = ("*",) if fromlist is True else fromlist
        if level or not path_of(caller):
            return self._import(
                name, caller.f_globals if level else globals, locals, fromlist, level
            )
        top, built_in = name.partition(".")[0], stock.module_of(name)
        if package := self._brought.get(top):
            found = self._import(f"{package}.{name}", globals, locals, fromlist, level)
            return found if fromlist else importer.module(f"{package}.{top}")
        if (built_in or top) in HOST_MODULES and (built_in or importer.is_of_host(top)):
            return importlib.__import__(name.replace(top, built_in or top, 1), fromlist=fromlist)
        try:
            if built_in not in ("json", *OF_BOARDS) and importer.is_of_host(top):
                raise ModuleNotFoundError(f"no module named {name!r}", name=name)
            found = self._import(name, globals, locals, fromlist, level)
        except ImportError as e:
            if not built_in or e.name not in (name, top):
                raise
            return _blank_module(built_in, self)
        if name in ("sys", "usys"):
            own = SimpleNamespace(name="micropython", version=(1, 28, 0, ""))
            return module("sys", found, implementation=own, maxsize=2**31 - 1, byteorder="little")
        if name in ("random", "urandom"):
            self.rely_on(Reliance.INPUTS)
        is_fake = str(vars(found).get("__file__", APP_FOLDER)).startswith(
            str(self._boot.board.fakes)
        )
        self.rely_on(Reliance.SILENCE if is_fake else Reliance.NONE)
        return found

    def _open_on_board(self, path: str, mode: str = "r", **named: object) -> object:
        if path_of(sys._getframe(1)) and "r" in mode:
            self.rely_on(Reliance.SILENCE)  # The app may have changed that file on its board.
        return self._open(path, mode, **named)


class _BlankDevice(Registers):
    """Lets the driver of a display or of a simple sensor start."""

    def __init__(self, surroundings: Surroundings) -> None:
        super().__init__()
        self._surroundings = surroundings

    def read(self, size: int) -> bytes:
        self._surroundings.note_unwired()
        return super().read(size)


class _SilentLine(SerialLine):
    def __init__(self, surroundings: Surroundings) -> None:
        super().__init__()
        self._surroundings = surroundings

    def read(self, size: int) -> bytes:
        self._surroundings.note_unwired()
        return b""


class _Blank(int):
    """Anything of a stock module that isn't imitated. It takes every call, and never replies."""

    def __new__(cls, *arguments: object, **named: object) -> Self:
        return super().__new__(cls)

    def __init__(self, *arguments: object, **named: object) -> None:
        """The app may derive a class from it."""

    def __mro_entries__(self, bases: object) -> tuple[type]:
        return (_Blank,)

    def __getattr__(self, name: str) -> "_Blank":
        if name.startswith("__"):
            raise AttributeError(name)
        return _Blank()

    def __call__(self, *arguments: object, **named: object) -> "_Blank":
        return _Blank()

    __getitem__ = __setitem__ = __enter__ = __exit__ = __call__

    def __iter__(self) -> Iterator[object]:
        return iter(())

    def __await__(self) -> Generator[Any, None, object]:
        return asyncio.get_running_loop().create_future().__await__()


def _blank_module(name: str, surroundings: Surroundings) -> ModuleType:
    def get(attribute: str) -> _Blank:
        if attribute.startswith("__"):
            raise AttributeError(attribute)
        surroundings.rely_on(Reliance.SILENCE)
        return _Blank()

    return module(name, __getattr__=get, __all__=sorted(stock.names_of(name)))


class _Lock(threading.Semaphore):
    """Threads run one after the other here, so a wait for a lock would never end."""

    def acquire(self, blocking: bool = True, timeout: float | None = None) -> bool:
        if not (is_acquired := super().acquire(False)) and blocking:
            raise NotImitated("_thread", "allocate_lock() between threads")
        return is_acquired

    __enter__ = acquire

    def locked(self) -> bool:
        return not self._value


def _input(prompt: str = "") -> str:
    raise EOFError("nothing is typed in a dry run")

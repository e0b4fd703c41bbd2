"""One run of a board's `main.py`, from a reset to the next reset or power cut.

`main.py` blocks in `asyncio.run`, so it needs a thread of its own. That thread and the simulation's
take turns, and never run at the same time. The event loop's callbacks run in the simulation's
thread, which makes turns rare.
"""

from __future__ import annotations

import asyncio
import builtins
import threading
import traceback
from collections.abc import Callable, Coroutine
from functools import cache
from types import FrameType, ModuleType
from typing import TYPE_CHECKING, Any

from host_tools.simulation import app_library, hardware, system
from host_tools.simulation.app_clock import AppClock
from host_tools.simulation.importer import TURN, Importer
from host_tools.simulation.loop import Halt, Loop, Running
from host_tools.simulation.network import Socket
from host_tools.virtual import habits
from host_tools.virtual.hardware import modules
from host_tools.virtual.hardware.chip import WDT_RESET
from host_tools.virtual.hardware.circuit import NotImitated

if TYPE_CHECKING:
    from host_tools.simulation.board import Board

IMPORT_MS = 8  # for a module that a running board loads from its archive
# What a small heap reports as free: enough to open a session, and too little to outgrow its store.
FREE_BYTES = 8000
FREE_TURNS, TURNS_MS = 10_000, 30  # of a loop, and what they take an ESP32


def waits_for_its_turn(frame: FrameType) -> bool:
    """Whether the thread whose innermost frame this is has handed over to another."""
    return frame.f_code in (Boot.start.__code__, Boot._wait.__code__, Boot._resume.__code__)


class Boot:
    """cause: of the reset, as `machine.reset_cause` gives it. node: None until the board has one.

    sockets: that it has opened. watchdog_at: when the watchdog bites, if it isn't fed. chip: see
    virtual/hardware/. is_in_thread: a function runs that the board would run in another thread.
    is_interruptible, reads_until_interrupt: for Ctrl-C, see `Board.interrupt`.
    heap_free, idf_free: bytes of a small heap, and of ESP-IDF's. radio_faults: some of
    hardware.RADIO_FAULTS.
    """

    def __init__(self, board: Board, cause: int) -> None:
        self.board = board
        self.cause = cause
        self.node: Any = None
        self.sockets: list[Socket] = []
        self.heap_free, self.idf_free = FREE_BYTES, hardware.IDF_BYTES
        self.radio_faults: set[str] = set()
        self.watchdog_at: int | None = None
        self.is_in_thread = False
        self.is_interruptible = True
        self.reads_until_interrupt = 0
        self._tasks: Any = None  # the firmware's, beside its node
        self.loop = Loop(board.timeline, self._on_error)
        self.loop.rate = board.clock_rate
        self.loop.tick_ms = habits.RTOS_TICK_MS if "wakeups" in board.habits else 1
        self.loop.is_running_code = False
        self.loop.after_step = board.after_step
        self.app_clock = AppClock(self.loop)
        self.chip = hardware.BootChip(self)
        self._turns = self._turned_at = self._spun_ms = 0
        self.importer = Importer(
            system.stand_ins(self) | hardware.stand_ins(self) | board.stand_ins(self),
            board.files.locate, dict(board.firmware), board.edit, self._on_load, board.id,
        )  # fmt: skip
        self.importer.main, self.importer.on_main = board.app_module, self._add_fakes
        self.importer.ignores_annotations = board.spec.is_board
        self.importer.builtins.update(open=self._open, print=self._print, const=lambda value: value)
        self.importer.builtins |= {
            "__import__": app_library.importing(self.importer, board.spec.is_board, self.app_clock),
            "micropython": self.importer.module("micropython"),
            TURN: self._turn,
        }
        self._line = ""
        self._error: BaseException | None = None  # to be raised in its thread
        self._own_turn, self._others_turn = threading.Lock(), threading.Lock()
        for turn in self._own_turn, self._others_turn:
            turn.acquire()  # Each thread waits at its lock until the other releases it.
        self._thread = threading.Thread(target=self._main, daemon=True)
        self._is_waiting = False  # its thread, for a turn

    def start(self) -> None:
        self._thread.start()
        self._others_turn.acquire()

    def end(self) -> None:
        """From now on its code has no effect. Call `unwind` once none of it runs."""
        self.loop.close()
        for socket in self.sockets:
            socket.close()

    def unwind(self) -> None:
        self.loop.unwind()
        self.interrupt(Halt())
        self.loop.unwind()  # the tasks that `main.py` has created on its way out

    def interrupt(self, error: BaseException) -> None:
        """Raise that where `main.py` waits."""
        if self._is_waiting:
            self._error = error
            self._resume()

    def press_ctrl_c(self) -> None:
        if self.is_interruptible:
            raise KeyboardInterrupt

    def stop_clock(self) -> None:
        """From now on its ticks are 0, no sleep of a task ends, and the watchdog is off."""
        self.loop.is_clock_stopped, self.watchdog_at = True, None
        # What `_wait` in raft/interpreter.py does under MicroPython
        hooks = getattr(self.importer.modules.get("raft.interpreter"), "on_stopped_clock", [])
        self.loop.call_soon(lambda: hooks and hooks[-1]())

    def can_stop(self) -> bool:
        """Whether its firmware runs, and so can end its jobs before a reset."""
        return self.loop.is_running_code and self._tasks is not None

    def stop_and_reset(self) -> None:
        """As the firmware does at the end of an update."""
        reset = self.importer.module("machine").reset
        package = type(self._tasks).__module__.rpartition(".")[0]
        self.importer.module(f"{package}.reboot").restart(self._tasks, reset)

    # What the stand-ins call

    def check(self) -> None:
        """Raises Halt if this boot is over."""
        if self.loop.is_closed():
            raise Halt

    def run(self, main: Coroutine[Any, Any, Any]) -> Any:
        """As MicroPython's `asyncio.run`: other tasks go on at the next call."""
        if threading.current_thread() is not self._thread:
            main.close()
            raise RuntimeError("asyncio.run() can't be called from a task")
        task = self.loop.create_task(main)

        def resume(_: object) -> None:
            self.loop.is_running_code = False
            self.board.timeline.at(self.loop.now(), self._resume)

        task.add_done_callback(resume)
        self.loop.is_running_code = not self.loop.is_closed()
        self.loop.wake()
        try:
            self._wait()
        finally:
            self.loop.is_running_code = False
            task.remove_done_callback(resume)
        return task.result()

    def sleep(self, ms: int) -> None:
        """As `block`, but the callbacks of timers run meanwhile."""
        until, alarms = self.loop.now() + ms, self.chip.alarms
        while not self.chip.is_in_callback and not self.is_in_thread:
            due = min([alarm.due for alarm in alarms.values()], default=until)
            if due >= until:
                break
            self.block(max(0, due - self.loop.now()))
        self.block(max(0, until - self.loop.now()))

    def block(self, ms: int) -> None:
        """Run no other code for that long. Raises Halt if the board is reset meanwhile."""
        self.check()
        until = self.loop.now() + ms
        if self.is_in_thread:
            return self._turn()
        if threading.current_thread() is self._thread:
            self.board.timeline.at(until, self._resume)
            self._wait()
        elif self.watchdog_at is not None and self.watchdog_at < until:
            self.loop.busy_until = self.watchdog_at
            self.board.reset(WDT_RESET)
            raise Halt
        else:
            self.loop.busy_until = until
        for alarm in [*self.chip.alarms.values()]:
            alarm.run_if_due()

    def run_thread(self, function: Callable[..., object], arguments: tuple[Any, ...]) -> None:
        """As `_thread.start_new_thread`, but to its end at once, in no time."""
        self.is_in_thread, self._turns = True, 0
        try:
            function(*arguments)
        except Exception as e:
            self.print_exception(e)
        finally:
            self.is_in_thread = False

    def _turn(self) -> None:
        """A `while` loop of the app turns. If it does little else, time passes, and ever faster."""
        if self._turned_at != self.loop.now():
            self._turns = self._spun_ms = 0
        self._turns += 1
        if self._turns >= FREE_TURNS:
            self._turns = 0
            if self.is_in_thread:
                raise NotImitated("_thread", "start_new_thread() of a function that never ends")
            self._spun_ms = min(2 * self._spun_ms or TURNS_MS, 1000)
            self.sleep(self._spun_ms)
        self._turned_at = self.loop.now()

    def write(self, text: str) -> int:
        """Its `sys.stdout.write`."""
        *lines, self._line = (self._line + text).split("\n")
        for line in lines:
            if not self.loop.is_closed():
                self.board.print(line, self.loop.now())
        return len(text)

    def print_exception(self, error: BaseException, file: Any = None) -> None:
        if self.board.on_error and not file and not self.loop.is_closed():
            self.board.on_error(self.board, error)
        else:
            (file or self).write("".join(traceback.format_exception(error)))

    # Its thread

    def _main(self) -> None:
        try:
            with Running(self.loop):
                main = self.board.firmware[""] / "main.py"
                self.importer.run(main, "main", {"__name__": "__main__"})
        except Halt:
            pass
        except BaseException as e:  # the board is at its REPL now
            self.print_exception(e)
        finally:
            self._others_turn.release()

    def _wait(self) -> None:
        self.check()
        self._is_waiting = True
        self._others_turn.release()
        self._own_turn.acquire()
        error, self._error = self._error, None
        if error:
            raise error
        self.check()

    def _resume(self) -> None:
        if self._is_waiting:
            self._is_waiting = False
            self._own_turn.release()
            self._others_turn.acquire()

    def _on_error(self, error: BaseException) -> None:
        if isinstance(error, KeyboardInterrupt | SystemExit):  # these end `asyncio.run`
            self.loop.is_running_code = False
            self.board.timeline.at(self.loop.now(), self.interrupt, error)
        elif not isinstance(error, asyncio.CancelledError):
            self.print_exception(error)

    # Its built-in functions and modules

    def _open(self, path: str, mode: str = "r", **named: Any) -> Any:
        self.check()
        named.setdefault("encoding", None if "b" in mode else "utf-8")
        return builtins.open(self.board.files.locate(path), mode, **named)

    def _print(self, *values: object, file: Any = None, **named: Any) -> None:
        named.pop("flush", None)
        builtins.print(*values, file=file or self, **named)

    def _add_fakes(self) -> None:
        folder, importer = self.board.fakes, self.importer
        if not folder:
            return

        def variables_of(name: str) -> dict[str, Any]:
            variables = {"__name__": name, "__file__": str(folder / f"{name}.py")}
            importer.run(folder / f"{name}.py", name, variables)
            return variables

        importer.fakes = [folder]
        names = [file.stem for file in folder.glob("*.py")]
        modules.add_own(names, variables_of, importer.module, self.board.circuit)

    def _hook_for(self, name: str) -> Callable[[Boot, Any], None] | None:
        for hooked, hook in self.board.on_import.items():
            is_namesake = hooked.rpartition(".")[2] == name.rpartition(".")[2]
            if is_namesake and self.importer.in_this_version(hooked) == name:
                return hook
        return None

    def _on_load(self, module: ModuleType) -> None:
        if module.__name__ == "raft.loader":  # It searches its tables for each module at each load.
            vars(module)["_is_listed"] = cache(module._is_listed)
        if module.__name__ == "raft.interpreter":
            vars(module).update(self._interpreter())
        elif module.__name__ == "board":
            # The linker puts these constants in line, so those of another version can't linger.
            self.importer.modules.pop("board.record", None)
        elif module.__name__ == "board.start":
            module.Board.serve = self._noting_node(module.Board.serve)
        elif hook := self._hook_for(module.__name__):
            hook(self, module)
        elif "flash" in self.board.habits and self.loop.is_running_code and self.node:
            self.block(IMPORT_MS)

    def _noting_node(self, serve: Callable[..., Any]) -> Callable[..., Any]:
        def noting(board: Any, node: object, *more: object) -> Any:
            self.node, self._tasks = node, board.tasks
            if self.board.on_node:
                self.board.on_node(self.board, node)
            return serve(board, node, *more)

        return noting

    def _interpreter(self) -> dict[str, Any]:
        """What the linker and MicroPython would decide in firmware/raft/interpreter.py."""
        board, time = self.board, self.importer.module("time")
        is_small = board.has_small_heap
        return {
            "IS_CLIENT": board.member.is_client, "SMALL_HEAP": is_small, "HAS_PSRAM": not is_small,
            "WAKES_LATE": False, "JOINS_DATAGRAMS": True, "MAX_EMPTY": 8,
            "ticks_ms": time.ticks_ms, "ticks_diff": time.ticks_diff,
            "sleep_ms": self.importer.module("asyncio").sleep_ms,
            "read_into": lambda socket, buffer: socket.readinto(buffer),
            "free_heap": lambda: self.heap_free if is_small else None,
            "print_exception": self.print_exception, "forget": self._forget, "unload": self._unload,
        }  # fmt: skip

    def _forget(self, package: str, name: str) -> Any:
        module = self.importer.modules.pop(f"{package}.{name}", None)
        if module:
            vars(self.importer.modules[package]).pop(name, None)
        return module

    def _unload(self, package: str, name: str) -> None:
        """As on a board, code that still uses the module fails."""
        if module := self._forget(package, name):
            for own in [own for own in vars(module) if not own.startswith("__")]:
                delattr(module, own)

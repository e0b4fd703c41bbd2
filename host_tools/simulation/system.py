"""The modules through which a program reaches clock, files, chance and network, for one boot."""

# mypy: allow-untyped-calls

from __future__ import annotations

import asyncio
import math
import random
import socket
import sys
import threading
from collections.abc import Callable
from functools import partial
from pathlib import Path, PurePosixPath
from types import ModuleType, SimpleNamespace
from typing import TYPE_CHECKING, Any

from host_tools.simulation.micropython_loop import MicroPythonLoop
from host_tools.simulation.network import Address, Socket
from host_tools.virtual import habits, lwip
from host_tools.virtual.dialect import ThreadSafeFlag
from host_tools.virtual.hardware import os_module, time_module

if TYPE_CHECKING:
    from host_tools.simulation.app_clock import AppClock
    from host_tools.simulation.boot import Boot

HEAP_BYTES = 1 << 22  # what `gc.mem_free` says: memory isn't simulated
NO_SUCH_NAME = -202  # lwIP's error for a failed look-up
READ_US = 10  # between two reads of `ticks_us`, at least
FREE_READS = 2000  # of the clock, after which 1 ms has passed: a loop may be waiting for that


class Files:
    """A board's file system, in a folder of the host. folder: its working directory."""

    def __init__(self, root: Path) -> None:
        root.mkdir()
        self.folder = "/"
        self._root = root

    def absolute(self, path: str) -> str:
        parts: list[str] = []
        for part in PurePosixPath(self.folder, path).parts[1:]:
            parts = parts[:-1] if part == ".." else [*parts, part]
        return "/" + "/".join(parts)

    def enter(self, path: str) -> None:
        self.folder = self.absolute(path)

    def locate(self, path: str) -> Path:
        """The host's file for a path on the board."""
        return self._root / self.absolute(path)[1:]


def module(name: str, *bases: object, **attributes: Any) -> ModuleType:
    """A module with the public attributes of the bases, and those that are given."""
    made = ModuleType(name)
    for base in bases:
        vars(made).update({key: getattr(base, key) for key in dir(base) if key[0] != "_"})
    vars(made).update(attributes)
    return made


def stand_ins(boot: Boot) -> dict[str, Callable[[], Any]]:
    makers = _asyncio, _gc, _micropython, _os, _random, _select, _socket, _sys, _time
    threads = partial(_threads, boot)
    return {make.__name__[1:]: partial(make, boot) for make in makers} | {"_thread": threads}


def _asyncio(boot: Boot) -> ModuleType:
    loop = MicroPythonLoop(boot)
    return module(
        "asyncio", asyncio, run=boot.run, BaseEventLoop=boot.loop.base,
        get_event_loop=lambda runq_len=0, waitq_len=0: loop,
        sleep_ms=boot.loop.sleep_ms, ThreadSafeFlag=ThreadSafeFlag,
        wait_for_ms=lambda awaited, ms: asyncio.wait_for(awaited, ms / 1000),
    )  # fmt: skip


def _gc(boot: Boot) -> ModuleType:
    return module(
        "gc", mem_free=lambda: HEAP_BYTES, mem_alloc=lambda: 0, threshold=lambda *size: -1,
        isenabled=lambda: True, **dict.fromkeys(("collect", "enable", "disable"), lambda: None),
    )  # fmt: skip


def _threads(boot: Boot) -> ModuleType:
    return module(
        "_thread", start_new_thread=boot.run_thread, allocate_lock=threading.Lock,
        stack_size=lambda size=0: 0, get_ident=lambda: 1 + boot.is_in_thread,
    )  # fmt: skip


def _micropython(boot: Boot) -> ModuleType:
    def kbd_intr(character: int) -> None:
        boot.is_interruptible = character >= 0

    decorators = dict.fromkeys(("bytecode", "const", "native", "viper"), lambda same: same)
    return module(
        "micropython", kbd_intr=kbd_intr, schedule=boot.chip.defer,
        alloc_emergency_exception_buf=lambda size: None, **decorators,
    )  # fmt: skip


def _os(boot: Boot) -> ModuleType:
    files = boot.board.files
    urandom = _generator(boot).randbytes
    own = os_module.attributes(boot.chip, files.locate, files.enter, lambda: files.folder, urandom)
    return module("os", **own)


def _generator(boot: Boot) -> random.Random:
    """Its own, so that the unwinding of a boot draws nothing from the next one."""
    return random.Random(boot.board.random.getrandbits(64))


def _random(boot: Boot) -> ModuleType:
    return module("random", _generator(boot))


def _select(boot: Boot) -> ModuleType:
    """Enough for the firmware's console, on which nothing is typed."""

    def register(file: object, events: int) -> None:
        if file is not boot.importer.module("sys").stdin:
            raise OSError("the simulation can poll only sys.stdin: use asyncio")

    poller = SimpleNamespace(register=register, poll=lambda ms: [])
    return module("select", POLLIN=1, poll=lambda: poller)


def _socket(boot: Boot) -> ModuleType:
    def open_(family: int = socket.AF_INET, type: int = socket.SOCK_STREAM) -> lwip.Socket:
        boot.check()
        if type != socket.SOCK_DGRAM:
            raise OSError(
                "the simulation has only UDP sockets: put a fake of the library that needs TCP "
                "into the project's desk/"
            )
        return BoardSocket(boot)

    def getaddrinfo(host: str, port: int, *how: int) -> list[tuple[int, int, int, str, Address]]:
        known = boot.board.network.names
        if host in known and not boot.chip.is_online():
            raise OSError(NO_SUCH_NAME)
        return [(socket.AF_INET, socket.SOCK_DGRAM, 0, "", (known.get(host, host), port))]

    names = (
        "AF_INET",
        "SOCK_DGRAM",
        "SOCK_STREAM",
        "SOL_SOCKET",
        "SO_BROADCAST",
        "SO_REUSEADDR",
        "MSG_PEEK",
    )
    constants = {name: getattr(socket, name) for name in names}
    return module("socket", socket=open_, getaddrinfo=getaddrinfo, **constants)


def _sys(boot: Boot) -> ModuleType:
    return module(
        "sys", platform="esp32", implementation=sys.implementation, version_info=sys.version_info,
        modules=boot.importer.modules, path=boot.importer.path, stdout=boot, stderr=boot,
        stdin=SimpleNamespace(buffer=True), exit=sys.exit, print_exception=boot.print_exception,
    )  # fmt: skip


def _time(boot: Boot) -> ModuleType:
    loop, period = boot.loop, habits.TICKS_PERIOD
    first_ms = -boot.board.wraps_after_ms if "wrap" in boot.board.habits else 0
    reads, read_at, within_us = 0, loop.now(), 0
    within_ms = -1

    def present_ms() -> int:
        return 0 if loop.is_clock_stopped else (first_ms + int(loop.time() * 1000 + 1e-6)) % period

    read_ms = present_ms()  # at `read_at`; a step reads the clock many times

    def ticks_ms() -> int:
        nonlocal reads, read_at, read_ms
        if boot.reads_until_interrupt:
            boot.reads_until_interrupt -= 1
            if not boot.reads_until_interrupt:
                boot.press_ctrl_c()
        if (now := loop.now()) == read_at:
            reads += 1
        else:
            reads, read_at, read_ms = 0, now, present_ms()
        ms = 0 if loop.is_clock_stopped else read_ms
        if reads >= FREE_READS:
            boot.block(1)
        return ms

    def ticks_us() -> int:
        """The simulation counts in ms, so each read takes READ_US within the present one."""
        nonlocal within_us, within_ms
        if within_us + READ_US >= 1000 and ticks_ms() == within_ms:
            boot.block(1)
        ms = ticks_ms()
        within_us, within_ms = (min(within_us + READ_US, 999) if ms == within_ms else 0), ms
        return 0 if loop.is_clock_stopped else (1000 * ms + within_us) % period

    def sleep(seconds: float) -> None:
        """Fractions of a ms add up in the clock of `ticks_us`."""
        nonlocal within_us, within_ms
        ms, us = divmod(max(0, round(seconds * 1e6)), 1000)
        carry, rest = divmod(us + (within_us if present_ms() == within_ms else 0), 1000)
        boot.check()
        if ms or carry or not us:
            boot.sleep(math.ceil(ms / loop.rate) + carry)
        if carry and present_ms() == within_ms:  # a slow clock hasn't ticked yet
            boot.sleep(1)
        within_us, within_ms = rest, present_ms()

    def time_ns() -> int:
        ticks_us()
        return int(own["time_ns"]()) + 1000 * within_us

    own = time_module.attributes(boot.chip, ticks_ms, ticks_us, sleep)
    return module("time", **own | {"time_ns": time_ns})


def app_time(time: Any, clock: AppClock) -> ModuleType:
    """The same module for the app, whose ticks include the time that it has skipped."""

    def ticks_ms() -> int:
        return int(time.ticks_ms() + clock.skipped_ms) % habits.TICKS_PERIOD

    def ticks_us() -> int:
        return int(time.ticks_us() + 1000 * clock.skipped_ms) % habits.TICKS_PERIOD

    return module("time", time, ticks_ms=ticks_ms, ticks_us=ticks_us)


class BoardSocket(lwip.Socket):
    """A socket with those quirks of lwIP that its board has."""

    def __init__(self, boot: Boot) -> None:
        board = boot.board
        inner = Socket(board.network, board.host, boot.loop.now)
        inner.on_arrival, inner.has_router = self._arrived, lambda: board.has_router
        boot.sockets.append(inner)
        # The network itself delays datagrams for a radio that saves power.
        quirks = SimpleNamespace(
            habits=board.habits - {"powersave"}, stand_still=boot.block, is_down=self._is_down
        )
        super().__init__(inner, quirks)
        self._boot = boot
        self._is_polled = False

    def close(self) -> None:
        if self._is_closed:
            self._boot.board.network.count("sockets reopened")
        if self._inner in self._boot.sockets:
            self._boot.sockets.remove(self._inner)
        self._inner.close()

    def _look(self) -> None:
        if self._inner.waiting:  # An empty socket would raise an exception, which is slow.
            super()._look()

    def _is_down(self, address: Address) -> bool:
        network = self._boot.board.network
        station = None if address in network.servers else network.boards.get(address[0])
        return station is not None and station.is_deaf()

    def _arrived(self) -> None:
        if self.is_readable() and not self._is_polled:
            self._is_polled = True
            self._boot.loop.poll(self._inner.fileno(), self._is_still_readable)

    def _is_still_readable(self) -> bool:
        self._is_polled = self._inner.fileno() >= 0 and self.is_readable()
        return self._is_polled

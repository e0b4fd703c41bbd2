"""A board from its reset on, as far as software can tell; runs under MicroPython's unix port.

    <interpreter> /.../power_on.py FLASH 0 <interpreter>

FLASH: the file that is the flash chip, with a partition table at 0x8000 that the boot loader has
found whole. `/` is littlefs in its partition `vfs`; the host's files are out of reach. stdin and
stdout are the serial line, without the cooking of line ends, and a SIGINT comes with each Ctrl-C:
tests/boards/board.py has the other end, and tells in the environment which board this is. The 0
and the command of this interpreter are for `machine.reset()`, as in
host_tools/local/runtime/run.py.

What follows was read in MicroPython's ports/esp32 (main.c, modules/_boot.py, inisetup.py) and
shared/runtime/pyexec.c.
"""

import _thread
import asyncio
import builtins
import gc
import io
import os
import struct
import sys
import time
from collections import namedtuple

import micropython
import vfs

PROJECT = __file__[: __file__.rindex("/tests/")]
STAND_INS = PROJECT + "/host_tools/local/runtime/stubs"
sys.path[:] = [PROJECT, ".frozen"]
gc.threshold(16384)  # while loading: or what stays lies scattered, and cuts up the board's heap

from host_tools.local.runtime.process import CAUSE  # noqa: E402
from host_tools.virtual import system  # noqa: E402
from host_tools.virtual.flash import Flash  # noqa: E402
from host_tools.virtual.hardware.chip import SOFT_RESET  # noqa: E402
from host_tools.virtual.hardware.clocks import Calendar  # noqa: E402
from host_tools.virtual.hardware.os_module import Uname  # noqa: E402
from host_tools.virtual.hardware.radio import LEFT  # noqa: E402
from tests.boards.micropython import romfs, small_aes, sockets  # noqa: E402
from tests.boards.micropython.chip import REASON, WIFI, chip, start_anew  # noqa: E402
from tests.boards.micropython.memory import IS_EXACT, Memory  # noqa: E402
from tests.boards.micropython.module import Module  # noqa: E402

if os.getenv("BOARD_ESPNOW"):  # a UDP port. Only then, for it takes memory of the interpreter.
    from tests.boards.micropython import espnow

OWN = 'File "' + __file__
NAMES_AT_ONCE = 32  # between two collections: else they lie all over the heap, and cut it up
TABLE_LEAST = 4096  # bytes that a new table of names takes

CTRL_A, CTRL_B, CTRL_C, CTRL_D, CTRL_E = b"\x01", b"\x02", b"\x03", b"\x04", b"\x05"
RAW_BANNER = "raw REPL; CTRL-B to exit\n>"
RELEASE = sys.version.split("MicroPython ")[1]
MACHINE = os.getenv("BOARD_MACHINE", "")
BANNER = "MicroPython " + RELEASE + "; " + MACHINE + '\nType "help()" for more information.\n'
PASTE_WINDOW = 128  # bytes that may be sent before the board has asked for more
BOOT = "# This file is executed on every boot (including wake-boot from deepsleep)\n"

SOFTWARE = os.getenv("BOARD_SOFTWARE_RESET", "")
LOAD_S = float(os.getenv("BOARD_LOAD_S") or 0)  # how long that takes a slow board
SHOWS_LOADS = os.getenv("BOARD_SHOWS_LOADS")  # print the free heap after each module is loaded
NODE = "raft.node"  # the largest part of what is loaded
FIRMWARE = ("raft", "board")  # packages whose import soon ends
SOFT, SOFT_RAW, INTERRUPTED = "soft", "soft, into the raw REPL", "a program was interrupted"

# What programs see
Implementation = namedtuple(  # type: ignore[misc]
    "Implementation", ("name", "version", "_machine", "_mpy")
)
GET_FILE_NUMBER = 10  # a request to streams (py/stream.h)


class Stdin(io.IOBase):
    """What a program can read: nothing behind a Ctrl-C, unless `kbd_intr` has disabled that."""

    def __init__(self, stream):
        self._stream = stream

    def read(self, size):
        data = self._stream.read(0)
        while len(data) < size:
            c = self._stream.read(1)
            # Without `c`, the other end of the line is gone.
            if not c or ord(c) == CTRL_C[0] and is_interruptible:
                system.forget_interrupt()
                raise KeyboardInterrupt
            data += c
        return data

    def ioctl(self, request, arg):
        return sys.stdin.fileno() if request == GET_FILE_NUMBER else -1


def load_stand_ins():
    for name in sorted(os.listdir(STAND_INS)):
        if name.endswith(".py"):
            path = "host_tools.local.runtime.stubs." + name[:-3]
            sys.modules[name[:-3]] = __import__(path, None, None, ("",))
    sys.modules["cryptolib"] = sys.modules["ucryptolib"] = small_aes


def mount():
    """Exchange the host's files for those of the board."""
    flash = chip.named("vfs")
    if os.getenv("BOARD_FLASH_ERROR"):
        write(os.getenv("BOARD_FLASH_ERROR"))
        Flash.readblocks = Flash.writeblocks = refuse  # type: ignore[method-assign]
    rom = []
    if os.getenv("BOARD_ROMFS"):
        rom = romfs.mount()
        sys.modules["vfs"] = Module(vfs, rom_ioctl=romfs.rom_ioctl)  # type: ignore[assignment]
    vfs.umount("/")
    try:
        mount_files(flash)
    except OSError as e:
        tell(e)
    os.chdir("/")
    sys.path[:] = ["", ".frozen"] + rom + ["/lib"]


def refuse(*args):
    """In place of what reads or programs flash, where the application can't use it."""
    raise OSError(-0x6003, "ESP_ERR_FLASH_NOT_INITIALISED")


def mount_files(flash):
    try:
        vfs.mount(vfs.VfsLfs2(flash), "/")
    except OSError:
        block = bytearray(4096)
        flash.readblocks(0, block)
        if block != b"\xff" * len(block):
            print("The filesystem appears to be corrupted. Erase the flash, and flash again.")
            sys.stdin.read()  # for ever: nothing runs
        vfs.VfsLfs2.mkfs(flash)
        vfs.mount(vfs.VfsLfs2(flash), "/")
        with open("boot.py", "w") as f:
            f.write(BOOT)


def become_board():
    """Let programs see a board's `sys`, `os` and `time`."""
    own = sys.implementation
    stdin = Stdin(sys.stdin)
    stdin.buffer = Stdin(sys.stdin.buffer)
    sys.modules["sys"] = Module(  # type: ignore[assignment]
        sys,
        platform="esp32",
        implementation=Implementation(own.name, own.version, MACHINE, own._mpy),
        stdin=stdin,
    )
    uname = Uname("esp32", "esp32", "%d.%d.%d" % own.version[:3], RELEASE, MACHINE)
    sys.modules["os"] = Module(os, uname=lambda: uname, sync=chip.check)  # type: ignore[assignment]
    sys.modules["socket"] = sockets
    sys.modules["micropython"] = Module(  # type: ignore[assignment]
        micropython, kbd_intr=let_interrupt
    )
    sys.modules["time"] = Module(time, **Calendar(chip).functions())  # type: ignore[assignment]
    if os.getenv("BOARD_ESPNOW"):
        espnow.port = int(os.getenv("BOARD_ESPNOW"))
        sys.modules["_espnow"] = espnow
    for name in ("machine", "os", "socket", "time"):
        if name in sys.modules:
            sys.modules["u" + name] = sys.modules[name]


def let_interrupt(character):
    """In place of `micropython.kbd_intr`: -1 makes Ctrl-C a character like others."""
    global is_interruptible
    is_interruptible = character >= 0
    if character < 0:
        system.hold_signals()
    else:
        system.release_signals()


def run_asyncio(coro):
    """In place of `asyncio.run`: Ctrl-C ends it between two steps of its tasks."""
    if not is_interruptible:
        return plain_run(coro)
    stopping = system.stop_on_signals()
    try:
        return plain_run(coro)
    finally:
        if stopping is not asyncio.core.cur_task:  # which has raised KeyboardInterrupt
            stopping.cancel()
        system.forget_interrupt()
        system.release_signals()


def run_file(name):
    """Whether it ended without an exception; also if there is none."""
    try:
        os.stat(name)
    except OSError:
        return True
    error = run(None, name)
    if error:
        tell(error)
    return error is None


def contents(name):
    with open(name, "rb") as f:
        return f.read()


def run(code, name="<stdin>", kind="exec"):
    """Run it until Ctrl-C; what it raised, if anything. code: None for that of the file `name`."""
    global is_interruptible
    is_interruptible = True
    try:
        try:
            if code is None:
                code = contents(name)  # here, for nothing keeps a text that is compiled
            code = compile(str(code, "utf-8"), name, kind)
            system.release_signals()
            exec(code, variables)
        finally:
            system.hold_signals()
    except SystemExit:
        soft_reset(SOFT)
    except BaseException as e:
        system.hold_signals()  # if the next Ctrl-C came before that was done
        if is_heap_locked():  # then a `finally` may have made a MemoryError of the interrupt
            begin_again()
        return e


def is_heap_locked():
    """Whether Ctrl-C has jumped out of a collection (see `system.stop_on_signals`)."""
    try:
        bytearray(1)
    except MemoryError:
        return True
    return False


def begin_again():
    """This interpreter has no memory to give any more: go on at the prompt of another one."""
    os.putenv(REASON, INTERRUPTED)
    start_anew()


def tell(error):
    """Its traceback, without the part that a board has not."""
    text = io.StringIO()
    sys.print_exception(error, text)
    write("".join(line + "\n" for line in text.getvalue().split("\n")[:-1] if OWN not in line))


def read():
    c = sys.stdin.buffer.read(1)
    if not c:
        sys.exit()  # the other end of the line is gone
    if c == CTRL_C:
        system.forget_interrupt()
    return c


def write(text):
    sys.stdout.write(text)


def repl(is_raw):
    while True:
        raw_repl() if is_raw else friendly_repl()
        is_raw = not is_raw


def raw_repl():
    write(RAW_BANNER)
    line = bytearray()
    while True:
        c = read()
        if c == CTRL_A and line[:1] == CTRL_E:
            paste(line[1:])
            line = bytearray()
            write(">")
        elif c == CTRL_A:
            line = bytearray()
            write(RAW_BANNER)
        elif c == CTRL_B:
            write("\n")
            return
        elif c == CTRL_C:
            line = bytearray()
        elif c != CTRL_D:
            line += c
        else:
            write("OK")
            if not line:
                write("\n")
                soft_reset(SOFT_RAW)
            run_raw(line)
            line = bytearray()
            write(">")


def paste(mode):
    """Raw paste: code at the pace of the board (docs/reference/repl.rst of MicroPython)."""
    if mode != b"A":
        write("R\0")
        return
    sys.stdout.buffer.write(b"R\1" + struct.pack("<H", PASTE_WINDOW))
    line = bytearray()
    c = read()
    while c != CTRL_D:
        if c == CTRL_C:
            return
        line += c
        if len(line) % PASTE_WINDOW == 0:
            write("\1")
        c = read()
    write("\4")
    run_raw(line)


def run_raw(code):
    error = run(code)
    write("\4")
    if error:
        tell(error)
    write("\4")


def friendly_repl():
    write(BANNER + ">>> ")
    line = b""
    while True:
        c = read()
        if c == CTRL_A:
            return
        if c == CTRL_B:
            write("\n" + BANNER + ">>> ")
            line = b""
        elif c == CTRL_C:
            write("\n>>> ")
            line = b""
        elif c == CTRL_D and not line:
            write("\n")
            soft_reset(SOFT)
        elif c == b"\r":
            write("\n")
            error = run(line, kind="single") if line else None
            if error:
                tell(error)
            write(">>> ")
            line = b""
        else:
            line += c
            sys.stdout.buffer.write(c)


def soft_reset(reason):
    """A new interpreter; the watchdog, if one was started, goes on."""
    write("MPY: soft reboot\n")
    os.putenv(REASON, reason)
    # A radio that is on stays so, and leaves when somebody asks it to join again.
    left = chip.radio.reason or (LEFT if chip.radio.is_active else 0)
    os.putenv(WIFI, str(left))
    os.putenv(CAUSE, str(SOFT_RESET))
    start_anew()


def know_names():
    """Let the names that an ESP32 has in its ROM take nothing of the program's heap."""
    with open(PROJECT + "/host_tools/toolchain/linker/names.txt") as f:
        for number, line in enumerate(f):
            if number % NAMES_AT_ONCE == 0:
                gc.collect()
            getattr(None, line.strip(), None)
    # The table of names doubles when it is full, and is larger here than on a board: by some KB.
    # Whether that comes while the board runs must not depend on how many names there are here.
    spare = 0
    gc.collect()
    before = after = gc.mem_alloc()
    while after - before < TABLE_LEAST:
        for _ in range(NAMES_AT_ONCE):
            getattr(None, "spare-%d" % spare, None)
            spare += 1
        gc.collect()
        before, after = after, gc.mem_alloc()


def have_memory(file):
    """From now on it is that of a board, for its heap and its radio."""
    load, loaded = builtins.__import__, {}
    memory = sockets.memory = chip.memory = Memory(file)
    sys.modules["gc"] = Module(gc, mem_alloc=memory.used, mem_free=memory.free)  # type: ignore[assignment]

    def load_and_look(name, globals=None, locals=None, names=None, level=0):
        if level:  # MicroPython would start from this module; only asyncio has such imports
            name = ("asyncio." + name).rstrip(".")
        if name == NODE and NODE not in sys.modules and LOAD_S:
            time.sleep(LOAD_S)
        if name.startswith("apps.") and not (SHOWS_LOADS or IS_EXACT):
            builtins.__import__ = load  # an app's relative imports need the real one
        # The unix port's Ctrl-C jumps out of C code. Out of the loading of a name, it leaves the
        # table of names locked, and the REPL hangs. A board is interrupted between bytecodes.
        holds = name.split(".")[0] in FIRMWARE and not system.hold_signals()
        try:
            is_shown = SHOWS_LOADS and "." in name and name not in sys.modules
            module = loaded.get(name) or load(name, globals, locals, names)
            if IS_EXACT and names:
                loaded[name] = module
                memory.look()
                print("imported", name, "beside", memory.lives)
            if is_shown:
                gc.collect()
                print("loaded", name, "leaving", memory.heap - memory.used())
            memory.look()
        finally:
            if holds:
                system.release_signals()
        return module

    def start_thread(function, args):
        stack = _thread.stack_size()  # which also resets it
        _thread.stack_size(stack)
        memory.left -= stack
        memory.lent += stack

        def run():
            try:
                function(*args)
            finally:
                memory.left += stack
                memory.lent -= stack

        _thread.start_new_thread(run, ())

    # A stack of a size that the program has chosen takes the radio's memory.
    sys.modules["_thread"] = Module(_thread, start_new_thread=start_thread)  # type: ignore[assignment]
    builtins.__import__ = load_and_look


def take_address(address):
    sockets.address = address


variables = {"__name__": "__main__"}
is_interruptible = True
plain_run = asyncio.run


def main():
    asyncio.run = run_asyncio  # type: ignore[assignment]
    chip.on_address = take_address  # type: ignore[method-assign]
    reason = os.getenv(REASON)
    os.putenv(REASON, SOFTWARE)
    if reason == INTERRUPTED:
        write("\nKeyboardInterrupt: \n")
    elif reason not in (SOFT, SOFT_RAW):
        write(reason)
    load_stand_ins()
    gc.threshold(-1)
    know_names()
    try:  # not emptied, for somebody may be reading it
        file = open(sys.argv[1] + ".memory", "r+")  # noqa: SIM115
    except OSError:
        file = open(sys.argv[1] + ".memory", "w")  # noqa: SIM115
    mount()
    become_board()
    have_memory(file)
    is_raw = reason == SOFT_RAW
    if reason != INTERRUPTED and run_file("boot.py") and not is_raw:
        run_file("main.py")
    repl(is_raw)


if not hasattr(__import__("__main__"), "CALLS_MAIN"):
    main()

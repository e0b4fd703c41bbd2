"""A board in a world of its own (tests/boards/world.py), where time is virtual, and so is the air.

    <interpreter> /.../in_world.py FLASH NUMBER <interpreter>

NUMBER: of an inherited socket, by which the world is asked for all that takes time: none passes
while this computes. The rest is power_on.py's. WORLD_CHANCE in the environment is what this life's
chance begins with.

What a board does in C leaves no garbage, and so what is often called here doesn't either: it would
bring collections about that a board hasn't. Hence small functions (see firmware/raft/wire/seal.py).
"""

import errno
import gc
import os
import struct
import sys
import time
from array import array
from hashlib import sha256

PROJECT = __file__[: __file__.rindex("/tests/")]
sys.path[:] = [PROJECT, ".frozen"]
gc.threshold(16384)  # as in power_on.py

import ffi  # type: ignore[import-not-found]  # noqa: E402

from tests.boards.micropython import virtual_time, wear  # noqa: E402
from tests.boards.micropython.module import Module  # noqa: E402

# As in tests/boards/world.py
BEGIN, BIND, CLOSE, SEND, SLEEP, WAIT, READ, JOIN = range(8)
FLASH = 9
REQUEST_BYTES = 24  # u8 what, u8 socket, u16 port, u32 number, host as text; and the datagram
NOW, HOST, PORT, SIZE = range(4)  # a reply's numbers; a datagram of that size follows
REPLY_BYTES = 16
MOST_BYTES = 2048
FOR_EVER = (1 << 30) - 1  # ms; the greatest number that takes no heap

MAX_SOCKETS = 16
TURNS, TURNS_MS = 10, 5  # of an event loop that has nothing to do, and how long they take
# What reading the flash takes on emulated chips, in us: each call, and each byte. Those of a long
# read of the log take more, for its records are then checked one by one. A test may raise
# that figure, to charge for applying the entries too.
READ_US, BYTE_US, RECORD_BYTE_US = 250, 1, int(os.getenv("WORLD_RECORD_BYTE_US") or 7)
SHORT_READ_BYTES = 256
# What an import from the archive takes beside those reads, in us. The sum is fitted to a running
# node with a short heap, where an import takes 11 to 18 ms on emulated chips. On an idle chip it
# takes 2.6 ms, and 3.7 us for each byte.
IMPORT_US = 10000
ARCHIVE, OPEN = "/.raft", 5  # where board/archive.py mounts a tuple of functions; one of those
OWED_US = 4000  # are paid at a time
BROADCAST = "255.255.255.255"
SIGKILL, SIGALRM = 9, 14

libc = ffi.open(None)
read = libc.func("i", "read", "ipi")
write = libc.func("i", "write", "ipi")
die_of = libc.func("i", "raise", "i")


class World:
    """now: ms since it began. queue: asyncio's, of those that wait for sockets."""

    def __init__(self, number):
        self.now = 0
        self.queue = None
        self._number = number
        self._request = bytearray(REQUEST_BYTES + MOST_BYTES)
        self._reply = array("I", bytes(REPLY_BYTES))
        self._looked = -1  # when it last found that no socket can be read
        self._turns = 0  # of the event loop, since time has passed
        self._owed_us = 0
        self._bites = FOR_EVER  # when the watchdog does

    def tell(self, what, socket=0, data=b""):
        self._request[0] = what
        self._request[1] = socket
        if data:
            self._request[REQUEST_BYTES : REQUEST_BYTES + len(data)] = data
        write(self._number, self._request, REQUEST_BYTES + len(data))

    def name(self, host, port):
        """The address in what is told next. Of a WAIT the port has a bit for each socket."""
        struct.pack_into("<HI16s", self._request, 2, port, 0, host)

    def ask(self, what, socket=0, number=0):
        """The reply, valid until the next one."""
        struct.pack_into("<I", self._request, 4, number)
        self.tell(what, socket)
        if read(self._number, self._reply, REPLY_BYTES) != REPLY_BYTES:
            die_of(SIGKILL)  # the world is over
        self.now = self._reply[NOW]
        return self._reply

    def take(self, buf, size):
        """The datagram behind a reply; gives its bytes."""
        return read(self._number, buf, size) if size else 0

    def sleep(self, ms):
        """Stand still."""
        self._pass(SLEEP, self.now + int(ms))

    def halt(self, ms):
        """Stand still for a flash operation, as all tasks of ESP-IDF do."""
        self._pass(FLASH, self.now + int(ms))

    def charge(self, us):
        """Stand still for so long, soon."""
        self._owed_us += us
        if self._owed_us >= OWED_US:
            ms = self._owed_us // 1000
            self._owed_us -= 1000 * ms
            self._pass(SLEEP, self.now + ms)

    def run_until(self, time):
        """Wait until then (None: for ever), or until a socket can be read that a task waits for."""
        # The turns of a node that stays awake take time, or it would for ever.
        self._turns += 1
        if time is None or time > self.now or self.now != self._looked:
            self._turns = 0
            self._wait_until(time)
        elif self._turns == TURNS:  # else nothing can have come since
            self._turns = 0
            self._wait_until(self.now + TURNS_MS)

    def _wait_until(self, time):
        self.name("", self._awaited())
        readable = self._pass(WAIT, FOR_EVER if time is None else time)
        self._looked = -1 if readable else self.now  # a socket stays readable until it is empty
        number = 0
        while readable >> number:
            if readable >> number & 1:
                self.queue.wake(number)
            number += 1

    def _awaited(self):
        sockets = 0
        for number in self.queue.waiting:
            sockets |= 1 << number
        return sockets

    def _pass(self, what, until):
        """The sockets that can be read then."""
        readable = self.ask(what, 0, min(until, self._bites))[HOST]
        if self.now >= self._bites:
            die_of(SIGALRM)
        return readable

    def kill_after(self, ms):
        """In place of `system.kill_after`."""
        self._bites = self.now + ms if ms else FOR_EVER


class Socket:
    """A UDP socket whose addresses are tuples, and that is never waited for here."""

    taken = [False] * MAX_SOCKETS
    datagram = bytearray(MOST_BYTES)  # not in the board's heap, which has been measured by then
    view = memoryview(datagram)
    _sender = None  # of a datagram that was peeked at; a node then reads it before any other
    _size = 0

    def __init__(self, *how):
        self._number = self.taken.index(False)
        self.taken[self._number] = True

    def fileno(self):
        return self._number

    def setblocking(self, is_blocking):
        pass

    def setsockopt(self, level, option, value):
        pass

    def bind(self, to):
        world.name("", to[1])
        world.tell(BIND, self._number)

    def listen(self, backlog):
        """This world has no TCP, so a server never gets a connection."""

    def accept(self):
        raise OSError(errno.EAGAIN)

    def sendto(self, data, to):
        world.name(to[0], to[1])
        world.tell(SEND, self._number, data)

    def recvfrom(self, most, is_peek=False):
        try:
            bytearray(most)  # which a board wants first, and then cuts off what is too much
        except MemoryError:
            print("MemoryError of a read")  # a node bears that, but a board's heap would grow
            raise
        if not self._sender:
            _, host, port, size = world.ask(READ, self._number, MOST_BYTES)
            if not port:
                raise OSError(errno.EAGAIN)
            self._size, self._sender = world.take(self.datagram, size), (unpacked(host), port)
        sender = self._sender
        if not is_peek:
            self._sender = None
        return bytes(self.view[: min(most, self._size)]), sender

    def readinto(self, buf):
        if self._sender:
            self._sender, size = None, min(len(buf), self._size)
            buf[:size] = self.view[:size]
            return size + (size < len(buf) and self.readinto(buf[size:]) or 0)
        reply = world.ask(JOIN, self._number, len(buf))
        return world.take(buf, reply[SIZE]) if reply[PORT] else None

    def close(self):
        world.tell(CLOSE, self._number)
        self.taken[self._number] = False


def unpacked(host):
    return "%d.%d.%d.%d" % (host >> 24, host >> 16 & 255, host >> 8 & 255, host & 255)


chance = os.getenv("WORLD_CHANCE")
os.putenv("WORLD_CHANCE", chance + "+")  # after a reset it is another one


def urandom(size):
    global chance
    found = b""
    while len(found) < size:
        chance = sha256(chance).digest()
        found += chance
    return found[:size]


def change(chip, at, new, step_ms):
    """In place of `Flash._change`, which takes KB of heap to leave a page as a power cut would."""
    chip._put(at, new)
    world.halt(flash._draw_ms(step_ms))


def read_flash(chip, at, buf):
    """In place of `Flash._read`. So look-ups in littlefs and imports take their time, too."""
    read_at_once(chip, at, buf)
    is_of_records = len(buf) > SHORT_READ_BYTES and chip.label == "raft"
    world.charge(READ_US + len(buf) * (RECORD_BYTE_US if is_of_records else BYTE_US))


def mount(files, path, plain=os.mount):
    """In place of `os.mount`: an import from the archive takes its time."""
    if path == ARCHIVE:
        files = type(files)(*(files[:OPEN] + (charged(files[OPEN]),) + files[OPEN + 1 :]))
    plain(files, path)


def charged(load):
    def load_and_charge(path, mode):
        if path.endswith(".mpy"):
            world.charge(IMPORT_US)
            sockets.memory.look()  # This import may unload the code of the last one.
        return load(path)

    return load_and_charge


world = World(int(sys.argv[2]))
world.queue = virtual_time.take_over(world)
sys.modules["os"] = Module(os, urandom=urandom, mount=mount)  # type: ignore[assignment]
sys.modules["time"] = Module(  # type: ignore[assignment]
    time,
    time=lambda: world.now / 1000,
    ticks_ms=lambda: 0 if wear.is_clock_stopped() else world.now,
    ticks_us=lambda: 0 if wear.is_clock_stopped() else time.ticks_us(),
    ticks_diff=time.ticks_diff,
    sleep=lambda s: world.sleep(s * 1000),
    sleep_ms=world.sleep,
)

# From here on all see these
from host_tools.virtual import flash, habits, system  # noqa: E402

flash.Flash._change = change  # type: ignore[method-assign]
read_at_once = flash.Flash._read
flash.Flash._read = read_flash  # type: ignore[method-assign]
flash.sync = lambda file: None  # what a process has written outlives it
habits.wanted = lambda: {"flash"}
system.kill_after = world.kill_after
system.stop_on_signals = lambda: None  # nobody types Ctrl-C

from host_tools.local.runtime import access_point  # noqa: E402
from tests.boards.micropython import sockets  # noqa: E402

address = os.getenv("RAFT_DESK_ADDRESS")
access_point.given_address = lambda: address  # nobody has put another one into the board's files
read_told = access_point.read
told: dict = {}


def told_once(path):
    """In place of `access_point.read`: nobody changes these files while this board runs."""
    if path not in told:
        told[path] = read_told(path)
    return told[path]


access_point.read = told_once

sockets.RealSocket = Socket
sockets.real_getaddrinfo = lambda host, port: [((host, port),)]
sockets._told = lambda address: address
sockets._raw = lambda to: to
sockets.ADDRESSES = (BROADCAST,)  # type: ignore[assignment]

world.ask(BEGIN)
import tests.boards.micropython.power_on  # noqa: E402, F401

"""Boards whose time is virtual: an hour of theirs takes minutes.

Each is an interpreter of its own, with the memory of a board, and asks this process for all that
takes time (micropython/in_world.py): who is due next goes on, so that the seed alone decides what
happens. Between them is the network of host_tools/simulation. As host_tools/virtual/lwip.py tells,
a board's sockets keep six datagrams, and each that is read takes it 3 ms. The flash takes its time,
also to read, and so do imports; other computing takes none.
Until it is read a datagram takes the radio's memory, and one that finds none is lost.
"""

import signal
import socket
import struct
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from host_tools.simulation.network import Network
from host_tools.simulation.timeline import Timeline
from host_tools.virtual.habits import RTOS_TICK_MS
from host_tools.virtual.lwip import DATAGRAM_BYTES, DRIVER_BUFFERS, MAILBOX, MOST_BYTES, READ_MS
from tests.boards import boot, fixed_paths
from tests.boards.board import (
    HEAP,
    POWER_ON,
    Memory,
    environment,
    lose_power,
)
from tests.support.portable.dice import Dice
from tests.support.runner.needs import need_32_bits

IN_WORLD, MOVES = POWER_ON.with_name("in_world.py"), POWER_ON.with_name("moves.py")
BLOCKING = POWER_ON.with_name("blocking.py")
CHIP = "esp32"
BROADCAST = "255.255.255.255"

# As in micropython/in_world.py
BEGIN, BIND, CLOSE, SEND, SLEEP, WAIT, READ, JOIN, LOOK_UP, FLASH = range(10)
REQUEST = struct.Struct("<BBHI16s")
REPLY = struct.Struct("<I4sII")
LONGEST = 4096
MAX_POLLS = 1000  # in one ms; a board that spins would otherwise stop the time for ever
NOTHING = bytes(4)

# The same with 112,000 bytes for the board, as many as its heap has that has grown once. That would
# grow again, and take what the radio needs: here who wants more, in one piece, finds no memory.
SCARCE_HEAP = "214k"

RESET_MS = 1000  # until a board goes on that has reset itself
PATIENCE_S = 60.0  # for a board that computes


class World:
    """air: whose `counts` tell what has become of datagrams. names: of hosts, as their name server
    knows them; None: there are none, and no board moves while it runs. program: what stands
    for the hardware of boards that don't move. is_measured: boards collect garbage four times a
    second, to tell how much of the heap is in use. Their heaps grow as a board's do either way."""

    def __init__(self, seed: int, is_measured: bool = True) -> None:
        need_32_bits()
        self.seed = seed
        self.is_measured = is_measured
        self.timeline = Timeline()
        self.dice = Dice(seed * 65536 + 100)  # of the air
        self.air = Network(self.timeline, self.dice.draw)
        self.boards: list[Board] = []
        self.program = IN_WORLD
        self.names: dict[str, str] | None = None
        self._running: list[Board] = []

    def runs(self, board: "Board") -> None:
        """It goes on now, at the same time as all others that do so in this ms.

        For what one of them sends, another can't hear before the next.
        """
        if not self._running:
            self.timeline.at(self.timeline.now, self._follow)
        self._running.append(board)

    def stops(self, board: "Board") -> None:
        """Forget that the board was about to run. After a restart in the same ms the world would
        otherwise follow it twice, and wait for ever for a second request."""
        if board in self._running:
            self._running.remove(board)

    def _follow(self) -> None:
        running, self._running = self._running, []
        for board in running:
            board.follow()

    def send(self, data: bytes, sender: tuple[str, int], to: tuple[str, int]) -> None:
        now, (host, port) = self.timeline.now, to
        if host == BROADCAST:
            for board in self.boards:
                if board.host != sender[0]:
                    self.air.carry(data, sender, (board.host, port), now, False)
        else:
            self.air.carry(data, sender, to, now, host == sender[0])


class Box:
    """What has come to a socket of a board, and wasn't read yet."""

    def __init__(self, board: "Board") -> None:
        self.letters: list[tuple[bytes, tuple[str, int]]] = []
        self.port = 0
        self.is_ring = False  # of ESP-NOW, which is in Python's heap and quick to read
        self._board = board

    def bind(self, port: int) -> None:
        self.port = port
        self._board.world.air.bound[self._board.host, port] = self  # type: ignore[assignment]

    @property
    def held(self) -> int:
        """Datagrams that take the radio's memory."""
        return 0 if self.is_ring else len(self.letters)

    def close(self) -> None:
        self._board.world.air.bound.pop((self._board.host, self.port), None)

    def arrived(self, data: bytes, sender: tuple[str, int]) -> None:
        if len(data) > MOST_BYTES:  # lwIP doesn't reassemble
            return
        if not self._board.receives(is_kept=len(self.letters) < MAILBOX):
            self._board.world.air.count("lost by a radio without buffers")
            return
        if len(self.letters) == MAILBOX:
            self._board.world.air.count("lost by a full mailbox")
            return
        self.letters.append((data, sender))
        self._board.look()

    def read(self, most: int, joins: bool) -> tuple[bytes, tuple[str, int], int]:
        """What a read gives, of one datagram or of all that there is room for; and of how many."""
        data, sender = self.letters.pop(0)
        count = 1
        while joins and self.letters and len(data) < most:
            data += self.letters.pop(0)[0]
            count += 1
        return data[:most], sender, count


class Board:
    """A board of `world` with the number `id`, and with all that is in the file `flash`.

    heap: of its interpreter. is_on: whether it has power. ends: how lives have ended that no power
    cut has. radio_least: the fewest bytes that waiting datagrams have ever left its radio.
    """

    def __init__(self, world: World, id: int, flash: Path, heap: str = HEAP) -> None:
        self.world = world
        self.id = id
        self.host = f"10.0.0.{id}"
        self.flash = flash
        self.heap = heap
        self.environment: dict[str, str] = {}  # such as BOARD_RELEASED (micropython/memory.py)
        self.log = flash.with_suffix(".txt")
        self.is_on = False
        self.deaf_until = 0
        self.ends: list[str] = []
        self.radio_least = sys.maxsize
        self._radio_bytes = sys.maxsize  # free while no datagram waits
        self._halted_until = 0  # by a flash operation
        self._halted_frames = 0  # received meanwhile
        self._overflow = 0  # of those: held by the driver, and then dropped by a full mailbox
        self._lives = 0
        self._boxes: dict[int, Box] = {}
        self._wanted = 0  # sockets that it waits for, a bit each
        self._polled_at = self._polls = 0
        self._unread_at = -1  # when it last began to wait for what was there already
        self._name = ""  # that it looks up
        self._turn = 0  # of whose wake-ups only the latest counts
        self._process: subprocess.Popen[bytes] | None = None
        self._link: socket.socket | None = None
        world.boards.append(self)
        world.air.boards[self.host] = self

    # As air.py wants it

    def is_deaf(self) -> bool:
        return not self.is_on or self.world.timeline.now < self.deaf_until

    def is_saving(self) -> bool:
        return False

    def move(self, host: str) -> None:
        """Its network gives it that address, which is nobody's: at once, or at its next start."""
        for box in self._boxes.values():
            box.close()
        del self.world.air.boards[self.host]
        self.host = host
        self.world.air.boards[host] = self
        for box in self._boxes.values():
            if box.port:
                box.bind(box.port)

    # Power

    def power_on(self, reason: str = boot.POWER_ON) -> None:
        self._lives += 1
        if reason == boot.POWER_ON:
            lose_power(self.flash)
        self._link, link = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self._link.settimeout(PATIENCE_S)
        own = environment(CHIP, f"24:0a:c4:00:00:{self.id:02x}", self.host, reason)
        own |= self.environment
        own["WORLD_CHANCE"] = f"{self.world.seed} {self.id} {self._lives}"
        if not self.world.is_measured:
            own["BOARD_UNMEASURED"] = "1"
        program = self.world.program if self.world.names is None else MOVES
        self._folder = TemporaryDirectory(prefix="raft-board-")
        folder = Path(self._folder.name)
        with link, open(self.log, "ab") as log:
            self._process = subprocess.Popen(
                fixed_paths.command(folder, self.flash, program, link.fileno(), self.heap),
                stdin=subprocess.PIPE, stdout=log, stderr=log, env=own | fixed_paths.ENVIRONMENT,
                pass_fds=[link.fileno()], cwd=folder,
            )  # fmt: skip
        self.is_on = True
        self.world.runs(self)

    def power_off(self) -> None:
        assert self._process and self._link
        self.is_on = False
        self._turn += 1
        self.world.stops(self)
        self._process.kill()
        self._process.communicate()
        self._folder.cleanup()
        self._link.close()
        self._close_all()

    def _close_all(self) -> None:
        for box in self._boxes.values():
            box.close()
        self._boxes.clear()

    def _died(self) -> None:
        assert self._process
        status = self._process.wait()
        self.ends.append(f"at {self.world.timeline.now} ms with status {status}")
        self.power_off()
        reason = boot.WATCHDOG if status == -signal.SIGALRM else boot.SOFTWARE
        self.world.timeline.at(self.world.timeline.now + RESET_MS, self.power_on, reason)

    # Its time

    def follow(self) -> None:
        """Do what it asks for, until it waits for something."""
        assert self._link
        while self.is_on:
            request = self._link.recv(LONGEST)
            if not request:
                return self._died()
            what, number, port, most, host = REQUEST.unpack_from(request)
            if what == SEND:
                self._send(number, request[REQUEST.size :], host.rstrip(b"\0").decode(), port)
            elif what in (READ, JOIN):
                box = self._box(number)
                if box.letters:
                    data, sender, count = box.read(most, what == JOIN)
                    ms = 1 if box.is_ring else count * READ_MS
                    self._later(ms, socket.inet_aton(sender[0])[::-1], sender[1], data)
                    return
                self._reply()
            elif what in (SLEEP, FLASH):
                if what == FLASH:
                    self._halted_until = most
                    self._halted_frames = self._overflow = 0
                self._later(most - self.world.timeline.now)
                return
            elif what == WAIT:
                self._wanted = port
                self._on_poll()
                if most > self.world.timeline.now:
                    self._turn += 1
                    self._wake_at(most)
                    if self._readable():
                        # Time passes for one that leaves it unread, too: else the world stands.
                        self._wake_at(max(self.world.timeline.now, self._unread_at + 1))
                        self._unread_at = self.world.timeline.now
                    return
                now = self.world.timeline.now
                self._polled_at, self._polls = now, self._polls + 1 if self._polled_at == now else 0
                if self._polls > MAX_POLLS:
                    return self._later(RTOS_TICK_MS, self._readable().to_bytes(4, "little"))
                self._reply(self._readable().to_bytes(4, "little"))
            elif what == BIND:
                self._radio_bytes = self.memory.left
                self._box(number).bind(port)
            elif what == CLOSE:
                self._box(number).close()
                del self._boxes[number]
            elif what == LOOK_UP:
                if len(request) > REQUEST.size:
                    self._name = request[REQUEST.size :].decode()
                    continue
                known = {**(self.world.names or {}), "own": self.host}
                found = known.get(self._name)
                self._reply(socket.inet_aton(found)[::-1] if found else NOTHING)
            elif what == BEGIN:
                self._close_all()
                self._reply()
            else:
                self._answer_other(what, number, most)

    def _on_poll(self) -> None:
        """Its event loop is between two tasks."""

    def _answer_other(self, what: int, number: int, most: int) -> None:
        raise AssertionError(f"a board without a model of its radio (radio.py) asks for {what}")

    def _reply(self, host: bytes = NOTHING, port: int = 0, data: bytes = b"") -> None:
        assert self._link
        self._link.send(REPLY.pack(self.world.timeline.now, host, port, len(data)))
        if data:
            self._link.send(data)

    def _later(self, ms: int, *reply: Any) -> None:
        """It goes on in so many ms, with that reply."""
        self._wanted = 0
        self._turn += 1
        timeline = self.world.timeline
        timeline.at(timeline.now + ms, self._answer, self._turn, *reply)

    def _answer(self, turn: int, *reply: Any) -> None:
        if turn == self._turn:
            self._turn += 1
            self._reply(*reply)
            self.world.runs(self)

    def look(self) -> None:
        """If it waits for what has come, it goes on at the next tick of its operating system."""
        if self._readable():
            self._wake_at(self.world.timeline.now)

    def _wake_at(self, time: int) -> None:
        time += -time % RTOS_TICK_MS
        self.world.timeline.at(time, self._wake, self._turn)

    def _wake(self, turn: int) -> None:
        if turn == self._turn:
            self._answer(turn, self._readable().to_bytes(4, "little"))

    def _readable(self) -> int:
        """Of the sockets that it waits for."""
        found = 0
        for number, box in self._boxes.items():
            if box.letters and self._wanted >> number & 1:
                found |= 1 << number
        return found

    # Its sockets

    def receives(self, is_kept: bool) -> bool:
        """Whether the radio has a buffer for one more datagram. is_kept: its socket has room."""
        is_halted = self.world.timeline.now < self._halted_until
        if not is_halted:
            self._halted_frames = self._overflow = 0
        held = self._overflow + sum(box.held for box in self._boxes.values())
        free = self._radio_bytes - (held + 1) * DATAGRAM_BYTES
        if free < 0 or self._halted_frames == DRIVER_BUFFERS:
            return False
        self.radio_least = min(self.radio_least, free)
        if is_halted:
            self._halted_frames += 1
            self._overflow += not is_kept
        return True

    def _box(self, number: int) -> Box:
        if number not in self._boxes:
            self._boxes[number] = Box(self)
        return self._boxes[number]

    def _send(self, number: int, data: bytes, host: str, port: int) -> None:
        box = self._box(number)
        if not box.port:
            box.bind(self.world.air.free_port())
        self.world.send(data, (self.host, box.port), (host, port))

    # What it tells

    @property
    def memory(self) -> Memory:
        """The heap's figures. `lives` and `most` are None unless the world measures them."""
        told = Memory.of(self.flash)
        return told if self.world.is_measured else told._replace(lives=None, most=None)

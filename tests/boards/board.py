"""A virtual board: a chip, its flash, and a serial port that it is plugged in at.

The port is a pty. What opens it can't tell it from a real one's, apart from the modem lines DTR
and RTS, by which esptool resets a board: a pty has none. Here the packet that esptool begins
with resets it into the loader of its ROM, and when esptool has closed the port, it starts anew.
wired.py has boards with those lines.

It starts what its flash holds, or says why it can't (boot.py). The application is MicroPython: its
unix port, with micropython/power_on.py; or, if it says to be another one, SKETCH.
"""

import os
import pty
import select
import signal
import subprocess
import sys
import threading
import time
import tty
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import NamedTuple

from host_tools.config import boards
from host_tools.config.partitions import Partition
from host_tools.device import romfs
from host_tools.device.images import bluetooth_memory, firmware_image
from host_tools.device.messages.log_parser import Event, parse
from host_tools.virtual.loopback import ADDRESSES
from tests.boards import boot, images
from tests.boards.rom import FLASH_BYTES, SYNC_PACKET, Flash, Loader
from tests.support.runner.needs import need_32_bits, need_micropython

POWER_ON = Path(__file__).resolve().parent / "micropython" / "power_on.py"
HEAP = "256k"  # what power_on.py takes, and all that an ESP32 has for heap and radio (memory.py)
RELEASED_HEAP = "296k"  # the same with the memory of Bluetooth
PSRAM_HEAP = "4m"
MODEL_KB = 74  # on top of each heap, for the model of the chip (host_tools/virtual/hardware/)
MAC = "24:0a:c4:c0:db:01"  # with the two bytes that SLIP escapes
PROMPT = "\n>>> "

CTRL_C = b"\x03"
BUFFER_BYTES = 1 << 16  # what waits for a reader of the port; the rest is lost, as on a real line
CHARACTER_S = 10 / 115_200  # of a line of that speed
LOOK_S = 0.02  # how often to look whether somebody has opened the port
RETRY_S = 0.3  # between two starts of a board that has nothing to start
PATIENCE_S = 60.0
INTERRUPT_S = 2.0  # within which the end of the interpreter is taken for that of a Ctrl-C
INTERRUPTED = "a program was interrupted"  # as in micropython/power_on.py

# It says that it runs, and takes no notice of what is typed.
SKETCH = """
import time
while True:
    print("a sketch runs", flush=True)
    time.sleep(0.1)
"""
SILENT_SKETCH = "import time\ntime.sleep(3600)"  # as much factory firmware is


class Memory(NamedTuple):
    """In bytes (micropython/memory.py).

    heap: of Python. left: in one piece beside it, for the radio. lives: in use in the heap, and
    most: at any time. all: that the interpreter really has for the heap. least_left: the lowest
    `left`. regrown: by how much the heap has grown after the first time. The rest are counts
    (micropython/wear.py).
    """

    heap: int
    left: int
    lives: int
    most: int
    all: int = 0
    least_left: int = 0
    regrown: int = 0
    nvs_handles: int = 0
    timer_starts: int = 0
    sockets: int = 0
    espnow_peers: int = 0

    @classmethod
    def of(cls, flash: Path) -> "Memory":
        """Of the board with that flash, since its last start."""
        return cls(*map(int, Path(f"{flash}.memory").read_text().split()))


def interpreter(heap: str) -> list[str]:
    need_32_bits()
    kb = int(heap[:-1]) * {"k": 1, "m": 1024}[heap[-1]] + MODEL_KB
    return [*need_micropython(), "-X", f"heapsize={kb}k"]


def command(flash: Path, heap: str = HEAP) -> list[str]:
    """What starts a board's interpreter."""
    micropython = interpreter(heap)
    return [*micropython, str(POWER_ON), str(flash), "0", *micropython]


def environment(chip: str, mac: str, address: str, reason: str) -> dict[str, str]:
    """What it is told of its board. reason: of the reset (boot.py)."""
    mac = mac.replace(":", "")
    return os.environ | {
        "RAFT_DESK_MAC": mac,
        "RAFT_DESK_UNIQUE_ID": f"{mac[:6]}fffe{mac[6:8]}" if chip in boot.LONG_MACS else mac,
        "RAFT_DESK_ADDRESS": address,
        "BOARD_CHIP": chip,
        "BOARD_MACHINE": boot.MACHINES[chip],
        "BOARD_RESET": boot.reset_line(chip, reason),
        "BOARD_SOFTWARE_RESET": boot.reset_line(chip, boot.SOFTWARE),
        "RAFT_DESK_RESET": str(boot.CAUSES[reason]),
        "RAFT_DESK_REASON": str(boot.reason_register(chip, reason)),
    }


def lose_power(flash: Path) -> None:
    """The RTC's memory and the outputs of the board with that flash outlive resets, not this."""
    Path(f"{flash}.rtc").unlink(missing_ok=True)
    Path(f"{flash}.pins").unlink(missing_ok=True)


def level(flash: Path, pin: int) -> int | None:
    """What the board with that flash puts out; None if the pin floats."""
    try:
        return int(Path(f"{flash}.pins").read_bytes()[pin : pin + 1])
    except (FileNotFoundError, ValueError):
        return None


class Board:
    """A board at the path `port`, where its flash lies too (`.flash`), erased if it is new.

    chip: a key of rom.CHIPS. flash_bytes: the size of a new flash. As a context manager, its power
    is on within.

    silent: its cable has no data lines: it hears nothing, and is not heard.
    has_lines: whether esptool can reset it, by DTR and RTS.
    holds_boot: somebody holds its BOOT button: whatever resets it, the loader of its ROM waits.
    pulled: None, or a command of the loader, and after how many more of it somebody pulls the
    cable.
    load_s: how long it is silent while a node's code is loaded.
    trouble: None, or why it is reset whenever its application has printed a text: boot.PANIC or
    boot.BROWN_OUT, and the text.
    heap: HEAP, or PSRAM_HEAP for a board with PSRAM. first_heap: the bytes that its heap starts
    with; 0 for an ESP32's. machine: what its MicroPython is called; empty for the generic build.
    address: what its network gives it when it starts.
    output: all that it has printed, whether anybody has listened or not.
    """

    def __init__(
        self,
        port: Path,
        chip: str = "esp32",
        mac: str = MAC,
        holds_boot: bool = False,
        flash_bytes: int = FLASH_BYTES,
    ) -> None:
        need_32_bits()
        self.port = port
        self.chip = chip
        self.mac = mac
        self.flash = Flash(port.with_suffix(".flash"), flash_bytes)
        self.loader = Loader(chip, mac, self.flash)
        self.silent = False
        self.has_lines = True
        self.holds_boot = holds_boot
        self.pulled: tuple[int, int] | None = None
        self.load_s = 0.0
        self.sketch = SKETCH
        self.trouble: tuple[str, str] | None = None
        self.heap = HEAP
        self.first_heap = 0 if chip == "esp32" else 64_000
        self.machine = ""
        self.address = ADDRESSES[0]
        self.output = bytearray()
        self._line = -1  # our end of the pty
        self._waiting = bytearray()  # for the reader of the port
        self._heard = b""  # the last bytes that have come
        self._unread = b""  # bytes that have come for whatever starts next
        self._is_called = False  # by esptool
        self._thread: threading.Thread | None = None
        self._is_plugged = False
        self._is_reset = False
        self._interrupted_at = 0.0
        self._is_open = False  # somebody has opened the port
        self._failure = ""  # of the virtual board itself

    def __enter__(self) -> "Board":
        self.plug_in()
        return self

    def __exit__(self, *exc_info: object) -> None:
        self.unplug()

    # What a hand does

    def plug_in(self) -> None:
        """The port is there, and the board starts."""
        self.unplug()
        lose_power(self.flash.path)
        self._attach()
        self.pulled = None
        self._waiting.clear()
        self._unread = b""
        self._is_called = False
        self._is_plugged = True
        self._thread = threading.Thread(target=self._run)
        self._thread.start()

    def unplug(self) -> None:
        """The port vanishes and the power fails."""
        if self._thread is None:
            return
        self._pull()
        self._thread.join()
        self._thread = None

    def press_reset(self) -> None:
        self._is_reset = True

    @property
    def memory(self) -> Memory:
        """Since its last start."""
        return Memory.of(self.flash.path)

    # What an eye sees

    @property
    def text(self) -> str:
        """What it has printed."""
        return self.output.decode(errors="replace").replace("\r\n", "\n")

    def events(self, what: str) -> list[Event]:
        parsed = [parse(line) for line in self.text.splitlines()]
        return [event for event in parsed if event and event.what == what]

    def until(self, condition: Callable[[], object]) -> None:
        end = time.monotonic() + PATIENCE_S
        while not condition():
            assert time.monotonic() < end, self.text
            assert not self._failure, (self._failure, self.text)
            time.sleep(0.01)

    def until_printed(self, text: str, times: int = 1) -> None:
        self.until(lambda: self.text.count(text) >= times)

    # What goes on within

    def _run(self) -> None:
        # The interpreter inherits this: a Ctrl-C must not end it before it knows what that is.
        signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT, signal.SIGTERM})
        reason = boot.POWER_ON
        while self._is_plugged:
            self._is_reset = False
            reason = self._start(reason)
        self._detach()

    def _attach(self) -> None:
        self._line, slave = pty.openpty()
        os.set_blocking(self._line, False)
        tty.setraw(slave)
        self.port.symlink_to(os.ttyname(slave))
        os.close(slave)

    def _detach(self) -> None:
        os.close(self._line)

    def _start(self, reason: str) -> str:
        """All from one reset to the next; gives the reason of that."""
        if self.holds_boot or self._is_called:
            self._download()
            return boot.POWER_ON
        failure = boot.failure(self.chip, self.flash)
        if failure:
            self._fail(reason, failure)
            next_reason = failure.reset
        else:
            next_reason = self._run_application(reason)
        return next_reason if self._goes_on() else boot.POWER_ON

    def _goes_on(self) -> bool:
        """Whether no hand and no esptool has reset it."""
        return self._is_plugged and not self._is_reset and not self._is_called

    def _download(self) -> None:
        """The loader answers, until its user has closed the port."""
        if not self._is_called:  # esptool would throw it away
            self._print(boot.reset_line(self.chip, boot.POWER_ON, is_boot_held=True).encode())
        self._is_called = False
        self.loader.reset()
        while self._goes_on():
            typed = self._exchange()
            # Who opens the port at once may come before we see that it was closed.
            if not self.holds_boot and not (self._is_open and self.loader.is_meant(typed)):
                self._unread = typed
                return
            done = len(self.loader.ops)
            self._say(self.loader.take(typed))
            self._count(self.loader.ops[done:])

    def _count(self, ops: list[int]) -> None:
        if self.pulled and self.pulled[0] in ops:
            self.pulled = self.pulled[0], self.pulled[1] - 1
            if self.pulled[1] == 0:
                self._send()
                self._pull()

    def _pull(self) -> None:
        self.port.unlink(missing_ok=True)
        self._is_plugged = False

    def _fail(self, reason: str, failure: boot.Failure) -> None:
        self._print((boot.reset_line(self.chip, reason) + failure.text).encode())
        end = time.monotonic() + RETRY_S
        while self._goes_on() and time.monotonic() < end:
            self._look_for_esptool(self._exchange())

    def _run_application(self, reason: str, is_interrupted: bool = False) -> str:
        """Gives what has ended it, if no hand has. is_interrupted: it begins at the prompt."""
        says = firmware_image.decode(boot.application(self.flash))
        is_sketch = bool(says) and not says.startswith(firmware_image.MICROPYTHON)
        is_released = bluetooth_memory.is_released(boot.application(self.flash))
        heap = RELEASED_HEAP if is_released and self.heap == HEAP else self.heap
        micropython = command(self.flash.path, heap=heap)
        with subprocess.Popen(
            [sys.executable, "-c", self.sketch] if is_sketch else micropython,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            bufsize=0,
            env=environment(self.chip, self.mac, self.address, reason)
            | {"BOARD_ROMFS": "1" if romfs.FUNCTION in boot.application(self.flash) else ""}
            | {"BOARD_RELEASED": "1" * is_released}
            | {"BOARD_FIRST_HEAP": str(self.first_heap or "")}
            | {"BOARD_MACHINE": self.machine or boot.MACHINES[self.chip]}
            | ({"BOARD_RESET": INTERRUPTED} if is_interrupted else {})
            | {"BOARD_LOAD_S": str(self.load_s)}
            | {"BOARD_FLASH_ERROR": boot.flash_error(self.chip, self.flash)},
        ) as process:
            assert process.stdin and process.stdout
            os.set_blocking(process.stdin.fileno(), False)
            trouble = self._serve(process, process.stdout.fileno())
            process.kill()
        if trouble:
            self._print(boot.LAST_WORDS[trouble].encode())
            return trouble
        if self._goes_on() and process.returncode != -signal.SIGALRM:  # the watchdog
            # The unix port raises KeyboardInterrupt from its signal handler, so one of many can
            # escape every `except` and end the process. A real board is at its prompt then.
            if time.monotonic() - self._interrupted_at < INTERRUPT_S:
                self._interrupted_at = 0.0
                return self._run_application(reason, is_interrupted=True)
            self._failure = f"the interpreter ended with status {process.returncode}"
            self._is_plugged = False
        return boot.WATCHDOG

    def _serve(self, process: "subprocess.Popen[bytes]", printed: int) -> str:
        """Carry bytes between the interpreter and the port until it ends or is reset.

        Gives the trouble that it has got into, if it has.
        """
        begun = len(self.output)
        while True:
            typed = self._exchange(printed)
            self._look_for_esptool(typed)
            if not self._goes_on():
                return ""
            self._type(process, typed)
            if look({printed: select.POLLIN}, 0):
                data = os.read(printed, 4096)
                if not data:
                    return ""
                self._print(data)
                if self.trouble and self.trouble[1].encode() in self.output[begun:]:
                    return self.trouble[0]

    def _type(self, process: "subprocess.Popen[bytes]", data: bytes) -> None:
        """Bytes from the port for the interpreter; a Ctrl-C is a signal too, which goes before."""
        assert process.stdin
        before, *after = data.split(CTRL_C)
        for part in (before, *(CTRL_C + part for part in after)):
            if part.startswith(CTRL_C):
                time.sleep(CHARACTER_S)
                self._interrupted_at = time.monotonic()
                process.send_signal(signal.SIGINT)
            try:
                process.stdin.write(part)
            except (BlockingIOError, BrokenPipeError):
                pass  # lost, as on a real line when nobody takes them

    # The line

    def _exchange(self, program: int = -1) -> bytes:
        """Send what waits. Gives what has come from the port, and waits for that a moment.

        program: a file number that ends the wait when it can be read.
        """
        self._send()
        if self._unread:
            typed, self._unread = self._unread, b""
            return typed
        state = look({self._line: select.POLLIN}, 0).get(self._line, 0)
        self._is_open = not state & select.POLLHUP
        if state & select.POLLIN:
            typed = os.read(self._line, 4096)
            return b"" if self.silent else typed
        wanted = {program: select.POLLIN} if program >= 0 else {}
        if self._is_open:
            wanted[self._line] = select.POLLIN | (select.POLLOUT if self._waiting else 0)
        else:
            self._waiting.clear()
        look(wanted, LOOK_S)
        return b""

    def _look_for_esptool(self, typed: bytes) -> None:
        _, sync, rest = (self._heard + typed).partition(SYNC_PACKET)
        self._heard = b"" if sync else (self._heard + typed)[1 - len(SYNC_PACKET) :]
        if sync and self.has_lines:
            self._is_called = True
            self._unread = sync + rest
            self._waiting.clear()

    def _print(self, data: bytes) -> None:
        data = data.replace(b"\n", b"\r\n")
        self.output += data
        self._say(data)

    def _say(self, data: bytes) -> None:
        if not self.silent:
            self._waiting += data[: BUFFER_BYTES - len(self._waiting)]

    def _send(self) -> None:
        try:
            sent = os.write(self._line, self._waiting) if self._waiting else 0
        except BlockingIOError:
            return
        del self._waiting[:sent]


def flashed(
    port: Path,
    chip: str = "esp32",
    mac: str = MAC,
    partitions: Sequence[Partition] | None = None,
    flash_bytes: int = FLASH_BYTES,
) -> Board:
    """A board with MicroPython in its flash; its power is off.

    partitions: None for those of `boards/`.
    """
    board = Board(port, chip, mac, flash_bytes=flash_bytes)
    if partitions is None:
        partitions = boards.load(f"{chip}_generic").partitions
    images.install(board.flash, chip, partitions)
    return board


@contextmanager
def several(
    folder: Path,
    count: int,
    chip: str = "esp32",
    blank: bool = False,
    flash_bytes: Sequence[int] = (),
) -> Iterator[list[Board]]:
    """Boards at the ports ttyUSB0, ttyUSB1... of that folder, all with a MAC of their own.

    Those that aren't blank have MicroPython, and it waits at its prompt. flash_bytes: of each.
    """
    new = Board if blank else flashed
    with ExitStack() as stack:
        made = [
            stack.enter_context(
                new(folder / f"ttyUSB{i}", chip, f"24:0a:c4:00:00:{i:02x}", flash_bytes=size)
            )
            for i, size in enumerate(flash_bytes or [FLASH_BYTES] * count)
        ]
        for board in made:
            board.until_printed("invalid header" if blank else PROMPT)
        yield made


def look(events: dict[int, int], seconds: float) -> dict[int, int]:
    """What is the case of these events (file number -> poll's flags), within that time."""
    poller = select.poll()
    for number, flags in events.items():
        poller.register(number, flags)
    return dict(poller.poll(seconds * 1000))

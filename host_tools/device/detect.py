"""The boards that are plugged in: which they are, and what runs on them.

A running node replies to Enter and goes on, and a node that starts is waited for. Any other board
is identified by its ROM loader, which works whatever its flash holds. If it has a prompt, its files
are listed there first. A program that was stopped for this is started again. A board that waits in
its ROM loader stays there: its program may hide its USB port, and only a person can bring it back.
"""

import re
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from esptool import CHIP_DEFS

from host_tools.config.boards import ANY_PSRAM, NO_PSRAM, OCTAL, PSRAM_BYTES, QUAD, SPIRAM_OCT
from host_tools.config.partitions import RAFT, Partition
from host_tools.device import backup, flashing, ports, usb
from host_tools.device.flashing import FlashError
from host_tools.device.images import bluetooth_memory, firmware_image
from host_tools.device.loader import PRESS_BOOT
from host_tools.device.messages import log_parser
from host_tools.device.messages.crash_record import NO_ENDS, Ends
from host_tools.device.messages.log_parser import Event
from host_tools.device.ports import PortAbsent, PortError
from host_tools.device.repl import (
    PRESS_S,
    PROMPT,
    START_S,
    BoardFailed,
    Repl,
    ReplError,
    Unstoppable,
)
from host_tools.device.stopping import NOTHING_TO_START
from host_tools.device.workers import Workers
from host_tools.raftlib import CLIENT, LEARNER, OUT
from host_tools.terminal import is_somebody_there, notify

ANSWER_S = 3.0  # for a node to answer; it may be measuring its links, or erasing flash
PROMPT_S = 0.5  # for a prompt to come
LOAD_S = 20.0  # for one that starts, and is silent while its code is loaded
READ_S = 0.1
MOST_HEARD = 4096  # bytes that are kept of what a board says
AT_REPL, OTHER, NOTHING = "REPL", "another program", "no MicroPython"
STUBBORN = "a program that can't be stopped"
IN_LOADER = "its ROM loader"  # The flash has MicroPython, whose files can't be listed from there.
JOINING = "joining"  # a node that waits for its network (firmware/board/serial/console.py)
UNLISTED = "MicroPython, with files that can't be listed"
BOARD_OUTPUT = re.compile(rb"\[raft\] |>>> |rst:0x|Traceback \(most recent")

# This also runs on versions of MicroPython that are too old for a node.
MAC = """
def base_mac():
    import machine
    mac = machine.unique_id()
    if mac[3:5] == b"\\xff\\xfe":  # of eight bytes six, the same for a whole batch
        import network
        wlan = network.WLAN(network.STA_IF)
        was_active = wlan.active()
        wlan.active(True)
        mac = wlan.config("mac")
        wlan.active(was_active)
    return ":".join("%02x" % byte for byte in mac)
"""
FACTS = """
def facts():
    import gc, sys, json, machine
    from esp32 import HEAP_DATA, Partition, idf_heap_info
    config, rom = {}, 0
    try:
        import vfs
        if vfs.rom_ioctl(1):
            rom = vfs.rom_ioctl(2, 0).info()[3]
    except (ImportError, AttributeError):
        pass  # an older MicroPython, or one that was built without
    try:
        with open("versions/now") as f:
            folder = f.readline().strip()
    except OSError:
        folder = ""
    for name in (folder + "raft-node.json", folder + "config.json"):
        try:
            with open(name) as f:
                found = json.load(f)
            is_named_ours = name.endswith("raft-node.json") and type(found) is dict
            if is_named_ours or is_our_config(found):
                config = found
                break
        except (OSError, ValueError, MemoryError):
            pass
    print(repr({
        "chip": sys.implementation._machine.split(" ")[-1].replace("-", "").lower(),
        "mac": base_mac(),
        "version": "%d.%d.%d" % sys.implementation.version[:3],
        "mpy": sys.implementation._mpy & 0xFF,
        "node": config.get("id"),
        "deployed": config.get("deployed", ""),
        "rom": rom,
        "has_psram": gc.mem_free() > 512 * 1024,
        "machine": sys.implementation._machine,
        "regions": [region[0] for region in idf_heap_info(HEAP_DATA)],
        "lives": machine.RTC().memory(),
        "partitions": [p.info()[:5] for kind in (0, 1) for p in Partition.find(kind)],
    }))
facts()
"""


@dataclass(frozen=True)
class Asked:
    """A board as it has answered.

    chip: as in board.toml. mac: lower case, with colons. micropython: its version; empty if there
    is none. node: its id, if it was deployed. runs: a role, `joining`, or one of AT_REPL, OTHER,
    STUBBORN, IN_LOADER, NOTHING.
    deployed: the mark of what was deployed. address: in its network, if it
    tells. term: of a node that runs; 0 if it has known none yet, nor any leader. ends: of its node,
    if they have brought it to its REPL. files, program: what somebody has there that isn't ours,
    and would lose; the latter in place of MicroPython. refusal: why nothing may be written to it.
    psram: the types of PSRAM that it may have. is_released: whether Bluetooth's memory is; None
    without MicroPython. needs_flashing: it lacks a usable prompt or a partition for the log.
    failing: the tasks that keep failing, and `app` if the main program has failed.
    """

    port: str
    chip: str
    mac: str
    micropython: str
    node: int | None
    runs: str
    deployed: str = ""
    address: str = ""
    term: int = 0
    ends: Ends = NO_ENDS
    files: tuple[backup.File, ...] = ()
    program: str = ""
    refusal: str = ""
    psram: tuple[str, ...] = ANY_PSRAM
    is_released: bool | None = None
    needs_flashing: bool = False
    failing: tuple[str, ...] = ()

    @property
    def bluetooth(self) -> str:
        """What has become of Bluetooth's memory, in a word; empty unless it is an ESP32."""
        if self.chip != bluetooth_memory.CHIP or self.is_released is None:
            return ""
        return "released" if self.is_released else "kept"

    @property
    def is_running(self) -> bool:
        """Whether a node of ours runs there."""
        return self.runs not in (AT_REPL, OTHER, STUBBORN, IN_LOADER, NOTHING)

    @property
    def is_blank(self) -> bool:
        """Whether it has no node, program or files that it could lose."""
        return self.node is None and not (self.files or self.program)

    @property
    def takes_part(self) -> bool:
        """Whether it does in its cluster: it has joined its network."""
        return self.is_running and self.runs != JOINING

    @property
    def has_vote(self) -> bool:
        """Whether it counts for a majority: a learner, and who is no member, does not."""
        return self.takes_part and self.runs not in (LEARNER, OUT, CLIENT)


@dataclass(frozen=True)
class Silent:
    """A port with no board that answers; problem: why, and what to do."""

    port: str
    problem: str


class Run(NamedTuple):
    job: str
    number: int
    is_resumable: bool


class Heard(NamedTuple):
    """What ports have replied to Enter."""

    nodes: list[Asked]
    blank: list[str]  # chips without a program
    boards: list[str]  # These print what MicroPython or an ESP32 does, or can't be opened.
    unknown: list[str]  # These are silent, or print anything else.


@dataclass(frozen=True)
class Facts:
    """What a board tells at its REPL.

    mpy: the format of its bytecode. rom: bytes for ROMFS. ends: of its lives.
    """

    chip: str
    mac: str
    version: str
    mpy: int
    node: int | None
    deployed: str
    rom: int
    ends: Ends
    partitions: tuple[Partition, ...]
    has_psram: bool = False
    machine: str = ""
    is_released: bool = False

    @property
    def psram(self) -> tuple[str, ...]:
        """The types of PSRAM that it may have. MicroPython sees none that it wasn't built for."""
        variant = firmware_image.variant(self.machine.encode())
        if self.has_psram and not self.machine.startswith("Generic"):
            return QUAD, OCTAL
        if self.has_psram:
            return (OCTAL,) if variant == SPIRAM_OCT else (QUAD,)
        if self.chip == "esp32s3":
            return NO_PSRAM, (QUAD if variant else OCTAL)
        return (NO_PSRAM,) if variant else ANY_PSRAM

    @property
    def has_raft(self) -> bool:
        """Whether there is a place for the raft log."""
        return any(partition.name == RAFT for partition in self.partitions)


def ask_all(
    names: Iterable[str], may_reset: bool = True, are_new: bool = False
) -> list[Asked | Silent]:
    """All at the same time, in the order of the names; for the options see `ask`.

    A board that is at two ports is told once. What tells boards apart is their MACs.
    """
    names = [usb.pin(name) for name in ports.distinct(names)]  # before any board is reset
    if not names:
        return []

    def attempt(name: str) -> Asked | Silent:
        try:
            return ask(name, may_reset, are_new)
        except (PortError, ReplError, FlashError) as e:
            return Silent(name, str(e))

    with Workers() as pool:
        return each_once(list(pool.map(attempt, names)))


def each_once(found: Sequence[Asked | Silent]) -> list[Asked | Silent]:
    """Drop the second port of a board that has two."""
    first = {board.mac: board for board in reversed(found) if isinstance(board, Asked)}
    return [b for b in found if isinstance(b, Silent) or first[b.mac] is b]


def listen(names: Sequence[str]) -> Heard:
    """Send only Enter, and sort the ports by what they reply."""
    result = Heard([], [], [], [])

    def attempt(name: str) -> tuple[Event | None, bytes]:
        try:
            return _greet(name, silence_s=ANSWER_S)
        except PortError:
            return None, PROMPT  # Whoever opens it next gets the error, and reports it.

    with Workers() as pool:
        for name, (answer, heard) in zip(names, pool.map(attempt, names), strict=True):
            if answer:
                result.nodes.append(_running(name, answer))
            elif NOTHING_TO_START.search(heard):
                result.blank.append(name)
            else:
                (result.boards if BOARD_OUTPUT.search(heard) else result.unknown).append(name)
    return result


def runs_on(name: str) -> list[Run] | None:
    """The runs that are going on at that port's node; None if it doesn't say. Raises PortError."""
    answer, _ = _greet(name, silence_s=ANSWER_S)
    if not answer or "runs" not in answer.facts:
        return None
    found = re.findall(r"([^/]+)/(\d+)/([01])", answer.facts["runs"])
    return [Run(job, int(number), resumes == "1") for job, number, resumes in found]


def _running(name: str, answer: Event) -> Asked:
    said = answer.facts
    failing = [*str(said.get("failing", "")).split(","), "app" * (said.get("app") == "failed")]
    return Asked(
        name, chip_of(said["chip"]), with_colons(said["mac"]),
        said["interpreter"].rpartition("_")[2], answer.node, said["role"], said["deployed"],
        said.get("ip", ""),
        int(said.get("term", 0)),
        # A running node is not suspected of unused PSRAM: a new kind would cost it its log.
        psram=(QUAD, OCTAL) if int(said.get("heap", 0)) >= PSRAM_BYTES else (NO_PSRAM,),
        is_released="released" in said, failing=tuple(filter(None, failing)),
    )  # fmt: skip


def ask(name: str, may_reset: bool = True, is_new: bool = False, may_start: bool = False) -> Asked:
    """The board at that port. Raises PortError, ReplError, FlashError.

    may_reset: whether a board that isn't ours is reset, to ask its ROM loader.
    is_new: no node is expected, so silence means factory firmware and not a node that is loading.
    may_start: a board that waits in its ROM loader is started, to list its files.
    """
    name = usb.pin(name)
    answer, heard = _greet(name, silence_s=ANSWER_S if is_new else LOAD_S)
    if answer:
        return _running(name, answer)
    reset = Resetter(bool(heard) or may_start)
    shown = None

    def suggest_boot() -> None:
        """To find out that a port can't reset its board takes ten more seconds."""
        if is_new and may_reset and not (heard or may_start) and is_somebody_there():
            notify(f"{name} is silent. If its board needs that for flashing,\n  {PRESS_BOOT}")

    if not NOTHING_TO_START.search(heard):
        try:
            resetter = reset if may_reset else None
            shown = _at_prompt(name, heard.endswith(PROMPT), resetter, suggest_boot)
        except (ReplError, PortAbsent):  # the latter: a USB of its own comes and goes with resets
            if not may_reset or reset.needs_hand and (reset.board or not is_somebody_there()):
                raise
    if shown and shown.mac:
        is_ours = not shown.files and (shown.node is not None or not shown.needs_flashing)
        if not is_ours and may_reset and not reset.needs_hand:
            with suppress(FlashError):  # A port without reset lines can't reach the loader.
                return _by_loader(name, reset.board or flashing.ask(name), shown)
        return shown
    if not may_reset:
        raise ReplError(f"{name} has a board without a usable MicroPython: `raftctl up` flashes it")
    board = reset.board or flashing.ask(name, may_ask=bool(heard))
    may_have_files = board.has_micropython and not board.is_unformatted
    is_unlisted = not shown and not NOTHING_TO_START.search(heard) and may_have_files
    obstacle = IN_LOADER if board.is_waiting else STUBBORN
    runs = shown.runs if shown else obstacle if is_unlisted else NOTHING
    return Asked(
        usb.current(name), board.chip, board.mac, "", None, runs,
        files=shown.files if shown else (), program=board.program or UNLISTED * is_unlisted,
        psram=board.psram, needs_flashing=True,
    )  # fmt: skip


def _by_loader(name: str, board: flashing.Attached, shown: Asked) -> Asked:
    """Correct what the prompt has shown: a vendor's MicroPython may give its chip any name."""
    is_seen = NO_PSRAM not in shown.psram
    psram = shown.psram if is_seen else tuple(p for p in shown.psram if p in board.psram)
    return replace(
        shown, port=usb.current(name), chip=board.chip, mac=board.mac, psram=psram or shown.psram
    )


def _at_prompt(
    name: str, is_at_prompt: bool, reset: "Resetter | None", on_silence: Callable[[], None]
) -> Asked:
    """What a board shows at its prompt. A program that was stopped is started again.

    Only `runs` and `files` are known if its MicroPython is too old, or isn't for an ESP32.
    """
    with Repl(name, fresh=False, reset=reset, on_silence=on_silence) as repl:
        runs = AT_REPL if is_at_prompt else OTHER
        try:
            files = repl.retrying(backup.strange)
            try:
                told = repl.retrying(facts)
            except BoardFailed:
                return Asked(repl.port, "", "", "", None, runs, files=files)
        finally:
            if not is_at_prompt or repl.was_renewed:
                repl.restart()
    return Asked(
        repl.port, told.chip, told.mac, told.version, told.node, runs, told.deployed,
        ends=told.ends if is_at_prompt else NO_ENDS, files=files, psram=told.psram,
        is_released=told.is_released, needs_flashing=not told.has_raft,
    )  # fmt: skip


class Resetter:
    """Resets a board whose program can't be stopped, for `Repl`.

    board: what it was then found to be. needs_hand: esptool can't, for the port has no lines for
    it. is_heard: whether there is any program, as far as is known. If not, a board stays in its
    ROM loader, and a person is prompted to put it there if its port can't.
    """

    def __init__(self, is_heard: bool = True) -> None:
        self.board: flashing.Attached | None = None
        self.needs_hand = False
        self._is_heard = is_heard

    def __call__(self, port: str) -> float:
        if self.needs_hand:
            return 0  # nobody has come
        was_started = self.board is not None
        try:
            start = self._is_heard or was_started
            self.board = flashing.ask(port, start, may_ask=not start, is_deaf=True)
        except FlashError:
            if not self._is_heard and was_started:
                return 0  # It was a press of its buttons that led to the loader before.
            if not self._is_heard:
                raise
            return self._ask_for_reset(
                f"{port} runs a program that can't be stopped",
                ", and this port can't reset it: try again on a terminal, and press RESET on the "
                "board when told to; or hold its BOOT button, press RESET, and `raftctl erase "
                f"--port {port}` erases it with all its files",
            )
        if was_started and self.board.may_wait:
            return self._ask_for_reset(
                f"{port} waits in its ROM loader",
                ": press RESET on the board and try again, or flash it with `raftctl flash`",
            )
        return START_S if self.board.has_micropython and not self.board.is_waiting else 0

    def _ask_for_reset(self, problem: str, remedy: str) -> float:
        """remedy: the rest of the error if nobody is there."""
        self.needs_hand = True
        if not is_somebody_there():
            raise Unstoppable(problem + remedy)
        notify(f"{problem}:\n  press RESET now")
        return PRESS_S


def resting(names: Iterable[str]) -> list[Asked]:
    """The boards whose REPL waits; whatever else runs at these ports isn't disturbed."""

    def attempt(name: str) -> Asked | None:
        try:
            _, heard = _greet(name, PROMPT_S, PROMPT_S, PROMPT_S)
            return ask(name, may_reset=False) if heard.endswith(PROMPT) else None
        except (PortError, ReplError):
            return None

    names = list(names)
    with Workers() as pool:
        return [board for board in pool.map(attempt, names) if board]


def facts(repl: Repl) -> Facts:
    """Raises ReplError."""
    told: dict[str, Any] = repl.value(MAC + backup.IS_OUR_CONFIG + FACTS)
    parts = [
        Partition(label, kind, subtype, offset, size)
        for kind, subtype, offset, size, label in told.pop("partitions")
    ]
    chip = chip_of(told.pop("chip"))
    told["is_released"] = bluetooth_memory.REGION_BYTES in told.pop("regions")
    ends = Ends.of(told.pop("lives"))
    partitions = tuple(sorted(parts, key=lambda p: p.offset))
    return Facts(chip=chip, ends=ends, partitions=partitions, **told)


def check_mac(repl: Repl, mac: str) -> None:
    """Raises ReplError if the port has another board, as after a hub was plugged in again."""
    there = repl.value(MAC + "print(repr(base_mac()))")
    if there != mac:
        raise ReplError(f"{repl.port} has the board {there} now: `raftctl up` again")


def chip_of(machine: str) -> str:
    """The chip, as esptool says it, of what MicroPython says: `esp32c3fh4` is an esp32c3."""
    fitting = [chip for chip in CHIP_DEFS if machine.startswith(chip)]
    return max(fitting, key=len, default=machine)


def with_colons(mac: str) -> str:
    return ":".join(mac[i : i + 2] for i in range(0, len(mac), 2))


def _greet(
    name: str, answer_s: float = ANSWER_S, start_s: float = LOAD_S, silence_s: float = LOAD_S
) -> tuple[Event | None, bytes]:
    """Press Enter: a node's answer, if one comes, and all that has come.

    start_s: how long to wait while it prints what a starting node does.
    silence_s: how long to wait if it prints nothing.
    """
    heard, half, may_start = b"", b"", True
    port = ports.open_port(usb.current(name))
    try:
        port.write(b"\r")
        begun = time.monotonic()
        wait_s = answer_s
        while time.monotonic() < begun + wait_s and not _is_clear(heard):
            new = ports.read(port, READ_S)
            heard = heard[-MOST_HEARD:] + new
            *lines, half = (half + new).split(b"\n")
            for line in lines:
                text = line.decode(errors="replace").rstrip("\r")
                event = log_parser.parse(log_parser.split_line(text)[-1])
                if event and event.what == "board":
                    return event, heard
                if event and event.what == "start":  # A reset has lost the first Enter.
                    port.write(b"\r")
            may_start = may_start and all(map(_is_start, lines))
            wait_s = start_s if may_start and _is_start(half) else answer_s
            wait_s = wait_s if heard else silence_s
    except OSError:
        pass  # it has gone away, and perhaps comes again
    finally:
        ports.close(port)
    return None, heard


def _is_start(line: bytes) -> bool:
    """Whether a node that starts may say that."""
    text = line.decode(errors="replace").rstrip("\r")
    return not text.strip() or bool(log_parser.parse(text) or log_parser.BOOT.match(text))


def _is_clear(heard: bytes) -> bool:
    """Whether no node runs where that was heard."""
    return heard.endswith(PROMPT) or NOTHING_TO_START.search(heard) is not None

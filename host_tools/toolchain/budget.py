"""The memory plan of a board without PSRAM: what node, app, keys and values get of its heap.

A `Budget` is computed once for each build, from the linked firmware, the app's files and the
board's heap. The node's configuration, the verdict of `deploy` and the table of `deploy --check`
come from it. The bounds that the node keeps to are in firmware/raft/limits.py.
"""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass

from host_tools.config import boards
from host_tools.raftlib import CLIENT, interpreter, limits
from host_tools.toolchain import linker
from host_tools.toolchain.analysis import tls
from host_tools.toolchain.firmware import page_server
from host_tools.toolchain.firmware.features import COUNTING_PARTS
from host_tools.toolchain.mpy.bytecode import Module

# In bytes, for a leader of five. `python -m tests.boards.fill` measures what is estimated here.
HEAP = boards.USUAL_HEAP_BYTES  # of an ESP32; others have boards.CHIP_HEAP_BYTES
FUNCTION = 32  # beside its code
# `before_load` of raft/loader.py is linked with the node, but is counted with the archive.
BEFORE_LOAD = 150
REST = 20_200 - BEFORE_LOAD  # of the firmware: neither code nor keys and values
NODE_NAMES = 3_200  # more on a node, for the table that MicroPython adds at 300 names, and those
ARCHIVE = 1_450 + BEFORE_LOAD  # for the open archive and its code (firmware/board/archive.py)
ASKING = 1_500  # more, if its app asks the cluster
ESPNOW = 2_200  # more, with that link: its buffers and objects
MODULE = 100  # of an app, beside its file and its functions
NAME = 8  # of an app, beside its text: its place among globals or attributes
# MicroPython adds a table when it has so many names outside its ROM (seen on real firmware).
TABLES = {620: 5_000, 1270: 10_000}
PASSING_NAMES = 100  # of the firmware's parts that are loaded for a moment; names are never freed
IN_ROMFS = 35_000  # of the node, that stay in flash with ROMFS (manual/memory.md)

# The reserve is for what comes and goes: clients, code that is loaded on demand, and garbage.
SESSION = 48
CHANNELS = 19  # of clients; a node keeps up to limits.SMALL_CHANNELS while it has the heap
RESERVE = (
    2 * limits.SMALL_SESSIONS * SESSION
    + CHANNELS * limits.CHANNEL_BYTES
    + limits.REVIEW_BYTES  # the largest of that code, and the holes; `logs` gives way to it
)
LEAST_RESERVE = interpreter.SPARED_BYTES  # with less, garbage alone makes the heap grow
CLIENT_RESERVE = 8_000  # a client board collects after about so much garbage (board/start.py)
ROUNDING = 1023  # by which a loan in whole KB may leave less than the full reserve
# Of the reserve, a node gives this up before it takes more than the usual loan, or less room for
# keys. It then keeps fewer channels of clients (firmware/board/memory/heap.py).
YIELDED = 9 * limits.CHANNEL_BYTES
ERROR = 2_048  # of the estimate; within it, an app gets a warning and no refusal
ROAMING = 2_000  # more with `link = "both"`: its code for outages, less forgotten clients
COUNTING = 300  # more with locks or counters, beside their code, which is a part of the node
GUARDING = 2_000  # more with a guarded output: its timer, and the tasks of a lock that is held
OBSERVING = 10_000  # the code and buffers of a status, of `logs` and of a watch, all at once
SURVEYING = 4_500  # for `node.health()` beside a full store, where the radio doesn't lend `running`
THREAD_START = "start_new_thread"
# Reserve and room together. Until a node has started, the code for its start and its trial is
# loaded too. With 16,600 bytes, stock MicroPython 1.28 ran out of heap then.
STARTING = 19_500

# Of the reserve, the heap holds this much before keys and values get more than the least room.
# The rest is borrowed from the radio (firmware/board/memory/heap_loan.py).
OWN_RESERVE = 4_400
MAX_LOAN = 13_312
USUAL_LOAN = 11_264  # the radio can spare that much under every MicroPython
STACK = 6_200  # of a thread, which comes from the radio's memory too
USUAL_LOAN_BESIDE_STACK = 7_168 + ROUNDING  # a loan is rounded down, so 7 KB are borrowed

# Of the 39,200 bytes that releasing Bluetooth's memory frees, the heap gets this much. The radio
# keeps the rest, and has to lend only to an app that fills this too.
GAIN = 28_672

FLASH_KB = 32  # a node takes less if its partition can't hold that
LEAST_ROOM_KB, USUAL_ROOM_KB = 2, limits.SMALL_STATE_KB  # for keys and values
SETTINGS_ROOM_KB = 3  # for some thirty settings beside the records of a schedule

USE_PSRAM = "use a board with PSRAM, such as the kind esp32_psram (`raftctl manual boards`)"
MORE_MEMORY = (
    f"{USE_PSRAM}, or run the app on a client board, a [[client]] in cluster.toml "
    "(`raftctl manual client-boards`)"
)
TLS, TLS_BYTES = "tls", 32_000  # the key of a client board that leaves TLS so much of its heap
NAMES_ROW = "table of names"
PAGE_ROW = "server of the page"
SERVING = 3_500  # beside its code: its objects, a verdict, and three open connections


@dataclass(frozen=True)
class Budget:
    """In bytes. node: its code and its objects. modules: of the app, by their files.

    uses_tls: signs that the app does, which takes memory outside of this heap (tls.py).
    roaming: ROAMING or 0. counting: COUNTING and GUARDING, as far as they apply. heap: without the
    loan. chosen_kb: the room that cluster.toml asks for, or 0. max_loan: 0 on a client board, whose
    app may need ESP-IDF's memory. in_flash: of the node's code, which `node` doesn't count.
    has_thread: whether the node or its app starts one. gain: GAIN or 0, a part of `heap`.
    for_tls: TLS_BYTES or 0, by which `heap` is smaller. surveying: SURVEYING or 0.

    running: what the node takes besides, once it runs (analysis/running.py). It lowers the reserve,
    and a radio with Bluetooth's memory lends it. It can cost only borrowed room, and gets no app
    refused, so an upgrade keeps every app and every store. archive: ARCHIVE or 0, a part of
    `running` that any radio lends.
    """

    node: int
    modules: Mapping[str, int]
    roaming: int = 0
    heap: int = HEAP
    uses_tls: tuple[str, ...] = ()
    chosen_kb: int = 0
    counting: int = 0
    max_loan: int = MAX_LOAN
    in_flash: int = 0
    has_thread: bool = False
    gain: int = 0
    for_tls: int = 0
    running: int = 0
    surveying: int = 0
    archive: int = 0

    @property
    def usual_loan(self) -> int:
        """The bytes that the radio can spare under every MicroPython."""
        if self.gain:  # it has 10 KB more then
            return self.max_loan
        return min(self.max_loan, USUAL_LOAN_BESIDE_STACK if self.has_thread else USUAL_LOAN)

    @property
    def free(self) -> int:
        """For keys and values, and the reserve, without the loan."""
        return self.heap - self.node - sum(self.modules.values())

    @property
    def room_kb(self) -> int:
        """For keys and values.

        They get at most half of what the heap has beyond an ESP32's, since a snapshot keeps old
        values while new ones arrive; and no more than every kind's flash log holds. The gain
        doesn't raise that bound: the log would then hold fewer long values than before.
        """
        beyond = max(0, self.heap - self.gain - HEAP) + self.in_flash
        most = USUAL_ROOM_KB + beyond // 2048
        left = self.free - self.roaming - max(OWN_RESERVE, RESERVE - self.usual_loan) + YIELDED
        left -= self.surveying
        if self.gain:  # the radio goes first: only room for an app's settings is reason for a loan
            left = self.free - self.full_reserve
            with_loan = left + self.max_loan - self.running + YIELDED
            left = max(left, min(with_loan, 1024 * SETTINGS_ROOM_KB))
        return self.chosen_kb or min(max(LEAST_ROOM_KB, left // 1024), most, limits.STATE_KB)

    @property
    def flash_kb(self) -> int:
        """For long values besides, which stay in the flash log. A chosen room is the whole."""
        return 0 if self.chosen_kb else FLASH_KB

    @property
    def full_reserve(self) -> int:
        """Enough for many clients at once."""
        return RESERVE + self.roaming + self.counting

    @property
    def wanted(self) -> int:
        """The heap that should be free: for the full reserve and the room, and for a start."""
        in_use = self.full_reserve + self.surveying + 1024 * self.room_kb
        least = max(in_use, STARTING if self.max_loan else 0)
        return least + (self.running if self.gain else 0)

    @property
    def loan(self) -> int:
        """By which the heap is made larger, at the cost of the radio's buffers."""
        lacking = self.wanted - self.free
        if not self.gain:
            # A chip with a larger heap gives that to keys and values, so it borrows for `running`.
            lacking += self.running if self.heap > HEAP else self.archive
        lacking = lacking - YIELDED if self.is_tight else max(0, min(lacking, self.usual_loan))
        return min(lacking - lacking % 1024, self.max_loan)

    @property
    def reserve(self) -> int:
        """What stays free beside a full store."""
        return self.free + self.loan - self.running - 1024 * self.room_kb

    @property
    def observed_reserve(self) -> int:
        """What observers leave of it. Below SHORT_BYTES a node unloads their code."""
        return max(self.reserve - OBSERVING, min(self.reserve, int(limits.SHORT_BYTES)))

    @property
    def is_short(self) -> bool:
        """Whether a node with a full store would lack the heap even for its status."""
        return self.reserve < limits.CLIENT_CODE_BYTES

    @property
    def is_tight(self) -> bool:
        """Whether the reserve needs more than the usual loan."""
        return self.free + self.usual_loan < self.wanted - YIELDED

    @property
    def missing(self) -> int:
        """0 if it fits."""
        least = RESERVE - ROUNDING - YIELDED - ERROR if self.max_loan else CLIENT_RESERVE
        return max(0, least + self.roaming + self.counting - self.reserve - self.running)

    def config(self) -> dict[str, int]:
        """The plan's keys in the node's configuration."""
        keys = {"room_kb": self.room_kb, "flash_kb": self.flash_kb}
        if self.gain:
            keys["heap_gain"] = self.gain
        if self.loan:
            keys["heap_loan"] = self.loan
            if self.has_thread:
                keys["thread_stack"] = STACK
        return keys

    def rows(self) -> list[tuple[str, int]]:
        """What takes how much, largest modules first. Beside `missing` it adds up to `heap` and
        `loan`."""
        modules = sorted(self.modules.items(), key=lambda item: -item[1])
        node = "node", self.node + self.running
        keys = "keys and values", 1024 * self.room_kb
        return [node, *modules, keys, ("reserve", self.reserve + self.missing)]

    def refusal(self) -> str:
        """One line."""
        figures = ", ".join(f"{name} {size:,}" for name, size in self.rows())
        return (
            f"the app is too large: {self.missing:,} bytes of memory are missing in a heap of "
            f"{self.heap + self.loan:,} ({figures}): {self.ways_out}"
        )

    @property
    def ways_out(self) -> str:
        """Only those that apply to this board and this app."""
        is_node = bool(self.max_loan)
        may_gain = is_node and self.heap == HEAP and self.missing <= GAIN
        has_imports = len(self.modules.keys() - {NAMES_ROW, PAGE_ROW}) > 1
        shrink = "import less, or smaller libraries" if has_imports else "make the app smaller"
        ways = {
            "lower `room_kb` in cluster.toml": self.chosen_kb > 1,
            "on a plain ESP32, let `raftctl up` release Bluetooth's memory": may_gain,
            f"do without TLS, for which the heap is {self.for_tls:,} bytes smaller": self.for_tls,
            'set link = "wifi" in cluster.toml, since "both" takes more memory': self.roaming,
            "set `page = false` for this board in cluster.toml": PAGE_ROW in self.modules,
            shrink: sum(self.modules.values()) > self.missing,
            "do without locks, jobs and counters, which add code to the node": self.counting,
            MORE_MEMORY if is_node else USE_PSRAM: True,
            "use a MicroPython with ROMFS": is_node and not self.in_flash,
            "or try anyway with --force": True,
        }
        return "; ".join(way for way, applies in ways.items() if applies)


def estimate(
    firmware: Iterable[bytes],
    asks: bool,
    modules: Iterable[bytes],
    board: Collection[str] = (),
    parts: Collection[str] = (),
    running: int = 0,
) -> Budget:
    """firmware, modules: the files of the node and of the app that stay loaded.

    asks: whether the app asks the cluster. board: the keys of its configuration. parts: of the API
    that it uses (features.py). running: see `Budget`. What the app itself allocates when it runs
    isn't known here.
    """
    is_node = CLIENT not in board
    node = REST + is_node * NODE_NAMES + asks * ASKING + ("espnow" in board) * ESPNOW
    archive = ("romfs" not in board) * ARCHIVE
    node += 0 if is_node else archive  # on a node it counts as `running`
    known = set[str | int](linker.firmware_names())
    has_thread = False
    for data in firmware:
        module = Module(data)
        has_thread |= THREAD_START in module.names
        node += _code_bytes(data, module, known)
        known.update(module.names)
    sizes = {}
    uses_tls: list[str] = []
    for data in modules:
        module = Module(data)
        uses_tls += tls.in_module(module)
        has_thread |= THREAD_START in module.names
        names = {name for name in module.names if isinstance(name, str)}
        code = _code_bytes(data, module, known)
        sizes[str(module.names[0])] = MODULE + code + NAME * len(names - known)
        known |= names
    if page_server.MODULE in sizes:
        sizes[PAGE_ROW] = sizes.pop(page_server.MODULE) + SERVING
    in_heap = PASSING_NAMES + len(
        {n for n in known if isinstance(n, str)} - linker.firmware_names()
    )
    if tables := sum(size for count, size in TABLES.items() if in_heap > count):
        sizes[NAMES_ROW] = tables
    roams = "espnow" in board and "offline" not in board
    counting = any(part in parts for part in COUNTING_PARTS) * COUNTING
    counting += ("output" in parts) * GUARDING
    heap, chosen_kb = boards.heap_bytes(board), boards.chosen_room_kb(board)
    in_flash = (is_node and "romfs" in board) * IN_ROMFS
    gain = (is_node and "released" in board) * GAIN
    return Budget(
        node - in_flash, sizes, roams * ROAMING, heap + gain, tuple(uses_tls), chosen_kb,
        is_node * counting, is_node * MAX_LOAN, in_flash, has_thread, gain,
        (TLS in board) * TLS_BYTES, is_node * (running + archive),
        (is_node and not gain and "health" in parts) * SURVEYING, is_node * archive,
    )  # fmt: skip


def _code_bytes(data: bytes, module: Module, known: Collection[str | int]) -> int:
    """A name is in the heap once, or in the ROM; each module that has it only refers to it."""
    shared = sum(len(name) for name in set(module.names) if isinstance(name, str) and name in known)
    return len(data) - shared + FUNCTION * len(module.functions)

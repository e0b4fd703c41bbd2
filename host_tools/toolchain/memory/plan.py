"""The memory plan of a board without PSRAM (manual/architecture.md).

It is one sum: node, app, store and reserve, against heap and loan. `for_board` turns a chip, a
client board and Bluetooth's memory into its inputs. All sizes are in bytes.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from host_tools.config import boards
from host_tools.config.target import Target
from host_tools.raftlib import interpreter, limits
from host_tools.toolchain.memory import costs

HEAP = boards.USUAL_HEAP_BYTES
GAIN = 28_672  # The heap gets this much of the 39,200 bytes that Bluetooth gives up.
SPARE_GAIN = 10_240  # The radio gets the rest, and can lend it without any risk.
UPDATE_KB = 5  # The heap borrows this much of that, so that a small update can run beside the app.
MAX_LOAN = 13_312  # from the radio (firmware/board/memory/heap_loan.py)
SAFE_LOAN = 11_264  # An ESP32's radio can spare this much under every MicroPython.
# With Bluetooth's memory, the radio lends this much more to a node with jobs and a short reserve.
# A heap that overflows would take 10 KB instead.
JOB_LOAN = 4_096
STACK = 6_200  # A thread's stack comes from the radio's memory too.
IN_ROMFS = 35_000  # of the node's code
TLS_BYTES = 32_000  # A client board that uses TLS leaves it so much of its heap.

# The reserve holds code that is loaded on demand, clients and garbage. The heap borrows for the
# full reserve, and the store leaves at least the safe one.
RESERVE: int = limits.REVIEW_BYTES + limits.SMALL_CHANNELS * limits.CHANNEL_BYTES
SAFE_RESERVE: int = interpreter.SPARED_BYTES
ERROR = 2_048  # Within this error of the sum, an app gets a warning and no refusal.
# A status or a watch needs this much of the reserve, and the start of an update needs less.
MIN_RESERVE: int = limits.CLIENT_CODE_BYTES + ERROR
# Clients can wait for heap. A job and a snapshot can't, and may load their code at the same time.
JOB_RESERVE: int = limits.SHORT_BYTES
JOB_PARTS = "exclusive", "schedule"

MIN_ROOM_KB, USUAL_ROOM_KB = 2, limits.SMALL_STATE_KB
MODEST_ROOM_KB = 4  # Up to this, a store may count on more than the safe loan.
FLASH_KB = 32  # for long values; a node takes less if its partition can't hold that
NAMES_ROW, PAGE_ROW = "table of names", "server of the page"
CLIENTS_ROW, LATER_NAMES_ROW = "watches of client boards", "later table of names"


@dataclass(frozen=True)
class Plan:
    node: int = 0  # the firmware's files and measured costs
    modules: Mapping[str, int] = field(default_factory=dict)  # of the app
    counts: Mapping[str, int] = field(default_factory=dict)  # of the parts that the app uses
    own_keys: int = 0  # what the app's settings, readings and jobs need of the store
    resuming: int = 0  # the code for a takeover, which holds a part of the reserve for a whole run
    heap: int = HEAP  # with the gain, and without the loan
    gain: int = 0
    safe_loan: int = SAFE_LOAN
    max_loan: int = MAX_LOAN
    job_loan: int = 0
    stack: int = 0
    min_kb: int = MIN_ROOM_KB  # The store gets this much even at the cost of the reserve.
    max_kb: int = USUAL_ROOM_KB
    chosen_kb: int = 0  # `room_kb` of cluster.toml, if it has one

    @property
    def free(self) -> int:
        """What node and app leave of the heap during a resumed run, without a loan."""
        return self.heap - self.node - sum(self.modules.values()) - self.resuming

    @property
    def room_kb(self) -> int:
        """The store's capacity."""
        left_kb = (self.free + self.safe_loan - SAFE_RESERVE) // 1024
        left_kb = max(left_kb, min((self.free + self.max_loan - RESERVE) // 1024, MODEST_ROOM_KB))
        return self.chosen_kb or max(self.min_kb, min(left_kb, self.max_kb))

    @property
    def loan(self) -> int:
        lacking_kb = self.room_kb + (RESERVE - self.free) // 1024
        for_update = min(1024 * (lacking_kb + UPDATE_KB), SPARE_GAIN, self.gain, self.safe_loan)
        loan = min(max(0, 1024 * lacking_kb, for_update), self.max_loan)
        lacking = SAFE_RESERVE + 1024 * self.room_kb - self.free - loan
        return loan + min(max(0, lacking), self.job_loan * self.has_jobs)

    @property
    def reserve(self) -> int:
        """What stays free beside a full store."""
        return self.free + self.resuming + self.loan - 1024 * self.room_kb

    @property
    def is_short(self) -> bool:
        """Whether a full store may leave no heap for a status, or none without a doubtful loan."""
        return self.reserve < max(MIN_RESERVE, self.loan - self.safe_loan)

    @property
    def has_jobs(self) -> bool:
        """Whether it is the plan of a node that runs jobs."""
        return bool(self.max_kb) and any(map(self.counts.get, JOB_PARTS))

    @property
    def most_store(self) -> int:
        """What is left for the store with the largest loan, beside all that can't wait for heap."""
        free = self.free + self.modules.get(CLIENTS_ROW, 0)  # A short heap evicts that code.
        free += self.modules.get(LATER_NAMES_ROW, 0)  # A node may never need that.
        return free + self.max_loan + (self.job_loan - JOB_RESERVE) * self.has_jobs

    @property
    def missing(self) -> int:
        """What the heap or the store lacks for the app to run; 0 if it may fit."""
        store = 1024 * self.chosen_kb or self.own_keys
        # Keys beyond the smallest store have room only if they fit despite the error.
        error = ERROR if self.own_keys > 1024 * MIN_ROOM_KB else -ERROR
        needed = 1024 * (self.chosen_kb or self.min_kb) if self.has_jobs else store + error
        return max(0, needed - self.most_store, self.own_keys - store)

    def heap_config(self) -> dict[str, int]:
        """The keys of a board's configuration that size its heap."""
        keys = {"heap_gain": self.gain, "heap_loan": self.loan}
        keys["thread_stack"] = self.stack if self.loan else 0
        return {key: size for key, size in keys.items() if size}

    def store_config(self) -> dict[str, int]:
        """The keys that size a node's store. A chosen capacity includes the long values."""
        return {"room_kb": self.room_kb, "flash_kb": 0 if self.chosen_kb else FLASH_KB}

    def rows(self) -> list[tuple[str, int]]:
        """The terms of the sum, with the largest modules first."""
        modules = sorted(self.modules.items(), key=lambda item: -item[1])
        keys = "keys and values", 1024 * self.room_kb
        return [("node", self.node), *modules, keys, ("reserve", self.reserve)]


def for_board(board: Target, linked: int = 0, has_thread: bool = False) -> Plan:
    """The plan without an app. linked: its files' heap."""
    heap, gain, stack = board.heap_bytes, GAIN * board.is_released, STACK * has_thread
    bare = {"client_board" if board.is_client else "node": 1, "espnow": int(board.uses_espnow)}
    node = linked + linked * costs.MEASURED["code"]["overhead_percent"] // 100
    node += costs.of_parts("heap", bare) + costs.CHIP_ALLOWANCE
    if board.is_client:  # Its app may need the radio's memory, so it borrows only Bluetooth's.
        loan = 0 if board.uses_tls else gain
        return Plan(node, heap=heap, safe_loan=loan, max_loan=loan, max_kb=0)
    in_flash = IN_ROMFS * board.has_romfs
    # A larger heap takes its second half from the radio too.
    safe_loan = min(max(0, SAFE_LOAN + gain - stack - (heap - HEAP) // 2), MAX_LOAN)
    # The store gets half of any further heap, since a snapshot keeps old values beside new ones.
    # The gain doesn't count, because the log would then hold fewer long values.
    max_kb = min(USUAL_ROOM_KB + (heap - HEAP + in_flash) // 2048, limits.STATE_KB)
    return Plan(
        node - in_flash, heap=heap + gain, gain=gain, safe_loan=safe_loan, stack=stack,
        max_kb=max_kb, chosen_kb=board.chosen_room_kb,
        job_loan=JOB_LOAN if gain and not stack else 0,
    )  # fmt: skip


def min_room_kb(own_keys: int) -> int:
    """The smallest capacity for an app whose keys take so much. It leaves a KB for other keys."""
    return max(MIN_ROOM_KB, -(-own_keys // 1024) + 1)

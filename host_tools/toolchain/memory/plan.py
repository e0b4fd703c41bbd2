"""The memory plan of a board without PSRAM (design/architecture.md). It is one inequality:

    node + app + store + what is set aside for work <= heap + loan

`for_board` turns a chip, a client board and Bluetooth's memory into its inputs. All sizes are in
bytes.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from host_tools.config import boards
from host_tools.config.target import Target
from host_tools.raftlib import limits
from host_tools.toolchain.memory import costs
from host_tools.toolchain.memory.activities import Work

HEAP = boards.USUAL_HEAP_BYTES
IN_ROMFS = 35_000  # of the node's code
TLS_BYTES = 32_000  # A client board that uses TLS leaves it so much of its heap.

# ESP-IDF's heap has this much beside a node whose own heap hasn't grown. That was measured on
# emulated ESP32s with MicroPython 1.29, whose radio takes 7,800 bytes more than that of 1.28.
IDF_BYTES = 84_500
RELEASED_BYTES, GAIN = 39_200, 28_672  # what Bluetooth gives up, and the heap's share of that
LARGEST_BLOCK = 110_592  # of that heap, out of which Python's grows
BLOCK_STEP: int = limits.BLOCK_STEP
# The steps by which a board may lend more than is sure: an ESP32 with MicroPython up to 1.28, and
# another chip. A C3 had 12 KB more than an ESP32 in its largest block.
OLDER_STEPS, OTHER_CHIP_STEPS = 1, 4
# Beside RADIO_BYTES, the radio keeps a received frame or a thread's stack, and the page's replies.
FRAME_BYTES, STACK_BYTES, TCP_BYTES = 2_600, 6_200, 3_400
BURST_BYTES = 1_000  # It gives up this much more only if the app doesn't fit otherwise.

MIN_ROOM_KB, USUAL_ROOM_KB = 2, limits.SMALL_STATE_KB
FLASH_KB = 32  # for long values; a node takes less if its partition can't hold that
NAMES_ROW, PAGE_ROW = "table of names", "server of the page"
CLIENTS_ROW, MEMBERS_ROW = "watches of client boards", "nodes beyond five"


@dataclass(frozen=True)
class Plan:
    node: int = 0  # the firmware's files and measured costs
    modules: Mapping[str, int] = field(default_factory=dict)  # of the app
    counts: Mapping[str, int] = field(default_factory=dict)  # of the parts that the app uses
    own_keys: int = 0  # what the app's settings, readings and jobs need of the store
    work: Work = field(default_factory=Work)
    heap: int = HEAP  # with the gain, and without the loan
    gain: int = 0
    radio: int = 0  # what the board has to leave the radio
    # The loans that fill a block of ESP-IDF, from the smallest. The store grows only up to the
    # usual one. Every MicroPython can give the sure one. A board that can't give a larger one says
    # so, and its deployment fails.
    loans: tuple[int, ...] = (0,)
    usual_loan: int = 0
    sure_loan: int = 0
    spare_loan: int = 0  # That much is Bluetooth's, so the radio doesn't miss it.
    min_kb: int = MIN_ROOM_KB
    max_kb: int = USUAL_ROOM_KB
    chosen_kb: int = 0  # `room_kb` of cluster.toml, if it has one

    @property
    def free(self) -> int:
        """What node and app leave of the heap, without a loan."""
        return self.heap - self.node - sum(self.modules.values())

    @property
    def room_kb(self) -> int:
        """The store's capacity."""
        left_kb = (self.free + self.usual_loan - self.work.set_aside) // 1024
        return self.chosen_kb or max(self.min_kb, min(left_kb, self.max_kb))

    @property
    def lacking(self) -> int:
        """By how much the inequality fails without a loan; negative if it holds."""
        return 1024 * self.room_kb + self.work.set_aside - self.free

    @property
    def loan(self) -> int:
        """The smallest that will do, and up to the usual one so that no optional work has to wait.

        One that costs nothing adds a step for the app's own use, and room for the page's next
        request beside the survey that the page has started.
        """
        ample = self.lacking + self.work.without_waiting - self.work.set_aside
        generous = ample + BLOCK_STEP + self.work.footprints.get("page", 0)
        wanted = max(self.lacking, min(ample, self.usual_loan), min(generous, self.spare_loan))
        return min((loan for loan in self.loans if loan >= wanted), default=self.loans[-1])

    @property
    def reserve(self) -> int:
        """What stays free beside a full store."""
        return self.free + self.loan - 1024 * self.room_kb

    @property
    def missing(self) -> int:
        """What the heap or the store lacks for the app to run; 0 if it fits."""
        return max(0, self.lacking - self.loan, self.own_keys - 1024 * self.room_kb)

    def heap_config(self) -> dict[str, object]:
        """The keys of a board's configuration that size its heap and set its gate."""
        keys = {"heap_gain": self.gain, "heap_loan": self.loan, "radio_bytes": self.radio}
        sizes = {key: size for key, size in keys.items() if size}
        return sizes | {"footprints": self.work.for_gate()}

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
    bare = {"client_board" if board.is_client else "node": 1, "espnow": int(board.uses_espnow)}
    node = linked + linked * costs.MEASURED["code"]["overhead_percent"] // 100
    node += costs.of_parts("heap", bare) + costs.CHIP_ALLOWANCE
    radio = limits.RADIO_BYTES + (STACK_BYTES if has_thread else FRAME_BYTES)
    plan = Plan(node, heap=board.heap_bytes, radio=radio + TCP_BYTES * board.has_page)
    if board.is_client:  # Its app may need the radio's memory, so it borrows only Bluetooth's.
        loan = GAIN * (board.is_released and not board.uses_tls)
        loans = (*(one for one in _loans(plan, LARGEST_BLOCK) if one < loan), loan)
        return replace(
            plan, loans=loans, usual_loan=loan, sure_loan=loan, spare_loan=loan, min_kb=0, max_kb=0
        )
    gain, in_flash = GAIN * board.is_released, IN_ROMFS * board.has_romfs
    plan = replace(plan, node=node - in_flash, heap=board.heap_bytes + gain, gain=gain)
    sure_block = IDF_BYTES + RELEASED_BYTES * board.is_released - plan.radio
    steps = OLDER_STEPS if board.heap_bytes <= HEAP else OTHER_CHIP_STEPS
    # The store gets half of any further heap, since a snapshot keeps old values beside new ones.
    # The gain doesn't count, because the log would then hold fewer long values.
    further = max(board.heap_bytes - HEAP, 0) + in_flash
    max_kb = min(USUAL_ROOM_KB + further // 2048, limits.STATE_KB)
    return replace(
        plan, loans=_loans(plan, sure_block + steps * BLOCK_STEP),
        usual_loan=_loans(plan, sure_block - BURST_BYTES)[-1],
        sure_loan=_loans(plan, sure_block)[-1], max_kb=max_kb, chosen_kb=board.chosen_room_kb,
        spare_loan=_loans(plan, HEAP // 2 + RELEASED_BYTES + BLOCK_STEP)[-1] if gain else 0,
    )  # fmt: skip


def _loans(plan: Plan, max_block: int) -> tuple[int, ...]:
    """No loan, and each with which the heap's second area just fills a block of up to that size."""
    unlent = (plan.heap + plan.gain) // 2
    blocks = range(BLOCK_STEP, min(max_block, LARGEST_BLOCK) + 1, BLOCK_STEP)
    return 0, *(area - unlent for area in map(limits.area_in, blocks) if area > unlent)


def min_room_kb(own_keys: int) -> int:
    """The smallest capacity for an app whose keys take so much. It leaves a KB for other keys."""
    return max(MIN_ROOM_KB, -(-own_keys // 1024) + 1)

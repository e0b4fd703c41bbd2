"""The bounds on what a node keeps in RAM: the board's side of the memory plan.

host_tools/toolchain/memory/ computes a node's reserve from these, the linker puts them into the
code as constants, and a test compares architecture.md with them. A leader with a large heap
applies the bounds named SMALL_ while any member has a small one (capacity/admission.py).
"""

from raft.interpreter import SMALL_HEAP

# Keys and values

STATE_KB = 24
SMALL_STATE_KB = 8  # unless the app leaves less: `room_kb` in the node's configuration
WATCH_KB = 1 if SMALL_HEAP else 4  # of the latest changes, for watches
LISTING_BYTES = 160 if SMALL_HEAP else 1024  # of the keys in one reply to a listing
EXPIRY_BATCH = 4 if SMALL_HEAP else 64  # deletions that a leader proposes at a time

# The two buffers, which are made at the start

# For datagrams: two appends, or three chunks of a snapshot
DATAGRAM_BUFFER_BYTES = 1800 if SMALL_HEAP else 2800
# For the flash: a sector's header and one record, or a whole sector, since on a computer each write
# waits for the disk
FLASH_BUFFER_BYTES = 1280 if SMALL_HEAP else 4096

# The log

LAST_INDEX = 0x3FF00000  # of a command. The rest, up to 2^30, is for the no-ops of new leaders.
CACHED_BYTES = 512 if SMALL_HEAP else 2048  # of committed entries
APPLY_BYTES = 512 if SMALL_HEAP else 1024  # of entries that are read at a time to be applied
SMALL_UNCOMMITTED = 6  # entries
SMALL_UNCOMMITTED_BYTES = 2048
UNCOMMITTED_BYTES = SMALL_UNCOMMITTED_BYTES if SMALL_HEAP else 8192
SMALL_ENTRIES_BYTES = 800  # in one append; a longer entry goes alone
SMALL_WINDOW_BYTES = 512  # of a snapshot, in flight to one peer
WINDOW_BYTES = SMALL_WINDOW_BYTES if SMALL_HEAP else 1536

# Clients

MAX_SESSIONS = 128  # the least recently used ends for a new one
SMALL_SESSIONS = 18  # then idle ones end early; twice as many may be active
MAX_ENDED = 16384  # sessions that may end within ENDED_S; a large heap remembers them so long
ENDED_S = 20
MAX_WAITING = 6 if SMALL_HEAP else 128  # commands, and reads, that wait at one time
MAX_WAITING_BYTES = 2048 if SMALL_HEAP else 8192  # of such commands and queries
MAX_WATCHERS = 4 if SMALL_HEAP else 16
MAX_CREDENTIALS = 4 if SMALL_HEAP else 8  # whose keys are kept ready
SMALL_CHANNELS = 28
MAX_CHANNELS = SMALL_CHANNELS if SMALL_HEAP else 64
LOG_BYTES = 1280 if SMALL_HEAP else 8192  # of printed lines, while `raftctl logs` reads them
LOG_ANSWER_BYTES = 240 if SMALL_HEAP else 1024

# What stays free, in bytes (heap_gate.py)

# Of a small heap, against optional work: for garbage, for writes that are under way, and for holes.
# With 4 KB free, the largest hole on a chip had less than 700 bytes.
MARGIN_BYTES = 7168
RADIO_BYTES = 10000  # Of ESP-IDF's heap. With less, the radio may send nothing.

BLOCK_STEP = 4096  # ESP-IDF rounds a large block up to this.


def area_in(block: int) -> int:
    """The largest allocation for which the heap grows by no more than that block of ESP-IDF.

    MicroPython adds its tables: 2,048 bytes or a 39th up to 1.29, and a 32nd from 1.30 on.
    """
    return min(block - 2048, block * 32 // 33 - 128)

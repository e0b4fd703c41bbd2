"""The bounds on what a node keeps in RAM: the board's side of the memory plan.

host_tools/toolchain/memory/ computes a node's reserve from these, the linker puts them into the
code as constants, and a test compares manual/limits.md with them. A leader with a large heap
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
# For the flash: a sector's header and one record
FLASH_BUFFER_BYTES = 1280 if SMALL_HEAP else 1536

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
MIN_CHANNELS = 6  # while a small heap is nearly full
LOG_BYTES = 1280 if SMALL_HEAP else 8192  # of printed lines, while `raftctl logs` reads them
LOG_ANSWER_BYTES = 240 if SMALL_HEAP else 1024

# Free heap that a small heap must have to load code on demand (server/memory.py), in bytes. Each
# figure includes some holes between objects, which are too small to be used.

SHORT_BYTES = 5500  # with less, clients' code is evicted, and then their channels
SNAPSHOT_BYTES = 6500  # to write a snapshot, or to receive one
EARLY_SNAPSHOT_BYTES = 8000  # to begin one that the flash log doesn't need yet
CLIENT_CODE_BYTES = 7000  # for a watch, or for an app's survey of the cluster
VERDICT_BYTES = 6500  # for health/verdict.py with its largest part
STATUS_BYTES = 8000  # for a status, which takes about 5,000
RADIO_STATUS_BYTES = 13000  # to request a status by ESP-NOW, while a peer may request one too
MIN_STATUS_BYTES = 7000  # A status is still sent with this much, if the shortage lasts.
RESUME_STATUS_BYTES = 5000  # for the rest of a status, if it is to pause or to go on after a pause
BESIDE_STATUS_BYTES = 7000  # for other code beside a paused status, which is otherwise given up
KEEP_STATUS_BYTES = 14000  # to keep the status code for the next request
REVIEW_BYTES = 9000  # for capacity/review.py with publisher.py, or board/radio/roaming.py
HEAL_BYTES = 7000  # for board/radio/heal.py
SPARE_BYTES = 9000  # Channels beyond MIN_CHANNELS leave this much free for on-demand code.
CHANNEL_BYTES = 144  # for each of those

RADIO_BYTES = 10000  # that ESP-IDF's heap must have free: with less, the radio may send nothing

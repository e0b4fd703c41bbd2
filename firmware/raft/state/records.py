"""The numbers and records that the store (kv.py) shares with the parts that it loads on demand."""

from raft.limits import LISTING_BYTES

PUT = 1
DELETE = 2
CAS = 3
ADD = 4
LOCK = 5
UNLOCK = 6
GET = 1
KEYS = 2
LOCKS = 3
BATCH = 4

FAILED = b"\xff\0apply failed"  # the result if `apply` of an app's state machine has failed
BROKEN = b"\xff"  # the result of a command that no machine understands
STEADY = b"\xff"  # a query that names no machine: server/steady.py answers it
NO_NAME = 0  # length of the store's name among the state machines (state/machines.py)
MAX_ANSWER = LISTING_BYTES
TABLE = b"\0"  # the head of the empty key
NO_TABLE = b"\0\0\xff\0\0\0"  # takes the table's place in the snapshot of a store without one


def records_in(buckets: list):
    for bucket in buckets:
        yield from bucket


def head_in(record) -> bytes:
    return bytes(record[: 1 + record[0]])

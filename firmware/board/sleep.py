"""Deep sleep of a client board, which keeps its session and the leader's address in RTC memory.

The next start reads that memory and overwrites it at once (safe_mode.Lives). So a session is
continued only by the life that directly follows the sleep, and a command's number is never reused.
"""

import asyncio
from binascii import crc32

import machine

from board.record import RECORD_BYTES
from board.supervision.safe_mode import RTC
from raft.heap_gate import LOGS, admits
from raft.interpreter import sleep_ms

# In place of the record of Lives: MAGIC, whether `raftctl logs` has read, the length of what the
# connection has saved, and that. The record ends with a CRC-32, because a flipped bit in the number
# of the last command would make the cluster take the next one for a copy.
MAGIC = b"doze"
CRC_AT = RECORD_BYTES - 4
FIRST_MS = 15000  # awake after any start that is no wake-up, so that a cable can reach the board
WANTED_MS = 5000  # awake after raftctl was heard
POLL_MS = 100
MAX_MS = 0x7FFFFFFF  # machine.deepsleep takes a signed word


def woken() -> tuple:
    """What the connection has saved, and whether the log was read, before `deep_sleep`."""
    memory = RTC().memory()
    if _has_slept() and memory[:4] == MAGIC and memory[:RECORD_BYTES] == _sealed(memory[:CRC_AT]):
        return memory[6 : 6 + memory[5]], bool(memory[4])
    return b"", False


def follow_again(node, tasks) -> None:
    """Whoever has read the log before the sleep gets this life's from its beginning."""
    if tasks.lives.is_followed and admits(LOGS):
        from board.logs import follow

        follow(tasks)
        node.stay_awake()


async def deep_sleep(node, tasks, ms: int) -> None:
    """Never returns. tasks: the board's; a deployment among their parts is completed first."""
    if not (isinstance(ms, int) and 0 <= ms <= MAX_MS):
        raise ValueError("deep_sleep() takes whole ms, up to 24 days: %.20r" % (ms,))
    while (
        node.is_wanted(WANTED_MS)
        or not _has_slept() and node.events.uptime() < FIRST_MS
        or any([part.NAME in ("trial", "update") for part in tasks.parts])
    ):  # fmt: skip
        await sleep_ms(POLL_MS)
    if not tasks.on_stop:
        _sleep(node, tasks, ms)
    # The app uses locks. Their jobs have to end first, and the caller may be one of them.
    asyncio.create_task(_stop_and_sleep(node, tasks, ms))  # noqa: RUF006
    while True:
        await sleep_ms(POLL_MS)


async def _stop_and_sleep(node, tasks, ms: int) -> None:
    await tasks.stop()
    _sleep(node, tasks, ms)


def _sleep(node, tasks, ms: int) -> None:
    node.events("sleep", ms=ms, sent=node.connection.endpoint.sent)
    saved = node.connection.saved(ms)
    head = MAGIC + bytes((bool(tasks.log and tasks.log.has_reader), len(saved))) + saved
    RTC().memory(_sealed(head + bytes(CRC_AT - len(head))) + tasks.lives.record[RECORD_BYTES:])
    machine.deepsleep(ms)


def _sealed(data: bytes) -> bytes:
    return data + crc32(data).to_bytes(4, "little")


def _has_slept() -> bool:
    return machine.reset_cause() == machine.DEEPSLEEP_RESET

"""Deep sleep of a client board, which keeps its session and the leader's address in RTC memory.

The next start reads that memory and overwrites it at once (safe_mode.Lives). So a session is
continued only by the life that directly follows the sleep, and a command's number is never reused.
"""

import asyncio

import machine

from raft.interpreter import sleep_ms

MAGIC = b"rest"
FIRST_MS = 15000  # awake after any start that is no wake-up, so that a cable can reach the board
WANTED_MS = 5000  # awake after raftctl was heard
POLL_MS = 100


def woken() -> bytes:
    """What the connection has saved, if the board comes out of `deep_sleep`."""
    memory = machine.RTC().memory()
    is_ours = _has_slept() and memory[: len(MAGIC)] == MAGIC
    return memory[len(MAGIC) :] if is_ours else b""


async def deep_sleep(node, tasks, ms: int) -> None:
    """Never returns. tasks: the board's; a deployment among their parts is completed first."""
    while (
        node.is_wanted(WANTED_MS)
        or not _has_slept() and node.events.uptime() < FIRST_MS
        or any([part.NAME in ("trial", "update") for part in tasks.parts])
    ):  # fmt: skip
        await sleep_ms(POLL_MS)
    if not tasks.on_stop:
        _sleep(node, ms)
    # The app uses locks. Their jobs have to end first, and the caller may be one of them.
    asyncio.create_task(_stop_and_sleep(node, tasks, ms))  # noqa: RUF006
    while True:
        await sleep_ms(POLL_MS)


async def _stop_and_sleep(node, tasks, ms: int) -> None:
    await tasks.stop()
    _sleep(node, ms)


def _sleep(node, ms: int) -> None:
    node.events("sleep", ms=ms, sent=node.connection.endpoint.sent)
    machine.RTC().memory(MAGIC + node.connection.saved(ms))
    machine.deepsleep(ms)


def _has_slept() -> bool:
    return machine.reset_cause() == machine.DEEPSLEEP_RESET

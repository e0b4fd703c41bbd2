"""Sentences about an app that resets or blocks its board (firmware/board/app/probation.py)."""

from collections.abc import Iterator, Mapping
from typing import Any

FACTS = ("blamed", "cause", "left_out", "retry_s", "blocked", "blocked_ms")
LONG_MS = 300  # a leader that is blocked for less keeps its office
DEEDS = {
    "watchdog": "has blocked the node until the watchdog reset the board",
    "memory": "has used up the heap",
    "panic": "was running when ESP-IDF panicked, or has reset the board",
    "brown_out": "was running when the supply voltage fell",
    "clock": "has probably stopped the clock, by starting a timer some 255 times",
}
OTHER_DEED = "was running when the node failed"
THREAD = "run calls that block with `await node.in_thread(function, ...)`, and let loops await"
REMEDIES = {
    "watchdog": THREAD,
    "memory": "reduce the app's memory use, and `raftctl deploy`",
    "brown_out": "give the board a better power supply",
    "clock": "call `Timer.init` once and let the timer run, or use `asyncio.sleep`",
}
OTHER_REMEDY = "see why with `raftctl logs`"


def troubles(facts: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """(what is wrong, remedy) for a status, or for the facts of a `stat` or `board` event."""
    if "blamed" in facts:
        what = _deed(facts["blamed"], facts.get("cause", ""))
        if "left_out" in facts:
            what += f"; the {facts['left_out']} is disabled"
            if "retry_s" in facts:  # a `stat` line may be cut before it
                what += f", and tried again in {facts['retry_s']} s"
        yield what, REMEDIES.get(facts.get("cause", ""), OTHER_REMEDY)
    if facts.get("cause") == "update":
        yield "its app is stopped for an update", "it starts again within a minute after `deploy`"
    if facts.get("blocked_ms", 0) >= LONG_MS:
        yield _blocked(facts["blocked"], facts["blocked_ms"]), THREAD


def sentences(statuses: Mapping[int, Mapping[str, Any]]) -> list[str]:
    return [
        f"node {node}: {what}: {remedy}"
        for node, status in statuses.items()
        for what, remedy in troubles(status)
    ]


def blame(facts: Mapping[str, Any]) -> str:
    """A line for the facts of a `blamed` event."""
    return _deed(facts["task"], facts["cause"])


def blocking(task: str, ms: int) -> str:
    return f"{_blocked(task, ms)}: {THREAD}"


def _deed(task: str, cause: str) -> str:
    return f"{_subject(task)} {DEEDS.get(cause, OTHER_DEED)}"


def _blocked(task: str, ms: int) -> str:
    return f"{_subject(task)} has blocked the node for {ms:,} ms"


def _subject(task: str) -> str:
    return "the app" if task == "app" else f"the app's task {task}"

"""Reports a task of the app that has held the event loop. Loaded when one first does."""

from board.record import MARK_BYTES


def report(node, facts, mark: bytes, ms: int) -> None:
    """facts: keep the longest for the status. mark: see watched.py."""
    name = mark.decode()[1:MARK_BYTES]
    if ms > facts.get("blocked_ms", 0):
        facts["blocked"] = name
        facts["blocked_ms"] = ms
    node.events("blocked", task=name, ms=ms, remedy="node.in_thread")

"""Reports a task of the app that has held the event loop. Loaded when one first does."""

from board.record import MARK_BYTES

# These tasks of the library load code, which is nothing that an app could change. A task of such a
# name that takes longer than any loading is the app's own.
LIBRARY_TASKS = "cache clock min_off_s page_health page_request schedule settings sntp"
MAX_LOADING_MS = 1000


def report(node, facts, mark: bytes, ms: int) -> None:
    """facts: keep the longest for the status. mark: see watched.py."""
    name = mark.decode()[1:MARK_BYTES]
    # A schedule's task has its name, but calls its function only during a run.
    jobs = getattr(node, "known_jobs", None) or {}
    is_idle = any([jobs[key].is_idle for key in jobs if key.decode()[: MARK_BYTES - 1] == name])
    if ms < MAX_LOADING_MS and (is_idle or name in LIBRARY_TASKS.split()):
        return
    if ms > facts.get("blocked_ms", 0):
        facts["blocked"] = name
        facts["blocked_ms"] = ms
    node.events("blocked", task=name, ms=ms, remedy="node.in_thread")

"""Reports a task of the app that has held the event loop."""

from board.record import MARK_BYTES

# An app can't shorten the library's own work, which is loading code and running these tasks. A step
# with such work is blamed on the app only if it takes longer than that work ever does.
LIBRARY_TASKS = "cache clock min_off_s page_health page_request schedule settings sntp"
MAX_LIBRARY_MS = 1000


def report(node, facts, mark: bytes, ms: int, has_loaded: bool) -> None:
    """facts: keep the longest for the status. mark: see watched.py.

    has_loaded: whether the step has imported a module.
    """
    name = mark.decode()[1:MARK_BYTES]
    # A schedule's task has its name, but calls its function only during a run.
    jobs = getattr(node, "known_jobs", None) or {}
    is_idle = any([jobs[key].is_idle for key in jobs if key.decode()[: MARK_BYTES - 1] == name])
    if ms < MAX_LIBRARY_MS and (has_loaded or is_idle or name in LIBRARY_TASKS.split()):
        return
    if ms > facts.get("blocked_ms", 0):
        facts["blocked"] = name
        facts["blocked_ms"] = ms
    node.events("blocked", task=name, ms=ms, remedy="node.in_thread")

"""Names the restarts behind an unstable job. A part of verdict.py."""

COUNTED_MS = 780000  # for which a change of holders can count (locks/hold_format.py)
REJOIN_MS = 120000  # after a start, in which its job may still change boards because of that
_CAUSES = {"power": "a power cut", "brown_out": "low voltage", "watchdog": "its watchdog"}


def restarts(summaries: dict) -> str:
    """The restarts that explain why a job is unstable, as in "board 2 by a power cut"; or ""."""
    found, since_ms = [], COUNTED_MS
    for board in sorted(summaries):
        one = summaries[board]
        if one.started_by and one.uptime_ms < COUNTED_MS:
            found.append("board %d by %s" % (board, _CAUSES.get(one.started_by, "a fault")))
            since_ms = min(since_ms, one.uptime_ms)
    for one in summaries.values():
        if one.calm_ms is not None and one.calm_ms < since_ms - REJOIN_MS:
            return ""
    return ", ".join(found)

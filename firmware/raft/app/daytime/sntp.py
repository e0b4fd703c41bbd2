"""Asks an SNTP server for the time, as seldom as will do. Loaded if cluster.toml names one."""

from raft.app.daytime.timekeeper import CHIP, STOPPED
from raft.interpreter import draw, sleep_ms

START_MS = 2000  # over which the boards spread their first requests
# Each pause is between one and two times these, so nine boards ask three times an hour.
FIRST_RETRY_S, MAX_RETRY_S, INTERVAL_S, DENIED_S = 15, 900, 7200, 86400
CONFIRM_S = 60  # doubled for each doubted reading, up to 16 minutes


async def keep_time(clock, host: str, port: int) -> None:
    """clock: a clock.Clock."""
    names, failures, doubts = None, 0, 0
    if not host.replace(".", "").isdigit():
        from raft.wire.resolver import Names

        names = Names()
    await sleep_ms(draw(0, START_MS))
    while True:
        pause_s = INTERVAL_S
        try:
            utc_ms = await _query(names, host, port)
            if not (clock.correct(utc_ms, "sntp") or _is_doubted(clock)):
                raise OSError("the server's time is implausible")
            failures = 0
        except OSError as e:
            if not failures:
                clock.node.events("sntp_failed", error=e)
            if str(e) in ("DENY", "RSTR"):
                pause_s = DENIED_S
            elif clock.source in ("", CHIP, STOPPED):
                # A chip's first time waits for this server, but only for minutes (readings.py).
                doublings = failures * (clock.is_settled or clock.source != CHIP)
                pause_s = MAX_RETRY_S if str(e) == "RATE" else FIRST_RETRY_S << doublings
            failures += FIRST_RETRY_S << failures < MAX_RETRY_S
        doubts = doubts + 1 if _is_doubted(clock) else 0
        await _pause(clock, draw(pause_s, 2 * pause_s), CONFIRM_S << min(doubts + failures, 4))


def _query(names, host: str, port: int):
    from raft.app.daytime.sntp_query import query

    return query(names, host, port)


def _is_doubted(clock) -> bool:
    return bool(clock.doubt) and clock.doubt[0] == "sntp"


async def _pause(clock, seconds: int, doubted_s: int) -> None:
    """doubted_s: the pause if its last reading is doubted, which may show only meanwhile."""
    for passed_s in range(0, seconds, FIRST_RETRY_S):
        if passed_s >= doubted_s and _is_doubted(clock) and seconds < DENIED_S:
            return
        await sleep_ms(1000 * min(FIRST_RETRY_S, seconds - passed_s))

"""Decides which readings of its sources a board's clock (clock.py) believes. Loaded for each.

A wrong time reaches all boards alike, so a known time yields to a reading only by these rules:

- A step of more than JUMP_S needs a second reading that has advanced in step with the first.
- So does any step by a clock chip, since the chip may have stopped.
- A chip ranks below all other sources. It never makes their time jump, and corrects it only after
  a day without them. It makes another chip's time jump only once that one has long been silent.

A board's first reading is provisional until its clock has learned whether the cluster has a time.
If its chip then repeats it, all boards get that time as STOPPED, and none uses it.

After an outage, a first reading may be implausible: earlier than the cluster's last known time, or
more than 400 days later. The time then stays unknown until a second reading, or for three minutes.
If there is a `server`, and a chip's first reading is before the cluster's time was last set, or
over six hours after, the boards wait up to four minutes for the server. A cluster that has never
had a time waits 40 s for it, or until a second reading shows that the chip runs. In its first
seconds, a board gives its app its own first reading, even if the others know better. Schedules
don't use that.

A computer publishes its time only if a board asks. It also replaces a time that was set over six
hours ago, or before it slept, unless that came from `node.set_time()`. Its clock isn't checked on
Windows and macOS, or if all nodes are local.
"""

from raft.app.daytime.timekeeper import CHIP, JUMP_S, STEP_MS, STOPPED
from raft.app.daytime.timetable import local_time
from raft.loader import keep

REFRESH_S = 3600  # a time of that age is passed on again, even if it was right
ADVANCE_MS = 10000  # between two readings, at least, for the second to confirm the first
DAY_S = 86400
MAX_OUTAGE_S = 400 * DAY_S  # a first reading that is later than that needs confirmation
# After more than a short outage, a chip waits for the SNTP server, whose router may still start.
SHORT_OUTAGE_S, ROUTER_MS = 6 * 3600, 240000
RETRY_MS = 40000  # In a new cluster, it waits only for two requests to that server.
EARLIEST_DAY, LATEST_DAY = 20089, 47482  # 2025 and 2100


def seconds_of(utc) -> int:
    """Of Unix seconds, or (year, month, day, hour, minute, second). 0 if that is no date."""
    if isinstance(utc, (int, float)):
        return int(utc)
    if len(utc) != 6:  # a longer one may have the weekday in fourth place, as `RTC.datetime` does
        raise ValueError("give (year, month, day, hour, minute, second)")
    year, month, day, hour, minute, second = utc
    years, months = divmod((year - 1968) * 12 + month - 3, 12)  # since 1 March 1968
    days = years * 1461 // 4 + (153 * months + 2) // 5 + day - 672
    seconds = ((days * 24 + hour) * 60 + minute) * 60 + second
    return seconds if local_time(None, seconds)[:6] == tuple(utc) else 0


def take_reading(clock, utc_ms: int, source: str) -> bool:
    """Returns whether it is believed."""
    keep(__name__, source == CHIP and bool(clock.given))  # An app may read its chip each second.
    utc = utc_ms // 1000
    has_stopped = source == CHIP and _stands_still(clock, utc)
    if has_stopped or not EARLIEST_DAY <= utc // DAY_S < LATEST_DAY:
        clock.node.events("clock_refused", source=source, utc=utc)
        if has_stopped and clock.set_at:
            _note_stop(clock, utc)
        return False
    return _judge(clock, utc_ms, source, _confirms(clock, utc_ms, source))


def _stands_still(clock, utc: int) -> bool:
    """Note that reading of the chip. Returns whether it has given the same for too long."""
    if not clock.given or clock.given[0] != utc:
        clock.given = utc, clock.steady_ms()
    return clock.steady_ms() - clock.given[1] >= STEP_MS


def _judge(clock, utc_ms: int, source: str, is_confirmed: bool) -> bool:
    clock.is_confirmed |= is_confirmed
    is_outranked = source == CHIP and clock.source not in ("", CHIP)
    if clock.source != STOPPED and (clock.is_settled or is_outranked):
        return weigh(clock, utc_ms, source, is_confirmed)
    if is_confirmed or source != clock.source or clock.differs(utc_ms):
        doubt = clock.doubt if source == clock.source else None  # only `settle` ends it
        _take(clock, utc_ms, source)
        clock.is_confirmed, clock.doubt = is_confirmed, doubt
    return True


def _note_stop(clock, utc: int) -> None:
    if clock.source == CHIP and clock.set_at == utc and not clock.is_confirmed:
        clock.source, clock.has_news, clock.doubt = STOPPED, True, None
    against = "a running clock" if clock.source in (CHIP, STOPPED) else clock.source
    _doubt(clock, CHIP, against, utc - clock.seconds())


def settle(clock, last_set_at: int) -> None:
    """The cluster has no time, so a provisional one holds. last_set_at: of its last, or 0."""
    step_s = clock.seconds() - (last_set_at or clock.set_at)
    is_sole = clock.seconds() - clock.set_at > JUMP_S  # an app may read its chip only once
    if clock.source == STOPPED:
        return
    is_believed = clock.is_confirmed or is_sole or -JUMP_S <= step_s <= MAX_OUTAGE_S
    node, against = clock.node, "before the outage"
    if clock.source == CHIP and "server" in node.clock_config and node.events.uptime() < ROUTER_MS:
        if not (last_set_at or clock.is_confirmed) and node.events.uptime() < RETRY_MS:
            return  # No earlier time can show that the chip has stopped, but a second reading will.
        is_believed = -JUMP_S <= step_s <= SHORT_OUTAGE_S
        against += " (no reply from sntp yet)"
    if is_believed:
        clock.is_settled, clock.doubt = True, None
    else:
        _doubt(clock, clock.source, against, step_s)


def weigh(clock, utc_ms: int, source: str, is_confirmed: bool) -> bool:
    """As `take_reading`, against a time that holds."""
    step_s, age_s = utc_ms // 1000 - clock.seconds(), clock.seconds() - clock.set_at
    if abs(step_s) > JUMP_S and not (is_confirmed and _may_jump(clock, source, age_s)):
        _doubt(clock, source, clock.source, step_s)
        return False
    if clock.doubt and clock.doubt[0] == source:
        clock.doubt = None
    clock.has_own_chip |= source == CHIP
    if _is_better(clock, utc_ms, source, is_confirmed, age_s):
        _take(clock, utc_ms, source)
    return True


def _may_jump(clock, source: str, age_s: int) -> bool:
    return source != CHIP or clock.source == CHIP and (clock.has_own_chip or age_s > 2 * REFRESH_S)


def _is_better(clock, utc_ms: int, source: str, is_confirmed: bool, age_s: int) -> bool:
    is_chip, was_chip = source == CHIP, clock.source == CHIP
    if is_chip and not (is_confirmed and (was_chip or age_s >= DAY_S)):
        return False
    return clock.differs(utc_ms) or age_s >= REFRESH_S or was_chip and not is_chip


def _confirms(clock, utc_ms: int, source: str) -> bool:
    """Note that reading. Returns whether an earlier one of its source foretold it."""
    steady_ms, readings = clock.steady_ms(), clock.readings
    offset_ms, at_ms = readings.get(source, (0, steady_ms))
    passed_ms = steady_ms - at_ms
    if abs(utc_ms - steady_ms - offset_ms) <= STEP_MS + passed_ms // 1000:
        return passed_ms >= ADVANCE_MS
    readings[source] = utc_ms - steady_ms, steady_ms
    return False


def _doubt(clock, source: str, against: str, step_s: int) -> None:
    if not clock.doubt:
        clock.node.events("clock_doubted", source=source, against=against, step_s=step_s)
    clock.doubt = [source, against, step_s]


def _take(clock, utc_ms: int, source: str) -> None:
    clock.step_to(utc_ms, utc_ms // 1000, source)
    clock.has_news, clock.has_own_chip = True, source == CHIP

"""Compares the page's times and announcements with what then happens at the pins."""

import math
import re
from collections import Counter, defaultdict

SLACK_S = 8  # a lock's renewal, a poll and a change of turns
SETTLED_S = 12  # after a deed, until the page must know its effect
TAKEOVER_S = 40
DAY_S = 86400
UNITS_S = {"day": DAY_S, "h": 3600, "min": 60, "s": 1}
ENDED = re.compile(r": (done|stopped|cut short|skipped|failed)")
GOES_ON = re.compile("takes over|goes on by itself|may go on")
WARNING = "may start by itself"


def seconds_in(text):
    """Of a duration such as "2 h 5 min"."""
    return sum(int(n) * UNITS_S[unit] for n, unit in re.findall(r"(\d+) (day|h|min|s)", text))


def minute_in(text):
    """The seconds since midnight of a time such as "6:05 PM"; None if there is none."""
    if match := re.search(r"(\d+):(\d\d)\s([AP])M", text):
        return 3600 * (int(match[1]) % 12 + 12 * (match[3] == "P")) + 60 * int(match[2])


def quiet_until(text, now):
    """The time before which that text rules out a start. One that says nothing rules out all."""
    if WARNING in text:
        return now
    if ", in " in text:
        return now + seconds_in(text.partition(", in ")[2])
    if (minute := minute_in(text)) is None:
        return math.inf
    left_s = (minute - now + DAY_S / 2) % DAY_S - DAY_S / 2
    return now + max(left_s, 60)  # Without a countdown, the warning is due in the last minute.


class Promises:
    """Call `void` with each deed. kept: how many times of each type were compared.

    The browser's time zone is UTC.
    """

    def __init__(self, site):
        self.site, self.kept = site, Counter()
        self._starts = {}  # by run: [the earliest, the latest] time of its start
        self._at_pins, self._ended = set(), set()  # runs, the latter by the page
        self._minutes = defaultdict(list)  # by subject, as shown one after the other
        self._number, self._number_at = None, 0  # of the record, and when it was last read
        self._was_on, self._before = bool(site.pumping()), None
        self.void()

    def void(self, is_command=True):
        """Only a command may make a start earlier than announced: no fault does."""
        self._deed_at = self.site.utc()
        if is_command:
            self._command_at, self._quiet = self._deed_at, (0, "")
        self._due = self._goes_on_at = None
        self._minutes.pop("next", None)

    def check(self, shown, record):
        now, is_on = self.site.utc(), bool(self.site.pumping())
        if record:
            if self._number is not None and record.number != self._number:
                self._starts[record.number] = [self._number_at, now]
            self._number, self._number_at = record.number, now
        if is_on and not self._was_on and self._before:
            self._check_switch_on(now, record)
        if is_on and record and record.result == "running":
            self._note_at_pins(now, record.number)
        self._was_on, self._before = is_on, shown
        for number, line in shown["runs"]:
            self._check_line(now, number, line)
        if is_on or re.match("running|stopping", shown["badge"]):
            self._quiet = 0, ""
        elif now - self._command_at > SETTLED_S:
            self._quiet = max(self._quiet, (quiet_until(shown["next"], now), shown["next"]))
        if now - self._deed_at > SETTLED_S:
            self._check_outlook(now, shown, is_on)

    def _check_switch_on(self, now, record):
        before = self._before
        until, text = self._quiet
        assert now >= until - self.site.LAG_S, ("earlier than announced", until - now, text)
        self.kept["quiet"] += bool(until)
        self.kept["next run"] += bool(self._due)
        self._due = self._goes_on_at = None
        self._minutes.pop("next", None)
        if before["banner"] and "running" not in before["badge"]:
            assert WARNING in before["next"], ("unannounced", before)
        if not record or record.result != "running":
            return  # A real site's record may lag.
        assert record.number not in self._ended, ("it was called ended", before)
        if record.number in self._at_pins and before["badge"] == "interrupted":
            assert GOES_ON.search(before["activity"]), ("resumed unannounced", before)
            self.kept["resumption"] += 1

    def _note_at_pins(self, now, number):
        """At any time while the pin is on, since a real site's record comes after the pin."""
        if number not in self._at_pins and number in self._starts:
            self._starts[number][1] = now
        self._at_pins.add(number)

    def _check_line(self, now, number, line):
        if number and ENDED.search(line):
            self._ended.add(number)
        if number not in self._at_pins or number not in self._starts:
            return
        (earliest, latest), when = self._starts[number], line.partition(": ")[0]
        if (minute := minute_in(when)) is not None:
            late_s = (minute - earliest + DAY_S / 2) % DAY_S - DAY_S / 2
            assert -60 - SLACK_S < late_s < latest - earliest + SLACK_S, ("wrong start", line)
            self._check_steady(number, minute)
        else:
            assert seconds_in(when) <= now - earliest + SLACK_S, ("too old", line)
        self.kept["start"] += 1

    def _check_outlook(self, now, shown, is_on):
        site, is_idle = self.site, shown["badge"] in ("idle", "run stopped")
        if is_idle and not (is_on or site.off or site.cut) and ", in " in shown["next"]:
            self._due = self._due or now + seconds_in(shown["next"].partition(", in ")[2])
            self._check_steady("next", minute_in(shown["next"]))
        assert not self._due or now <= self._due + SLACK_S, ("later than announced", shown)
        if len(site.off | site.cut) > 1 or not GOES_ON.search(shown["activity"]):
            self._goes_on_at = None
        else:
            self._goes_on_at = self._goes_on_at or now
            assert now - self._goes_on_at < TAKEOVER_S, ("no board takes over", shown)

    def _check_steady(self, subject, minute):
        minutes = self._minutes[subject]
        if minutes[-1:] != [minute]:
            assert minute not in minutes, ("flips back", subject, minutes)
            minutes.append(minute)

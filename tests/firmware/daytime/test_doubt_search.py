"""Searches all short sequences of what can happen to a clock, against manual/schedules.md.

A state is the clock's fields, the true time, and all readings so far. The rules use only the latter
and what the clock shows.
"""

from collections import Counter, namedtuple
from itertools import takewhile

import pytest

from raft.app.daytime.readings import settle
from raft.app.daytime.timekeeper import CHIP, OWNER, STOPPED
from tests.firmware.daytime.bench import DAY, HOUR, Bench

JUMP_S = 180
EVENTS = (
    *(("read", source, error) for source in ("sntp", CHIP) for error in (0, 170, -HOUR)),
    ("read", CHIP, None),  # It repeats its last reading.
    *(("wait", seconds) for seconds in (5, 60, 3 * HOUR, DAY)),
    *(("adopt", source) for source in (OWNER, CHIP)),
    *(("settle", outage_s) for outage_s in (60, -DAY, 500 * DAY)),
)
Shown = namedtuple("Shown", "error source is_settled doubted age_s")


class Search:
    """log: the readings so far, as (source, error, true time). used: counts each rule's cases."""

    def __init__(self, bench):
        self.bench, self.clock, self.log, self.path, self.used = (
            bench,
            bench.clock,
            (),
            (),
            Counter(),
        )

    def run(self, depth):
        """Returns the number of states."""
        level = [(self.save(), ())]
        seen = {hash(repr(level[0][0]))}
        for left in reversed(range(depth)):
            states, level = level, []
            for state, path in states:
                for event in EVENTS:
                    self.load(state)
                    self.path = (*path, event)
                    getattr(self, event[0])(self.shown(), *event[1:])
                    self.rule(
                        "the steady time never steps", True, self.clock.steady_ms() == self.bench.ms
                    )
                    if (key := hash(repr(new := self.save()))) not in seen:
                        seen.add(key)
                        level += [(new, self.path)] * bool(left)
        return len(seen)

    def save(self):
        return sorted(vars(self.clock).items()), self.bench.ms, self.log

    def load(self, state):
        fields, self.bench.ms, self.log = state
        self.clock.__dict__ = dict(fields)
        self.clock.readings = dict(self.clock.readings)
        self.bench.said.clear()

    def shown(self):
        clock = self.clock
        age_s = (clock.seconds() or 0) - clock.set_at
        return Shown(
            self.bench.error(),
            clock.source,
            clock.is_settled,
            clock.doubt and clock.doubt[0],
            age_s,
        )

    def rule(self, name, applies, holds):
        self.used[name] += bool(applies)
        assert holds or not applies, (name, self.path)

    def wait(self, old, seconds):
        self.bench.ms += 1000 * seconds
        self.rule("waiting changes nothing", True, self.shown()[:4] == old[:4])

    def adopt(self, old, source):
        self.bench.adopt(source)
        new = self.shown()
        self.rule(
            "the owner is believed",
            source == OWNER and old.is_settled,
            new[:4] == (0, OWNER, True, None),
        )
        self.rule(
            "a first reading can't make the cluster's time jump",
            True,
            new.error is not None and abs(new.error) <= JUMP_S,
        )

    def settle(self, old, outage_s):
        if old.is_settled or not old.source:
            return
        step_s = self.clock.seconds() - self.bench.now() + outage_s
        settle(self.clock, self.bench.now() - outage_s)
        new, is_likely = self.shown(), -JUMP_S <= step_s <= 400 * DAY
        is_due = old.source != STOPPED and (is_likely or old.age_s > JUMP_S)
        self.rule("a first time is believed", is_due, new.is_settled and new.error is not None)
        self.rule("an unlikely one waits", not is_due and len(self.log) == 1, new.error is None)

    def read(self, old, source, error):
        now = self.bench.now()
        own = [(was, now - at) for name, was, at in self.log if name == source]
        if error is None and not own:
            return
        error = own[-1][0] - own[-1][1] if error is None else error
        same = takewhile(lambda one: one[0] - one[1] == error, reversed(own))
        has_stood = source == CHIP and any(age for _, age in same)
        if self.log[-1:] != ((source, error, now),):
            self.log += ((source, error, now),)
        is_believed = self.bench.read(source, error)
        new = self.shown()
        if has_stood:
            is_wrong = old.error is not None and old.error != error
            self.rule(
                "a stopped chip sets no time",
                is_wrong,
                not is_believed and new.error in (None, old.error),
            )
            self.rule("a stopped chip is reported", is_wrong, new.doubted == CHIP)
            self.rule(
                "nor does it end another's time",
                old.source not in (CHIP, STOPPED) and old.is_settled,
                new.error == old.error,
            )
        elif old.is_settled and old.error is not None:
            self.judge(old, new, source, error, own)

    def judge(self, old, new, source, error, own):
        """A reading against a time that holds. own: its source's earlier errors, and their ages."""
        rule, is_jump, is_kept = self.rule, abs(error - old.error) > JUMP_S, new.error == old.error
        has_advanced = any(age >= 10 and abs(was - error) <= 2 + age / 1000 for was, age in own)
        is_repeated = has_advanced and all(was == error for was, _ in own)
        is_outranked = source == CHIP != old.source
        rule("the time is kept, or is the reading", True, is_kept or new.error == error)
        rule("a jump needs a second reading", is_jump and not has_advanced, is_kept)
        rule("so does any step of a chip", source == CHIP and not has_advanced, is_kept)
        rule("a chip ranks last", is_outranked and (is_jump or old.age_s < DAY), is_kept)
        rule("a refused jump is doubted", is_jump and is_kept, new.doubted == source)
        rule("agreement ends the doubt", not (is_jump and is_kept), new.doubted != source)
        rule(
            "a server is believed",
            source == "sntp" and (is_repeated or not is_jump),
            new.error == error,
        )
        rule(
            "a chip corrects drift after a day",
            is_repeated and not is_jump and old.age_s >= DAY,
            new.error == error,
        )


@pytest.mark.parametrize("depth", [4, pytest.param(5, marks=pytest.mark.slow)])
def test_no_sequence_breaks_a_rule(monkeypatch, depth):
    search = Search(Bench(monkeypatch))

    print(f"{search.run(depth):,} states in {depth} steps of {len(EVENTS)} events")

    assert all(search.used.values()), search.used

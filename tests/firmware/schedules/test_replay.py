"""Rules 3 and 4, for all short functions and all points of a takeover."""

from itertools import count, pairwise, product
from types import SimpleNamespace

import pytest

from raft.app.schedules import life as lives
from raft.app.schedules.leads import Leads
from raft.app.schedules.replay import Replay

PINS = "abc"


def mask_of(pins):
    return sum(1 << PINS.index(pin) for pin in pins)


class Resumed:
    """Drives the life of a resumed run. steps: each (pins, seconds, repeat).

    The last board has recorded the step `index`, and booked `done_s` from that step's start.
    periods: each [pins, seconds] that were on.
    """

    def __init__(self, steps, index, done_s, max_on_s=0):
        life = self.life = lives.Life(done_s, 10, True)
        life.lost_ms, self.periods, self.mask = 1000 * min(done_s, 10), [], 0
        outputs = [
            SimpleNamespace(number=number, max_on_ms=1000 * limit_s, proof_ms=0, taking=True)
            for number, limit_s in enumerate((max_on_s, 0, 0))
        ]
        trail, length_ms = 0, 1000 * steps[index][1]
        for pins, *_ in steps[: index + 1]:
            trail = 31 * trail + mask_of(pins)
        place = 1, 1, index + 1, trail % lives.TRAIL_PRIME, length_ms, length_ms
        life.replay = Replay(life, place, outputs, [], True)
        self._report(lives.BEGIN)
        for pins, seconds, repeat in steps:
            self.mask = mask_of(pins)
            self._report(lives.STEP, 1000 * seconds, repeat)
            for turn in count():
                if not life.left_ms or life.phase == lives.ENDED:
                    break
                assert turn < 200, "the step never ends"
                ms = min(life.left_ms, life.owed_ms or life.left_ms)
                self._note("".join(pin for pin in PINS if life.pins & mask_of(pin)), ms // 1000)
                self._report(lives.PASSED, ms, life.left_ms, 0)
        self._report(lives.RETURNED)
        self.shortfall = life.reason

    def _report(self, *event):
        wanted = self.mask | self.life.primers
        lives.advance(self.life, event, wanted, self.life.pins & wanted, 0, 0)

    def _note(self, pins, seconds):
        if not self.periods or self.periods[-1][0] != pins:
            self.periods.append([pins, 0])
        self.periods[-1][1] += seconds


def lead_s(periods, first, second):
    """For how long `first` has been on when `second` first goes on; None if it never does."""
    on_s = 0
    for pins, seconds, *_ in periods:
        if second in pins:
            return on_s
        on_s = on_s + seconds if first in pins else 0


def on_s(periods, pin):
    return sum(seconds for pins, seconds, *_ in periods if pin in pins)


@pytest.mark.parametrize("shape", ["a ab abc", "a a ab", "ab abc ab", "a ab ab abc", "a ab a"])
def test_no_takeover_shortens_a_lead_time_or_lengthens_an_unmarked_step(shape):
    shape, resumed = shape.split(), 0
    for choices in product(product((4, 40), (None, True)), repeat=len(shape)):
        steps = [(pins, *choice) for pins, choice in zip(shape, choices)]
        if any(a[0] == b[0] and a[2] != b[2] for a, b in pairwise(steps)):
            continue  # A mark says how much of that time is the lead.
        if steps[0][2] and steps[-1][2] and not steps[1][2]:
            continue  # So do the marks on both sides of a step, as when zones overlap.
        for index, done_s in product(range(len(steps)), (2, 10)):
            run = Resumed(steps, index, done_s)
            resumed += not run.shortfall
            for first, second in "ab", "bc":
                given = lead_s(run.periods, first, second)
                assert given is None or given >= lead_s(steps, first, second), (steps, index)
            if not any(repeat for *_, repeat in steps):
                assert all(on_s(run.periods, pin) <= on_s(steps[index:], pin) for pin in PINS)
    assert resumed


@pytest.mark.parametrize(
    "function, index, done_s, periods, shortfall",
    [
        ("a1 " * 40, 20, 10, "a10", ""),
        ("ab600 ac600", 0, 100, "ab500 ac600", ""),
        ("a8 ab60", 1, 10, "a8 ab42", ""),
        ("a8 ab60 ac60", 2, 10, "a8 ac42", ""),
        ("a8 ab15", 1, 10, "a5", "shortened"),
        ("a25 ab60", 1, 10, "a25 ab25", "shortened"),
        ("a20 a20 ab60", 2, 10, "", "needs repeat"),
        ("a40 ab20 a60", 2, 10, "a50", ""),
        ("a40- ab60", 1, 10, "ab50", ""),
        ("a5 ab20 a60 ab20", 2, 10, "a50 ab20", ""),
        ("a60+ ab20 a60 ac20", 2, 10, "a110 ac20", ""),
        ("a40+ ab60", 0, 10, "a40 ab60", ""),
        ("a40+ ab60", 1, 10, "a40 ab50", ""),
        ("a3+ a20 ab60", 2, 10, "a3 ab50", ""),
        ("a3+ a3+ a3+ a3+ ab60", 4, 10, "a12 ab50", ""),
        ("a5- a4+ a40 ab60", 3, 10, "a4 ab50", ""),
        ("a8 ab5+ b60", 1, 2, "a8 ab5 b60", ""),
        ("ab5 abc60", 1, 10, "", "needs repeat"),
        ("a40+ ab9 ab2- abc60", 2, 1, "a40 ab1", "needs repeat"),
        ("a60 b40 bc9", 0, 10, "a50 b40 bc9", ""),
        ("a3+ ab5 ab2+ abc60", 3, 10, "", "needs repeat"),
        ("a3+ ab15+ abc60", 2, 10, "a3 ab15 abc50", ""),
        ("a3+ ab60 abc4+ bc60", 1, 10, "a3 ab50 abc4 bc60", ""),
        ("a3+ ab60 abc4+ bc60", 3, 10, "c4 bc50", ""),
        ("a20 ab5+ b60", 2, 10, "b55", ""),
        ("ab40 abc5 ac60", 2, 10, "", "needs repeat"),
        ("ab5- abc5+ bc60", 2, 10, "", "as it was"),
        ("a5 b3 c60", 0, 10, "c58", "most of a step"),
        ("a8+ b20", 0, 10, "a8 b18", ""),
        ("c2 a3+ b20", 0, 10, "a3 b15", "most of a step"),
        ("a3+ b2 c20", 0, 10, "a3 c15", "most of a step"),
        ("a5 b0 c60", 0, 10, "c55", "most of a step"),
        # Half of each step
        ("a5", 0, 10, "", "most of a step"),
        ("a19", 0, 10, "a9", "most of a step"),
        ("a20", 0, 10, "a10", ""),
        ("a30", 0, 34, "", ""),
        ("a60 a5", 0, 68, "", "most of a step"),
        ("ab60 a8", 0, 66, "a2", "most of a step"),
        ("a60 5 b60", 0, 68, "b57", ""),
        ("a8 ab60", 0, 10, "a8 ab50", ""),
        ("a10 " * 6, 2, 10, "a30", ""),
        # Primers
        ("a8+ b20", 1, 10, "a8 b10", ""),
        ("a8+ a8+ b20", 1, 2, "a16 b20", ""),
        ("a8+ 3 b60", 2, 10, "a8 b50", ""),
        ("a8+ ab2 b60", 2, 10, "a8 b50", ""),
        ("a8+ ab2 bc60", 2, 10, "a8 bc50", ""),
        ("a8+ b60 bc60", 2, 10, "", "needs repeat"),
        ("a8+ b60- bc60", 2, 10, "a8 bc50", ""),
        ("ac8+ bc60", 1, 10, "ac8 bc50", ""),
        ("ac8+ bc60 b60", 2, 10, "", "as it was"),
        ("a8+ b5+ bc60", 2, 10, "a8 b5 bc50", ""),
        ("a8+ b2+ c60", 2, 10, "a8 b2 c50", ""),
        ("a8+ b2+ 3 c60", 3, 10, "a8 b2 c50", ""),
        ("a8+ b2+ b20 c60", 3, 10, "c50", ""),
        ("a8+ b60 c60", 2, 10, "c50", ""),
        ("a8+ b60 a8+ c60", 3, 10, "a8 c50", ""),
        # Finished zones and doses
        ("a8+ a20 b8+ b20", 3, 10, "b18", ""),
        ("a8+ ab60 bc60", 2, 10, "bc50", ""),
        ("a8+ ab60 a5 c60", 3, 10, "c50", ""),
        ("ab8+ b60", 1, 10, "b50", ""),
        ("ab8+ b60 bc60", 2, 10, "b8 bc50", ""),
        ("a60+ b60+", 1, 10, "", "as it was"),
        ("a5 b3 c60", 2, 10, "c50", ""),
    ],
)
def test_what_a_takeover_does(function, index, done_s, periods, shortfall):
    """A step is its pins and its seconds, with + for repeat=True and - for repeat=False."""
    steps = [
        (
            word.rstrip("0123456789+-"),
            int(word.strip("abc+-")),
            {"+": True, "-": False}.get(word[-1]),
        )
        for word in function.split()
    ]

    run = Resumed(steps, index, done_s)

    assert " ".join(f"{pins}{seconds}" for pins, seconds in run.periods) == periods
    assert shortfall in run.shortfall and bool(shortfall) == bool(run.shortfall)


@pytest.mark.parametrize("max_on_s, periods", [(15, []), (16, [["a", 8], ["b", 50]])])
def test_priming_twice_stays_within_max_on_s(max_on_s, periods):
    run = Resumed([("a", 8, True), ("b", 60, None)], 1, 10, max_on_s)

    assert run.periods == periods and bool(run.shortfall) == (not periods)


def test_a_loop_keeps_few_lead_times_and_they_hold_back_no_other_zone():
    leads = Leads()

    for repeat in [True, False] * 20:
        leads.begin_step(0b01, repeat, 1000)
        leads.owe(1000)

    assert len(leads._leads) == 2 and leads.first(0b11) and not leads.first(0b10)

"""Plays every short sequence of events on the life of a run, and judges it by manual/guarantees.md.

    python -m tests.firmware.schedules.sweep LENGTH

A sequence is what a function does with the pins a and b, and what happens to it meanwhile. It is
played on one board. If nothing in it disturbs the run, a second board also takes over at each point
of each step. The judge sees only the pins in true time, and the result.
"""

import sys
from collections import Counter
from contextlib import suppress
from itertools import product, takewhile
from types import SimpleNamespace

from raft.app.schedules import life as lives
from raft.app.schedules.detour import Load
from raft.app.schedules.replay import Replay
from raft.app.schedules.takeover import recall
from raft.state.padded import padded

A, B = 1, 2
TTL_S, REST_S = 10, 12
SWITCHES = {"a": A, "b": B}  # Each switches its pin on, or off if it is on.
STEPS = {"short": (4, None), "long": (24, None), "marked": (4, True)}
CALM = (*SWITCHES, *STEPS)
# Pin b needs a rest; another job switches a off; a has no proof, and b can stand in for it.
HARMS = "b rests", "a is taken", "a has no proof"
ENDS = {"raise": "failed", "skip": "skipped", "stop": "stopped", "overrun": "cut"}
END_EVENTS = {
    "raise": (lives.RAISED,),
    "skip": (lives.END, "wet", "skipped"),
    "stop": (lives.STOP, "on request"),
    "overrun": (lives.ABANDONED, "max_on_s"),
}
OUTPUTS = [SimpleNamespace(number=pin, max_on_ms=0, proof_ms=0, taking=True) for pin in (0, 1)]


class PowerCut(Exception):
    pass


class Board:
    """Drives a life as run.py does. seconds: for each second, its step and the pins that are on.

    stored: the booking, the place and the tally, as the store has them.
    """

    def __init__(self, stored=None, lasts_s=None):
        done_s = stored[0] if stored else 0
        self.life = lives.Life(done_s, TTL_S, False)
        self.wanted = self.rest_s = 0
        self.blinks = 0  # the pins that have gone off and on again between two steps
        self.seconds, self.lasts_s, self.steps = [], lasts_s, []
        self.stored = done_s + TTL_S, None, None
        self.harms, self.end, self.failed_at = [], None, None
        if stored:
            place = recall(self.life, 1, *stored[1:])
            self.life.replay = Replay(self.life, place, OUTPUTS, [], True)

    def play(self, sequence):
        if self.life.phase == lives.STARTING:
            self.report(lives.BEGIN)
        for action in sequence:
            if self.life.phase == lives.ENDED:
                break
            self.act(action)
        self.report(lives.RETURNED)
        return self

    def act(self, action):
        if action in STEPS:
            self.sleep(*STEPS[action])
        elif action in SWITCHES and self.wanted & SWITCHES[action]:
            self.report(lives.OFF, SWITCHES[action])
            self.wanted &= ~SWITCHES[action]
        elif action in SWITCHES:
            self.wanted |= SWITCHES[action]
            self.blinks |= self.steps[-1][0] & SWITCHES[action] if self.steps else 0
            self.report(lives.ON, SWITCHES[action])
        elif action in ENDS:
            self.end = action
            self.report(*END_EVENTS[action])
        elif action == "b rests":
            if not self.wanted & B:
                self.rest_s = REST_S
                self.harms.append(action)
        elif self.active() & A:
            self.harms.append(action)
            if action == "a is taken":
                self.report(lives.SHORT, "pin 0 was switched off under it")
                self.wanted &= ~A
            else:
                self.failed_at = self.failed_at or (len(self.seconds), self.wanted)
                self.report(lives.NO_PROOF, Load(0, A | B, A | B, A | B, 60000), 3000)

    def active(self):
        return self.life.pins & (self.wanted | self.life.primers) & ~(B * bool(self.rest_s))

    def report(self, *event):
        life, pins, active = self.life, self.life.pins, self.active()
        has_ended, wanted = life.phase == lives.ENDED, self.wanted | life.primers
        resting = wanted & B * bool(self.rest_s)
        lives.advance(life, event, *(0, 0, 0) if has_ended else (wanted, active, resting), 0)
        assert not life.pins & ~(self.wanted | life.primers) or event[0] == lives.SHORT, "unwanted"
        assert life.phase == lives.RUNNING or not life.pins & ~pins, "a pin goes on too early"
        assert life.phase != lives.ENDED or not life.pins, "a pin is on after the end"
        assert life.phase == lives.ENDED or not has_ended, "a run goes on after its end"

    def sleep(self, seconds, repeat):
        life = self.life
        self.report(lives.SLEEP, 1000 * seconds, repeat, 1000 * REST_S)
        self.steps.append((self.wanted, seconds, repeat))
        while lives.is_polled(life):
            self.report(lives.POLL, 0)
            if not life.is_gathering:
                break
            assert not self.active(), "a pin is on while its step waits for a rest"
            self.rest_s -= 1
        self.report(lives.STEP, 1000 * seconds, repeat)
        end_ms = life.slept_ms + life.left_ms
        while life.left_ms and life.phase != lives.ENDED:
            self.tick()
            self.report(lives.PASSED, 1000, life.left_ms, end_ms)
        self.report(lives.WOKE)

    def tick(self):
        """The board stores a step only once a second of it has passed."""
        life = self.life
        if len(self.seconds) == self.lasts_s:
            raise PowerCut
        assert life.slept_ms < 1000 * self.stored[0], "it sleeps beyond its booking"
        self.seconds.append((len(self.steps) - 1, self.active()))
        self.rest_s = max(0, self.rest_s - 1)
        self.report(lives.SECOND)
        tally = 2, 1, life.counted_ms, life.lost_ms, life.judged_ms, int(life.is_short), 0
        self.stored = life.wanted_s, padded((1, 1, *life.step_place), 64), padded(tally, 56)


def on_s(seconds, pin, step=None):
    return sum(bool(pins & pin) for at, pins in seconds if step in (None, at))


def judge_done(life, steps, seconds):
    assert life.result == "done" or life.reason or life.result == "failed", "it gives no reason"
    if life.result == "done":
        for pin in A, B:
            # Equal steps in a row are rounds of a loop, and count as one step.
            planned_s = given_s = 0
            for at, (mask, length_s, _) in enumerate(steps):
                planned_s += length_s * bool(mask & pin)
                given_s += on_s(seconds, pin, at)
                if steps[at + 1 :] and steps[at + 1] == steps[at]:
                    continue
                later_s = on_s(seconds, pin) if mask & pin else 0  # as a lead time that is repeated
                assert 2 * max(given_s, later_s * is_lead(steps, at)) >= planned_s, "done too soon"
                planned_s = given_s = 0


def is_lead(steps, at):
    mask, _, repeat = steps[at]
    return bool(repeat) or any(mask & later == mask != later for later, *_ in steps[at + 1 :])


def judge_alone(sequence, board):
    life = board.life
    judge_done(life, board.steps, board.seconds)
    for at, (mask, length_s, _) in enumerate(board.steps):
        for pin in A, B:
            given_s, planned_s = on_s(board.seconds, pin, at), length_s * bool(mask & pin)
            assert given_s <= planned_s, "a pin is on for longer than its step"
            assert given_s == planned_s or board.harms or board.end, "a pin lacks time"
    if board.failed_at:
        second, mask = board.failed_at
        assert life.result == "failed" or board.end == "overrun", "a failed load passes"
        assert all(pins != mask for _, pins in board.seconds[second:]), "a failed step goes on"
    elif board.end:
        assert life.result == ENDS[board.end], "the result isn't that of its end"
    elif "a is taken" in board.harms:
        assert life.result == "cut", "done, though a pin was taken"
    elif not board.harms:
        assert life.result == "done", "an undisturbed run isn't done"


def judge_takeover(whole, first, second):
    steps, seconds = whole.steps, first.seconds + second.seconds
    judge_done(second.life, steps, seconds)
    for pin in A, B:
        planned_s = sum(length_s for mask, length_s, _ in steps if mask & pin)
        leads = [step for at, step in enumerate(steps) if step[0] & pin and is_lead(steps, at)]
        repeated_s = sum(step[1] for step in leads) * any(repeat for *_, repeat in steps)
        assert on_s(seconds, pin) <= planned_s + repeated_s, "a takeover repeats more than leads"
        if not whole.blinks & ~pin:
            judge_lead(steps, second.seconds, pin)


def judge_lead(steps, seconds, pin):
    """If that pin has joined the other, it goes on again only after as long a lead time."""
    start = next((index for index, (_, pins) in enumerate(seconds) if pins & pin), None)
    if start is None:
        return
    at, other = seconds[start][0], A + B - pin
    if steps[at][0] != A | B:
        return
    while at and steps[at][0] == A | B:
        at -= 1
    if steps[at][0] == other and not any(mask & pin for mask, *_ in steps[:at]):
        # Of several steps with the other pin alone, the marked ones are the lead time.
        alone = [*takewhile(lambda step: step[0] == other, steps[at::-1])]
        lead_s = ([step for step in alone if step[2]] or alone)[0][1]
        assert on_s(seconds[:start], other) >= lead_s, "a lead time is shortened"


def points(steps):
    """The seconds at which a board fails: at both ends of each step, and in its middle."""
    start_s = 0
    for _, length_s, _ in steps:
        yield from sorted({start_s + s for s in (0, 1, 2, length_s // 2, length_s - 1)})
        start_s += length_s


def sequences(length):
    """An end is the last event of its sequence."""
    for count in range(length + 1):
        for start in product(CALM + HARMS, repeat=count):
            yield start
            yield from ((*start, end) for end in ENDS if count < length)


def judge_takeovers(sequence):
    """Returns the result after a takeover at each point."""
    whole, results = Board().play(sequence), []
    for lasts_s in points(whole.steps):
        first = Board(lasts_s=lasts_s)
        with suppress(PowerCut):
            first.play(sequence)
        try:
            second = Board(first.stored).play(sequence)
            judge_takeover(whole, first, second)
        except AssertionError as e:
            raise AssertionError(f"{e}, after a takeover at {lasts_s} s") from e
        results.append(second.life.result)
    return results


def sweep(length):
    """Returns how often each result was seen, alone and after a takeover."""
    seen = Counter()
    for sequence in sequences(length):
        try:
            board = Board().play(sequence)
            judge_alone(sequence, board)
            seen[board.life.result] += 1
            if set(sequence) <= set(CALM):
                seen.update(f"{result} after a takeover" for result in judge_takeovers(sequence))
        except AssertionError as e:
            raise AssertionError(f"{e}: {', '.join(sequence)}") from e
    return seen


if __name__ == "__main__":
    print(sweep(int(sys.argv[1])))

"""Says which of a run's steps a takeover would cut, by the firmware's rules for lead times."""

# mypy: allow-untyped-calls

from collections.abc import Callable
from functools import wraps
from typing import Any

from host_tools.raftlib import leads, ledger
from host_tools.text import listed

OVERLAP = "a takeover cuts a run whose sleeps overlap: await one run.sleep() after the other"
EMPTY = "a takeover cuts the run, since a step with repeat=True has no output on: drop that mark"
UNMARKED = (
    "a takeover cuts the run, since the time before it switches {pins} on may be a lead time: give "
    "the run.sleep() before that repeat=True if it is one, or else repeat=False"
)
CHANGED = (
    "a takeover cuts the run once it has switched {pins} off, since a step with repeat=True can't "
    "be repeated as it was: keep that on, switch it off before that step, or write repeat=False"
)


def watch_steps(run: Any, ttl_s: int, warn: Callable[[str], None]) -> None:
    """Warn within each step of the firmware's Run at which a takeover would cut it."""
    sleep, takeovers, sleepers = run.sleep, Takeovers(ttl_s), 0

    @wraps(sleep)
    async def watched(seconds: float, repeat: bool | None = None) -> None:
        nonlocal sleepers
        if not sleepers and isinstance(seconds, int | float) and 0 <= seconds < ledger.ALL_DONE_S:
            mask = sum(1 << output.number for output in run.job.owned())
            takeovers.add_step(mask, repeat, int(1000 * seconds))
        for text in [OVERLAP] if sleepers else takeovers.warnings:
            warn(text)
        sleepers += 1
        try:
            await sleep(seconds, repeat)
        finally:
            sleepers -= 1

    run.sleep = watched


class Takeovers:
    """Follows the steps of one run."""

    def __init__(self, ttl_s: int) -> None:
        self.warnings: set[str] = set()
        self._ttl_s = ttl_s
        self._leads = leads.Leads()
        self._mask = 0
        self._obstacle = ""

    def add_step(self, mask: int, repeat: bool | None, length_ms: int) -> None:
        """mask: a bit for each pin that is on."""
        self._leads.begin_step(mask, repeat, length_ms)
        self._leads.owe(length_ms)  # A board that resumes after this step has skipped all of it.
        if not length_ms:
            return
        obstacle = self._leads.obstacle() or leads.UNMARKED * self._costs_too_much(mask, repeat)
        joined, gone = mask & ~self._mask, self._mask & ~mask
        if obstacle and obstacle != self._obstacle:
            text, pins = (CHANGED, gone) if obstacle == leads.CHANGED else (UNMARKED, joined)
            self.warnings.add(text.format(pins=_named(pins or mask)) if pins or mask else EMPTY)
        self._mask, self._obstacle = mask, obstacle

    def _costs_too_much(self, mask: int, repeat: bool | None) -> bool:
        """An unmarked lead time is taken from the step, which may lose `ttl_s` at most."""
        lead = self._leads.first(mask)
        return bool(lead and not (lead.is_marked or repeat) and lead.owed_ms > 1000 * self._ttl_s)


def _named(mask: int) -> str:
    pins = [pin for pin in range(mask.bit_length()) if mask >> pin & 1]
    return f"pin{'s' * (len(pins) > 1)} {listed(pins)}"

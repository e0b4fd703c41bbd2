"""Finds the measurements in which two versions differ by more than chance."""

from collections.abc import Sequence
from typing import NamedTuple

from tests.product.comparison.intended import INTENDED, Change
from tests.product.comparison.scenario import BOARD_FAULTS, Scenario
from tests.product.comparison.seeds import repetition
from tests.product.comparison.versions import Version

# Each quantity has a tolerance for a calm run, and an addition for each fault of a board.
TOLERANCES = {
    "on_s": (3, 2),
    "gap_s": (3, 2),
    "runs_done": (0, 0),
    "leaderless_s": (2, 1),
    "alarm_s": (10, 0),  # This is one status.
}
REPETITIONS = 5


class Difference(NamedTuple):
    """The values are those of the first run. change: the entry that allows it, if any."""

    quantity: str
    subject: str
    old: float
    new: float
    change: Change | None = None

    @property
    def effect(self) -> str:
        """The text that intended.py matches, such as "less on_s pin 26"."""
        return f"{'more' if self.new > self.old else 'less'} {self.quantity} {self.subject}"

    def __str__(self) -> str:
        judgement = f"intended: {self.change.name}" if self.change else "NOT INTENDED"
        return f"{self.quantity} {self.subject}: {self.old:.0f} -> {self.new:.0f} ({judgement})"


def compare(
    scenario: Scenario, old: Version, new: Version, table: Sequence[Change] = INTENDED
) -> list[Difference]:
    """Return the differences that the table lists, and the others that every repetition shows."""
    changes = [change for change in table if change.applies_to(scenario)]
    listed, unlisted = [], []
    for difference in _in_one_run(scenario, old, new):
        change = next((one for one in changes if one.allows(difference.effect)), None)
        (listed if change else unlisted).append(difference._replace(change=change))
    for number in range(1, REPETITIONS):
        if unlisted:
            effects = {one.effect for one in _in_one_run(repetition(scenario, number), old, new)}
            unlisted = [one for one in unlisted if one.effect in effects]
    return unlisted + listed


def _in_one_run(scenario: Scenario, old: Version, new: Version) -> list[Difference]:
    before, after = old.measure(scenario), new.measure(scenario)
    faults = sum(event.action in BOARD_FAULTS for event in scenario.events)
    differences = []
    for key in sorted(before | after):
        difference = Difference(*key, before.get(key, 0), after.get(key, 0))
        calm, per_fault = TOLERANCES[difference.quantity]
        if abs(difference.new - difference.old) > calm + faults * per_fault:
            differences.append(difference)
    return differences

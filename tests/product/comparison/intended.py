"""The differences between versions that are intended. Any other fails, even an improvement.

Keep each entry as narrow as its reason, since it hides every regression that it matches.
"""

from collections.abc import Callable
from typing import NamedTuple

from tests.product.comparison.scenario import BOARD_FAULTS, Scenario


class Change(NamedTuple):
    """version: the first that has it. effects: the first words of each difference it may cause."""

    version: str
    name: str
    applies_to: Callable[[Scenario], bool]
    effects: tuple[str, ...]

    def allows(self, effect: str) -> bool:
        return any(f"{effect} ".startswith(f"{words} ") for words in self.effects)


INTENDED = (
    Change(
        "0.6.0",
        "max_on_s counts across a takeover",
        lambda one: one.has("max_on_s below two runs") and one.has(*BOARD_FAULTS),
        ("more on_s", "less gap_s"),
    ),
    Change(
        "0.6.0",
        "the verdict names a silent sensor",
        lambda one: one.has("dead sensor"),
        ("more alarm_s silent",),
    ),
    Change(
        "0.6.0",
        "the verdict names sensors that differ",
        lambda one: one.has("stuck sensor") and len(one.sensors) > 1,
        ("more alarm_s differs",),
    ),
)

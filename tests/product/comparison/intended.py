"""The intended differences from the last release. Any other fails, even an improvement.

Keep each entry as narrow as its reason, since it hides every regression that it matches.
A release empties the table.
"""

from collections.abc import Callable
from typing import NamedTuple

from tests.product.comparison.scenario import Scenario


class Change(NamedTuple):
    """One intended change of behaviour.

    effects: the first words of each difference that it may cause, such as "more on_s".
    """

    name: str
    applies_to: Callable[[Scenario], bool]
    effects: tuple[str, ...]

    def allows(self, effect: str) -> bool:
        return any(f"{effect} ".startswith(f"{words} ") for words in self.effects)


INTENDED: tuple[Change, ...] = (
    Change(
        "a limit that is reached only with the time before a takeover is no failure",
        lambda scenario: scenario.has("max_on_s below two runs"),
        ("less alarm_s failed",),
    ),
)

"""The differences between versions that are intended. Any other fails, even an improvement.

Keep each entry as narrow as its reason, since it hides every regression that it matches.
"""

from collections.abc import Callable
from itertools import pairwise
from typing import NamedTuple

from tests.product.comparison.scenario import BOARD_FAULTS, Scenario
from tests.product.comparison.versions import NAMES


class Change(NamedTuple):
    """One intended change of behaviour.

    version: the first that has it, which is `versions.CHECKOUT` until the next release.
    effects: the first words of each difference that it may cause.
    since: the first version with the former behaviour. The fix of a regression allows no difference
    from the releases before that regression.
    """

    version: str
    name: str
    applies_to: Callable[[Scenario], bool]
    effects: tuple[str, ...]
    since: str = NAMES[0]

    def separates(self, old: str, new: str) -> bool:
        index = NAMES.index
        return index(self.since) <= index(old) < index(self.version) <= index(new)

    def allows(self, effect: str) -> bool:
        return any(f"{effect} ".startswith(f"{words} ") for words in self.effects)


def _restarts_source(scenario: Scenario) -> bool:
    actions = {event.action for event in scenario.events if event.target == "source"}
    return bool(actions & {"reset", "update"})


def _is_repaired_briefly(scenario: Scenario) -> bool:
    return any(
        (first.action, second.action) == ("repair", "cut_power") and second.at_s - first.at_s < 5
        for first, second in pairwise(scenario.events)
    )


MORE_WORK = "more on_s", "less gap_s", "more runs_done"

INTENDED = (
    # The repeated run of a self-timed job then trips the limit, and follows once more after a rest.
    Change(
        "0.6.0",
        "max_on_s counts across a takeover",
        lambda one: one.has("max_on_s below two runs") and one.has(*BOARD_FAULTS),
        ("more on_s", "less gap_s", "more alarm_s failed"),
    ),
    Change(
        "0.6.0",
        "the first run waits for the reading that it uses",
        lambda one: one.has("used reading") and one.has("schedule"),
        MORE_WORK,
    ),
    Change(
        "0.6.0",
        "a reading has one source, so a stuck spare doesn't disturb it",
        lambda one: one.has("used reading") and one.has("stuck sensor") and len(one.sensors) > 1,
        MORE_WORK,
    ),
    Change(
        "0.6.0",
        "the verdict names sensors that differ",
        lambda one: one.has("stuck sensor") and len(one.sensors) > 1,
        ("more alarm_s differs",),
    ),
    Change(
        "0.6.0",
        "the verdict names a silent sensor",
        lambda one: one.has("dead sensor"),
        ("more alarm_s silent",),
    ),
    Change(
        "0.6.0",
        "a missed sample is no fault",
        lambda one: one.has("loose sensor") or one.has("dead sensor") and one.has("repair"),
        ("less alarm_s failing",),
    ),
    Change(
        "0.6.0",
        "a reading has one source, so a restart of the source hits another board",
        lambda one: len(one.sensors) > 1 and _restarts_source(one),
        ("more gap_s", "less on_s", "more alarm_s failed"),
    ),
    Change(
        "0.6.0",
        "measure is called less often than a loop reports, so it can miss a brief repair",
        _is_repaired_briefly,
        ("more gap_s",),
    ),
    # A job that runs again also raises its usual alarms again.
    Change(
        "0.7.0",
        "no job waits for a dead sensor",
        lambda one: one.has("dead sensor") and one.has(*BOARD_FAULTS),
        (*MORE_WORK, "less alarm_s no_holder", "more alarm_s cut", "more alarm_s missed"),
        since="0.6.0",
    ),
    Change(
        "0.7.0",
        "an exclusive job doesn't wait for its own reading",
        lambda one: one.has("own reading"),
        (*MORE_WORK, "less alarm_s no_holder", "less alarm_s no_value"),
        since="0.6.0",
    ),
    Change(
        "0.7.0",
        "a job that measures meets its faulty sensor sooner",
        lambda one: one.has("own reading") and one.has("dead sensor", "loose sensor"),
        ("more alarm_s failed", "more gap_s"),
        since="0.6.0",
    ),
    Change(
        "0.7.0",
        "a job that measures is the source sooner, and so gets the sensor that sticks",
        lambda one: one.has("own reading") and one.has("stuck sensor"),
        ("less on_s", "more gap_s"),
        since="0.6.0",
    ),
    Change(
        "0.7.0",
        "a schedule that has waited for a reading isn't said to lack a holder",
        lambda one: one.has("schedule") and bool(one.sensors) and one.has(*BOARD_FAULTS),
        ("less alarm_s no_holder",),
        since="0.6.0",
    ),
    Change(
        "0.7.0",
        "a client board requests a value at its start, so it has one when the sensor dies",
        lambda one: one.has("dead sensor") and one.clients > 0 and one.has(*BOARD_FAULTS),
        ("less alarm_s no_value",),
    ),
    Change(
        "0.7.0",
        "two sensors outvote a third",
        lambda one: one.has("stuck sensor") and len(one.sensors) > 2,
        (*MORE_WORK, "more alarm_s differs"),
    ),
    Change(
        "0.7.0",
        "a new cluster's stopped clock chip loses to the server",
        lambda one: one.has("stopped chip") and one.has("SNTP"),
        ("less alarm_s missed",),
    ),
    Change(
        "0.7.0",
        "the verdict names a task that has died",
        lambda one: one.has("create_task") and one.has("dead display"),
        ("more alarm_s ended",),
    ),
)

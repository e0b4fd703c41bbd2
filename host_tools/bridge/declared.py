"""Makes entities of the settings that apps declare."""

# mypy: allow-untyped-calls

from collections.abc import Iterable
from dataclasses import replace

from host_tools.client.settings import Declaration
from host_tools.config.bridge_settings import MIN_STEP, NUMBER, SELECT, SWITCH, TEXT, Entity
from host_tools.raftlib import setting_rules as rules

TIME_CHARACTERS = len("07:30:15")
STEPS = 0.1, 0.01  # for a fraction: the first that divides its range into a hundred parts


def entities(declared: Iterable[Declaration], own: Iterable[Entity]) -> list[Entity]:
    """own: those of cluster.toml, which take precedence. So does what most boards declare."""
    taken = {entity.key for entity in own}
    latest = {one.key.decode(): one for one in sorted(declared, key=lambda one: len(one.boards))}
    return [_entity(latest[key]) for key in sorted(latest.keys() - taken)]


def _entity(one: Declaration) -> Entity:
    row, words = one.row, one.name.replace("_", " ")
    entity = Entity(one.key.decode(), TEXT, words[0].upper() + words[1:], row=row)
    match row[rules.TYPE]:
        case "number":
            low, high = rules.bounds(row)
            step = next((step for step in STEPS if high - low >= 100 * step), MIN_STEP)
            step = 1 if type(row[rules.DEFAULT]) is int else step
            unit = row[rules.UNIT] or ""
            return replace(entity, type=NUMBER, unit=unit, min=low, max=high, step=step)
        case "choice":
            return replace(entity, type=SELECT, options=tuple(map(str, row[rules.OPTIONS])))
        case "switch":
            return replace(entity, type=SWITCH)
    return replace(entity, max=row[rules.MAX] or TIME_CHARACTERS)

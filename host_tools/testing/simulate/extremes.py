"""Gives the settings that apps declare their extreme values, for one seed."""

# mypy: allow-untyped-calls

from collections.abc import Iterable
from random import Random
from typing import Any

from host_tools.client.settings import Declaration, Row, entered
from host_tools.raftlib import setting_entry, setting_publish
from host_tools.raftlib import setting_rules as rules
from host_tools.testing.journal import INPUTS
from host_tools.testing.project import Project
from host_tools.toolchain import building

START_S = 30  # in which every app has made its declarations
SHOWN_CHARACTERS = 20  # of a value


class RefusedValue(Exception):
    """A value of the user's doesn't suit its setting."""


def store(project: Project, seed: int, given: Iterable[tuple[str, str]], varies: bool) -> str:
    """Store the user's values, and vary the other settings. Returns the latter, as a phrase.

    Raises RefusedValue.
    """
    declared, values = _declared(project), dict(given)
    for key, value in values.items():
        try:
            project._client.put(key, entered(declared, key.encode(), value.encode()))
        except ValueError as e:
            raise RefusedValue(f"--set: {e}") from None
    varied = {}
    for one in declared if varies else ():
        key, others = one.key.decode(), [other for other in declared if other.key == one.key]
        fitting = [
            value
            for value in _extremes(one.row)
            if all(rules.fitting(other.row, value) is not None for other in others)
        ]
        if fitting and key not in values and key not in varied:
            if (value := _chosen(one.row, fitting, seed)) != one.row[rules.DEFAULT]:
                varied[key] = f"{key} = {value!r:.{SHOWN_CHARACTERS}}"
                project._client.put(key, setting_entry.stored(value))
                project._journal.add(project._simulation.now, INPUTS, varied[key])
    return ", ".join(varied.values())


def _chosen(row: Row, extremes: list[Any], seed: int) -> Any:
    """A switch or a choice may turn the app off, so extremes are tried at their defaults too."""
    default, type_ = row[rules.DEFAULT], row[rules.TYPE]
    match seed:
        case 1:
            return default
        case 2 | 3 if type_ in ("switch", "choice"):
            return default
        case 4 | 5 if type_ == "switch":
            return not default
        case 2 | 4:
            return extremes[0]
        case 3 | 5:
            return extremes[-1]
    return Random(f"{seed} {row[rules.NAME]}").choice([*extremes, default])


def _declared(project: Project) -> list[Declaration]:
    """From the apps themselves. No time passes in a project without settings."""
    simulation = project._simulation
    config, folder = simulation.cluster, project._folder
    pending = {
        id
        for id, member in config.everyone.items()
        if (app := config.running_app(member))
        and building.declared(app, id, folder).names("setting")
    }
    declared: list[Declaration] = []

    def has_all() -> bool:
        for id in sorted(pending):
            if (node := simulation.boards[id].node) and node.core:
                if own := getattr(node, "declared", ()):
                    setting_publish.note_schedules(node, own)
                    declared.extend(Declaration(one.row, (id,)) for one in own)
                pending.remove(id)
        return not pending

    if pending:
        simulation.run(START_S, has_all)
    return declared


def _extremes(row: Row) -> list[Any]:
    """From the lowest to the highest. A number has only those that its app names."""
    match row[rules.TYPE]:
        case "number":
            low, high = (row[rules.DEFAULT] if end is None else end for end in row[rules.MIN :][:2])
            return [low, high]
        case "choice":
            return list(row[rules.OPTIONS])
        case "switch":
            return [False, True]
        case rules.DAYS:
            return ["sun", "mon-sun"]
        case "time" | rules.TIMES:
            return ["00:00", "23:59"]
    return ["", "x" * row[rules.MAX]]

"""What an app declares on one board. The memory plan, the checks and a rollout all read this.

A dry run records the calls of the node's methods (host_tools/dry_run/). For the lines that it
hasn't reached, estimate.py finds them in the sources.
"""

import ast
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from host_tools.toolchain.analysis.expressions import last_name
from host_tools.toolchain.apps.app_folder import APPS

COMPUTED = ...  # stands for an argument whose value is unknown, or is no plain data


class Output(NamedTuple):
    """As in a board's status. A field is None if it is unknown."""

    pin: int | None
    lock: str | None
    safe: int | None


@dataclass(frozen=True)
class Call:
    """A call of one of the node's methods."""

    method: str
    path: str  # of the file, in the app's folder
    line: int
    arguments: Mapping[str, Any]  # those that were given, by the names of their parameters
    is_complete: bool = True  # If not, a starred argument may give any other parameter.
    tree: ast.Call | None = field(default=None, compare=False)

    @property
    def place(self) -> str:
        return f"{APPS}/{self.path}, line {self.line}"

    @property
    def name(self) -> str | None:
        name = self.get("name")
        return name if isinstance(name, str) else None

    def get(self, parameter: str, default: object = None) -> Any:
        return self.arguments.get(parameter, default if self.is_complete else COMPUTED)


@dataclass(frozen=True)
class Recording:
    """What a dry run has seen of an app."""

    calls: tuple[Call, ...] = field(default=(), hash=False)
    # The first so many calls came before the app read anything that may differ on a real board.
    certain: int = 0
    is_whole: bool = False  # The app started its node before it read any such thing.
    tried: frozenset[str] = frozenset()  # the jobs that have run; "" stands for `leader_only`
    # By pin: whether by on() or off()
    switched: Mapping[int, bool] = field(default_factory=dict, hash=False)


Recordings = Mapping[str, Mapping[int, Recording]]  # by a table [app] as JSON, and by board


@dataclass(frozen=True)
class Description:
    calls: tuple[Call, ...]
    trees: Mapping[str, ast.Module]  # the app's sources, by their paths in its folder
    settings: Mapping[str, Any]  # the table [app], as a board gets it
    recording: Recording = field(default_factory=Recording)

    def node_calls(self, *methods: str) -> list[Call]:
        return [call for call in self.calls if call.method in methods]

    @property
    def counts(self) -> Counter[str]:
        """How often the app uses each part of the API."""
        counts = Counter(call.method for call in self.calls)
        for option in "proof", "interlock":
            values = [call.arguments.get(option) for call in self.node_calls("output")]
            counts[option] = sum(value is not None for value in values)
        return +counts

    @property
    def outputs(self) -> frozenset[Output]:
        return frozenset(map(_output, self.node_calls("output")))

    def locks(self, *methods: str) -> set[str]:
        """The locks that it takes by these methods or by any, as far as their names are known."""
        calls = self.node_calls(*methods or ("lock", "exclusive", "schedule"))
        shared = [call.get("lock") for call in self.node_calls("schedule") if not methods]
        return {name for name in (*(call.name for call in calls), *shared) if isinstance(name, str)}

    def names(self, attribute: str) -> bool:
        """Whether it asks any object for that attribute."""
        nodes = (node for tree in self.trees.values() for node in ast.walk(tree))
        is_written = any(getattr(node, "attr", "") == attribute for node in nodes)
        return is_written or bool(self.node_calls(attribute))

    def mentions(self, name: str) -> bool:
        """Whether it has that name, as an attribute or as a variable."""
        return any(
            last_name(node) == name for tree in self.trees.values() for node in ast.walk(tree)
        )


def _output(call: Call) -> Output:
    pin, lock, levels = call.get("pin"), call.get("lock"), [*map(call.get, ("safe", "active_low"))]
    is_high = any(level and level is not COMPUTED for level in levels)
    return Output(
        pin if isinstance(pin, int) else None,
        lock if isinstance(lock, str) else None,
        1 if is_high else None if COMPUTED in levels else 0,
    )

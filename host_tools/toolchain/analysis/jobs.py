"""Finds an app's jobs: what only the leader runs, or only the holder of a lock."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from host_tools.toolchain.analysis import constants
from host_tools.toolchain.apps import usage
from host_tools.toolchain.mpy.bytecode import Module


@dataclass(frozen=True)
class Jobs:
    """locks: the constant names of its exclusive jobs and schedules. False if there is no job."""

    has_leader_only: bool = False
    has_exclusive: bool = False
    locks: frozenset[str] = frozenset()

    def __bool__(self) -> bool:
        return self.has_leader_only or self.has_exclusive

    @classmethod
    def joined(cls, several: Iterable["Jobs"]) -> "Jobs":
        found = list(several)
        return cls(
            any(jobs.has_leader_only for jobs in found),
            any(jobs.has_exclusive for jobs in found),
            frozenset(lock for jobs in found for lock in jobs.locks),
        )


def find(modules: Sequence[Module]) -> Jobs:
    read = usage.joined(map(usage.of, modules)).read
    methods = read & {"exclusive", "schedule"}
    calls = [
        call
        for call in (constants.calls(modules, methods, ()) if methods else [])
        # `micropython.schedule` has neither keyword.
        if call.name == "exclusive" or call.keywords.keys() & {"at", "every_s"}
    ]
    names = [
        (call.arguments or (call.keywords.get("name", constants.UNKNOWN),))[0] for call in calls
    ]
    locks = frozenset(name for values in names for name in values if isinstance(name, str))
    return Jobs("leader_only" in read, "exclusive" in read or bool(calls), locks)

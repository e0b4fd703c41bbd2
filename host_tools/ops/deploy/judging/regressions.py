"""The rule that judges a version: has a board that runs it a problem that it didn't have before?

The problems are the verdict's (raft/health/verdict.py), and single exceptions. Nothing here does
I/O. judge.py applies the rule to statuses. A board's trial and boot_check.py apply it to each
exception, by `excused`.
"""

import copy
from collections.abc import Collection, Iterable, Sequence
from dataclasses import asdict
from typing import NamedTuple

from host_tools.client.reports.status import Members, Status
from host_tools.ops.diagnosis.problems import PHRASES
from host_tools.raftlib import excuses, verdict
from host_tools.text import reason

# These types of problems add to those of the verdict, which reports only what lasts.
RAISED, CRASHED = "raised", "crashed"
APP = "app"  # The main program fails under this name.
# The tasks that are no part of an app (firmware/board/)
OF_BOARD = (
    "beat", "console", "espnow", "led", "link", "links", "lives", "peers",
    "log", "probation", "relaunch", "watchdog", "wifi",
)  # fmt: skip
# A deployment's own restarts cause the first row of the verdict's problems for a while. The second
# comes of the sensors, the clocks or the stored values, whatever the version.
UNRELATED = (
    "app_waiting", "blocked", "late", "no_holder", "no_sensor", "no_time", "no_value", "unstable",
    "clock", "differs", "misfit", "overdue", "overrun",
)  # fmt: skip
SLIPS = "NameError", "TypeError", "AttributeError", "ImportError"  # Code causes these, not wires.
NAME_CHARACTERS, ERROR_CHARACTERS = 20, 60  # A status may cut them to this length.
SUBJECTS = {
    "failing": "task",
    "failed": "job",
    "no_proof": "job",
    "stuck": "job",
    "silent": "sensor",
    "no_number": "sensor",
}


class Problem(NamedTuple):
    """name: of a task, job or sensor. error: the repr of the exception, if that is known."""

    type: str
    name: str
    error: str = ""

    @property
    def sentence(self) -> str:
        if self.type == RAISED:
            return f"task {self.name} has raised {reason(self.error)}"
        subject = f"{SUBJECTS.get(self.type, '')} {self.name}".lstrip()
        subject = "the board" if subject == APP else subject
        error = f" ({reason(self.error)})" if self.error else ""
        return f"{subject} {PHRASES.get(self.type, 'has crashed')}{error}"

    def has_error_of(self, other: "Problem") -> bool:
        return self.error[:ERROR_CHARACTERS] == other.error[:ERROR_CHARACTERS] != ""


BUSY = Problem("busy", APP)


def problems(status: Status) -> list[Problem]:
    """Those of a board's problems that a version can cause."""
    errors, found = dict([status.last_failure] if status.last_failure else []), []
    for subject, type_ in _verdict_of(status):
        name = subject.removeprefix(SUBJECTS.get(type_, "") + " ")
        error = errors.get(name, "") if type_ in ("failing", "app_failed", "disabled") else ""
        if type_ == "no_number":  # A faulty sensor may alternate between the two types.
            found.append(Problem("silent", name, f"it {PHRASES[type_]}"))
        elif type_ == "failed":
            error = status.jobs[name].reason
            found += [Problem(type_, name, error)] * counts("", error)
        elif not (type_ in UNRELATED or type_ == "failing" and name in OF_BOARD):
            found.append(Problem(type_, name, error))
    # On trial, `last_failure` may still be that of the version before.
    if status.failures and not status.is_on_trial:
        found += [Problem(RAISED, *one) for one in errors.items() if counts(*one)]
    return found


def _verdict_of(status: Status) -> list[tuple[str, str]]:
    """The verdict on a cluster of that board alone, whose Raft is sound. APP names the board."""
    summary, members = copy.copy(status.summary), asdict(Members(voters=[1]))
    summary.fault, summary.leader, summary.refused = "", 1, ()
    if status.is_stopped_for_update:
        summary.app_fault = ""  # It has left its app out to make room for the files.
    return [
        (APP if subject == "node 1" else subject.removesuffix(" on node 1"), type_)
        for subject, type_ in verdict.judge(members, 1, 0, {1: summary}, {})["problems"]
    ]


def counts(task: str, error: str, excused: Sequence[str] = ()) -> bool:
    """Whether that exception is the app's, and counts against its version."""
    is_outage = error.startswith(("Unknown", "NotCommitted")) and "full" not in error
    return task not in OF_BOARD and excuses.counts_against(task, error, is_outage, excused)


def is_new(problem: Problem, own: Collection[Problem], anywhere: Collection[Problem]) -> bool:
    """own, anywhere: the problems that this board, and that any board, had before.

    Jobs and leadership move between boards, so their problems count wherever they occurred.
    """
    if problem.type in ("failed", RAISED) and any(map(problem.has_error_of, anywhere)):
        return False
    if problem.type in ("no_proof", "stuck", "ended"):
        return problem not in anywhere
    lasting = [old for old in own if old.name == problem.name and old.type != RAISED]
    if (error := problem.error.partition("(")[0]) in SLIPS:
        lasting = [old for old in lasting if old.error.partition("(")[0] in (error, "")]
    return not any(problem.type in (old.type, RAISED) for old in lasting)


def excused(own: Iterable[Problem], anywhere: Collection[Problem] = ()) -> list[str]:
    """The failures that don't count against a version, as prefixes of "TASK<tab>ERROR".

    A task that kept failing may raise anything, and one that has raised once only the same.
    """
    failed = [old for old in anywhere if old.type == "failed"]
    of_jobs = [old for old in anywhere if old.type == RAISED and any(map(old.has_error_of, failed))]
    return sorted(
        {
            f"{old.name[:NAME_CHARACTERS]}\t{old.error if old.type == RAISED else ''}"
            for old in (*own, *of_jobs)
            if old.type in (RAISED, "failing", "app_failed", "silent")
        }
    )

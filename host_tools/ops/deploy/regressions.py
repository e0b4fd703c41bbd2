"""The rule that judges a version: has a board that runs it a problem that it didn't have before?

Nothing here does I/O. judge.py applies the rule to statuses. A board's trial and boot_check.py
apply it to each exception, by `excused`.
"""

from collections.abc import Collection, Iterable
from typing import NamedTuple

from host_tools.client.status import Status
from host_tools.ops.problems import PHRASES
from host_tools.text import reason

# These types of problems add to those of the verdict, which reports only what lasts.
RAISED, CRASHED = "raised", "crashed"
APP = "app"  # The main program fails under this name.
# The tasks that are no part of an app (firmware/board/)
OF_BOARD = (
    "beat", "console", "espnow", "led", "link", "links", "lives", "peers",
    "log", "probation", "relaunch", "watchdog", "wifi",
)  # fmt: skip
# A deployment's own restarts can cause these exceptions.
OUTAGES = "Unknown", "NotCommitted", "LockLost"
SLIPS = "NameError", "TypeError", "AttributeError", "ImportError"  # Code causes these, not wires.
NAME_CHARACTERS, ERROR_CHARACTERS = 20, 60  # A status may cut them to this length.
SUBJECTS = {
    "failing": "task",
    "failed": "job",
    "no_proof": "job",
    "stuck": "job",
    "silent": "sensor",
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
        subject = f"{SUBJECTS[self.type]} {self.name}" if self.type in SUBJECTS else "the board"
        error = f" ({reason(self.error)})" if self.error else ""
        return f"{subject} {PHRASES.get(self.type, 'has crashed')}{error}"

    def has_error_of(self, other: "Problem") -> bool:
        return self.error[:ERROR_CHARACTERS] == other.error[:ERROR_CHARACTERS] != ""


def problems(status: Status) -> list[Problem]:
    """Those of a board's problems that a version can cause."""
    summary = status.summary
    errors = dict([status["last_failure"]] if "last_failure" in status else [])
    found = [Problem("failing", task, errors.get(task, "")) for task in summary.failing]
    if summary.app_fault and status.get("cause") != "update":
        found.append(Problem(summary.app_fault, APP, errors.get(APP, "")))
    for name, job in status.jobs.items():
        if job.state == "failed" and not job.reason.startswith(OUTAGES):
            found.append(Problem("failed", name, job.reason))
        if job.trouble in SUBJECTS:
            found.append(Problem(job.trouble, name))
    # Earlier versions report both states as "silent", so an upgrade makes neither a new problem.
    causes = {"silent": "", "no_number": f"it {PHRASES['no_number']}"}
    found += [
        Problem("silent", name, causes[state]) for name, state in summary.sensors if state in causes
    ]
    if summary.machines and summary.machines[1]:
        found.append(Problem("machine", APP))
    # On trial, `last_failure` may still be that of the version before.
    if status.get("failures") and "trial" not in status:
        found += [Problem(RAISED, *one) for one in errors.items() if not one[1].startswith(OUTAGES)]
    return [one for one in found if one.name not in OF_BOARD or one.type not in (RAISED, "failing")]


def is_new(problem: Problem, own: Collection[Problem], anywhere: Collection[Problem]) -> bool:
    """own, anywhere: the problems that this board, and that any board, had before.

    Jobs and leadership move between boards, so their problems count wherever they occurred.
    """
    if problem.type in ("failed", RAISED) and any(map(problem.has_error_of, anywhere)):
        return False
    if problem.type in ("no_proof", "stuck"):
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

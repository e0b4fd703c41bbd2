"""Names the app's failing and dead code, for a status. Loaded only after an exception."""

from raft.interpreter import IS_CPYTHON

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Protocol

    from raft.node.events import Events

    class Tasks(Protocol):
        _running: list
        dead: "dict | tuple"

    class NodeWithTasks(Protocol):
        events: Events
        known_jobs: "dict | None"

        @property
        def runner(self) -> Tasks: ...


WITHIN_MS = 3600000  # for three failures
SLACK_MS = 30000
NAME_CHARACTERS, SUBJECT_CHARACTERS = 20, 50


def task_fields(node: "NodeWithTasks") -> dict:
    names, now_ms = [], node.events.uptime()
    for task in node.runner._running:
        if len(task.failed_at) == 3 and _keeps_failing(now_ms, *task.failed_at):
            name, args = task.failed_call
            # A job's task has the job's key among its arguments, and job_fields.py reports on it.
            if not [key for key in args if type(key) is bytes and key in (node.known_jobs or ())]:
                names.append(name[:NAME_CHARACTERS])
    fields = {"failing": sorted(set(names))} if names else {}
    dead = dict(node.runner.dead)  # A timer may change it meanwhile.
    if ended := [one[:SUBJECT_CHARACTERS] for one in sorted(dead) if is_unretrieved(dead[one])]:
        fields["ended"] = ended
    return fields


def is_unretrieved(task: object) -> bool:
    """Whether nobody has awaited that failed task. None stands for a callback."""
    # Neither interpreter has a public way to ask that doesn't also retrieve the exception.
    if IS_CPYTHON:
        return getattr(task, "_log_traceback", True)
    return getattr(task, "state", None) is None


def _keeps_failing(now_ms: int, first: int, second: int, third: int) -> bool:
    """A task works again once it has run for much longer than between those failures."""
    longest_ms = max(second - first, third - second)
    return third - first < WITHIN_MS and now_ms - third < 2 * longest_ms + SLACK_MS

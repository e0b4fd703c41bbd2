"""Records that an exception has ended a task which the app has created. Loaded when one does."""

import asyncio

from raft.interpreter import IS_CPYTHON, sleep_ms
from raft.node.report.task_fields import is_unretrieved

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from board.supervision.tasks import Tasks

RETRIEVE_MS = 50  # `wait_for` and `gather` retrieve an exception in a later turn of the loop.


def note_dead_task(tasks: "Tasks", name: str, error: Exception, is_of_job: bool) -> None:
    """Call it in the task's last step. is_of_job: the task was created while a job ran here."""
    subject, dead = "task " + name, tasks.dead_code()
    if is_of_job and type(error).__name__ == "LockLost":
        return  # The task has ended with its job, which another board continues.
    if not (subject in dead and is_unretrieved(dead[subject])):
        dead[subject] = task = asyncio.current_task()
        tasks.start("log", _report, tasks, name, task, error)


async def _report(tasks: "Tasks", name: str, task: "asyncio.Task", error: Exception) -> None:
    await sleep_ms(RETRIEVE_MS)
    if is_unretrieved(task):
        tasks.keep_failure(name, error)
        if IS_CPYTHON:  # CPython would print the exception only when the task is freed.
            context = {"message": "The task has failed", "exception": error, "future": task}
            asyncio.get_event_loop().call_exception_handler(context)
    elif tasks.dead_code().get("task " + name) is task:
        del tasks.dead_code()["task " + name]

"""A board's task runner: it also watches the app's tasks, and keeps count of failures."""

import gc

from board.record import SUPERVISED
from board.supervision.watched import Watched
from raft.app.runner import PAUSE_MS, Runner, Task
from raft.interpreter import print_exception, sleep_ms

STEP_MS = 125
UNTOLD = 5  # failures in a row for which there was no memory to tell them: then the node ends


class Tasks(Runner):
    """The tasks of a board beside its node. lives: counts their failures (safe_mode.Lives).

    parts: what has something to do now and then, all in one task: each would take some 300 bytes.
    Each has `step()`, called every `EVERY` steps of STEP_MS, and a NAME.
    probation, scale: None unless the app is suspected of a reset (probation.py, scale.py).
    log: None unless somebody reads what the board prints (logs.py).
    restarting: None, or the task that ends the jobs and resets the board (reboot.py).
    open_update: None unless the board is receiving an update (ota/update.py).
    waiting: None unless the app's own tasks wait for stored values (app/waiting.py).
    transfers: a term, and how often an update has tried to transfer its leadership (reboot.py).
    """

    probation = scale = log = restarting = open_update = waiting = None
    transfers = 0, 0
    _untold = 0

    def __init__(self, events, lives):
        super().__init__(events)
        self.parts = []
        self.lives = lives

    def start_app(self, name, function, args, is_leader_only=False):
        """Start a task of the app, which is watched, and may be left out for a while."""
        mark = SUPERVISED + name
        if self.probation:
            function = self.probation.guard(mark, function, is_leader_only)
        task = Task()
        return self.launch(task, Watched(self, mark, task.repeat(self, name, function, args)))

    def failed(self, name, error):
        """Count a failure, and tell it with its traceback, if there is the memory for that."""
        try:
            if isinstance(error, MemoryError) and not self.scale:
                self.lives.starved = self.lives.running
            count = self.lives.task_failed()
            print_exception(error)
            self._events("failure", task=name, error=repr(error), count=count)
            self._untold = 0
            if self.lives.trial and not self.lives.trial.excuses(name, error):
                return self.lives.trial.fail(error)
            self.keep_failure(name, error)
        except Exception:
            gc.collect()  # whoever failed has left it
            self._untold += 1
            if self._untold == UNTOLD and self.node:
                # A program that has taken all memory gives it back by a new start alone.
                self.node.failed(name, error)

    def after_stop(self) -> None:  # type: ignore[override]
        """Save the log's note (board/storage/checkpoint.py)."""
        if self.lives.checkpoint:
            next(self.lives.checkpoint)

    def keep_failure(self, name: str, error: BaseException) -> None:
        """Let `raftctl status` and `raftctl logs` show that exception."""
        from board.supervision.failure import keep

        keep(self, name, error)

    async def beat(self):
        """What its parts do, for ever."""
        steps = 0
        while True:
            steps += 1
            for part in self.parts:
                if steps % part.EVERY == 0:
                    try:
                        part.step()
                    except (Exception, SystemExit) as e:
                        self.failed(part.NAME, e)
                        await sleep_ms(PAUSE_MS)
            await sleep_ms(STEP_MS)

"""Keeps a computer among real boards away from their loads, since its own pins are imitated."""

import asyncio

from raft.app.locks.job import GiveWay, job_of
from raft.app.locks.locking import Taking

REASON = "this computer has no real pins"


class Spectator:
    """Stands between the app's node and its board.start.Board. Jobs with outputs never start.

    boards_jobs: the names of the jobs that take an output's lock inside their functions.
    """

    def __init__(self, board, boards_jobs: "list | tuple" = ()) -> None:
        self.config, self.run_node, self.host = board.config, board.run_node, board.host
        self._board, self._boards_jobs = board, boards_jobs

    def make_output(self, *arguments):
        output = self._board.make_output(*arguments)
        self.decline(output.job)
        for name in self._boards_jobs:
            self.decline(job_of(output.job.node, name.encode()))
        return output

    def decline(self, job) -> None:
        """Never take that job's lock from now on, and don't count as a spare for it."""
        job.guard, job.state, job.reason = self, "declined", REASON

    def add_proof(self, *arguments) -> tuple:
        """Its imitated pins prove nothing."""
        return ()

    def guarded_taking(self, job, ttl_s: int) -> Taking:
        return _Refused(job.node, job.key, ttl_s, job)


class _Refused(Taking):
    async def take(self) -> None:
        inside = [one for one in self.node.takings if one.holder is self.holder]
        for taking in inside:
            if taking.observer:
                self.observer.guard.decline(taking.observer)
        if len(inside) > 1:
            raise GiveWay(REASON)  # or it would keep the boards from the job that it is inside
        await asyncio.Event().wait()

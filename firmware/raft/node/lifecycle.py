"""Starts a node's tasks, and ends them when it stops, leaves or fails."""

import asyncio

from raft import interpreter
from raft.interpreter import sleep_ms
from raft.node.housekeeping import Housekeeping
from raft.refusals import Refused

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable

LEAVE_STEP_MS = 10
STOP_MS = 50  # between two looks whether it was stopped


class Lifecycle(Housekeeping):
    """Runs one task for each socket and one for the ticks. If one fails, the node has failed."""

    _hear_clients: "Callable"  # defined by `Node`

    async def serve(self):
        """Take part until `stop` is called; raises what a task has failed with.

        After a failure nothing in RAM is to be trusted: make a new Node from the flash.
        """
        self.greet()
        self._start("peers", self.endpoint.serve, self.hear_peers)
        self._start("clients", self._clients.serve, self._hear_clients)
        self._start("tick", self._tick)
        try:
            while not self._is_stopped:  # an asyncio.Event would take 600 bytes of a board's heap
                await sleep_ms(STOP_MS)
        finally:
            self._is_stopped = True
            for task in self._tasks:
                task.cancel()
            self.endpoint.close()
            self._clients.close()
        if self._failure:
            raise self._failure

    def listen(self, name: str, endpoint) -> None:
        """Hear peers whenever the socket of another link is readable, too."""
        self._start(name, interpreter.serve, endpoint, self.hear_peers)

    def _start(self, name, task, *args):
        self._tasks.append(asyncio.create_task(self._supervise(name, task, *args)))

    async def _supervise(self, name, task, *args):
        try:
            await task(*args)
            self.failed(name, RuntimeError("it has ended"))
        except asyncio.CancelledError:
            if self._is_stopped:
                raise
            self.failed(name, RuntimeError("it was cancelled"))
        except Exception as e:
            self.failed(name, e)

    def stop(self):
        """End `serve`. What was acknowledged is durable already."""
        self._is_stopped = True

    async def leave(self):
        """Hand leadership over, if this node has it and another can take it, and `stop`.

        Takes as long as an election timeout at most.
        """
        left_ms = self.core.election_high if self._begins_to_hand_over() else 0
        while left_ms > 0 and (self.core.leading or self.service.pending):
            await sleep_ms(LEAVE_STEP_MS)
            left_ms -= LEAVE_STEP_MS
        self.stop()

    def _begins_to_hand_over(self):
        if not self._begin_step():
            return False
        begins = True
        try:
            try:
                self.core.transfer()
            except Refused:  # another leads, or this one alone can: nothing to wait for
                begins = False
            self._drive()
            self._is_amid = False
        except Exception as e:
            begins = False
            self.failed("leave", e)
        return begins

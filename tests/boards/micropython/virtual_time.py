"""MicroPython's asyncio on a virtual clock.

No time passes while tasks run; when all of them wait, it is at once as late as the first one wants.
Who waits for a socket waits until the timeline wakes it.
"""

import time
from asyncio import core

# The C code of tasks looks at the real clock, when it makes one ready (extmod/modasyncio.c).
# That has to seem past, and by less than half of the period after which the clock wraps.
_AHEAD_MS = 1 << 24


class _Queue:
    """Takes the place of asyncio's queue of those that wait for sockets."""

    map = {None: None}  # not empty: else asyncio would take an idle moment for the end

    def __init__(self, timeline):
        self._timeline = timeline
        self.waiting = {}  # number -> task
        self.poller = self
        self._sockets = {}  # by number
        self._ready = []

    def queue_read(self, socket):
        self.waiting[socket.fileno()] = core.cur_task
        self._sockets[socket.fileno()] = socket
        core.cur_task.data = self

    def remove(self, task):
        for number in [n for n in self.waiting if self.waiting[n] is task]:
            del self.waiting[number]

    def wake(self, number):
        self._ready.append((self._sockets[number], number))

    def ipoll(self, ms):
        self._ready.clear()
        self._timeline.run_until(None if ms < 0 else self._timeline.now + ms)
        return self._ready

    def wait_io_event(self, ms):
        for _, number in self.ipoll(ms):
            core._task_queue.push(self.waiting.pop(number), core.ticks())


def take_over(timeline):
    """Let asyncio live by that timeline; gives the queue of those that wait for sockets."""
    begun = time.ticks_add(time.ticks_ms(), _AHEAD_MS)
    core.ticks = lambda: time.ticks_add(begun, timeline.now)
    core._io_queue = _Queue(timeline)
    return core._io_queue

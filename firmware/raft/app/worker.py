"""Runs functions that block in a thread, so that the node's event loop continues.

One call runs at a time, in the order of their arrival, and its thread ends with it: on an ESP32 a
thread takes 6 KB of the radio's memory. It also keeps two calls out of a library at the same time.
"""

from _thread import start_new_thread

from raft.interpreter import sleep_ms

LOOK_MS = 10

_calls = []  # the first is running, or is next


class _Call:
    def __init__(self, function, args) -> None:
        self.function = function
        self.args = args
        self.result = None
        self.error: BaseException | None = None
        self.is_running = self.is_done = False

    def work(self) -> None:
        # Some MicroPythons run threads in parallel: this only replaces attributes that exist.
        try:
            self.result = self.function(*self.args)
        except BaseException as e:
            self.error = e
        self.is_done = True


async def call(function, args):
    """The result of `function(*args)`; raises what that raises.

    No thread can be interrupted. If the caller is cancelled, a call that has begun runs to its end,
    its outcome is dropped, and later calls wait for it.
    """
    own = _Call(function, args)
    _calls.append(own)
    try:
        while _next() is not own:
            await sleep_ms(LOOK_MS)
        start_new_thread(own.work, ())
        own.is_running = True
        await sleep_ms(0)  # however quick the call is: a loop of them must not starve the node
        while not own.is_done:
            await sleep_ms(LOOK_MS)
    finally:
        if not own.is_running:
            _calls.remove(own)
        _next()
    if own.error:
        raise own.error
    return own.result


def is_running() -> bool:
    return bool(_calls) and _calls[0].is_running and not _calls[0].is_done


def _next():
    """The first call that hasn't ended; None if there is none."""
    if _calls and _calls[0].is_done:
        _calls.pop(0)
    return _calls[0] if _calls else None

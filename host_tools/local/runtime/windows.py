"""Makes CPython on Windows behave as a node and its app expect of a board, or of Linux."""

import sys

assert sys.platform == "win32"

import asyncio
import errno
import faulthandler
import os
import select
import selectors
import signal
import socket
import time
from pathlib import Path

from host_tools.compat import windows, windows_console
from host_tools.virtual import config, system

BROKEN_PIPE = 141  # exit status, as a shell reports SIGPIPE

_putenv = os.putenv
_variables = {}  # of the environment, that were set here


def apply():
    """To be called before anything of the node is imported."""
    vars(asyncio.events).update(new_event_loop=_new_loop)
    vars(asyncio).update(new_event_loop=_new_loop)
    vars(socket).update(socket=_Socket)
    vars(os).update(rename=windows.replace, putenv=_set_variable)
    # Before Python 3.13 the monotonic clock has steps of 16 ms.
    vars(time).update(monotonic_ns=time.perf_counter_ns)
    vars(system).update(
        kill_after=_kill_after,
        replace_process=_replace_process,
        stop_on_signals=_stop_on_signals,
        wait_for_signal=_wait_for_signal,
        write_to_reader=_write_to_reader,
    )


def _new_loop():
    """The default one can't wait for a socket to become readable."""
    return asyncio.SelectorEventLoop(_Selector())


class _Selector(selectors.SelectSelector):
    """Forgets sockets that were closed, as epoll does. A node that stops closes them first."""

    def select(self, timeout=None):
        try:
            return super().select(timeout)
        except OSError:
            closed = [number for number in self.get_map() if _is_closed(number)]
            if not closed:
                raise
        for number in closed:
            self.unregister(number)
        return []


def _is_closed(number):
    try:
        select.select([number], [], [], 0)
    except OSError:
        return True
    return False


class _Socket(socket.socket):
    def __init__(self, *args, **named):
        super().__init__(*args, **named)
        if self.type == socket.SOCK_DGRAM:
            windows.prepare_udp(self)

    def recvfrom(self, *args):
        try:
            return super().recvfrom(*args)
        except BlockingIOError as e:  # with Winsock's own number
            raise BlockingIOError(errno.EAGAIN, e.strerror) from None


class _Output(windows_console.Output):
    def on_broken_pipe(self):
        os._exit(BROKEN_PIPE)


def _set_variable(name, value):
    _putenv(name, value)
    _variables[name] = value


def _kill_after(ms):
    # Its thread needs no interpreter lock, so it also ends a process that hangs.
    if ms:
        faulthandler.dump_traceback_later(ms / 1000, exit=True)
    else:
        faulthandler.cancel_dump_traceback_later()


def _replace_process(argv, keep):
    windows.restart(Path(config.home), _variables)


def _stop_on_signals():
    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGBREAK, signal.SIG_IGN)  # the parent gets it too, and passes it on
    windows.interrupt_when_terminated()


async def _wait_for_signal():
    has_come = asyncio.Event()
    windows.on_stop_signals(has_come.set)
    await has_come.wait()


def _write_to_reader():
    windows_console.prepare_streams(_Output)
    sys.stdout.reconfigure(line_buffering=True)

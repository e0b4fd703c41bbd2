"""A run of tests has a network of its own, with loopback and nothing else.

So nothing can leave the machine, whichever process sends it; and Linux counts what has no way.
"""

import ctypes
import errno
import fcntl
import os
import socket
import struct
import sys
from contextlib import suppress
from pathlib import Path

import pytest

from host_tools.config.cluster import LOOPBACK

NEW_USER, NEW_NETWORK = 0x10000000, 0x40000000  # linux/sched.h
SET_FLAGS, UP = 0x8914, 1  # linux/sockios.h, linux/if.h
CAPABILITIES = 0x20080522  # linux/capability.h: the version of its structures
COUNTS = Path("/proc/self/net/snmp")
DISCARD = 9  # a port


def strays() -> int:
    """How often this network had no way for what was to be sent, by IPv4."""
    names, numbers = (line.split() for line in COUNTS.read_text().splitlines()[:2])
    return int(numbers[names.index("OutNoRoutes")])


def enter() -> None:
    """Move this process, and all that it starts from now on, into such a network.

    Raises OSError if that isn't possible, perhaps when it has no network at all any more.
    """
    user, group = os.geteuid(), os.getegid()
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.unshare(NEW_NETWORK | (NEW_USER if user else 0)):
        raise OSError(ctypes.get_errno(), "unshare")
    if user:  # who isn't root may do it as the master of a world in which there is nobody else
        Path("/proc/self/setgroups").write_text("deny")
        Path("/proc/self/uid_map").write_text(f"{user} {user} 1")
        Path("/proc/self/gid_map").write_text(f"{group} {group} 1")
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sender:
        # Loopback isn't up yet: not even that has a way, which shows whether it is counted.
        with suppress(OSError):
            sender.sendto(b"", (LOOPBACK, DISCARD))
        if strays() != 1:
            raise OSError(errno.ENOSYS, "nothing is counted")
        fcntl.ioctl(sender, SET_FLAGS, struct.pack("16sh22x", b"lo", UP))
    if user:  # with a master's rights, tests could read what they must not
        libc.capset(struct.pack("Ii", CAPABILITIES, 0), bytes(24))


def join() -> str:
    """Enter such a network if a child of this process could; "", or why that isn't possible."""
    if sys.platform != "linux":
        return "that takes Linux"
    child = os.fork()
    if not child:
        status = 1
        try:
            enter()
            status = 0
        except OSError as e:
            status = e.errno or status
        finally:
            os._exit(status)
    status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    if status:
        return os.strerror(status)
    try:
        enter()
    except OSError as e:  # at once: this process has threads, as in a debugger
        return str(e)
    return ""


class Guard:
    """A plugin of pytest: a run fails if anything was to be sent beyond loopback."""

    def __init__(self) -> None:
        self._obstacle = join()
        self._first = 0 if self._obstacle else strays()
        self._seen = 0
        self._near: dict[str, None] = {}  # tests that had just ended when there were more

    def _found(self) -> int:
        return 0 if self._obstacle else strays() - self._first

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        found = self._found()
        if found > self._seen:
            self._seen = found
            self._near[report.nodeid] = None

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if self._found() and session.exitstatus == pytest.ExitCode.OK:
            session.exitstatus = pytest.ExitCode.TESTS_FAILED

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        found = self._found()
        terminalreporter.ensure_newline()
        if self._obstacle:
            line = f"NOT CHECKED: whether tests keep to loopback: {self._obstacle}"
        elif found:
            near = ", ".join(self._near) or "the last test"
            line = f"FAILED: sent beyond loopback {found} times, by {near} or a test beside it"
        else:
            terminalreporter.write_line("network: loopback alone, and nothing was sent beyond it")
            return
        terminalreporter.write_line(line, red=True, bold=True)

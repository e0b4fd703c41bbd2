"""Runs a command under one of the cluster's locks, the same that apps take (raft/lock.py)."""

import math
import os
import secrets
import shutil
import socket
import time
from collections.abc import Callable
from contextlib import suppress

from host_tools import compat
from host_tools.client import Client, ClusterError, Refused
from host_tools.ops.backup import fencing

NUMBER_VARIABLE = "RAFTCTL_FENCING_NUMBER"
MIN_TTL_S, MAX_TTL_S = 3, 3600  # of 2 s, too little is left to renew it and to end a command
RENEWALS = 4  # per TTL
CLOCK_SHARE = 1 / 16  # of the TTL, for clocks that differ
KILL_S = 0.2  # for SIGKILL to be sent and to work
GRACE_SHARE, MAX_GRACE_S = 1 / 8, 10.0  # of the TTL, from SIGTERM to SIGKILL
READ_S = 0.5  # between a waiter's reads
RETRY_S = 0.2


class Busy(Exception):
    """The lock wasn't free in time."""


class Lost(Exception):
    """The lock may be another's by now, and the command was ended."""


class NotStarted(Exception):
    """The system refused to start the command."""


class LockedCommand:
    """For one run. report: takes a line for the user."""

    def __init__(
        self, client: Client, name: str, ttl_s: int, report: Callable[[str], None]
    ) -> None:
        self._client = client
        self._name = name
        self._ttl_s = ttl_s
        self._certain_s = ttl_s - 1  # The TTL bounds a takeover, and a lock may last 1 s longer.
        self._report = report
        self._owner = os.fsencode(f"{socket.gethostname()}-")[:20] + secrets.token_hex(6).encode()
        self._number = 0
        self._renewed_at = 0.0  # when the last successful request was first sent
        self._problem = ""  # why the last renewal got no reply

    def run(self, command: list[str], wait_s: float = math.inf) -> int:
        """The command's status. Raises Busy, Lost, NotStarted, ClusterError and ValueError."""
        self._acquire(compat.clock() + wait_s)
        try:
            return self._hold(command)
        finally:
            self._release()

    def _request(self) -> tuple[int, int]:
        sent_at = compat.clock()
        number, seconds = self._client.lock(self._name, self._owner, self._certain_s)
        if number:
            self._renewed_at = sent_at
        return number, seconds

    def _until_renewal_s(self) -> float:
        return self._renewed_at + self._ttl_s / RENEWALS - compat.clock()

    def _deadlines(self) -> tuple[float, float]:
        kill_at = self._renewed_at + self._certain_s * (1 - CLOCK_SHARE) - KILL_S
        return kill_at - min(self._ttl_s * GRACE_SHARE, MAX_GRACE_S), kill_at

    def _acquire(self, give_up_at: float) -> None:
        self._number, seconds = self._request()  # only this one may fail: the setup may be wrong
        if not self._number and compat.clock() < give_up_at:
            self._report(f"waiting for the lock {self._name}")
        while not self._number:
            if not self._wait_until_free(seconds, give_up_at):
                raise Busy(f"the lock {self._name} is taken")
            try:
                self._number, seconds = self._request()
            except Refused:
                raise
            except ClusterError:
                if compat.clock() >= give_up_at:
                    raise
                seconds = 0
                time.sleep(RETRY_S)
        if self._until_renewal_s() < 0:  # the reply took so long that little of the TTL is left
            self._number = self._request()[0]
            if not self._number:
                self._acquire(give_up_at)

    def _wait_until_free(self, seconds: int, give_up_at: float) -> bool:
        """Whether it seems free in time. This only reads: each request would be written to flash.

        seconds: until it expires, by the last reply.
        """
        offset = None  # of this computer's clock from cluster time
        while (left_s := give_up_at - compat.clock()) > 0:
            with suppress(ClusterError):
                _, owner, until = fencing.parsed(self._client.get(self._name))
                if not owner:
                    return True
                if offset is None:
                    offset = compat.clock() + seconds - until
                if compat.clock() >= until + offset:
                    return True
            time.sleep(min(READ_S, left_s))
        return False

    def _hold(self, command: list[str]) -> int:
        """The deadline is kept elsewhere, so a renewal may block for as long as it likes."""
        environment = {**os.environ, NUMBER_VARIABLE: str(self._number)}
        loss = ""
        try:
            with compat.Guarded(command, environment, *self._deadlines()) as guarded:
                while (status := guarded.wait(max(self._until_renewal_s(), RETRY_S))) is None:
                    if not loss:
                        loss = self._renew()
                        guarded.set_deadline(*((0.0, 0.0) if loss else self._deadlines()))
        except OSError as e:
            raise NotStarted(f"{command[0]}: {e.strerror}{_start_advice(command[0], e)}") from e
        if loss or guarded.is_overdue:
            cause = loss or self._problem or "it wasn't renewed in time"
            raise Lost(f"the lock {self._name} was lost, and the command ended: {cause}")
        return status

    def _renew(self) -> str:
        """Why the lock is certainly lost; empty if it isn't."""
        self._problem = ""
        try:
            if self._request()[0] != self._number:
                return "it has expired, or its key was changed"
        except ValueError as e:
            return str(e)
        except ClusterError:
            self._problem = "the cluster didn't confirm a renewal; see `raftctl status`"
        return ""

    def _release(self) -> None:
        if self._problem and compat.clock() >= self._deadlines()[0]:
            return  # it expires before a cluster that is down would reply
        try:
            self._client.unlock(self._name, self._owner)
        except ClusterError:
            self._report(f"the lock {self._name} wasn't released; it expires in {self._ttl_s} s")


def _start_advice(program: str, error: OSError) -> str:
    if isinstance(error, FileNotFoundError) and shutil.which(program):
        return "; its #! line names a missing interpreter, or has a Windows line ending"
    if isinstance(error, PermissionError) and os.path.isfile(program) and os.name == "posix":
        return "; make it executable with `chmod +x`"
    return ""

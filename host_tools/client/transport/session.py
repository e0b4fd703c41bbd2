"""A session of a client, by which each of its commands takes effect once.

raft/state/sessions.py tells how; of each client there may be several, and each has one command
under way at a time.
"""

# mypy: allow-untyped-calls

import struct
import time

from host_tools.client.transport.pending import (
    NO_EFFECT,
    OPEN_OUTCOME,
    PROBLEMS,
    UNCHANGED,
    ClusterError,
    NotCommitted,
    Refused,
    Request,
    Steps,
    Unknown,
)
from host_tools.client.transport.protocol import Exchange
from host_tools.raftlib import admin, kv, messages, sessions

FULL = PROBLEMS[messages.STATE_FULL]


class Session:
    """id: by which nodes know it; 0: not opened yet. life_s: for how long, unused.

    in_doubt: its last command may have an effect yet, until a later one is done.
    is_restoring: a full store takes its commands too; that needs the role admin.
    """

    def __init__(self) -> None:
        self.is_restoring = False
        self._start(0)

    def _start(self, renewals: int) -> None:
        self._renewals = renewals  # of the exchange that it belongs to
        self.id = 0
        self.life_s = 0
        self.in_doubt = False
        self._used = 0.0  # when it last was
        self._number = 0  # of its last command
        self._opening: Request | None = None

    def command(self, asks: Exchange, payload: bytes, deadline: float) -> Steps[bytes]:
        """The machine's result. Raises NotCommitted or Unknown."""
        if self._renewals != asks.renewals:
            self._start(asks.renewals)
        while True:
            began = asks.now()
            # Half its life: the cluster's time may run faster. But what is in doubt can have its
            # effect until a later command of the same session is done, or the session is over.
            is_old = began - self._used >= self.life_s / 2 and not self.in_doubt
            if not self.id or is_old:
                yield from self._open(asks, deadline)
            self._number += 1  # never used again: a copy may still be on its way
            data = sessions.command(self.id, self._number, payload)
            sent_at, slept_s = asks.now(), _slept_s()
            result, was_repeated, is_withdrawn = yield from self._settle(asks, data, deadline)
            self.in_doubt = False
            if result[0] == sessions.DONE:
                self._used = began
                if is_withdrawn and result[1:] == kv.BROKEN:
                    raise NotCommitted(f"{FULL}; {UNCHANGED}")
                return bytes(result[1:])
            # The session has made room for others. The command gets another one, unless an earlier
            # copy may have come before that.
            self.id = 0
            asks.busy += 1
            passed_s = asks.now() - sent_at + max(0, _slept_s() - slept_s)
            if was_repeated and not sessions.had_no_effect(result, int(1000 * passed_s)):
                raise Unknown(f"the client's session expired meanwhile; {OPEN_OUTCOME}")

    def _settle(
        self, asks: Exchange, data: bytes, deadline: float
    ) -> Steps[tuple[bytes, bool, bool]]:
        """What `_send` returns, and whether the client has tried to withdraw the command.

        A full store refuses one copy, and another may still find room. So NO_EFFECT is then sent
        under the command's number. Only one of the two is applied, and the result tells which.
        """
        try:
            return *(yield from self._send(asks, data, deadline, False)), False
        except Unknown as refusal:
            if not str(refusal).startswith(FULL):
                raise
            withdrawal = data[: sessions.HEADER_BYTES] + sessions.NO_EFFECT
            try:
                return *(yield from self._send(asks, withdrawal, deadline, True)), True
            except ClusterError:  # The time is over, or the leader runs 0.9.0 and refuses it.
                raise refusal from None

    def _send(
        self, asks: Exchange, data: bytes, deadline: float, was_repeated: bool
    ) -> Steps[tuple[bytes, bool]]:
        """The result, and whether it may be that of a later copy than the first."""
        kind = messages.WRITE
        if self.is_restoring:
            kind, data = messages.ADMIN, bytes((admin.RESTORE,)) + data
        for _ in range(sessions.EXPIRED_TRIES):
            request = Request(kind, data, deadline)
            request.in_doubt = was_repeated
            try:
                result = yield request
            finally:  # also if whoever waits for it gives up
                self.in_doubt = self.in_doubt or request.may_have_effect()
            if result is None:
                raise asks.failure(request)
            was_repeated = request.in_doubt or request.copies > 1
            if not was_repeated or result != bytes((sessions.EXPIRED,)):
                break
        return result, was_repeated

    def _open(self, asks: Exchange, deadline: float) -> Steps[None]:
        # If whoever waits for it gives up, the next command has the session: nodes keep few.
        request = self._opening or Request(messages.WRITE, sessions.OPEN, outlives=True)
        request.deadline = deadline
        self._opening = request
        result = yield request
        self._opening = None
        if request.refusal:
            raise Refused(request.refusal)
        if result is None:
            raise NotCommitted(f"{asks.reason(request)}; {NO_EFFECT}")
        self._used = request.asked_at
        self.id, self.life_s = struct.unpack_from("<II", result, 1)
        self._number = 0


def _slept_s() -> float:
    """Grows while the computer is suspended, when its monotonic clock stands still."""
    return time.time() - time.monotonic()

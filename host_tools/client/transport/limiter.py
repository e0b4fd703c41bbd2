"""Many calls of one client at the same time: as many as the nodes bear, and the others in order.

All of it are steps (pending.py). Who waits for its turn has a question that the client answers
itself.
"""

# mypy: allow-untyped-calls

import os
from collections import deque

from host_tools.client.transport.pending import (
    NO_EFFECT,
    OPEN_OUTCOME,
    NotCommitted,
    Question,
    Steps,
    T,
    Unknown,
)
from host_tools.client.transport.protocol import Exchange
from host_tools.client.transport.session import Session
from host_tools.raftlib import requests, sessions

FIRST = 4  # calls at a time: a board takes 8, and its socket keeps 6 datagrams
MOST = sessions.MAX_SESSIONS // 2  # and so many sessions: there are other clients, too
MOST_OF_CREDENTIAL = sessions.MAX_OWN_SESSIONS // 2


class Turns:
    """Lets calls go: one more with each that is done, and half as many when it is too much.

    That is when a leader is BUSY, or has ended a session for want of room. From then on, one more
    with each round of them. (So does TCP.)
    """

    def __init__(self, asks: Exchange) -> None:
        self._asks = asks
        self._most = MOST if asks.is_owner else MOST_OF_CREDENTIAL
        self._limit = float(FIRST)
        self._is_limit_known = False
        self._busy = asks.busy  # when it was last looked at
        self._going = 0
        self._waiting: deque[Question] = deque()
        self._idle: list[Session] = []  # the one used last goes next, so that the others get old
        self._doubtful: list[Session] = []
        self._settling = 0  # of those, by other calls
        self._unsettled: deque[Question] = deque()  # calls that wait for that

    def read(self, steps: Steps[T], deadline: float) -> Steps[T]:
        """Take the steps when it is their turn."""
        yield from self._take(deadline)
        try:
            return (yield from steps)
        finally:
            self._give()

    def command(self, payload: bytes, deadline: float = 0.0) -> Steps[bytes]:
        """The machine's result. Raises NotCommitted or Unknown."""
        deadline = deadline or self._asks.now() + self._asks.timeout
        yield from self._take(deadline)
        try:
            if self._doubtful or self._settling:
                yield from self._settle(deadline)
            session = self._idle.pop() if self._idle else Session()
            return (yield from self._by(session, payload, deadline))
        finally:
            self._give()

    def _by(self, session: Session, payload: bytes, deadline: float) -> Steps[bytes]:
        try:
            return (yield from session.command(self._asks, payload, deadline))
        finally:
            (self._doubtful if session.in_doubt else self._idle).append(session)

    def _settle(self, deadline: float) -> Steps[None]:
        """Let no earlier command have an effect any more.

        One of unknown outcome may have it until a later one of its session is done. And whoever
        knows that its outcome is unknown must not see it undo what he does next.
        """
        while self._doubtful or self._settling:
            if not self._doubtful:
                question = Question(deadline=deadline)
                self._unsettled.append(question)
                if (yield question) is None:
                    raise self._late(deadline)
                continue
            self._settling += 1
            session = self._doubtful.pop()
            nothing = requests.unlock(b"?", os.urandom(requests.MAX_OWNER))  # nobody's
            try:
                yield from self._by(session, nothing, deadline)
            except Unknown as e:
                if session.in_doubt:  # or else it is over, and the doubt, too
                    raise NotCommitted(str(e).removesuffix(OPEN_OUTCOME) + NO_EFFECT) from e
            finally:
                self._settling -= 1
                while self._unsettled:
                    self._answer(self._unsettled.popleft())

    # Turns

    def _take(self, deadline: float) -> Steps[None]:
        if self._going < int(self._limit) and not self._waiting:
            self._going += 1
            return
        question = Question(deadline=deadline)
        self._waiting.append(question)
        has_turn = None
        try:
            has_turn = yield question
        finally:
            if not has_turn and question in self._waiting:
                self._waiting.remove(question)
            elif not has_turn:  # it was given to who doesn't want it any more
                self._give()
        if not has_turn:
            raise self._late(deadline)

    def _give(self) -> None:
        """Give one's turn back, and so to those that wait."""
        self._adapt()
        self._going -= 1
        while self._waiting and self._going < int(self._limit):
            self._going += 1
            self._answer(self._waiting.popleft())

    def _adapt(self) -> None:
        if self._busy != self._asks.busy:
            self._busy = self._asks.busy
            if self._going <= self._limit:  # else the leader means those that went before
                self._limit = max(1.0, self._going / 2)
                self._is_limit_known = True
        elif self._waiting:
            more = 1 / self._limit if self._is_limit_known else 1
            self._limit = min(self._limit + more, self._most)

    def _answer(self, question: Question) -> None:
        question.answers.append(True)
        self._asks.tell(question, is_over=True)

    def _late(self, deadline: float) -> NotCommitted:
        timeout = self._asks.timeout
        reason = f"earlier calls have taken all of the {timeout:g} s"
        if not self._asks.heard(deadline - timeout):
            reason = self._asks.unheard()
        return NotCommitted(f"{reason}; {NO_EFFECT}")

"""Sends numbered orders of an update to one board, several at a time."""

# mypy: allow-untyped-calls

import math
from collections.abc import Sequence

from host_tools.client.transport.pending import Question
from host_tools.client.transport.protocol import Exchange
from host_tools.raftlib import board_requests as wire
from host_tools.raftlib import messages

SIZE = 3  # orders in flight: each that waits on a board takes 1.8 KB of its radio's memory
GAP_S = 0.015  # between two of them, so that they arrive in order; a board takes longer for each
LEAST_WAIT_S = 0.3  # the longest erase of a board's flash


class Window(Question):
    """Go-back-N. A board carries orders out in sequence, so an answer stands for all before it.

    The one answer is (status, result): of the last order, or of the first that has failed. There
    is none if the board makes no progress within `timeout` (s).
    """

    def __init__(self, node: int, orders: Sequence[bytes], timeout: float) -> None:
        super().__init__(messages.ADMIN)
        self._node = node
        self._orders = orders
        self._timeout = timeout
        self._done = 0  # orders that are carried out
        self._next = 0  # to be sent
        self._places: dict[int, int] = {}  # the number of a datagram -> the place of its order
        self._wait_s = LEAST_WAIT_S
        self._send_at = 0.0
        self._resend_at = math.inf
        self._refused = 0  # answers in a row that say OUT_OF_TURN

    def go_on(self, asks: Exchange, now: float) -> float:
        if now >= self._resend_at:
            self._next = self._done
            self._resend_at = math.inf
            self._wait_s = min(2 * self._wait_s, self._timeout / 8)
            asks.find(now, (self._node,))
        if self._has_room() and now >= self._send_at:
            self.payload = self._orders[self._next]
            asks.give_number(self, self._node)
            self._places[self.number] = self._next
            asks.send(self._node, self)
            self._next += 1
            self._send_at = now + GAP_S
            self._resend_at = now + self._wait_s
        return min(self._send_at if self._has_room() else self._resend_at, self.deadline)

    def _has_room(self) -> bool:
        return self._next < min(self._done + SIZE, len(self._orders))

    def hear(
        self, asks: Exchange, node: int, number: int, status: int, hint: int, result: bytes
    ) -> None:
        place = self._places[number]
        if node != self._node or place < self._done or status == messages.BUSY:
            return
        if result == wire.OUT_OF_TURN:
            # An order before it was lost, or the answer to this one. If that is all that the board
            # says to the whole window again and again, it has restarted.
            self._refused += 1
            if self._refused < 8 * SIZE:
                return
        if status != messages.OK or result[:1] != wire.DONE or place == len(self._orders) - 1:
            self.answers.append((status, bytes(result)))
            asks.tell(self, is_over=True)
            return
        now = asks.now()
        self._done = place + 1
        # What was refused has overtaken this one, and is due now.
        self._next = self._done if self._refused else max(self._next, self._done)
        self._refused = 0
        self._wait_s = max(LEAST_WAIT_S, 0.75 * self._wait_s)
        self._resend_at = now + self._wait_s
        self.deadline = now + self._timeout
        asks.wake_at = now

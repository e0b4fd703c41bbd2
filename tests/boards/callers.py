"""The shipped client (host_tools/client/) in the virtual time and air of boards (world.py).

Each caller is a thread, and the world stands still while one of them does something.
"""

import os
import random
import threading
from collections.abc import Callable
from functools import partial
from types import SimpleNamespace
from typing import Any

from host_tools.client import sync
from host_tools.client.finding import discovery, hints
from host_tools.client.transport import connection
from host_tools.ops.deploy import order
from host_tools.ops.deploy.judging import judge
from host_tools.ops.membership import quorum
from host_tools.raftlib import client_codec
from tests.boards.world import World
from tests.support.waiting import PATIENCE_S

HOST = "10.0.0.200"  # of the machine on which they all are

_own = threading.local()
_callers: list["Caller"] = []  # all whose threads `give_back` has yet to end


class Ended(BaseException):
    """Unwinds the work of a caller whose world is over."""


class Caller:
    """Calls `work` in `world`, as soon as time goes on there. is_done: it has returned."""

    def __init__(self, world: World, work: Callable[..., None], *arguments: object) -> None:
        self.world = world
        self._work = partial(work, *arguments)
        self.is_done = False
        self._failure: BaseException | None = None
        self._goes, self._stands = threading.Lock(), threading.Lock()
        self._goes.acquire()
        self._stands.acquire()
        self._turn = 0
        self._is_ending = False
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()
        _callers.append(self)
        world.timeline.at(world.timeline.now, self._go_on, 0)

    def _run(self) -> None:
        _own.caller = self
        self._goes.acquire()
        try:
            if not self._is_ending:
                self._work()
        except BaseException as e:
            self._failure = e
        self.is_done = True
        self._stands.release()

    def _go_on(self, turn: int) -> None:
        """Called by the world."""
        if turn == self._turn and not self._is_ending:
            self._turn += 1
            self._goes.release()
            self._stands.acquire()
            if self._failure:
                raise self._failure

    def wait(self, ms: int) -> None:
        """For so long, or until somebody calls `wake`."""
        if not self._is_ending:
            self.world.timeline.at(self.world.timeline.now + ms, self._go_on, self._turn)
            self._stands.release()
            self._goes.acquire()
        if self._is_ending:
            raise Ended

    def wake(self) -> None:
        self.world.timeline.at(self.world.timeline.now, self._go_on, self._turn)

    def end(self) -> None:
        """Interrupt the work where it waits, and join the thread."""
        self._is_ending = True
        if not self.is_done:
            self._goes.release()
        self._thread.join(PATIENCE_S)


def sleep(ms: int) -> None:
    """Of the caller whose thread this is."""
    _own.caller.wait(ms)


class Socket:
    """What the client knows as a UDP socket."""

    def __init__(self) -> None:
        self._caller: Caller = _own.caller
        self._letters: list[tuple[bytes, tuple[str, int]]] = []
        self._is_waited_for = False
        self._ms = 0
        air = self._caller.world.air
        self._address = HOST, air.free_port()
        air.bound[self._address] = self  # type: ignore[assignment]

    def setsockopt(self, *option: int) -> None:
        pass

    def settimeout(self, seconds: float) -> None:
        self._ms = round(seconds * 1000)

    def sendto(self, data: bytes, to: tuple[str, int]) -> None:
        if not to[0].startswith("127."):  # no node is on this machine
            self._caller.world.send(bytes(data), self._address, to)

    def arrived(self, data: bytes, sender: tuple[str, int]) -> None:
        self._letters.append((data, sender))
        if self._is_waited_for:
            self._caller.wake()

    def recvfrom(self, most: int) -> tuple[bytes, tuple[str, int]]:
        if not self._letters:
            self._caller, self._is_waited_for = _own.caller, True
            self._caller.wait(max(1, self._ms))
            self._is_waited_for = False
        if not self._letters:
            raise TimeoutError
        return self._letters.pop(0)

    def close(self) -> None:
        del self._caller.world.air.bound[self._address]


class Outside:
    """A machine whose radio always works."""

    def is_deaf(self) -> bool:
        return False

    is_saving = is_deaf


TAKEN = (
    (client_codec.draw.__globals__, "os"), (vars(connection), "os"), (vars(connection), "time"),
    (vars(connection), "connect"), (vars(order), "time"), (vars(discovery), "own_networks"),
    (vars(hints), "board_names"), (vars(judge), "time"), (vars(quorum), "time"),
    (vars(sync), "time"),
)  # fmt: skip
OWN = [names[name] for names, name in TAKEN]


def take_over(world: World) -> None:
    """The clients of this process live in that world, until `give_back`."""
    dice = random.Random(world.seed + world.timeline.now)  # no client is one that was there before
    chance: Any = SimpleNamespace(**vars(os) | {"urandom": dice.randbytes})
    clock: Any = SimpleNamespace(
        monotonic=lambda: world.timeline.now / 1000,
        sleep=lambda s: sleep(round(1000 * s)),
        time=world.timeline.utc,
    )
    # None of this machine's networks is there, nor its name server.
    own = chance, chance, clock, Socket, clock, tuple, lambda node: (), clock, clock, clock
    for (names, name), value in zip(TAKEN, own, strict=True):
        names[name] = value
    world.air.boards[HOST] = Outside()


def give_back() -> None:
    """End all callers. The clients of this process live in the real world again."""
    while _callers:
        _callers.pop().end()
    for (names, name), value in zip(TAKEN, OWN, strict=True):
        names[name] = value

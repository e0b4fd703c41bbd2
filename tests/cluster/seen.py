"""A simulated run as a page that plays in any browser, as `raftctl view` shows a real one."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from host_tools.device.messages.hindsight import OTHER_CAUSES
from host_tools.device.messages.story import EVENTS
from host_tools.ui.web.history import Record
from host_tools.ui.web.scenario_report import as_page
from host_tools.virtual.trace_records import Teller
from tests.cluster.board import PEERS, US, Board
from tests.cluster.simulator import World
from tests.support.portable.events import Calls

SLOW = 20  # times as slow as it was
HELP = "write the run into a page to look at (manual/first-app.md)"


class Seen:
    """Listens to a world, which goes on as if nobody did. records: what has happened."""

    def __init__(self, world: World) -> None:
        self.records: list[Record] = []
        self._world = world
        self._tellers: dict[int, tuple[int, Teller]] = {}  # of a board's life
        self._cut: set[tuple[int, int]] | None = None
        self._run, world._run = world._run, self._runs  # type: ignore[method-assign]
        self._boot, world._boot = world._boot, self._boots  # type: ignore[method-assign]
        self._crash, world._crash = world._crash, self._crashes  # type: ignore[method-assign]
        self._send, world.send = world.send, self._sends  # type: ignore[method-assign]
        self._fate, world.chance.fate = world.chance.fate, self._decides  # type: ignore[method-assign]
        for board in world.boards:
            self._look(board)

    def now(self) -> int:
        return int(self._world.now * SLOW // US)

    def say(self, text: str) -> None:
        self.records.append(["a", self.now(), text, True])

    def _look(self, board: Board) -> None:
        """At a node that may have done something, or be another one than before."""
        if self._cut != self._world.cut:
            self._cut = set(self._world.cut)
            cuts = [[a, b] for a, b in sorted(self._cut) if a < b and (b, a) in self._cut]
            world = {"slow": SLOW, "delay": 0, "loss": 0, "cuts": cuts, "own": False}
            self.records.append(["w", self.now(), world])
        if not board.node:
            return
        life, teller = self._tellers.get(board.id, (0, None))
        if teller is None or life != board.lives:
            self.records.append(["n", self.now(), board.id, "up", ""])
            teller = Teller(board.node, self.records.append, self.now)
            teller.tells_all = True
            board.node.events = self._recorded(board.id, board.node.events)
            self._tellers[board.id] = board.lives, teller
        teller.look_closely()

    def _recorded(self, node, events):
        def on_event(what, **fields):
            if what in (*EVENTS, *OTHER_CAUSES, "members"):
                self.records.append(["v", self.now(), node, what, fields])
            events(what, **fields)

        return Calls(on_event)

    def _runs(self, board: Board, function: Callable[[], None]) -> None:
        self._run(board, function)
        self._look(board)

    def _boots(self, board: Board) -> None:
        self._boot(board)
        self._look(board)

    def _crashes(self, board: Board) -> None:
        self._crash(board)
        self.records.append(["n", self.now(), board.id, "down", ""])

    def _sends(self, sender: tuple[int, int], to: tuple[int, int], data: bytes) -> None:
        if to[1] == PEERS and (sender[0], to[0]) in self._world.cut:
            self.records.append(self._tellers[sender[0]][1].letter(data, -1))
        self._send(sender, to, data)

    def _decides(self, sender: Any, to: tuple[int, int], data: bytes, drawn: Any) -> Any:
        copies = self._fate(sender, to, data, drawn)
        if to[1] == PEERS:
            for delay, spoilt in copies or [(0, "lost")]:
                ms = -1 if spoilt else delay * SLOW // US
                self.records.append(self._tellers[sender[0]][1].letter(data, ms))
        return copies


@contextmanager
def seen(file: Path | None, title: str) -> Iterator[Callable[[World], World]]:
    """Write that page if a file is given, however the run ends: to be called with its world."""
    found: list[Seen] = []

    def look(world: World) -> World:
        if file:
            found.append(Seen(world))
        return world

    try:
        yield look
    except Exception as e:
        if found:
            found[-1].say(f"{type(e).__name__}: {e}")
        raise
    finally:
        if file and found:
            file.write_text(as_page(title, found[-1].records), encoding="utf-8")
            print(f"open {file} in a browser")

"""Runs a board once it has booted (boot.py): the app, the node, and the parts around them.

Whatever fails beside the node is told and started again (board/supervision/tasks.py). When the node
itself fails, nothing in RAM is to be trusted, and the board starts anew from its flash; when that
happens too often, it leaves the app out, and then rests in safe mode
(board/supervision/safe_mode.py). The BOOT button keeps it there.

stages.py has the stages of the start. A client board's node is a raft.remote.driver.Driver.
"""

import asyncio
import gc

from board.stages import open_client, open_node
from board.supervision.crash import restart
from board.supervision.tasks import Tasks
from board.supervision.watched import watch_own_tasks
from raft.heap_gate import LOGS, admits
from raft.interpreter import APP_CREATES_TASKS, APP_HAS_SETTINGS, IS_CLIENT, on_stopped_clock
from raft.loader import BEFORE_OPEN, PREPARATION_CODE, end_stage, free_code
from raft.node.events import Events
from raft.wire.board_requests import BUSY, FAILURE, LINES, TYPE_AT

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from board.supervision.safe_mode import Lives


class Board:
    """What is around a node.

    It is the supervisor and the guard of the app's node (raft/program.py).

    settings: the configuration. wifi: None if there is none. gone_back: the mark of a version that
    has failed here, if this one runs again because of that (board/versions.py). has_node: whether
    a node was started. failure: what that has ended with.
    """

    resume = None  # runs the node on when the app has ended (board/app/hosted.py)

    def __init__(self, settings, lives, wifi, gone_back):
        self.config = settings
        self._watchdog_ms = settings.get("board", {}).get("watchdog_ms", 0)
        self.events = wifi.events if wifi else Events(settings["id"])
        self.lives = lives
        self.tasks = Tasks(self.events, lives)
        self.wifi = wifi
        self.watchdog = None
        self.gone_back = gone_back
        self.has_node = False
        self.failure = None

    def live(self, folder):
        """Come to safe mode, or run the version in that folder until somebody stops it."""
        try:
            self._try_to_live(folder)
        except KeyboardInterrupt:
            from board.supervision import halt

            halt.interrupted(self.tasks, self.events, self._watchdog_ms or self.watchdog)

    def _try_to_live(self, folder):
        try:
            if may_start(self, self.lives):
                self._run(folder)
        except KeyboardInterrupt:
            raise
        except BaseException as e:
            self.crash(e)

    def crash(self, error):
        restart(error, self.lives, self.events)

    def _run(self, folder):
        """Run the program, and a node without one if there is none, or it doesn't come so far."""
        if self._watchdog_ms:
            from board.supervision.watchdog import Watchdog

            self.watchdog = Watchdog(self._watchdog_ms)
        if self.lives.is_updating:
            self.events("updating")
        elif "app" in self.config:
            self._run_program(folder, self.config["app"]["name"])
        if not self.has_node:
            if IS_CLIENT:
                from raft.remote.driver import Driver as Node
            else:
                from raft.node.node import Node  # type: ignore[assignment]

            node = Node(self.config)
            self.run_node(node, node.serve, False)
        if self.resume and not self.failure:
            self.resume()
        if self.failure:
            raise self.failure  # whatever the program has made of it

    def _run_program(self, folder, name):
        try:
            for module in prepared(self, folder, self.config, self.events, self.tasks).split():
                __import__(module)
            if not self.has_node:
                raise RuntimeError("apps/%s.py has to end with node.run()" % name)
        except (Exception, SystemExit) as e:
            if self.failure or isinstance(e, MemoryError):
                raise  # it is the node that has failed; or the heap has taken what the radio needs
            self.tasks.failed("app", e)
            from board.app.relaunch import schedule

            schedule(self.tasks, self.wifi, self.events)

    def run_node(self, node, serve, has_app=True):
        self.has_node = True
        try:
            asyncio.run(self.serve(node, serve, has_app))
        except BaseException as e:
            self.failure = e
            raise

    def host(self, node, serve):
        from board.app.hosted import start

        return start(self, self.lives, node, serve)

    def open_log(self, node) -> None:
        """Take that stage of the start ahead of the others (board/app/hosted.py)."""
        from board.stages import _open_log

        _open_log(self, node)

    def make_output(self, *arguments):
        """See `Node.output`. From the first call on, the guard feeds the watchdog."""
        from board.app.guard import Guard
        from board.app.making import new_output

        if not isinstance(self.watchdog, Guard):
            deployed = self.config.get("deployed", "")
            self.watchdog = Guard(self.tasks, deployed, self._watchdog_ms)
        return new_output(self.watchdog, *arguments)

    async def serve(self, node, serve, has_app):
        """serve: the driver's method of that name, which an app's node overrides."""
        try:
            free_code(PREPARATION_CODE)
            end_stage(BEFORE_OPEN)
            if IS_CLIENT:
                await open_client(self, node, has_app)
            else:
                await open_node(self, node, has_app)
            await serve()
        finally:
            await self.tasks.stop()

    def serve_admin(self, order):
        """Reply to the owner's request for an update, or for the board's output."""
        if len(order) > TYPE_AT and order[TYPE_AT] in (LINES, FAILURE):
            if self.tasks.log:
                return self.tasks.log.answer(order)
            if not admits(LOGS):
                return BUSY
            from board.logs import follow

            return follow(self.tasks).answer(order)
        from board.ota.orders import answer  # here: it takes heap only while there are orders

        return answer(self.tasks, order)


def may_start(board: Board, lives: "Lives") -> bool:
    """Report the cause of a restart. Returns False if a held button asks for safe mode."""
    on_stopped_clock.append(lives.reset_for_clock)
    cause = lives.facts.get("healed", lives.cause)
    if cause:
        board.events("restarted", after=cause, crashes=lives.crashes)
    hardware = board.config.get("board", {})
    if "button" not in hardware:
        return True
    from board.supervision import halt

    is_held = asyncio.run(halt.is_held(hardware["button"]))
    if is_held:
        halt.enter("button", board.events, hardware)
    end_stage(BEFORE_OPEN)
    return not is_held


def prepared(board, folder, settings, events, tasks):
    """Prepare the board for its app; the names of the modules to import."""
    from board.app.launch import admit, prepare, share

    admit(tasks, events, settings)
    entry = prepare(folder, settings, events)
    share(settings, events, tasks)
    if APP_CREATES_TASKS:
        watch_own_tasks(board, tasks)
    end_stage(BEFORE_OPEN)
    from raft.program import Node

    if APP_HAS_SETTINGS:  # Loaded before the app, for the reason that `boot.load_node` gives.
        from raft.app.settings.form import row_of  # noqa: F401

    Node.deployed_on = board
    gc.collect()
    return entry


def main(folder="", state=0, other="", mark=""):
    """Run the version that `versions.enter` (board/versions.py) has entered."""
    from board.boot import made

    board = made(Board, folder, state, mark)
    del made  # or this frame would keep its code
    end_stage(BEFORE_OPEN)
    if board:
        board.live(folder)

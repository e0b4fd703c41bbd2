"""Runs a board once it has booted (boot.py): the app, the node, and the parts around them.

Whatever fails beside the node is told and started again (board/supervision/tasks.py). When the node
itself fails, nothing in RAM is to be trusted, and the board starts anew from its flash; when that
happens too often, it leaves the app out, and then rests in safe mode
(board/supervision/safe_mode.py). The BOOT button keeps it there.

A client board starts the same way. Its node is a raft.remote.driver.Driver, which has no log.
"""

import asyncio
import gc
import sys

from board.memory.heap import collections
from board.radio.health import Health
from board.record import FAILURE_FILE
from board.storage.checkpoint import save_commits
from board.supervision.crash import restart
from board.supervision.tasks import Tasks
from board.supervision.watched import watch_own_tasks
from raft.interpreter import (
    APP_CREATES_TASKS,
    IS_CLIENT,
    MAY_JOIN,
    MAY_USE_CLOCK,
    MAY_USE_ESPNOW,
    WAKES_LATE,
    collect_early,
    free_heap,
    on_stopped_clock,
    sleep_ms,
)
from raft.loader import (
    BEFORE_OPEN,
    BEFORE_RUN,
    NODE_START_CODE,
    PREPARATION_CODE,
    START_CODE,
    before_load,
    end_stage,
    free_code,
)
from raft.report.events import Events

if IS_CLIENT:
    from board.sleep import deep_sleep, follow_again

REPLAYED_ENTRIES = 1700  # at most, after a start: a ring that is due has as many of 64 bytes
BACKLOG = 100  # entries, which a board applies in a fifth of a second
CLIENT_GARBAGE = 8192  # bytes between two collections on a client board
JOINED_MS = 20  # between two looks whether the network is there
LOG_ORDERS = 10, 11  # of board/logs.py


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
        self._around = settings.get("board", {})
        self._events = wifi.events if wifi else Events(settings["id"])
        self._lives = lives
        self._tasks = Tasks(self._events, lives)
        self._wifi = wifi
        self._watchdog = None
        self._gone_back = gone_back
        self.has_node = False
        self.failure = None

    def live(self, folder):
        """Come to safe mode, or run the version in that folder until somebody stops it."""
        has_watchdog = "watchdog_ms" in self._around
        try:
            self._try_to_live(folder)
        except KeyboardInterrupt:
            from board.supervision import halt

            halt.interrupted(self._tasks, self._events, has_watchdog or self._watchdog)

    def _try_to_live(self, folder):
        lives = self._lives
        try:
            on_stopped_clock.append(lives.reset_for_clock)
            cause = lives.facts.get("healed", lives.cause)
            if cause:
                self._events("restarted", after=cause, crashes=lives.crashes)
            if not is_halted(self._around, self._events):
                self._run(folder)
        except KeyboardInterrupt:
            raise
        except BaseException as e:
            self.crash(e)

    def crash(self, error):
        restart(error, self._lives, self._events)

    def _run(self, folder):
        """Run the program, and a node without one if there is none, or it doesn't come so far."""
        if "watchdog_ms" in self._around:
            from board.supervision.watchdog import Watchdog

            self._watchdog = Watchdog(self._around["watchdog_ms"])
        if self._lives.is_updating:
            self._events("updating")
        elif "app" in self.config:
            self._run_program(folder, self.config["app"]["name"])
        if not self.has_node:
            if IS_CLIENT:
                from raft.remote.driver import Driver as Node
            else:
                from raft.node import Node  # type: ignore[assignment]

            node = Node(self.config)
            self.run_node(node, node.serve, False)
        if self.resume and not self.failure:
            self.resume()
        if self.failure:
            raise self.failure  # whatever the program has made of it

    def _run_program(self, folder, name):
        try:
            __import__(prepared(self, folder, self.config, self._events, self._tasks))
            if not self.has_node:
                raise RuntimeError("apps/%s.py has to end with node.run()" % name)
        except (Exception, SystemExit) as e:
            if self.failure or isinstance(e, MemoryError):
                raise  # it is the node that has failed; or the heap has taken what the radio needs
            self._tasks.failed("app", e)
            from board.app.relaunch import schedule

            schedule(self._tasks, self._wifi, self._events)

    def run_node(self, node, serve, has_app=True):
        self.has_node = True
        try:
            asyncio.run(self.serve(node, serve, has_app))
        except BaseException as e:
            self.failure = e
            raise

    def host(self, node, serve):
        from board.app.hosted import start

        return start(self, self._lives, node, serve)

    def make_output(self, *arguments):
        """See `Node.output`. From the first call on, the guard feeds the watchdog."""
        from board.app.guard import Guard
        from board.app.making import new_output

        if not isinstance(self._watchdog, Guard):
            deployed = self.config.get("deployed", "")
            self._watchdog = Guard(self._tasks, deployed, self._around.get("watchdog_ms", 0))
        return new_output(self._watchdog, *arguments)

    async def serve(self, node, serve, has_app):
        """serve: the driver's method of that name, which an app's node overrides."""
        try:
            await self._open(node, has_app)
            await serve()
        finally:
            await self._tasks.stop()

    async def _open(self, node, has_app):
        free_code(PREPARATION_CODE)
        end_stage(BEFORE_OPEN)
        settings, events, tasks = self.config, self._events, self._tasks
        board, counts = self._around, self._lives.facts
        node.events = events
        node.facts.append(counts)
        parts = tasks.parts
        parts.append(self._lives)
        trial = self._lives.trial
        if trial:
            trial.tasks = tasks
            trial.wifi = self._wifi
            parts.append(trial)
            node.about["trial"] = True
        if self._gone_back:
            node.about["gone_back"] = self._gone_back
        if self._watchdog:
            parts.append(self._watchdog)
        tasks.start("beat", tasks.beat)
        # What a board hasn't got, it doesn't load.
        wifi = self._wifi
        led = console = link = health = None
        if MAY_JOIN and wifi:
            tasks.start("wifi", wifi.run)
        if board:
            from board.serial.console import Console

            console = Console(events, settings.get("deployed", ""), wifi, counts, tasks)
            if "usb" in board:
                console.writer = events.write
            parts.append(console)
        if "led" in board:
            from board.led import Led

            led = Led(board, wifi)
            parts.append(led)
        if IS_CLIENT:
            open_client(node, tasks, self._lives.saved)
        else:
            from board.opening import open_node

            open_node(node)  # while the radio joins
        if MAY_USE_ESPNOW and "espnow" in board:
            from board.radio.setup import second_link

            link = second_link(node, settings, wifi)
            parts.append(link)
        if wifi:
            health = Health(tasks, node, wifi, link)
            parts.append(health)
        # An app's tasks expect the network if there is one: wait for the first attempt to join.
        # On trial a task's failure would roll the version back, so there it waits for success.
        while wifi and not wifi.has_joined and (trial or not wifi.reason):
            node.is_offline = True
            await sleep_ms(JOINED_MS)
        node.is_offline = False
        for part in (led, console, self._watchdog, trial, wifi, tasks):
            if part:
                part.node = node
        node.about["deployed"] = settings.get("deployed", "")
        recall_failure(node)
        node.on_update = self._update
        if IS_CLIENT:
            collect_early(CLIENT_GARBAGE)
        elif WAKES_LATE and free_heap() is not None:  # on a board
            node.facts.append({"gc": 0, "gc_ms": 0})
            node.idle = collections(node, node.facts[-1], health)
            node.compaction.most_entries = REPLAYED_ENTRIES
            if node.store.last - node.store.snapshot.index > BACKLOG:
                from board.storage.replay import Replay

                parts.append(Replay(node, parts, BACKLOG))
        if self._lives.is_updating:
            from board.ota.update import start_update

            start_update(tasks, node, "app" in settings)
        if self._watchdog:
            self._watchdog.step()  # from now on it bites soon, whatever the program does
        if IS_CLIENT:
            node.facts.append(wifi.facts)
        elif wifi:
            self._lives.checkpoint = save_commits(node)
            node.facts.append(wifi.facts)
            wifi.on_address = node.greeter.look
        if MAY_USE_CLOCK and has_app and node.time_of_day:
            keep_time(node.time_of_day, tasks)
        if has_app:
            node.begin(tasks)
        settings.clear()
        self._around = None
        end_start()
        if IS_CLIENT:
            follow_again(node, tasks)

    def _update(self, order):
        if len(order) > 5 and order[5] in LOG_ORDERS:
            if self._tasks.log:
                return self._tasks.log.answer(order)
            from board import logs

            return logs.answer(self._tasks, order)
        from board.ota.orders import answer  # here: it takes heap only while there are orders

        return answer(self._tasks, order)


def is_halted(board, events):
    """Whether somebody holds the button: then the board is in safe mode."""
    if "button" not in board:
        return False
    from board.supervision import halt

    is_held = asyncio.run(halt.is_held(board["button"]))
    if is_held:
        halt.enter("button", events, board)
    end_stage(BEFORE_OPEN)
    return is_held


def prepared(board, folder, settings, events, tasks):
    """Prepare the board for its app; the name of the module to import."""
    from board.app.launch import admit, prepare, share

    admit(tasks, events, settings)
    entry = prepare(folder, settings, events, tasks.lives.trial)
    share(settings, events, tasks)
    if APP_CREATES_TASKS:
        watch_own_tasks(board, tasks)
    end_stage(BEFORE_OPEN)
    from raft.program import Node

    Node.deployed_on = board
    gc.collect()
    return entry


def keep_time(clock, tasks) -> None:
    """Take the time over from before a restart, and pass it on at the next."""
    from board.storage.kept_time import restore

    restore(clock, tasks.lives)

    def save() -> None:
        from board.storage import kept_time

        kept_time.save(clock)

    tasks.after_stop = save


def recall_failure(node) -> None:
    """Let the status name the last failure of an earlier life (board/supervision/failure.py)."""
    try:
        with open(FAILURE_FILE, encoding="utf-8") as file:
            task, error = file.readline()[:-1].split("\t", 1)
        node.about["last_failure"] = [task, error]
    except (OSError, ValueError):
        pass


def open_client(node, tasks, saved: bytes) -> None:
    node.open(saved)
    node.on_sleep = lambda ms: deep_sleep(node, tasks, ms)


def main(folder="", state=0, other="", mark=""):
    """Run the version that `versions.enter` (board/versions.py) has entered."""
    from board.boot import made

    board = made(Board, folder, state, mark)
    del made  # or this frame would keep its code
    end_stage(BEFORE_OPEN)
    if board:
        board.live(folder)


def end_start() -> None:
    """Free the code that only a start needs, which is some KB of heap."""
    end_stage(BEFORE_RUN)
    setattr(sys.modules["board"], "callback", before_load)  # noqa: B010 (archive.py isn't linked)
    if not IS_CLIENT:
        free_code(NODE_START_CODE)
    free_code(START_CODE)

"""Three boards with the starter, whose plugs a test pulls and whose pins it reads."""

import json
import socket
import threading
import time
from contextlib import contextmanager, suppress

from host_tools.client import Client, ClusterError
from host_tools.folders import FIRMWARE
from host_tools.virtual.hardware.modules import PINS
from tests.boards.board import level
from tests.boards.page import PASSWORD, serving
from tests.host_tools.web.browser import opened
from tests.host_tools.web.owner import PHONE, Owner
from tests.host_tools.web.viewed import PATIENCE_S, speaking, viewed
from tests.support.project import projects

PIN, BOARDS = 26, (1, 2, 3)
STARTER = (FIRMWARE.parent / "host_tools" / "starter" / "pump.py.txt").read_text("utf-8")
STARTER = STARTER.replace('node.settings["pin"]', str(PIN))
CLICK = """
const button = [...document.querySelectorAll("button")].find((b) => b.textContent == arguments[0]);
const isReady = !!button && !button.disabled && !button.closest("[hidden]");
if (isReady) button.click();
return isReady;
"""
LENGTH = 'document.querySelector(".job select").selectedOptions[0].value = arguments[0]'


class Site:
    """off, cut: the boards without power, and without links."""

    LAG_S = 5.0  # by which the page's texts may be older than the moment at which a test reads them

    def __init__(self, browser, file):
        self.browser, self.owner, self.file = browser, Owner(browser), file
        self.off, self.cut, self._started_at = set(), set(), {}
        self.owner.look_with(PHONE)
        browser.driver.execute_cdp_cmd("Emulation.setTimezoneOverride", {"timezoneId": "UTC"})

    def now(self):
        return time.monotonic()

    def utc(self):
        return time.time()

    def wait(self, seconds=0.2):
        time.sleep(seconds)

    def click(self, text):
        """Unless that button is hidden or disabled. Returns whether it was clicked."""
        return self.browser.driver.execute_script(CLICK, text)

    def pause(self, seconds):
        """By the page's button, though it offers no such length."""
        self.browser.driver.execute_script(LENGTH, seconds)
        self.click("Pause")

    @contextmanager
    def reading_store(self, keys):
        """Gives a function for the latest values by key, which has none during an outage."""
        latest, is_over = [{}], threading.Event()

        def read():
            with Client(self.file, 1) as client:
                while not is_over.wait(0.3):
                    try:
                        latest[0] = {key: client.get(key) for key in keys}
                    except ClusterError:
                        latest[0] = {}

        (reader := threading.Thread(target=read)).start()
        try:
            yield lambda: latest[0]
        finally:
            is_over.set()
            reader.join()

    def plug(self, board, is_on):
        if is_on == (board in self.off):
            self._plug(board, is_on)
            self.off ^= {board}
            self._started_at.pop(board, None)

    def up_s(self, board):
        """Since it was seen to have started. That takes long on a busy machine."""
        now = self.now()
        if board not in self.off | self._started_at.keys() and self._has_started(board):
            self._started_at[board] = now
        return now - self._started_at.get(board, now)

    def restore(self):
        for board in BOARDS:
            self.plug(board, True)

    def pumping(self):
        return {board for board in BOARDS if board not in self.off and self._level(board)}


class Viewed(Site):
    """`raftctl view --desk` serves the page."""

    def __init__(self, browser, folder, address):
        super().__init__(browser, next(folder.glob("raft-view-*/cluster.toml")))
        self._address = address

    def open(self, board=1):
        self.browser.driver.get(self._address)

    def sever(self, board):
        """board: 0 mends all links."""
        self._do("sever", pairs=[[board, other] for other in BOARDS if board not in (0, other)])
        self.cut = self.cut | {board} if board else set()

    def restore(self):
        super().restore()
        self.sever(0)

    def _plug(self, board, is_on):
        self._do("plug", board=board, on=is_on)

    def _do(self, deed, **fields):
        with speaking(self._address) as view:
            view.send(json.dumps({"do": deed, "with": fields}))
            while not isinstance(reply := json.loads(view.recv(PATIENCE_S)), dict):
                pass
        assert not reply.get("error")

    def _has_started(self, board):
        return self._level(board) is not None

    def _level(self, board):
        with suppress(OSError, ValueError):
            pins = json.loads((self.file.parent / "state" / f"node-{board}" / PINS).read_bytes())
            return pins["outputs"].get(str(PIN))


class Served(Site):
    """Virtual ESP32s without PSRAM serve the page themselves."""

    def __init__(self, browser, desk, addresses):
        super().__init__(browser, desk.file)
        self.desk, self._addresses = desk, addresses

    def open(self, board=1):
        def is_loaded():
            with suppress(Exception):  # The board may still be starting.
                self.browser.driver.get("http://{}:{}/".format(*self._addresses[board - 1]))
            return self.browser.all("#password")

        if self.browser.wait(is_loaded)[0].is_displayed():
            self.owner.sign_in(PASSWORD)

    def _plug(self, board, is_on):
        plugged = self.desk.boards[board - 1]
        plugged.plug_in() if is_on else plugged.unplug()

    def _has_started(self, board):
        with suppress(OSError), socket.create_connection(self._addresses[board - 1], 1):
            return True

    def _level(self, board):
        return level(self.desk.boards[board - 1].flash.path, PIN)


@contextmanager
def in_view(folder, app=STARTER, more=""):
    """more: for the end of cluster.toml."""
    projects.make(folder, "", more=more)
    (folder / "apps" / "mine.py").write_text(app, "utf-8")
    with opened() as browser, viewed(folder, "--desk") as address:
        yield Viewed(browser, folder, address)


@contextmanager
def on_boards(folder):
    with serving(folder, STARTER) as (desk, addresses), opened() as browser:
        yield Served(browser, desk, addresses)
        names = "failure", "crash", "restarted"
        for board in desk.boards:
            assert not any(map(board.events, names)), board.text

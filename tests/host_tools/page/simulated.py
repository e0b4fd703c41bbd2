"""The boards' page in a browser, on simulated boards and in their virtual time.

The page, its API and the firmware are the shipped ones. Only HTTP and the password are left out.
"""

import json
from contextlib import contextmanager
from pathlib import Path

from host_tools import page
from host_tools.client.reports import schedules
from host_tools.folders import FIRMWARE
from tests.host_tools.page.sites import BOARDS, PIN, Site
from tests.product.harness.scenes import running

STEP_S = 0.5
PRELUDE = Path(__file__).with_name("virtual_time.js").read_text("utf-8")
CONFIG = {"current_s": 7, "zone": "UTC"}
# Before a test's app, which has `node` and `relay`
SERVER = """
from apps.page_api import Api

node.page_api = Api(node, %r)
"""
STARTER = """
every_s = node.setting("every_s", 45, min=20, max=86400, unit="s")
run_s = node.setting("run_s", 30, min=1, max=60, unit="s")

@node.schedule("pump", every_s=every_s, resume=True, rotate=True)
async def pump(run):
    relay.on()
    await run.sleep(run_s.value)
"""


class Simulated(Site):
    LAG_S = STEP_S
    ahead_s = 0  # of the browser's clock

    def __init__(self, browser, pump, file):
        super().__init__(browser, file)
        self.pump, self.simulation = pump, pump.simulation
        self._requests, self._replies = [], []

    def open(self, board=1):
        send = self.browser.driver.execute_cdp_cmd
        source = f"const START_MS = {self._browser_ms()}, FIRST_BOARD = {board};{PRELUDE}"
        added = send("Page.addScriptToEvaluateOnNewDocument", {"source": f"{{{source}}}"})
        self.browser.driver.get(self.file.as_uri())
        send("Page.removeScriptToEvaluateOnNewDocument", added)
        self._requests, self._replies = [], []

    def now(self):
        return self.simulation.now / 1000

    def utc(self):
        return self.simulation.timeline.utc()

    def wait(self, seconds=STEP_S):
        """The page sees only the end of that time."""
        for number, id, *request in self._requests:
            if node := self.simulation.boards[id].node:
                serve = self._server(node, number, request, self._replies)
                self.simulation.boards[id].boot.loop.call_soon(node.beside, "page", serve)
        self.simulation.run(seconds)
        for node in self._nodes():
            node.page_api.pass_time(round(1000 * seconds))
        script = "return advance(...arguments)"
        self._requests = self.browser.driver.execute_script(
            script, self._browser_ms(), self._replies
        )
        self._replies.clear()

    def _browser_ms(self):
        return 1000 * (self.utc() + self.ahead_s)

    @staticmethod
    def _server(node, number, request, replies):
        rows = []

        async def emit(row):
            rows.append(json.dumps(row))

        async def serve():
            await node.page_api.reply(emit, *request)
            replies.append([number, rows])

        return serve

    @contextmanager
    def reading_store(self, keys):
        def read():
            nodes = [node for node in self._nodes() if node.stale_ms() < 3000]
            store = nodes and max(nodes, key=lambda node: node.applied).own_kv
            return {key: store.get(bytes([len(key)]) + key.encode()) for key in keys if nodes}

        yield read

    def record(self):
        with self.reading_store(["_jobs/pump"]) as read:
            return schedules.record(read().get("_jobs/pump"))

    def sever(self, board):
        """board: 0 mends all links."""
        self.cut = self.cut | {board} if board else set()
        hosts = {id: self.simulation.boards[id].host for id in BOARDS}
        pairs = [(hosts[id], host) for id in self.cut for host in hosts.values()]
        self.simulation.network.cuts = {pair[::way] for pair in pairs for way in (1, -1)}

    def restore(self):
        super().restore()
        self.sever(0)

    def _nodes(self):
        return [board.node for board in self.pump.boards if board.node]

    def _plug(self, board, is_on):
        plugged = self.simulation.boards[board]
        plugged.restore_power() if is_on else plugged.cut_power()

    def _has_started(self, board):
        return bool(self.simulation.boards[board].node)

    def _level(self, board):
        return self.simulation.boards[board].pins.get(PIN)


@contextmanager
def simulated(browser, folder, app=STARTER, serving=BOARDS, **options):
    """serving: the boards with a page. options: for `running`. The page isn't open yet."""
    file, api = folder / "page.html", (FIRMWARE / "raft_page" / "api.py").read_text("utf-8")
    file.write_text(page.for_boards(), "utf-8")
    (folder / "apps").mkdir()
    (folder / "apps" / "page_api.py").write_text(api, "utf-8")
    config = CONFIG | {"boards": [[id, f"board-{id}", 80 * (id in serving)] for id in BOARDS]}
    with running(folder, SERVER % config + app, **options) as pump:
        yield Simulated(browser, pump, file)

"""Three ESP32s as `up` installs them, with a full store, and all that can take their heap.

    python -m tests.boards.pressure [--seed 2] [--app FOLDER] [status page ...]

The app is the starter with its page, padded until the memory plan only just accepts it. Each board
also carries the plan's allowance for a real chip. Time is virtual (world.py).
"""

import argparse
import json
import random
import shutil
import tempfile
from collections import Counter
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import replace
from itertools import count
from pathlib import Path

from host_tools.client import Client, ClusterError, NotCommitted, snapshot
from host_tools.client.transport.pending import Each
from host_tools.config import cluster, secrets_file
from host_tools.config.board_settings import BoardSettings
from host_tools.device.messages.log_parser import parse
from host_tools.folders import PACKAGE
from host_tools.ops import ota, remote_logs
from host_tools.ops.deploy.plan import CONFIG
from host_tools.ops.memory import board_plan
from host_tools.raftlib import admin, limits, messages
from host_tools.toolchain import building
from host_tools.toolchain.memory import costs
from tests.boards import callers, deployed
from tests.boards.board import RELEASED_HEAP, level
from tests.boards.garden import PAGE_PORT, PASSWORD, TimedBoard
from tests.boards.watched import Watched
from tests.boards.world import IN_WORLD, World
from tests.support.clients import raw_http

STARTER = (PACKAGE / "starter" / "pump.py.txt").read_text(encoding="utf-8")
PIN, JOB = 26, "pump"
STEP_MS, START_MS = 250, 8000
ROOMY_HEAP = "800k"
PADDING = 64  # bytes: the plan accepts the app, and would refuse it with so many more


def starter(folder, addition=""):
    """The cluster of the starter with its page. addition: code in place of the padding."""
    (folder / "apps").mkdir()
    described = deployed.cluster(folder, 3, {"name": "pump", "pin": PIN})
    described = deployed.released(replace(described, settings=BoardSettings(page=PAGE_PORT)))
    size = 0
    while True:
        lengths = [200] * (size // 232) + [size % 232]  # A heap has room for small pieces only.
        padding = "".join(f"b'{n:03}{'.' * length}', " for n, length in enumerate(lengths))
        text = STARTER.replace("node.run()", (addition or f"padding = {padding}") + "\nnode.run()")
        (folder / "apps" / "pump.py").write_text(text, encoding="utf-8")
        building.forget()
        plan = planned(described)
        assert not plan.missing, plan.rows()
        slack = plan.free + plan.sure_loan - plan.work.set_aside - 1024 * plan.min_kb
        if slack < PADDING or addition:
            return described
        size += slack - PADDING // 2 if slack < 1024 else slack - 512


def planned(described):
    return board_plan.of(described, described.nodes[1], deployed.build(described, 1))


class Site:
    """answered: by activity and board, the requests that have got what they wanted.

    config: replaces keys of each board's. is_exact: for the first board (micropython/memory.py),
    which then has a large heap.
    """

    def __init__(self, described, seed, config=None, is_exact=False):
        self.described, self.plan = described, planned(described)
        self.world, self.random = World(seed), random.Random(seed)
        self.world.program = IN_WORLD.with_name("browsed.py")
        self.answered = Counter()
        self.boards = [self._board(node, config or {}) for node in described.nodes]
        if is_exact:
            self.boards[0].environment["BOARD_EXACT"], self.boards[0].heap = "1", ROOMY_HEAP
        symbols = deployed.build(described, 1).symbols
        self.watched = [
            Watched(board, symbols) for board in self.boards if board.heap != ROOMY_HEAP
        ]
        self._round = 0
        self._log_at = {}

    def _board(self, node, config):
        text = json.dumps(deployed.config(self.described, node) | config)
        for left in self.described.folder.glob(f"node-{node}.*"):  # by an earlier site
            left.unlink()
        flash = deployed.flash(self.described, node, {CONFIG: text.encode()})
        board = TimedBoard(self.world, node, flash, RELEASED_HEAP)
        board.environment |= {"BOARD_RELEASED": "1", "BOARD_BALLAST": str(costs.CHIP_ALLOWANCE)}
        return board

    def run(self, ms):
        """Let time pass. No heap may outgrow its plan, and each radio keeps its minimum."""
        for _ in range(ms // STEP_MS):
            self.world.timeline.run_until(self.world.timeline.now + STEP_MS)
        for watched in self.watched:
            watched.look()
            assert not watched.problems, (watched.problems, watched.last_words())

    def do(self, work):
        def with_client():
            with Client(self.described.path, 20) as client:
                work(client)

        caller = callers.Caller(self.world, with_client)
        while not caller.is_done:
            self.run(STEP_MS)

    def lasting_client(self):
        """One for several callers in turn, so that the boards keep no further channels."""
        made = []
        self.do(lambda _: made.append(Client(self.described.path, 20)))
        return made[0]

    def holder(self, pin=PIN):
        """The board whose output is on, as soon as there is one."""
        for _ in range(120_000 // STEP_MS):
            for board in self.boards:
                if board.is_on and level(board.flash, pin) == 1:
                    return board
            self.run(STEP_MS)
        raise AssertionError("no board does the job")

    def take_over(self, job=JOB, pin=PIN):
        """Cut the power of the board that has just started a run, which also leads."""
        self.do(lambda client: _start_run(client, job))
        holder = self.holder(pin)
        with suppress(ClusterError):
            self.do(lambda client: _lead(client, holder.id))
        before = self.resumed()
        self.watched[holder.id - 1].cut_power()
        self.run(self.random.choice((1000, 3000, 12_000)))
        holder.power_on()
        self.holder(pin)
        assert self.resumed() > before, "the run was not resumed"

    def resumed(self):
        lines = [line for board in self.boards for line in board.log.read_text().splitlines()]
        events = [event for event in map(parse, lines) if event and event.what == "run_started"]
        return sum(int(event.facts["done_s"]) > 0 for event in events)

    @contextmanager
    def busy(self, names):
        """Repeat those activities on each board meanwhile."""
        self._round += 1
        for name in names:
            for board in self.boards:
                callers.Caller(self.world, self._repeat, self._round, name, board)
        yield
        self._round += 1

    def _repeat(self, own_round, name, board):
        work, pause_ms = ACTIVITIES[name]
        with Client(self.described.path) as client:
            while own_round == self._round:
                callers.sleep(self.random.randint(pause_ms // 2, 3 * pause_ms // 2))
                with suppress(ClusterError, TimeoutError, remote_logs.Unreadable):
                    self.answered[name, board.id] += bool(work(self, client, board))

    def abandon(self, board):
        """Request the board's state from a browser that leaves the network at once."""
        address = board.host, PAGE_PORT
        request = raw_http.request(address, f"{PASSWORD}\nstate\n\n30")
        with closing(callers.Socket()) as browser:
            browser.sendto(request.replace(b"/api", b"/api?/gone"), address)
        callers.sleep(200)

    def browse(self, board, action, name="", value=""):
        """The rows with which the board's page replies, by their types; none if it is busy."""
        address, writes = (board.host, PAGE_PORT), {}
        request = raw_http.request(address, f"{PASSWORD}\n{action}\n{name}\n{value}")
        with closing(callers.Socket()) as browser:
            browser.settimeout(4)
            browser.sendto(request, address)
            while b"" not in writes.values() or len(writes) <= max(writes):
                data, _ = browser.recvfrom(0)
                writes[data[0]] = data[1:]
        lines = b"".join(writes[number] for number in sorted(writes)).splitlines()
        rows = [json.loads(line) for line in lines if line.startswith(b"[")]
        return {row[0]: row[1:] for row in rows}

    # The activities. Each returns whether it was served.

    def status(self, client, board):
        return board.id in client.statuses([board.id])

    def watch(self, client, board):
        with client.watch("c") as changes:
            client.add(f"c{board.id}")
            return next(changes)

    def logs(self, client, board):
        with ota.Updater(self.described, 3.0) as updater:
            page = remote_logs.page(updater, board.id, self._log_at.pop(board.id, 0))
        self._log_at[board.id] = page.first + len(page.lines)
        return True

    def export(self, client, board):
        return snapshot.read(client, b"", with_ttls=True)

    def verdict(self, client, board):
        (verdict, *_) = self.browse(board, "state", "", "5").get("verdict", [{}])
        return "spare" in verdict and "busy" not in verdict["text"]

    def page(self, client, board):
        has_runs = "run" in self.browse(board, "history", JOB)
        is_set = "committed" in self.browse(board, "set", "run_s", "60")
        return has_runs and is_set and "job" in self.browse(board, "state", "", "30")

    def write(self, client, board):
        client.put(f"long/{board.id}", b"%01000d" % self.world.timeline.now)
        return client.add(f"c{board.id}")

    def snapshot(self, client, board):
        return client.perform(_compact, board.id)


# Each with the mean pause between two of its requests, in ms
ACTIVITIES = {
    "status": (Site.status, 2000), "watch": (Site.watch, 1000), "logs": (Site.logs, 500),
    "export": (Site.export, 8000), "verdict": (Site.verdict, 3000), "page": (Site.page, 3000),
    "write": (Site.write, 700), "snapshot": (Site.snapshot, 3000),
}  # fmt: skip


def _compact(asks, node):
    return (yield Each({node}, messages.ADMIN, bytes((admin.COMPACT,))))


def stop(client, job):
    with suppress(NotCommitted):  # It may not be running.
        client.stop_job(job)
    callers.sleep(3000)


def _start_run(client, job):
    stop(client, job)
    with suppress(NotCommitted):  # The schedule may have started one by itself.
        client.run_job(job)


def _lead(client, node):
    with suppress(ClusterError):
        client.transfer(node)


def fill(client):
    for node in 1, 2, 3:
        client.add(f"c{node}", 100_000)
        client.put(f"long/{node}", bytes(1000))
    with suppress(NotCommitted):  # The app may have no such setting.
        client.put("settings/run_s", "60")
    for size in 1000, 16:
        with suppress(NotCommitted):
            for number in count() if size < 1000 else range(8):
                client.put(f"{size}/{number}", bytes(size))


@contextmanager
def running(described, seed=1, **more):
    """Yields the Site, once its store is full."""
    site = Site(described, seed, **more)
    with ExitStack() as stack:
        stack.callback(building.forget)
        for board in site.boards:
            board.power_on()
            stack.callback(lambda board=board: board.is_on and board.power_off())
        callers.take_over(site.world)
        stack.callback(callers.give_back)
        site.run(START_MS)
        site.do(fill)
        yield site


def _project(source, folder):
    shutil.copytree(source, folder, dirs_exist_ok=True)
    secrets_file.save(folder / secrets_file.FILE, deployed.SECRETS)
    return deployed.released(cluster.load(folder / "cluster.toml"))


def main():
    parser = argparse.ArgumentParser(description="Takeovers beside all that takes heap")
    parser.add_argument("activities", nargs="*", help="of " + " ".join(ACTIVITIES))
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--takeovers", type=int, default=3)
    parser.add_argument("--app", type=Path, help="a project, in place of the padded starter")
    parser.add_argument("--job", default=JOB)
    parser.add_argument("--pin", type=int, default=PIN)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="raft-pressure-") as name:
        folder = Path(name)
        described = _project(options.app, folder) if options.app else starter(folder)
        with running(described, options.seed) as site:
            with site.busy(options.activities or ACTIVITIES):
                for _ in range(options.takeovers):
                    site.take_over(options.job, options.pin)
                    site.run(15_000)
            print(*site.plan.rows(), site.plan.work, sorted(site.answered.items()), sep="\n")
            for watched in site.watched:
                heap, left, _, most, *_ = watched.memory
                spare = left - limits.RADIO_BYTES
                print(f"board {watched.board.id}: {heap - most} bytes free, radio {spare} spare")


if __name__ == "__main__":
    main()

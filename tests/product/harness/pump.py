"""A cluster that drives a pump, and the faults that can strike it. pump_seeds.py runs it."""

from collections import Counter
from contextlib import suppress
from pathlib import Path
from types import SimpleNamespace

from host_tools.client import ClusterError
from host_tools.config.cluster import Cluster, Member
from host_tools.config.model import CLIENT_BOARD_PORT, CLIENT_PORT, PORT
from host_tools.folders import FIRMWARE
from host_tools.simulation.hardware import DEAF, NO_ADDRESS
from tests.product.harness.observers import RELAY

APP = Path(__file__).with_name("apps") / "pump.py"
CLIENT = 11
DEEDS = (
    "pauses", "sleeps", "hangs", "loops", "raises", "nests", "swallows", "leaves_a_task", "resets",
    "crashes", "goes_to_sleep", "gives_way", "awaits_for_ever",
)  # fmt: skip
FAULTS = (
    "cut_power", "reset", "isolate", "lose_link", "stall", "interrupt", "deploy", "update",
    "deafen", "starve_radio", "stop_clock", "lose_long_datagrams", "write_to_lock",
)  # fmt: skip
FAULT_MS = 500, 15000  # that a fault lasts, and between two
BOOT_MS = 300, 2800  # with the imports of main.py, less than outputs.RESTART_MS


class Pump:
    """A cluster with that app. deeds: what its job may do. Each public method that takes a board
    and a number of ms is a fault."""

    def __init__(self, simulation, safe, trace=None, firmware=FIRMWARE, app=APP):
        self.simulation = simulation
        self.boards = list(simulation.boards.values())
        self.safe = safe
        self.deeds = ["works"]
        self.happened = Counter()
        self.lines = []
        self.blockings = []  # (id, time): the board has started again, or its timer was held up
        self.broken = set()  # the boards whose job always raises
        self.lock = "pump"
        self.computer = simulation.computer()
        self._trace = trace
        self._version = app, firmware
        self._random = simulation.random
        for board in self.boards:
            board.modules["probe"] = self._probe
            board.on_line = self._read

    def start(self):
        for board in self.boards:
            board.deploy(self._config(board), *self._version)
            board.restore_power()

    def holder(self):
        """A board whose relay is closed, or None."""
        return next((b for b in self.boards if b.pins.get(RELAY) == 1 - self.safe), None)

    def strike(self, faults):
        board = self._random.choice([self.holder(), self.holder(), None])
        board = board or self._random.choice(self.boards)
        fault, ms = self._random.choice(faults), self._random.randint(*FAULT_MS)
        self.inflict(fault, board, ms)

    def inflict(self, fault, board, ms):
        if self._trace:
            self._trace(f"{self.simulation.now:7} -- {fault} {board.id}, for {ms} ms")
        self.happened[fault] += 1
        getattr(self, fault)(board, ms)

    def cut_power(self, board, ms):
        board.cut_power()
        self._after(ms, board.restore_power)

    def reset(self, board, ms):
        board.press_reset()

    def isolate(self, board, ms):
        network = self.simulation.network
        pairs = [(board.host, other.host) for other in self.boards]
        cuts = {pair[::way] for pair in pairs for way in self._random.choice(((1, -1), (-1,)))}
        network.cuts |= cuts
        self._after(ms, network.cuts.difference_update, cuts)

    def lose_link(self, board, ms):
        board.lose_link(ms)

    def lose_long_datagrams(self, board, ms):
        network, way = self.simulation.network, self._random.choice((1, -1))
        network.max_bytes |= {(board.host, other.host)[::way]: 600 for other in self.boards}
        self._after(ms, network.max_bytes.clear)

    def break_sensor(self, board, ms):
        self.broken.add(board)
        self._after(ms, self.broken.discard, board)

    def write_to_lock(self, board, ms):
        """Its owner wants to start the pump by hand."""

        async def write():
            async with self.computer.async_client(timeout=2) as client:
                with suppress(ClusterError):
                    old = await client.get(self.lock)
                    if self._random.randrange(2):
                        await client.cas(self.lock, old, "1")
                    else:
                        await client.put(self.lock, "1", self._random.choice((None, 3)))

        self.computer.start(write())

    def delete_lock(self, board, ms):
        with self.computer.client() as client:
            client.delete(self.lock)

    def rename_lock(self, board, ms):
        """In a deployment to one board after the other, which ends with that one."""
        self.lock = "pump-lock"
        for turn, one in enumerate(sorted(self.boards, key=lambda one: one is board)):
            self._after(4000 * turn, one.deploy, self._config(one), *self._version)

    def deafen(self, board, ms):
        """This fault and the next two last until the board heals itself."""
        board.break_radio(self._random.choice((DEAF, NO_ADDRESS)))

    def starve_radio(self, board, ms):
        if board.boot:
            board.boot.idf_free = self._random.choice((0, 9000))

    def stop_clock(self, board, ms):
        if board.node:
            board.boot.loop.call_soon(board.boot.stop_clock)

    def stall(self, board, ms):
        self.blockings.append((board.id, self.simulation.now))
        board.stall(ms)

    def interrupt(self, board, ms):
        """Somebody stays at the REPL for that long."""
        board.interrupt(after_reads=self._random.choice((0, self._random.randint(1, 50))))
        self._after(3000 + ms, board.press_reset)

    def deploy(self, board, ms):
        board.interrupt()
        self._after(3000 + ms, board.deploy, self._config(board), *self._version)

    def update(self, board, ms):
        if board.node and "trial" not in board.node.about:
            board.update(self._config(board), *self._version)

    def _config(self, board):
        config = self.simulation.config(board.id)
        return config | {"app": config["app"] | {"lock": self.lock}}

    def _after(self, ms, function, *arguments):
        self.simulation.timeline.at(self.simulation.now + ms, function, *arguments)

    def _probe(self, boot):
        def next_deed():
            deed = self._random.choice(["works", *self.deeds])
            deed = "raises" if boot.board in self.broken else deed
            self.happened[f"job {deed.replace('_', ' ')}"] += 1
            boot.write(f"the job of board {boot.board.id} {deed}\n")
            return deed

        return SimpleNamespace(next_deed=next_deed, hang=lambda s: boot.block(1000 * s))

    def _read(self, board, line, time):
        if " stat " not in line:
            self.lines.append(line)
            if " start deployed=" in line or " safe_mode " in line or line.endswith("hangs"):
                self.blockings.append((board.id, time))
            self.happened["watchdog resets"] += "restarted after=watchdog" in line
            if self._trace:
                self._trace(f"{time:7} {line}")


def cluster(nodes=3, has_client=False, **settings):
    app = {"name": "pump", "safe": 0, "ttl_s": 10, "lock": "pump", "options": {}}
    app |= {"reuses_lock": False, "writes": False} | settings
    members = {id: Member(id, "", PORT, CLIENT_PORT, app=app) for id in range(1, 1 + nodes)}
    client = Member(CLIENT, "", 0, CLIENT_BOARD_PORT, role="write", app=app)
    return Cluster(
        Path("cluster.toml"), "simulated", members, heartbeat_ms=100, election_ms=(400, 800),
        clients={CLIENT: client} if has_client else {},
    )  # fmt: skip

"""One seed: generates an app, runs it under faults and edits, and lets its owner judge."""

import math
import tempfile
import time
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from random import Random
from types import SimpleNamespace

from host_tools.client import ClusterError
from host_tools.config.cluster import Member
from host_tools.config.model import CLIENT_BOARD_PORT
from host_tools.device.log_parser import parse
from host_tools.folders import FIRMWARE
from host_tools.ops import schedules
from host_tools.raftlib import requests
from host_tools.simulation import Simulation, pins
from tests.product.generated import apps, owner
from tests.product.generated.diary import Diary, Fault, Run
from tests.product.generated.mutants import GENERATED_MUTANTS
from tests.product.mutants import edited
from tests.product.pump import Pump, cluster
from tests.product.scenes import SNTP
from tests.product.seeds import Result

SHAPES = (1, 0), (1, 0), (1, 1), (1, 1), (1, 2), (3, 0), (3, 0)  # nodes and client boards
FAULTS = "cut_power", "cut_power", "reset", "isolate", "lose_link", "stall", "update", "blackout"
HOLDING_PINS = "reset", "stall", "update"
BAD_VALUES = "600", "60", "-1", '"05"', "true", "off", "2.5", "[3]"
CLOCK_ERRORS_S = 12 * 3600, -3600, 600, -3 * 86400, 3650 * 86400
RECOVERY_S = 330  # for a run, a takeover, a pause after failures and an interval


def simulate(seed, trace=None, firmware=FIRMWARE, mutant=None):
    """As `tests.product.seeds.simulate`."""
    random, began = Random(seed), time.process_time()
    plot, app, nodes, clients = plan(random)
    with Garden(seed, app, nodes, clients, trace, firmware) as garden:
        for board in garden.boards:
            board.habits = {"flash", "wakeups", "wrap"}
            board.clock_rate = 1 + random.choice((-1, 1)) * garden.diary.skew
            board.edit = edited(GENERATED_MUTANTS[mutant].edits if mutant else ())
        failure = plot(garden, random) or garden.judge()
        return Result(seed, failure, garden.now_s, time.process_time() - began, garden.happened)


def plan(random):
    """(what happens, the app, the numbers of nodes and of client boards)"""
    app = apps.generate(random)
    nodes, clients = random.choice(SHAPES)
    if app.programs[0].pump == "own":  # a borrower needs both locks on one board
        nodes, clients = 1, 0
    plots = {_storm: 26, _edit_and_takeover: 8, _moved_into_the_past: 3, _repair: 2, _bad_spare: 1}
    plots[_wrong_times] = 6
    (plot,) = random.choices([*plots], plots.values())
    if plot is _edit_and_takeover:
        app = apps.with_long_steps(app, random)
    elif plot is _wrong_times:
        app = replace(app, has_chips=True)
    elif plot is not _storm:
        times = (300,) * (plot is _moved_into_the_past)
        app = replace(app, programs=(replace(app.programs[0], times=times, pump=""),))
    if plot in (_repair, _bad_spare):
        nodes, clients = 1, 1
    if plot is _bad_spare:
        app = apps.with_one_zone(app, gives_way=11)
    return plot, app, nodes, clients


def _storm(garden, random):
    garden.start()
    garden.run(apps.FIRST_DUE_S + 15, garden.holder)
    for _ in range(random.choice((0, 1, 1, 2, 3))):
        garden.run(random.choice((0.3, 2, 5, 9, 16, 24)) * random.uniform(0.7, 1.3))
        if random.random() < 0.5:
            pin = random.choice(garden.finished_pins() or [*garden.app.defaults] or [0])
            garden.write(f"s{pin}", random.choice((0, 2, apps.MAX_SETTING_S)))
            garden.run(random.choice((0.2, 1.5)))
        elif garden.app.is_declared and garden.app.defaults:
            garden.write_bad(f"s{random.choice([*garden.app.defaults])}", random.choice(BAD_VALUES))
        if random.random() < 0.15:
            garden.deploy_in_turn(apps.with_other_options(garden.app, random))
        else:
            board = random.choice([garden.holder()] * 4 + [None]) or random.choice(garden.boards)
            garden.inflict(random.choice(FAULTS), board, random.randint(500, 9000))
        garden.run(20, lambda: garden.now_s > garden.diary.calm_s and garden.holder())
    return garden.recover()


def _edit_and_takeover(garden, random):
    garden.start()
    garden.run(60, garden.finished_pins)
    garden.run(random.uniform(0, 12))
    for pin in garden.finished_pins()[:1]:
        garden.write(f"s{pin}", random.choice((0, 0, 2, 2 * apps.MAX_SETTING_S)))
    garden.inflict(random.choice(FAULTS), garden.holder() or garden.boards[0], 6000)
    return garden.recover()


def _wrong_times(garden, random):
    """The cluster has the right time by SNTP. A board restarts, and a source misleads it."""
    server, utc = garden.simulation.time_server, garden.simulation.timeline.utc
    garden.simulation.timeline.start_utc += 30 * 86400
    garden.start()
    garden.run(random.uniform(10, 30))
    for _ in range(random.randint(1, 2)):
        board, error_s = random.choice(garden.boards), random.choice(CLOCK_ERRORS_S)
        source = random.choice(("stopped chip", "running chip", "server"))
        garden.happened[f"wrong times by a {source}"] += 1
        if source == "server":
            server.error_s = error_s
        elif source == "running chip":
            garden.chips[board.id] = lambda error_s=error_s: int(utc()) + error_s
        else:
            garden.chips[board.id] = partial(int, utc() + random.choice((-100, error_s)))
        # Alone, it would have nothing to compare with, unless it orders the restart itself.
        keeps_time = len(garden.boards) == 1 or board.id == 1 and garden.boards[1].id > 10
        garden.inflict(
            "update" if keeps_time else random.choice(("reset", "cut_power")), board, 900
        )
        garden.run(random.uniform(20, 40))
        server.error_s = 0
        garden.chips.clear()
    return garden.recover()


def _moved_into_the_past(garden, random):
    garden.start()
    garden.run(25)
    garden.write(garden.app.programs[0].name, (random.randint(1, 22),))
    garden.run(12)


def _repair(garden, random):
    """The owner holds a lock for a repair. Then another holder dies, and a client takes over."""
    node, name = garden.boards[0], garden.app.programs[0].name
    node.deploy({k: v for k, v in garden.simulation.config(node.id).items() if k != "app"})
    node.restore_power()
    garden.run(3)
    with garden.computer.client() as client:
        client.lock(name, "repair", 600)
        garden.start(garden.boards[1:])
        garden.run(6)
        client.unlock(name, "repair")
        client.lock(name, "other", apps.TTL_S)
    return garden.recover()


def _bad_spare(garden, random):
    """One board gives way in each run. The other fails for a while, and then has to come back."""
    garden.start()
    garden.run(5)
    (name,), (pin,) = garden.diary.runs, garden.app.programs[0].pins
    with garden.computer.client() as client:
        client.put(f"settings/s{pin}", "soon")
        garden.run(900, lambda: any("retry_s=120" in line for line in garden.lines[-3:]))
        client.delete(f"settings/s{pin}")
    since_s, runs = garden.now_s, garden.diary.runs[name]
    if not garden.run(600, lambda: runs[-1].result == "done" and runs[-1].end_s > since_s):
        return "no further run is done, though one board is able"
    return ""


class Garden(Pump):
    """A cluster that runs a generated app, and keeps the diary; a context manager."""

    def __init__(self, seed, app, nodes, clients, trace=None, firmware=FIRMWARE):
        described = cluster(nodes)
        member = described.nodes[1]
        described = replace(
            described, clock=SNTP, heartbeat_ms=200, election_ms=(600, 1200),
            clients={
                id: Member(id, "", 0, CLIENT_BOARD_PORT, role="write", app=member.app)
                for id in range(11, 11 + clients)
            },
        )  # fmt: skip
        super().__init__(Simulation(described, seed), 0, trace, firmware)
        self.app, self.diary = app, Diary(skew=0.001)
        self._pins = [apps.PUMP, *(pin for program in app.programs for pin in program.pins)]
        self._folder = tempfile.TemporaryDirectory(prefix="raft-generated-")
        self._applied = 0
        self.chips = {}  # by board: what reads its clock chip
        self.use(app, firmware)
        for program in app.programs:
            self.diary.runs[program.name], self.diary.missed[program.name] = [], 0
        for board in self.boards[:nodes]:
            board.after_step = lambda board=board: self._read_records(board)

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.simulation.__exit__()
        self._folder.cleanup()

    @property
    def now_s(self):
        return self.simulation.now / 1000

    def run(self, seconds, until=None):
        """Returns whether the condition has ended it, which is checked ten times a second."""
        end_s = self.now_s + seconds
        while self.now_s < end_s and not (until and until()):
            self.simulation.run(0.1)
            if self.simulation.now % 1000 < 100:
                self._read_clocks()
        return self.now_s < end_s

    def holder(self):
        return next((b for b in self.boards if any(map(b.pins.get, self._pins))), None)

    def finished_pins(self):
        return [pin for pin in self.app.defaults if any(p[1] < self.now_s for p in self._on(pin))]

    # What the owner does

    def use(self, app, firmware):
        """From the next deployment on."""
        file = Path(self._folder.name, "apps", "pump.py")
        file.parent.mkdir(exist_ok=True)
        file.write_text(apps.source(app))
        self._version = file, firmware
        if self._trace:
            self._trace(file.read_text())

    def start(self, boards=None):
        for board in boards or self.boards:
            board.deploy(self._config(board), *self._version)
            board.restore_power()

    def deploy_in_turn(self, app, firmware=None):
        self.use(app, firmware or self._version[1])
        for board in self.boards:
            self.inflict("reset", board, 0)
            self.start([board])
            self.run(3)

    def write(self, name, value):
        """value: seconds, or a tuple of times of day."""
        text = f'"{apps.clock_times(value)}"' if isinstance(value, tuple) else str(value)
        self.diary.settings.setdefault(name, []).append((self.now_s, value))
        self.happened["settings changed"] += 1
        self._put(name, text)

    def write_bad(self, name, text):
        """As a client that doesn't know the declarations. The owner corrects it 25 s later."""
        good = self.diary.values(name, self.app.defaults[int(name[1:])], self.now_s, self.now_s)
        self.happened["bad values"] += 1
        self._put(name, text)
        self.run(25)
        self._put(name, str(good[-1]))
        self.diary.calm_s = max(self.diary.calm_s, self.now_s)

    def _put(self, name, text):
        if self._trace:
            self._trace(f"{self.simulation.now:7} -- {name} = {text}")
        command = requests.put(b"settings/" + name.encode(), text.encode())
        while True:  # the diary must know the value
            with suppress(ClusterError), self.computer.client() as client:
                return client.command(command)

    def inflict(self, fault, board, ms):
        end_s = self.now_s + ms / 1000 + 3
        self.diary.faults.append(Fault(board.id, self.now_s, end_s, fault in HOLDING_PINS))
        self.diary.calm_s = max(self.diary.calm_s, end_s)
        super().inflict(fault, board, ms)

    def blackout(self, board, ms):
        for one in self.boards:
            self.cut_power(one, ms)

    def recover(self):
        """Each schedule must end its run, and come to its next."""
        diary = self.diary
        self.run(diary.calm_s - self.now_s)
        since_s, missed = self.now_s, dict(diary.missed)

        def stuck():
            return [
                name
                for name, runs in diary.runs.items()
                if not (runs and runs[-1].start_s > since_s or diary.missed[name] > missed[name])
                or runs and len(runs) < 2 and runs[0].result == "running"
            ]  # fmt: skip

        if not self.run(RECOVERY_S, lambda: not stuck()):
            return f"{stuck()} starts no further run within {RECOVERY_S} s"
        self.run(3)
        return ""

    def judge(self):
        diary = self.diary
        diary.end_s, diary.periods = self.now_s, {pin: self._on(pin) for pin in self._pins}
        for runs in diary.runs.values():
            self.happened.update(f"runs {run.result}" for run in runs)
        self.happened["runs missed"] = sum(diary.missed.values())
        return next(owner.complaints(self.app, diary), "")

    # What can be seen

    def _probe(self, boot):
        return SimpleNamespace(read_chip=lambda: self.chips.get(boot.board.id, int)())

    def _read_clocks(self):
        for board in self.boards:
            clock = getattr(board.node, "time_of_day", None)
            if clock and board.node.about["clock"] and board.boot.loop.now() == self.simulation.now:
                error_s = clock.seconds() + 0.5 - self.simulation.timeline.utc()
                self.diary.clocks.append((self.now_s, board.id, error_s))

    def _on(self, pin):
        periods = pins.periods({board.id: board.pins for board in self.boards}, pin, 1)
        return [
            (start / 1000, min(end / 1000, self.now_s), board)
            for start, end, board in periods
            if start <= self.simulation.now
        ]

    def _read_records(self, board):
        node = board.node
        if not (node and node.applied > self._applied and node.compaction.restored):
            return
        self._applied = node.applied
        for name, runs in self.diary.runs.items():
            query = requests.get_query(schedules.PREFIX + name.encode())
            record = schedules.record(requests.get_answer(node.sessions.machine.query(query)))
            if not record:
                continue
            self.diary.missed[name] = record.missed
            is_new = record.number > (runs[-1].number if runs else 0)
            if runs and runs[-1].end_s == math.inf and (is_new or record.result != "running"):
                is_told = not is_new and record.result != "missed"
                runs[-1].end_s, runs[-1].result = self.now_s, record.result if is_told else "cut"
            if is_new:
                runs.append(Run(record.number, self.now_s))

    def _read(self, board, line, time):
        super()._read(board, line, time)
        event = " run_" in line and parse(line)
        if event and event.what == "run_started" and event.facts["done_s"] != "0":
            self.diary.runs[event.facts["name"]][-1].resumptions += 1
            self.happened["runs resumed"] += 1
        elif event and event.what == "run_cut":
            reason = event.facts["reason"].replace("_", " ").replace(",", "")
            self.happened["cut: " + "".join(c for c in reason if not c.isdigit())] += 1

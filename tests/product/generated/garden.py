"""A simulated cluster that runs a generated app, and keeps its owner's diary."""

import math
import tempfile
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

from host_tools.client import ClusterError, operations
from host_tools.client.reports import schedules
from host_tools.config.cluster import Member
from host_tools.config.model import CLIENT_BOARD_PORT
from host_tools.device.messages.log_parser import parse
from host_tools.folders import FIRMWARE
from host_tools.local import runtime
from host_tools.ops.diagnosis import survey, verdict
from host_tools.raftlib import requests
from host_tools.simulation import Simulation, pins
from tests.product.generated import apps, owner, verdicts
from tests.product.generated.diary import Defect, Diary, Fault, Run, Verdict
from tests.product.harness.pump import Pump, cluster
from tests.product.harness.scenes import SNTP

HOLDING_PINS = "reset", "stall", "update"
VERDICT_S = 4  # between two
RECOVERY_S = 330  # for a run, a takeover, a pause after failures and an interval


def _become_computer(importer):
    """Do before the app's first line what `raftctl node` does on a computer among boards."""
    names = {}
    importer.run(Path(runtime.__file__).with_name("spectator.py"), "spectator", names)
    node_class = importer.module("raft.program").Node
    node_class.deployed_on = names["Spectator"](node_class.deployed_on)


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
        self.app = app
        self.diary = Diary(skew=0.001, boards=nodes + clients, has_bad_input=app.has_chips)
        self._pins = [apps.PUMP, *(pin for program in app.programs for pin in program.pins)]
        self._pins += apps.PINS[: app.rooms]
        self._folder = tempfile.TemporaryDirectory(prefix="raft-generated-")
        self._applied, self._records = 0, {}
        self._verdict_s = 0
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
            if self.now_s > max(self._verdict_s + VERDICT_S, self.diary.calm_s):
                self._read_verdict()
        return self.now_s < end_s

    def holder(self):
        return next((b for b in self.boards if any(map(b.pins.get, self._pins))), None)

    def is_heating(self):
        return all(any(b.pins.get(pin) for b in self.boards) for pin in apps.PINS[: self.app.rooms])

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
            self.run(3 + board.join_ms // 1000)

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
        self.diary.has_bad_input = True
        self._put(name, text)
        self.run(25)
        self._put(name, str(good[-1]))
        self.diary.calm_s = max(self.diary.calm_s, self.now_s)

    def _put(self, name, text):
        if self._trace:
            self._trace(f"{self.simulation.now:7} -- {name} = {text}")
        command = operations.put(
            "settings/" + name, text, None
        )  # without the check of declarations
        while True:  # the diary must know the value
            with suppress(ClusterError), self.computer.client() as client:
                return client._command(command)

    def command(self, name, function, *arguments):
        """function: of tests/product/harness/orders.py."""
        self.happened[function.__name__.replace("_", " ")] += 1
        self.diary.paused |= {name} if function.__name__ == "pause" else set()
        if self._trace:
            self._trace(f"{self.simulation.now:7} -- {function.__name__} {name} {arguments}")
        with suppress(ClusterError, ValueError), self.computer.client() as client:
            function(client, name, *arguments)

    def inflict(self, fault, board, ms):
        end_s = self.now_s + (ms + max(one.join_ms for one in self.boards)) / 1000 + 3
        self.diary.faults.append(Fault(board.id, self.now_s, end_s, fault in HOLDING_PINS))
        self.diary.calm_s = max(self.diary.calm_s, end_s)
        super().inflict(fault, board, ms)

    def break_part(self, board, type):
        if self._trace:
            self._trace(f"{self.simulation.now:7} -- {type} {board.id}")
        self.happened[type] += 1
        self.diary.defects.append(Defect(board.id, type, self.now_s))
        return self.diary.defects[-1]

    def use_up_spares(self, random):
        """Kill as many boards as the verdict allows, useful ones first. Returns its text if any."""
        self._read_verdict()
        promise, broken = self.diary.verdicts[-1], {one.board for one in self.diary.defects}
        useful = random.choice(
            [self.app.sensors, [b.id for b in self.boards if b is self.holder()]]
        )
        boards = random.sample(self.boards, len(self.boards))
        boards.sort(key=lambda board: (board.id in broken, board.id not in useful))
        for board in boards[: promise.spare]:
            self.break_part(board, "dead board")
            self.inflict("kill", board, 0)
        return promise.text if promise.spare else ""

    def kill(self, board, ms):
        board.cut_power()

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
        found = *owner.complaints(self.app, diary), *verdicts.complaints(self.app, diary)
        return found[0] if found else ""

    # What can be seen

    def _probe(self, boot):
        def read_chip():
            return self.chips.get(boot.board.id, int)()

        def has(type):
            present = [one for one in self.diary.defects if one.end_s > self.now_s]
            return any((one.board, one.type) == (boot.board.id, type) for one in present)

        if boot.board.id == self.app.computer:
            _become_computer(boot.importer)
        return SimpleNamespace(read_chip=read_chip, flows=self._flows, has=has)

    def _flows(self, pin):
        """One sensor serves all boards."""
        broken = {one.board: one.type for one in self.diary.relays if one.end_s > self.now_s}
        driving = [board.id for board in self.boards if board.pins.get(pin)]
        return "welded" in broken.values() or any(id not in broken for id in driving)

    def _read_verdict(self):
        if self.app.rooms:
            with self.computer.client(1) as client:
                found = survey.take(client, 1).verdict
        else:  # The plots for schedules act at exact moments, so no time may pass here.
            found = self._instant_verdict()
        self._verdict_s = self.now_s
        self.diary.verdicts.append(Verdict(self.now_s, found.healthy, found.spare, found.text))
        self.happened["verdicts " + ("healthy" if found.healthy else "not healthy")] += 1

    def _instant_verdict(self):
        statuses = {board.id: self._status(board) for board in self.boards if board.node}
        nodes = {id: statuses[id] for id in statuses if id in self.simulation.cluster.nodes}
        clients = {id: statuses[id] for id in statuses.keys() - nodes.keys()}
        return verdict.judge(nodes, clients, [*self.simulation.cluster.clients], self._records)

    def _status(self, board):
        if board.member.is_client:
            return board.node.describe()
        if hasattr(board.node, "status"):  # It has an app.
            return board.node.status()
        return board.boot.importer.module("raft.node.report.status").status(board.node)

    def _read_clocks(self):
        for board in self.boards:
            clock = getattr(board.node, "time_of_day", None)
            if clock and board.node.about["clock"] and board.boot.loop.now() == self.simulation.now:
                error_s = clock.seconds() + 0.5 - self.simulation.timeline.utc()
                self.diary.clocks.append((self.now_s, board.id, error_s))

    def _on(self, pin):
        wired = {board.id: board.pins for board in self.boards if board.id != self.app.computer}
        periods = pins.periods(wired, pin, 1)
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
            key = schedules.PREFIX + name.encode()
            value = requests.get_answer(node.sessions.machine.query(requests.get_query(key)))
            self._records[key], record = value or b"", schedules.record(value)
            if not record:
                continue
            if record.next_due:
                self.diary.planned_s.setdefault(name, self.now_s)
            if record.missed > self.diary.missed[name]:
                self.diary.missed[name], self.diary.missed_s[name] = record.missed, self.now_s
            is_new = record.number > (runs[-1].number if runs else 0)
            if runs and runs[-1].end_s == math.inf and (is_new or record.result != "running"):
                is_told = not is_new and record.result != "missed"
                runs[-1].end_s, runs[-1].result = self.now_s, record.result if is_told else "cut"
            if is_new:
                if runs:
                    runs[-1].next_s = self.now_s
                runs.append(Run(record.number, self.now_s))
                if record.result == "skipped":
                    runs[-1].end_s, runs[-1].result = self.now_s, record.result

    def _read(self, board, line, time):
        super()._read(board, line, time)
        self.diary.has_failures |= " gave_way " in line
        event = " run_" in line and parse(line)
        if event and event.what == "run_started" and event.facts["done_s"] != "0":
            self.diary.runs[event.facts["name"]][-1].resumptions += 1
            self.happened["runs resumed"] += 1
        elif event and event.what == "run_cut":
            reason = event.facts["reason"].replace("_", " ").replace(",", "")
            self.happened["cut: " + "".join(c for c in reason if not c.isdigit())] += 1

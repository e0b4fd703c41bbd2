"""A simulated cluster without an app, whose boards a test starts, stops and erases."""

from contextlib import contextmanager
from pathlib import Path

from host_tools.client import Unknown
from host_tools.client.reports.status import parsed
from host_tools.config.cluster import Cluster, Member
from host_tools.config.model import CLIENT_PORT, PORT
from host_tools.folders import FIRMWARE
from host_tools.ops.diagnosis import foundings, majority, verdict
from host_tools.simulation import Simulation


class Site:
    def __init__(self, simulation, client):
        self.simulation, self.client, self.boards = simulation, client, simulation.boards
        self.lines = []
        for board in self.boards.values():
            board.on_line = lambda board, line, time: self.lines.append(line)

    def start(self, *ids, firmware=FIRMWARE, config=None):
        for id in ids:
            self.boards[id].cut_power()
            self.boards[id].deploy(config or self.simulation.config(id), None, firmware)
            self.boards[id].restore_power()

    def stop(self, *ids):
        for id in ids:
            self.boards[id].cut_power()

    def erase(self, *ids):
        self.stop(*ids)
        for id in ids:
            self.boards[id].erase()

    def until(self, condition):
        is_met = self.simulation.run(30, condition)
        assert is_met, "\n".join([line for line in self.lines if " stat " not in line][-60:])

    def votes(self, id):
        core = self.boards[id].node and self.boards[id].node.core
        return core and core.leader and core.commit and core.role_name() in ("leader", "follower")

    def join(self, *ids, firmware=FIRMWARE, config=None):
        self.start(*ids, firmware=firmware, config=config)
        self.until(lambda: all(map(self.votes, ids)))

    def put(self, key, value):
        """A client's first write to another founding may end as Unknown, with its session."""
        try:
            self.client.put(key, value)
        except Unknown:
            self.client.put(key, value)

    def compact(self, id):
        node = self.boards[id].node
        for _ in range(2):
            before = node.store.snapshot
            while node.store.snapshot is before:
                self.put("filler", "f" * 1000)

    def report(self):
        """(the verdict's problems, the advice), once all nodes have had the time to meet."""
        self.simulation.run(6)
        statuses = parsed(self.client.statuses())
        troubles = *foundings.troubles(statuses), majority.missing(statuses, {})
        advice = "\n".join(trouble.line for trouble in troubles if trouble)
        return verdict.judge(statuses, {}, (), {}).problems, advice


@contextmanager
def site_of(count=3, seed=1, joining=()):
    nodes = {
        id: Member(id, "", PORT, CLIENT_PORT, join=id in joining) for id in range(1, count + 1)
    }
    cluster = Cluster(Path("cluster.toml"), "site", nodes, heartbeat_ms=100, election_ms=(400, 800))
    with Simulation(cluster, seed) as simulation, simulation.computer().client(3) as client:
        yield Site(simulation, client)

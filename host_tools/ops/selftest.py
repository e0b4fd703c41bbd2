"""Tries a user's own boards: resets them under writes, and checks that no write is lost."""

import statistics
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from host_tools.client import Client, ClusterError, NotCommitted
from host_tools.client.reports.overview import all_trusted, leader_of
from host_tools.client.reports.status import NO_STATUS, Status, parsed
from host_tools.client.transport.busy import TooBusy
from host_tools.config.cluster import Cluster
from host_tools.device.loader import Loader
from host_tools.device.repl import Repl
from host_tools.local.demo import Result
from host_tools.local.load import Load
from host_tools.text import UNTOLD, size

KEY = "raftctl/selftest"
WRITE_PAUSE_S, WRITE_TIMEOUT_S = 0.05, 10.0
STEADY_WRITES = 100  # for the latency, before any fault
SETTLED_WRITES = 5  # after each fault
POLL_S = 0.3
UP_S = 90.0
HAND_S = 300.0  # for a person
OUTAGE_S = 3.0  # longer than an election
RADIO_HEAP = """
import esp32
print(sum(region[3] for region in esp32.idf_heap_info(esp32.HEAP_DATA) if region[0] < 1 << 19))
"""


class Failed(Exception):
    """The cluster did not do what it must; one line."""


@dataclass
class Figures:
    """result: its writes, lost and doubled ones, and failovers. The heaps are in bytes."""

    result: Result = field(default_factory=Result)
    latencies_s: list[float] = field(default_factory=list)
    starts_s: list[float] = field(default_factory=list)
    heap_free: int = 0
    radio_free: int = 0
    faults: list[str] = field(default_factory=list)
    problem: str = ""

    @property
    def is_good(self) -> bool:
        return self.result.is_good and not self.problem

    def lines(self) -> Iterator[str]:
        """Markdown. The last column's times are the emulated figures of the benchmarks."""

        def median(values: list[float], unit: str, scale: float = 1, digits: int = 0) -> str:
            return f"{statistics.median(values) * scale:.{digits}f} {unit}" if values else UNTOLD

        result = self.result
        rows = (
            ("write latency, median", median(self.latencies_s, "ms", 1000), "42 ms"),
            ("failover, median", median(result.fail_overs_ms, "s", 0.001, 1), "0.7 s"),
            ("reset to follower, median", median(self.starts_s, "s", 1, 1), "3.3 s"),
            ("Python's free heap, lowest", self.heap_free and size(self.heap_free), "22 KB"),
            ("ESP-IDF's free heap, lowest", self.radio_free and size(self.radio_free), "22 KB"),
        )
        yield "| what | these boards | emulated ESP32 |"
        yield "|---|---|---|"
        yield from (f"| {what} | {own or UNTOLD} | {ours} |" for what, own, ours in rows)
        yield ""
        yield f"- faults: {', '.join(self.faults) or 'none'}"
        yield f"- writes: {result.writes} confirmed, {result.lost} lost, {result.doubled} doubled"
        yield f"- {'passed' if self.is_good else 'FAILED'}{self.problem and ': ' + self.problem}"


class Counter(Load):
    """Adds to one key. Each sum shows whether all acknowledged additions are in it, and once."""

    def __init__(self, cluster_file: Path, result: Result) -> None:
        super().__init__(cluster_file, WRITE_PAUSE_S, WRITE_TIMEOUT_S)
        self.acknowledged_at: list[float] = []
        self.sum = 0
        self._result = result
        self._unsure = 0  # additions since the last sum, which may have taken effect

    def step(self, client: Client) -> None:
        self._unsure += 1
        found = client.add(KEY)
        self._result.writes += 1
        self._result.lost += max(0, self.sum + 1 - found)
        self._result.doubled += max(0, found - self.sum - self._unsure)
        self.sum, self._unsure = found, 0
        self.acknowledged_at.append(time.monotonic())


class SelfTest:
    """ports: of the nodes on USB. say: takes a line for the user. ask: the same, and waits for
    Enter; None if nobody is to pull plugs."""

    def __init__(
        self,
        described: Cluster,
        ports: Mapping[int, str],
        say: Callable[[str], None],
        ask: Callable[[str], None] | None = None,
    ) -> None:
        self.figures = Figures()
        self._cluster = described
        self._ports = dict(ports)
        self._say, self._ask = say, ask
        self._client = Client(described.path, POLL_S)
        self._counter = Counter(described.path, self.figures.result)
        self._nodes: set[int] = set()  # those that ran at the beginning
        self._statuses: dict[int, Status] = {}

    def run(self, rounds: int) -> Figures:
        """Raises ClusterError before any fault; PortError, ReplError and FlashError."""
        with self._client, Client(self._cluster.path, WRITE_TIMEOUT_S) as patient:
            self._check_start(patient)
            try:
                with self._counter:
                    self._cause_faults(rounds)
                self._check_copies(patient)
            except Failed as e:
                self.figures.problem = str(e)
            finally:
                self._clean_up(patient)
        return self.figures

    def _check_start(self, patient: Client) -> None:
        patient.put(KEY, "0")
        with Client(self._cluster.path) as client:
            statuses = parsed(client.statuses())
        if client.busy_nodes:
            patient.delete(KEY)
            raise TooBusy(client.busy_nodes, "it is unknown whether a reset would undo an update")
        if any(status.is_on_trial for status in statuses.values()):
            patient.delete(KEY)
            raise NotCommitted("an update is on trial, which a reset would undo: try again later")
        self._nodes = set(statuses)

    def _cause_faults(self, rounds: int) -> None:
        self._say("measuring the latency")
        self._settle(STEADY_WRITES)
        self.figures.latencies_s = list(self._counter.took_s)
        self.figures.heap_free = min(s.heap_free or 0 for s in self._statuses.values())
        self.figures.radio_free = min(map(self._radio_heap, sorted(self._ports)))
        for _ in range(rounds):
            self._reset("leader", [self._leader_on_usb()])
            followers = self._ports.keys() - {leader_of(self._statuses)}
            if followers:
                self._reset("follower", [min(followers)])
        self._reset("all on USB", sorted(self._ports))
        if self._ask:
            self._by_hand(self._ask)

    def _radio_heap(self, node: int) -> int:
        """Its lowest since the board's start. Only the REPL tells, so the node restarts."""
        self._say(f"reading the radio's heap of node {node}")
        with Repl(self._ports[node], fresh=False) as repl:
            try:
                least = int(repl.value(RADIO_HEAP))
            finally:
                repl.restart()
        self._settle()
        return least

    def _leader_on_usb(self) -> int:
        if leader_of(self._statuses) not in self._ports:
            with suppress(ClusterError), Client(self._cluster.path) as client:
                client.transfer(min(self._ports))
            self._settle()
        leader = leader_of(self._statuses)
        return leader if leader in self._ports else min(self._ports)

    def _reset(self, what: str, nodes: list[int]) -> None:
        """Hold these in their ROM loaders together, so that nothing of their RAM survives."""
        self._say(f"resetting {what}: {', '.join(map(str, nodes))}")
        has_led = nodes == [leader_of(self._statuses)]
        count = len(self._counter.acknowledged_at)
        all_are_down = threading.Barrier(len(nodes))

        def hold(node: int) -> None:
            try:
                with Loader(self._ports[node], may_ask=True) as loader:
                    with suppress(threading.BrokenBarrierError):
                        all_are_down.wait()
                    time.sleep(OUTAGE_S)
                    loader.start()
            finally:
                all_are_down.abort()

        with ThreadPoolExecutor(len(nodes)) as pool:
            list(pool.map(hold, nodes))
        released = time.monotonic()
        self._until(lambda: self._follow(nodes), UP_S, f"no leader after a reset of {what}")
        if len(nodes) == 1:
            self.figures.starts_s.append(time.monotonic() - released)
        self._settle()
        self.figures.faults.append(f"reset of {what}")
        if has_led:
            times = self._counter.acknowledged_at[count - 1 :]
            pause_s = max(times[i + 1] - times[i] for i in range(len(times) - 1))
            self.figures.result.fail_overs_ms.append(1000 * pause_s)

    def _by_hand(self, ask: Callable[[str], None]) -> None:
        leader = leader_of(self._statuses)
        for fault, off, on, is_off in (
            ("power cut", f"Pull the plug of node {leader}", "Plug it in again",
             lambda: leader not in self._statuses),
            ("router off", "Switch the router off", "Switch it on again",
             lambda: not self._statuses),
        ):  # fmt: skip
            ask(off)
            self._until(is_off, HAND_S, f"the nodes still answer, with the {fault}")
            ask(on)
            self._settle(seconds=HAND_S)
            self.figures.faults.append(fault)

    def _check_copies(self, patient: Client) -> None:
        """Each node's own copy must come to have all that was acknowledged."""
        self._say("comparing the nodes' copies")

        def is_whole(node: int) -> bool:
            try:
                return int(patient.local(KEY, node).value or 0) >= self._counter.sum
            except ClusterError:
                return False

        self._until(lambda: all(map(is_whole, self._nodes)), UP_S, "a node's copy lacks writes")

    def _clean_up(self, patient: Client) -> None:
        """After Ctrl-C, boards may still be starting."""
        patient.timeout = UP_S if not self.figures.problem else WRITE_TIMEOUT_S
        try:
            patient.delete(KEY)
        except ClusterError:
            self._say(f"its key is left in the store: `raftctl delete {KEY}`")

    def _follow(self, nodes: list[int] | set[int]) -> bool:
        return all(self._statuses.get(node, NO_STATUS).has_leader for node in nodes)

    def _settle(self, writes: int = SETTLED_WRITES, seconds: float = UP_S) -> None:
        """Until there have been that many more writes, and all nodes have applied the first."""
        self._until(lambda: self._follow(self._nodes), seconds, "a node doesn't come back")
        wanted = len(self._counter.acknowledged_at) + writes
        commit = max(status.commit for status in self._statuses.values())

        def has_caught_up() -> bool:
            applied = [self._statuses.get(node, NO_STATUS).applied for node in self._nodes]
            is_led = bool(leader_of(self._statuses))
            return min(applied) >= commit and is_led and all_trusted(self._statuses)

        self._until(lambda: len(self._counter.acknowledged_at) >= wanted, seconds, "writes fail")
        self._until(has_caught_up, seconds, "a node doesn't catch up")

    def _until(self, condition: Callable[[], bool], seconds: float, problem: str) -> None:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            if not self.figures.result.is_good:
                raise Failed("acknowledged writes were lost or doubled")
            self._statuses = parsed(self._client.statuses(self._nodes))
            if condition():
                return
            time.sleep(POLL_S)
        raise Failed(f"{problem} within {seconds:g} s")

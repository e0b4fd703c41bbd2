"""Collects what the host needs to judge a cluster, as steps (pending.py) for any client."""

from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cached_property

from host_tools.client import Client, ClusterError, Job, operations, readings, settings
from host_tools.client.jobs import holder_of, is_free
from host_tools.client.readings import Reading
from host_tools.client.reports import schedules
from host_tools.client.reports.membership import Membership
from host_tools.client.reports.overview import leader_of, rightful, silent_leaders, usage_of
from host_tools.client.reports.status import Status, Statuses, parsed
from host_tools.client.transport.pending import Steps
from host_tools.client.transport.protocol import Exchange
from host_tools.config.cluster import Cluster
from host_tools.ops import client_boards
from host_tools.ops.backup import internal_keys
from host_tools.ops.diagnosis.problems import PHRASES
from host_tools.ops.diagnosis.verdict import Verdict, judge, leader_among, unlisted
from host_tools.raftlib import hold_format, summaries

REPEAT_S = 1.0  # for all further rounds of statuses
MAX_LISTED_BYTES = 16_384  # Records fill no larger store, and listing one would take long.


@dataclass
class Survey:
    """A cluster at one moment. What the store says is empty or None if it couldn't be read."""

    cluster: Cluster
    nodes: Statuses  # all that have arrived, even from another founding
    busy: Statuses = field(default_factory=dict)  # the short statuses of other nodes
    clients: Statuses = field(default_factory=dict)
    expected: list[int] = field(default_factory=list)  # the client boards that should answer
    membership: Membership | None = None  # requested only if a member has sent no status
    records: dict[bytes, bytes] | None = field(default_factory=dict)  # of schedules, by key
    misfits: list[str] = field(default_factory=list)  # the bad settings of boards that sleep
    locks: dict[str, bytes | None] = field(default_factory=dict)  # of the jobs without a holder
    holds: dict[str, list[int] | None] = field(default_factory=dict)  # of the same jobs
    free: list[str] = field(default_factory=list)  # those of them whose lock is free
    readings: list[Reading] | None = None
    own_records: int = 0  # see `measure_records`

    @cached_property
    def boards(self) -> dict[int, Status]:
        """The statuses that describe this cluster, of nodes and client boards."""
        return {**rightful(self.nodes), **self.clients}

    @property
    def leader(self) -> int:
        return leader_among(self.nodes, self.busy)

    @property
    def jobs(self) -> list[Job]:
        return schedules.jobs(self.boards, self.records or {})

    @property
    def busy_holders(self) -> dict[str, int]:
        return {name: holder_of(v) for name, v in self.locks.items() if holder_of(v) in self.busy}

    @property
    def held_jobs(self) -> list[Job]:
        """As `jobs`, where a busy node that holds a lock is taken to do that job."""
        holders = self.busy_holders
        return [
            replace(job, holder=busy, is_interrupted=job.is_interrupted and busy != job.last_board)
            if (busy := holders.get(job.name))
            else job
            for job in self.jobs
        ]

    @cached_property
    def verdict(self) -> Verdict:
        awake, listed = self.expected, self.cluster.nodes
        clients, voters = self._judged_clients(), self.cluster.voters
        return judge(
            self.nodes, clients, awake, self.records, self.misfits, self.busy, listed, voters
        )

    def _judged_clients(self) -> Statuses:
        """A board that may only read can't share a sample, so its sensors are no spares."""
        readers = {board.id for board in self.cluster.clients.values() if board.role == "read"}
        judged = dict(self.clients)
        for board in readers & judged.keys():
            sensors = self.boards[board].summary.sensors
            faulty = {name: state for name, state in sensors if state in PHRASES}
            judged[board] = judged[board].with_sensors(faulty)
        return judged


def take(client: Client, wait_s: float, lists_store: bool = False) -> Survey:
    """For a blocking client. wait_s: for nodes that don't answer."""
    clients = client._client_statuses(max(wait_s, client_boards.ASK_S))
    nodes = client.perform(operations.statuses, None, client.now() + wait_s)
    return client.perform(steps, parsed(nodes), parsed(clients), lists_store, wait_s)


def measure_records(client: Client, found: Survey) -> None:
    """If a board's store is nearly full, find out how many bytes the app's own records take."""
    usage = usage_of(found.boards)
    if usage and usage.is_nearly_full and usage.ram <= MAX_LISTED_BYTES and found.leader:
        with suppress(ClusterError):
            found.own_records = internal_keys.total_bytes(client, found.boards)


def steps(
    asks: Exchange, nodes: Statuses, clients: Statuses, lists_store: bool, wait_s: float = 0.0
) -> Steps[Survey]:
    """Complete a round of statuses. lists_store: also find what only silent boards declare."""
    if not leader_among(nodes, parsed(asks.short_statuses)) and (late := silent_leaders(nodes)):
        # The leader is slow, or it has died and the others have elected another meanwhile.
        deadline = asks.now() + REPEAT_S
        nodes = yield from _updated(asks, nodes, {*nodes, *late}, deadline)
    membership, others = None, unlisted(asks.cluster, nodes)
    if others or leader_of(nodes) and asks.cluster.nodes.keys() - nodes.keys():
        with suppress(ClusterError):
            membership = yield from operations.members(asks)  # This finds the others' addresses.
            if others:
                deadline = asks.now() + (wait_s or asks.timeout)
                nodes = yield from _updated(asks, nodes, others, deadline)
    nodes = yield from _at_one_index(asks, nodes)
    busy = {node: short for node, short in parsed(asks.short_statuses).items() if node not in nodes}
    expected = client_boards.expected(asks.cluster)
    found = Survey(asks.cluster, nodes, busy, clients, expected, membership, records=None)
    if found.leader:
        asks.learn(found.leader, found.leader)  # Otherwise the first read would ask every node.
        with suppress(ClusterError):
            yield from _read_store(asks, found, lists_store)
    return found


def _updated(
    asks: Exchange, nodes: Statuses, ids: Iterable[int], deadline: float
) -> Steps[Statuses]:
    """Request those nodes' statuses again. One that lacks a page doesn't replace a whole one."""
    updated = dict(nodes)
    for node, status in parsed((yield from operations.statuses(asks, ids, deadline))).items():
        if not status.lacks_pages or updated.get(node, status).lacks_pages:
            updated[node] = status
    return updated


def _at_one_index(asks: Exchange, nodes: Statuses) -> Steps[Statuses]:
    """Repeat the round while writes keep the nodes' checksums from being compared."""
    deadline = asks.now() + REPEAT_S
    for _ in range(summaries.CHECKSUM_ROUNDS - 1):
        fields = [status.fields for status in rightful(nodes).values()]
        if summaries.are_compared(fields) or asks.now() >= deadline:
            break
        nodes = yield from _updated(asks, nodes, nodes, deadline)
    return nodes


def _read_store(asks: Exchange, found: Survey, lists_store: bool) -> Steps[None]:
    keys = [schedules.key_of(job.name) for job in found.jobs if job.is_schedule]
    if lists_store and not found.nodes:  # All are busy, so only the store names their schedules.
        keys = yield from operations.keys(asks, schedules.PREFIX)
    records = dict.fromkeys(keys, b"") | (yield from operations.get_many(asks, keys))
    sleepers = [board.id for board in asks.cluster.clients.values() if board.sleeps]
    found.misfits = yield from settings.misfits(asks, sleepers)
    found.records = records
    locks = {job.name: job.name.encode() for job in found.jobs if job.name and not job.holder}
    holds = {name: hold_format.hold_key(name.encode()) for name in locks}
    stored = yield from operations.get_many(asks, [*locks.values(), *holds.values()])
    found.locks = {name: stored.get(key) for name, key in locks.items()}
    found.holds = {name: schedules.holds(stored.get(key)) for name, key in holds.items()}
    for name, lock in found.locks.items():
        if (yield from is_free(asks, name, lock)):
            found.free.append(name)
    if lists_store or any(status.has_readings for status in found.boards.values()):
        found.readings = yield from readings.read(asks, found.boards)

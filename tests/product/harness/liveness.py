"""Work gets done: without any fault, and beside a minority that stays sick.

Healing all boards hides a cluster that needs all of them, as TigerBeetle's liveness mode showed.
"""

from contextlib import suppress

from host_tools.client import ClusterError
from raft.limits import SMALL_SESSIONS
from raft.state.sessions import RETRIES_S
from tests.product.harness.age import CHURNED
from tests.product.harness.plan import SLEEPER
from tests.product.harness.replicas import model_of

SETTLE_S = 60
CALM_S = 8
SICK_S = 12
# The longest time without a write or a read. A leader that can't commit gives way after 2.4 s, an
# election follows, and another sick node may win that.
STALL_S = 10
LAGGING_S = 5
TURN_S = 2  # between two holders that take turns
SPARE_SESSIONS = 6  # that clients and boards may still open when the faults have ended
LONG_BYTES = 400  # of a datagram that a poor link loses


def check_calm(run, has_job):
    """No leader changes, no lock is lost, no call fails, and the job never pauses for long."""
    run.expect(SETTLE_S, lambda: _unsettled(run))
    run.wait(run.plan.ttl_s / 2)  # a lock may still be lost to the last election
    if has_job:
        _expect_work(run, SETTLE_S)
    if run.plan.small_heaps and _has_many_sessions(run.leader()):
        run.wait(RETRIES_S)  # each restart has opened some, and a small table refuses more so long
    run.note("the calm begins")
    before, end = run.happened.copy(), run.simulation.now + 1000 * CALM_S
    while run.simulation.now < end:
        run.admin.delete(CHURNED)
        run.wait(1)
        if has_job:
            _expect_work(run, TURN_S)
    for what in "elections", "locks lost":
        if run.happened[what] != before[what]:
            run.fail(f"{what} without any fault")
    run.count("calm periods")


def _has_many_sessions(leader):
    return leader and len(leader.node.sessions._sessions) > 2 * SMALL_SESSIONS - SPARE_SESSIONS


def _expect_work(run, seconds):
    now = run.simulation.now
    run.expect(seconds, lambda: run.job.worked_at <= now and "the job pauses")


def _unsettled(run):
    leader = run.leader()
    if not leader:
        return "no node leads"
    core = leader.node.core
    if (
        core.members.others
        or core.leading.leadership_transfer.target
        or core.leading.reconfiguration.is_pending()
    ):
        return "the members keep changing"
    if core.members.priority(leader.id) < max(map(core.members.priority, core.members.voters)):
        return "the preferred node doesn't lead"
    for board in run.nodes():
        node = board.node
        if not node or node.core.doubt or node.applied < core.commit - 5:
            return f"node {board.id} doesn't catch up"


def check_sick_minority(run, has_job):
    run.expect(SETTLE_S, lambda: _unsettled(run))
    random, nodes = run.simulation.random, run.nodes()
    if len(nodes) < 3:
        return
    likely = [board for board in (run.leader(), run.job.holder) if board in nodes]
    sick = [random.choice([*likely, random.choice(nodes)]) for _ in range((len(nodes) - 1) // 2)]
    sick += [b for b in run.installed if b not in nodes and b.id != SLEEPER and random.randrange(2)]
    sick = list(dict.fromkeys(sick))
    sickness = Sickness(run)
    for board in sick:
        run.note(f"from now on, board {board.id} {run.plan.sickness.replace('_', ' ')}")
        getattr(sickness, run.plan.sickness)(board)
    healthy = [board for board in run.installed if board not in sick + sickness.missed]
    _keep_working(run, has_job and any("job" in run.plan.parts[board.id] for board in healthy))
    run.note("the sickness ends")
    sickness.end(sick)
    run.count(f"a minority {run.plan.sickness.replace('_', ' ')}")


def _keep_working(run, has_job):
    # A sick holder's lock expires in the cluster's time, which stands still without a leader.
    job_s = STALL_S + 2 * run.plan.ttl_s + TURN_S
    began, end = run.simulation.now, run.simulation.now + 1000 * SICK_S
    lagging = {}
    with run.computer.client(timeout=STALL_S) as client:
        with suppress(ClusterError):  # a sick leader may never get it
            run.admin.cas(CHURNED, b"never", b"c" * LONG_BYTES)
        while run.simulation.now < end:
            try:
                client.delete(CHURNED)
                client.get(CHURNED)
            except ClusterError as e:
                run.fail(f"beside a sick minority, a call fails: {e}")
            run.wait(1)
            _check_laggards(run, lagging)
    if has_job:
        idle_s = (run.simulation.now - max(began, run.job.worked_at)) / 1000
        _expect_work(run, job_s - idle_s)


def _check_laggards(run, lagging):
    """A node that applies nothing gets no command into the log, since it couldn't see the result.

    lagging: by id, (applied index, since when it is behind, its commands up to LAGGING_S later).
    """
    leader, now = run.leader(), run.simulation.now
    for node in [board.node for board in run.nodes() if board.node and leader]:
        sessions = model_of(leader.node).sessions
        clients = [client for client in (node._client, node._lock_session) if client]
        commands = {sessions[c.session][1:3] for c in clients if c.session in sessions}
        applied, since, before = lagging.get(node.id, (-1, now, commands))
        if applied != node.applied or applied >= leader.node.applied:
            since = now
        if now < since + 1000 * LAGGING_S:
            lagging[node.id] = node.applied, since, commands
        elif commands - before:
            run.fail(f"node {node.id} lags, and takes locks or writes without seeing the result")


class Sickness:
    """Each public method but `end` is one of plan.SICKNESSES.

    missed: the peers that a sick board can't reach. They can't work while that one leads.
    """

    def __init__(self, run):
        self.missed = []
        self._run = run
        self._network = run.simulation.network

    def end(self, boards):
        self._network.cuts.clear()
        self._network.max_bytes.clear()
        for board in boards:
            board.restore_power()
            if board.node and not board.member.is_client:
                vars(board.node.store).pop("has_room", None)

    def _links(self, board, way):
        return [(board.host, host)[::way] for host in self._network.boards if host != board.host]

    def is_dead(self, board):
        board.cut_power()

    def is_deaf(self, board):
        self._network.cuts.update(self._links(board, -1))

    def is_mute(self, board):
        self._network.cuts.update(self._links(board, 1))

    def misses_one_peer(self, board):
        peers = [other for other in (self._run.leader(), *self._run.nodes()) if other is not board]
        self.missed.append(peers[0])
        self._network.cuts.update({(board.host, peers[0].host), (peers[0].host, board.host)})

    def receives_no_long_datagrams(self, board):
        self._network.max_bytes |= dict.fromkeys(self._links(board, -1), LONG_BYTES)

    def sends_no_long_datagrams(self, board):
        self._network.max_bytes |= dict.fromkeys(self._links(board, 1), LONG_BYTES)

    def has_a_full_log(self, board):
        """Whatever the cause may be, such as worn sectors."""
        if not board.member.is_client:
            board.node.store.has_room = lambda *arguments: False

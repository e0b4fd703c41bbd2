"""What must hold once the faults have ended: everything makes progress, and all copies agree."""

import json

from host_tools.client import ClusterError
from raft.state.kv import SLACK_BYTES
from tests.product.harness import age, calls, events, liveness
from tests.product.harness.observers import relay_overlap, relay_periods
from tests.product.harness.plan import SLEEPER
from tests.product.harness.replicas import runner_of, values_of

HEAL_S = 30  # a board that has lost its link tries again after up to ten seconds
OVERFULL_S = 20  # two rounds of a leader that waits until a preferred node is steady
LATE_S = 4  # by which a key or a lock may outlast its time: an election
MARKER = calls.PREFIX + b"end"
MARKER_BYTES = 100  # that it counts in the store, at most


def check(run):
    """Raises Violation."""
    run.end_storm()
    run.expect(HEAL_S, lambda: _read_fails(run))
    run.expect(HEAL_S, lambda: _leadership(run))
    members = run.leader().node.core.members.ids
    for board in run.nodes():
        if board.id not in members:
            run.uninstall(board)
    if _overfull(run):
        _others_keep_leading(run)
    _everything_progresses(run)
    if run.plan.has_calm or run.plan.sickness:  # both begin with every node in good health
        _cure_overfull_nodes(run)
    has_job = _workers(run) and not _has_no_room_for_a_lock(run)
    if run.plan.has_calm:
        liveness.check_calm(run, has_job)
    if run.plan.sickness:
        liveness.check_sick_minority(run, has_job)
        _everything_progresses(run)
    run.is_writing = False
    _copies_agree(run)
    if run.plan.timing:
        _a_run_gets_done(run)
    if run.plan.meets_last_index:
        age.meet_last_index(run)
    elif len(_workers(run)) > 1:
        _job_fails_over_in_a_full_store(run)
    elif not _workers(run) and not run.plan.timing:
        _lock_stays_expired(run)
    boards = run.simulation.boards.values()
    run.count("relays closed", len(relay_periods(boards, 0)))
    if overlap := relay_overlap(boards, 0, run.simulation.now):
        run.fail(overlap)
    if run.plan.timing:
        run.runs.check_valve()
    for violation in run.history.violations():
        run.fail(f"the history isn't linearizable. {violation}")
    run.check()


def _read_fails(run):
    try:
        run.admin.get(MARKER)
    except ClusterError as e:
        return f"a read fails: {e}"


def _leadership(run):
    leader = run.leader()
    if not leader or leader.node.applied < leader.node.core.members_index:
        return "no node leads"


def _must(run, call, *arguments):
    is_done, result = events.attempt(run, call, *arguments)
    if not is_done:
        result = call(*arguments)  # for its error
    return result


def _overfull(run):
    return [board for board in run.nodes() if board.node and board.node.core.overfull_sectors]


def _cure_overfull_nodes(run):
    """A node must recover by itself if the state fits. Otherwise its owner gives it more room.

    Deleting values isn't always enough, because the records of locks and schedules stay.
    """

    def what_is_missing():
        for board in _overfull(run):
            leader, room = run.leader(), 1024 * run.room_kb[board.id] + SLACK_BYTES
            if not leader or leader.node.own_kv.used <= room:
                return f"node {board.id} stays overfull, although the state fits"

    run.expect(liveness.SETTLE_S, what_is_missing)
    _give_room_back(run, _overfull(run))


def _give_room_back(run, boards):
    for board in boards:
        run.note(f"node {board.id} gets its former room")
        run.room_kb[board.id] = run.plan.room_kb[board.id]
        run.install(board)


def _others_keep_leading(run):
    overfull = [board.id for board in _overfull(run)]
    leaders = run.replicas.logs[-1].leaders
    run.wait(2)  # the faults have only just ended
    before = max(leaders)
    run.wait(OVERFULL_S)
    if sum(term > before and leaders[term] in overfull for term in leaders) > 1:
        run.fail(f"node {overfull[0]} is overfull, and is made leader again and again")


def _make_room(run):
    for key in _must(run, run.admin.keys, b""):
        if key.startswith((events.FILLER, b"big/")):
            _must(run, run.admin.delete, key)


def _workers(run):
    return [board for board in run.installed if "job" in run.plan.parts[board.id]]


def _probes(run, part):
    return [run.probes[b.id] for b in run.installed if part in run.plan.parts[b.id]]


def _everything_progresses(run):
    run.expect(HEAL_S, lambda: _all_run(run))
    _make_room(run)
    # Long values would keep an overfull node from coming back.
    run.plan.calls = [kind for kind in run.plan.calls if kind not in ("long", "expiring")]
    run.plan.pause_s = 0.2
    callers = run.callers + [probe.caller for probe in _probes(run, "calls")]
    done, now = [caller.done for caller in callers], run.simulation.now
    sleepers_calls = run.happened["calls of sleepers"]

    def what_is_missing():
        if any(caller.done == before for caller, before in zip(callers, done)):
            return "a client gets no command done"
        if SLEEPER in run.plan.parts and run.happened["calls of sleepers"] == sleepers_calls:
            return "the board that sleeps gets no command done"
        if _workers(run) and run.job.worked_at <= now and not _has_no_room_for_a_lock(run):
            return "no board does the job"

    run.expect(3 * HEAL_S, what_is_missing)


def _all_run(run):
    for board in run.installed:
        if board.id != SLEEPER and not runner_of(board.node):
            return f"board {board.id} doesn't run"
    if not all(probe.caller for probe in _probes(run, "calls")):
        return "an app doesn't start"
    if not all(probe.watcher for probe in _probes(run, "watch")):
        return "an app's watch doesn't start"


def _has_no_room_for_a_lock(run):
    """Which all boards must have said. A lock that exists needs none."""
    leader = run.leader()
    is_new = leader and b"pump" not in values_of(leader.node)
    return is_new and all(board.id in run.waits_for_room for board in _workers(run))


def _lacks_room_for_a_marker(run):
    leader = run.leader()
    if leader and leader.node.own_kv.used + MARKER_BYTES > leader.node.own_kv.max_bytes:
        return "the store has no room for the marker"


def _copies_agree(run):
    if min(run.room_kb.values()) < 6:  # its keys that expire may not fit, nor a marker beside them
        _delete_values(run)
        if _lacks_room_for_a_marker(run):  # The records of locks and schedules fill the store.
            shrunk = [b for b in run.nodes() if run.room_kb[b.id] == events.SHRUNK_KB]
            _give_room_back(run, shrunk)
            run.expect(HEAL_S, lambda: _all_run(run))
            run.expect(HEAL_S, lambda: _leadership(run) or _lacks_room_for_a_marker(run))
    watchers = run.watchers + [probe.watcher for probe in _probes(run, "watch")]
    # A watch that is told of missed changes may miss a marker, too.
    for number in range(HEAL_S):
        _must(run, run.admin.put, MARKER, b"%d" % number)
        if run.wait(1, lambda number=number: all(w.seen == b"%d" % number for w in watchers)):
            break
    else:
        silent = [watcher.name for watcher in watchers if watcher.seen != b"%d" % number]
        run.fail(f"{silent[0]} reports neither changes nor Gone")
    run.expect(HEAL_S, lambda: _difference(run))
    run.expect(3 + LATE_S, lambda: _unexpired(run))


def _a_run_gets_done(run):
    _delete_values(run)  # a schedule needs room for its first record
    now, seconds = run.simulation.now, 2 * run.plan.timing.period_s + 2 * HEAL_S
    if now + 1000 * seconds < run.plan.timing.last_ms:
        run.expect(seconds, lambda: run.runs.done_at < now and "no run gets done")


def _delete_values(run):
    run.expect(HEAL_S, lambda: run.history.under_way and "a call never ends")
    with run.disturbing(), run.recorded_client() as client:
        for key in _must(run, client.keys, b""):
            if key.startswith((calls.PREFIX, b"d/", b"big/")):
                _must(run, client.delete, key)


def _difference(run):
    if not all(board.node for board in run.nodes()):
        return "a node doesn't run"
    applied = {board.id: board.node.applied for board in run.nodes()}
    if len(set(applied.values())) > 1:
        return f"the nodes have applied {applied}"
    node = run.nodes()[0].node
    values = values_of(node)
    shared = {key[2:].decode(): json.loads(values[key]) for key in values if key[:2] == b"d/"}
    leader = run.leader()
    if leader and "leads" in run.plan.parts[leader.id]:
        if run.led_at.get(leader.id, 0) < run.simulation.now - 1000:
            return "the leader doesn't run its leader-only task"
    for probe in _probes(run, "dict"):
        if probe.copy != shared:
            return f"on_change has reported {probe.copy}, and the dict is {shared}"
    limit = 1024 * min(run.room_kb[id] for id in node.core.members.ids)
    for board in run.nodes():
        store = board.node.own_kv
        if board.node.core.doubt:
            return f"node {board.id} isn't trusted"
        if store.max_bytes != limit or store.outdated:
            return f"node {board.id} takes {store.max_bytes} for the capacity, which is {limit}"


def _unexpired(run, prefix=calls.PREFIX):
    expiry = run.nodes()[0].node.own_kv.expiry
    left = [head[1:] for head in (expiry.deadlines if expiry else ()) if head.startswith(prefix, 1)]
    return left and f"{left[0]} doesn't expire"


def _job_fails_over_in_a_full_store(run):
    holder, voters = run.job.holder, run.nodes()[0].node.core.members.voters
    if "fill" not in run.plan.events or not holder or holder.id in voters and len(voters) < 3:
        return
    events.fill(run)
    holder, number = run.job.holder, run.job.number
    if holder.id in voters and len(voters) < 3:
        return
    run.note(f"board {holder.id} has the lock, and dies")
    run.uninstall(holder)
    run.count("failovers in a full store")
    # A preferred node may take over meanwhile, and continues from the time of the last entry.
    run.expect(
        2 * (run.plan.ttl_s + LATE_S),
        lambda: run.job.number == number and "no board takes over the job of a dead one",
    )


def _lock_stays_expired(run):
    if run.simulation.random.random() < 0.7:
        return  # it takes long
    _delete_values(run)
    _must(run, run.admin.lock, b"backup", b"dead", 3)
    # A key that outlasts the minute after which a quiet leader logs the time
    has_key = events.attempt(run, run.admin.put, b"lease", b"1", 80)[0]
    elections = run.happened["elections"]
    run.wait(68 if has_key else 3 + LATE_S)
    has_key &= run.happened["elections"] == elections  # a new leader starts that minute again
    run.note("the lock has expired, and all nodes restart")
    for board in run.nodes():
        board.cut_power()
        board.restore_power()
    run.expect(HEAL_S, lambda: _read_fails(run))
    run.count("locks expired in a quiet cluster")
    if not _must(run, run.admin.lock, b"backup", b"next", 3)[0]:
        run.fail("a lock that had expired is taken again after a restart")
    if has_key:
        run.count("keys expired in a quiet cluster")
        run.expect(HEAL_S, lambda: _difference(run))
        run.expect(45, lambda: _unexpired(run, b"lease"))

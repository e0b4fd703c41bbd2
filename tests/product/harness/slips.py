"""An owner's slips with logs: a function for each of plan.SLIPS. The faults go on meanwhile."""

from tests.product.harness import events

WITNESS = events.FILLER + b"witness"


def interrupted_founding(run):
    """The power fails at the first votes and entries of a new cluster."""
    random = run.simulation.random
    with run.disturbing():
        events.wipe(run)
        for _ in range(3):
            for board in random.sample(run.nodes(), random.randint(1, len(run.nodes()))):
                board.cut_power_in_a_write(random.randrange(4))
            run.wait(random.uniform(0.3, 2))
            for board in run.nodes():
                board.restore_power()
    _await_voters(run)
    run.count("foundings interrupted")


def old_log(run):
    """The owner starts afresh while a node is off, and that node returns with its log."""
    _await_voters(run)
    stray = run.simulation.random.choice(run.nodes())
    run.uninstall(stray)
    with run.disturbing():
        events.wipe(run, but=stray)
    _await_voters(run)
    run.replicas.strays.add(stray.id)
    run.install(stray)
    _expect(run, lambda: not stray.node and "the node with the old log doesn't start")
    before = _log_of(stray)

    def what_is_missing():
        if stray.node and (stray.node.core.leader or _log_of(stray) != before):
            run.fail(f"node {stray.id} has joined a cluster of another founding")
        is_named = stray.node and run.leader() and stray.id in run.leader().node.greeter.foreign
        return not is_named and "the leader doesn't name the node of another founding"

    run.wait(3, lambda: what_is_missing() and False)
    _expect(run, what_is_missing)
    _erase(run, stray)
    run.replicas.strays.clear()
    run.install(stray)
    _await_voters(run)
    run.count("old logs refused")


def empty_log(run):
    """A node loses its log, and meets only the nodes that have missed the latest writes."""
    _await_voters(run)
    boards = run.simulation.random.sample(run.nodes(), len(run.nodes()))
    erased, count = boards.pop(), len(boards) // 2
    for board in boards[:count]:
        run.uninstall(board)
    is_written = events.attempt(run, run.admin.put, WITNESS, b"kept")[0]
    for board in boards[count:]:
        run.uninstall(board)
    _erase(run, erased)
    for board in erased, *boards[:count]:
        run.install(board)
    run.wait(4)
    for board in boards[count:]:
        run.install(board)
    _await_voters(run)
    if is_written and events.attempt(run, run.admin.get, WITNESS) == (True, None):
        run.fail("an acknowledged write is lost with one node's log")
    run.count("empty logs caught up")


def old_copy(run):
    """A follower gets an earlier image of its flash. Only its leader can tell, so faults end."""
    run.end_storm()
    _await_voters(run)
    run.wait(10)  # until the node with the highest priority leads
    leader = run.leader()
    board = run.simulation.random.choice([b for b in run.nodes() if b is not leader])
    image, last = bytes(board.flash.data), board.node.store.last
    events.attempt(run, run.admin.delete, WITNESS)
    run.wait(1)
    if not leader or run.leader() is not leader:
        return  # The next one knows nothing of what the board has stored.
    if leader.node.core.recovery.durable_at(board.id)[1] <= last:
        return
    board.cut_power()
    board.flash.data[:] = image
    run.durability.forget(board)
    run.damaged.add(board.id)
    board.restore_power()
    run.expect(30, lambda: not run.happened["old copies noticed"] and "an old copy isn't noticed")
    _await_voters(run)
    run.damaged.remove(board.id)


def _log_of(board):
    return board.node.store.term, board.node.store.last, board.node.store.last_term


def _erase(run, board):
    run.uninstall(board)
    board.erase()
    run.durability.forget(board)


def _await_voters(run):
    def lacks_vote(node):
        return not (node and node.core.commit and node.core.role_name() != "learner")

    _expect(run, lambda: any(lacks_vote(b.node) for b in run.nodes()) and "a founder has no vote")


def _expect(run, what_is_missing):
    if not run.wait(20, lambda: not what_is_missing()):
        run.end_storm()
        run.expect(30, what_is_missing)

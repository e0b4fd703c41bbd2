"""What an administrator does during the faults: a function for each of plan.EVENTS.

Each may give up, as a person would after a few tries.
"""

from contextlib import ExitStack, suppress
from dataclasses import replace

from host_tools.client import ClusterError, NotCommitted
from host_tools.config import export_file
from host_tools.ops.backup.restore import Import, exported
from host_tools.raftlib import capacity
from tests.product.harness.plan import SPARE
from tests.product.harness.replicas import runner_of, values_of

TRIES = 4
FILLER = b"filler/"
# Ordinary values that look like a held lock, and like a free one
SETTINGS = {b"plan": b"1 6-22 30", b"target": b"18"}
SHRUNK_KB = 2


def attempt(run, call, *arguments):
    """(whether it was done, its result)"""
    for _ in range(TRIES):
        with suppress(ClusterError):
            return True, call(*arguments)
        run.wait(0.3)
    return False, None


def fill(run):
    """Until no byte is left. Returns whether that was reached."""
    try:
        for size in 1000, 100, 1:
            for number in range(30):
                if not _fits(run, FILLER + b"%d.%d" % (size, number), size):
                    break
        grown = FILLER + b"1.0"
        for size in range(2, 80):
            if not _fits(run, grown, size):
                run.count("stores filled")
                return True
    except ClusterError:
        pass
    return False


def _fits(run, key, size):
    try:
        run.admin.put(key, b"f" * size)
    except NotCommitted as e:
        if "no memory" not in str(e):
            raise
        return False
    return True


def add(run):
    board = run.simulation.boards[SPARE]
    run.install(board)
    run.count("members added", attempt(run, run.admin.add_member, board.member)[0])


def remove(run):
    """The node keeps running."""
    board = run.simulation.random.choice([run.leader(), *run.nodes()]) or run.nodes()[0]
    run.count("members removed", attempt(run, run.admin.remove_member, board.id)[0])


def transfer(run):
    node = run.simulation.random.choice(run.nodes()).id
    run.count("transfers", attempt(run, run.admin.transfer, node)[0])


def update(run):
    """A version with more room, which a power cut rolls back."""
    board = run.simulation.random.choice(run.nodes())
    # A member that has never announced anything has no promise to keep to.
    if not run.wait(3, lambda: board.node and board.id in _rooms(board)):
        return
    board.update(*run.version(board, more_kb=4))
    run.wait(3)
    if board.node and "trial" in board.node.about:
        run.count("updates rolled back")
        if _rooms(board).get(board.id, (0, 0))[1] > 1024 * run.room_kb[board.id]:
            run.fail(f"node {board.id} announces on trial what it can't keep after a rollback")
    board.cut_power()
    board.restore_power()


def upgrade(run):
    """A version with more room, which finishes its trial unless a fault rolls it back."""
    random = run.simulation.random
    board = random.choice(run.nodes())
    if not run.wait(3, lambda: board.node and "trial" not in board.node.about):
        return
    if random.random() < 0.7:
        run.end_storm()  # a trial takes 20 s with a leader
    before = board.boot
    board.update(*run.version(board, more_kb=2))
    if random.random() < 0.3:
        run.wait(random.uniform(0, 22))
        run.count("outages during an update")
        outage(run)

    def is_decided():
        node = board.boot is not before and board.node
        return runner_of(node) and "trial" not in node.about

    if not run.wait(25, is_decided):
        run.end_storm()
        run.expect(150, lambda: not is_decided() and f"the trial of board {board.id} never ends")
    if board.node.own_max_bytes > 1024 * run.room_kb[board.id]:
        run.room_kb[board.id] += 2
        run.count("trials finished")


def outage(run):
    """The power of all boards fails, in a write or not, and comes back."""
    is_torn = run.simulation.random.random() < 0.5
    for board in run.installed:
        board.cut_power_in_a_write() if is_torn else board.cut_power()
    run.wait(0.2)
    for board in run.installed:
        board.cut_power()
        board.restore_power()


def _rooms(board):
    return capacity.announced(capacity.table_of(board.node.own_kv))


def shrink(run):
    """The preferred leader gets an app that leaves too little room, by force."""
    board = run.simulation.random.choice(run.nodes())
    attempt(run, run.admin.add_member, replace(board.member, priority=10))
    run.room_kb[board.id] = SHRUNK_KB
    board.has_small_heap = True
    run.install(board)


def reimport(run):
    """An import into the running cluster, after a setting was raised."""
    if file := _export(run):
        attempt(run, run.admin.put, b"target", b"21")
        with run.disturbing():
            _import(run, file)


def restore(run):
    """As manual/members.md says: erase all nodes, deploy, and import. Clients keep running."""
    file = _export(run)
    if not file:
        return
    run.wait(run.simulation.random.uniform(0, 3))
    number = run.job.number
    with run.disturbing():
        wipe(run)
        if not run.plan.is_old:
            _wipe_under_idle_clients(run)
        if _import(run, file) and b"pump" in file.entries:
            now = attempt(run, run.admin.get, b"pump")[1]
            if now and int(now.split()[0]) <= number:
                run.fail(f"after the import the lock is {now}, and {number} was issued before")


def wipe(run, but=None):
    began = run.simulation.now / 1000
    for board in run.nodes():
        run.uninstall(board)
        board.erase()
        run.durability.forget(board)
    run.wait(run.plan.longest_ttl_s)  # so a client board has given its lock up
    run.replicas.start_log()
    run.runs.forget()
    run.job.forget()
    run.history.reset({}, began, run.simulation.now / 1000)
    # Once its members have changed, a cluster starts afresh only with all listed voters.
    listed = run.simulation.cluster
    for id in run.plan.founders if listed.founders else listed.voters:
        if run.simulation.boards[id] is not but:
            run.install(run.simulation.boards[id])
    run.count("clusters wiped")


def _wipe_under_idle_clients(run):
    """Their sessions have the same indexes as other clients' in the next cluster."""
    with ExitStack() as stack:
        clients = [stack.enter_context(run.computer.client(2)) for _ in range(8)]
        for client in clients[:4]:
            attempt(run, client.delete, b"idle")
        wipe(run)
        for client in clients[4:] * 2:
            attempt(run, client.delete, b"idle")
        for number, client in enumerate(clients[:4]):
            key = FILLER + b"idle%d" % number
            is_written = attempt(run, client.put, key, b"")[0]
            if is_written and attempt(run, client.get, key) == (True, None):
                run.fail("a write in a session from before the restore is acknowledged, and lost")


def _export(run):
    for key, value in SETTINGS.items():
        attempt(run, run.admin.put, key, value)
    contents = attempt(run, exported, run.admin, b"")[1]
    return contents and export_file.loads("export", export_file.dumps(contents))


def _import(run, file):
    def import_all():
        plan = Import(client, file, False, (), False)
        for step in plan.steps:
            plan.apply(step)

    with run.recorded_client() as client:
        if not attempt(run, import_all)[0]:
            return False
        run.count("imports")
        for key in sorted(SETTINGS.keys() & file.entries.keys()):
            is_read, value = attempt(run, client.get, key)
            # The administrator's own write of 21 may have been in doubt.
            if is_read and value not in (file.entries[key].value, b"21"):
                run.fail(f"the import has made {value} of {file.entries[key].value}")
    return True


def recover(run):
    """A majority is gone for good, with the writes that only it had. Clients keep running."""
    leader = run.leader()
    others = [board for board in run.nodes() if board is not leader and _is_voter(board)]
    if not others:
        return
    survivor, network = run.simulation.random.choice(others), run.simulation.network
    cuts = {(board.host, survivor.host) for board in run.nodes() if board is not survivor}
    network.cuts |= cuts
    run.wait(2)
    if not _is_voter(survivor) or len(survivor.node.core.members.voters) < 2:
        return network.cuts.difference_update(cuts)
    with run.disturbing():
        _recover(run, survivor)


def _is_voter(board):
    core = board.node and board.node.core
    return core and board.id in core.members.voters and not core.doubt


def _recover(run, survivor):
    began = run.simulation.now / 1000
    # An app's command may have had its effect among the lost writes, and have it again.
    run.history.operations += run.history.under_way
    for board in run.nodes():
        if board is not survivor:
            run.uninstall(board)
    run.end_storm()
    run.wait(run.plan.longest_ttl_s + 1)
    run.expect(10, lambda: not survivor.node and "the survivor doesn't start")
    node = survivor.node
    run.replicas.start_log(kept=node.applied)
    run.job.forget()
    apply_one, first = node._apply_one, node.core.log.last + 1

    def noting_values(index, entry):
        if index == first:
            run.history.reset(values_of(node), began, survivor.boot.loop.now() / 1000)
        return apply_one(index, entry)

    node._apply_one = noting_values
    while not node.core.leading:
        with suppress(ClusterError):
            run.admin.recover(survivor.id, [survivor.id])
        run.expect(0, lambda: run.simulation.now > 1000 * (began + 60) and "recover fails")
    run.count("clusters recovered")

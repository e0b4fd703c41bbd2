"""Lab 3D: snapshots; portable.

Nodes write a snapshot whenever three sectors of their flash are in use, that is every ten of these
commands, as in the course, and forget at once what isn't needed any more.
"""

from raft.storage.ring import Compacted
from tests.cluster.board import Board
from tests.cluster.mit_lab.lab import Lab, of_many
from tests.cluster.simulator import Plan

PORTABLE = True
SLOW = True
NEWEST = False  # it takes long
LINKED = False  # a simulated board changes globals of raft.node.wiring
TIMEOUT_S = 240

VALUE_BYTES = 300
INTERVAL = 10  # commands, from one snapshot to the next, about
ROUNDS = 30
RESTARTS = 5  # of all nodes
# Of the log and its snapshots, in use at any time; the course wants less than 2,000 bytes of what
# is but a fraction of a sector here
MOST_SECTORS = 6
MOST_TRIES = 20  # of INTERVAL commands and less, until what one lacks is in snapshots alone


def compacting(plan: Plan) -> None:
    plan.sectors = 32
    plan.eager_at = 3
    plan.forgets = True


def new_lab(name: str, unreliable: bool = False) -> Lab:
    lab = Lab(name, 3, unreliable=unreliable, adapt=compacting)
    one(lab, 3)
    return lab


def one(lab: Lab, expected: int) -> int:
    return lab.one(expected, retry=True, size=VALUE_BYTES)


def give_some(lab: Lab, node: int) -> None:
    """To this node, if it leads; enough for a snapshot, perhaps."""
    count = lab.dice.draw(INTERVAL // 2, INTERVAL * 3 // 2 - 1)
    lab.propose_all(node, [lab.command(VALUE_BYTES) for _ in range(count)])


def snapshot(board: Board) -> int:
    """The index up to which this node has one."""
    return int(board.node.store.snapshot.index) if board.node else 0


def count(lab: Lab, what: str) -> int:
    return lab.watch.happened.get(what, 0)


def has_gone(lab: Lab, node: int) -> bool:
    """Whether what this node lacks has left the log of all others."""
    held = len(lab.boards[node - 1].disk.log)
    for board in lab.boards:
        if board.id != node:
            if not board.node or board.node.core.log.last <= held:
                return False
            try:
                board.node.core.log.entry(held + 1)
                return False
            except Compacted:
                pass
    return True


def sectors(lab: Lab) -> int:
    """In use, of the node that has most."""
    return max([board.node.store.used_sectors() for board in lab.boards if board.node])


def test_snapshot_basic_3d() -> None:
    lab = new_lab("TestSnapshotBasic3D")
    leader = lab.check_one_leader()
    most = 0
    for i in range(ROUNDS):
        # when commands are agreed on, again and again, now by this node and now by that one
        give_some(lab, lab.after(leader) if i % 3 == 1 else leader)
        one(lab, 3)
        most = max(most, sectors(lab))

    # then each node has written snapshots of its own, and its log stays short
    assert count(lab, "installed") == 0
    assert most <= MOST_SECTORS, most
    for board in lab.boards:
        assert snapshot(board) > len(lab.watch.committed) // 2
        assert not board.node.core.log.store.reaches(0)  # type: ignore[union-attr]
    written = count(lab, "snapshots")
    lab.end("%d snapshots, at most %d sectors in use" % (written, most))


def install(name: str, unreliable: bool, crashes: bool) -> None:
    """One node after the other, each third time the leader, is away until it needs a snapshot."""
    lab = new_lab(name, unreliable)
    leader = lab.check_one_leader()
    most = 0
    for i in range(of_many(ROUNDS)):
        victim, sender = lab.after(leader), leader
        if i % 3 == 1:
            victim, sender = sender, victim

        # when it is cut off or its power fails, and what it lacks is in snapshots alone
        if crashes:
            lab.crash(victim)
        else:
            lab.disconnect(victim)
        one(lab, 2)
        tries = 0
        while not has_gone(lab, victim):
            give_some(lab, sender)
            one(lab, 2)
            tries += 1
            assert tries < MOST_TRIES, "%s: it lies in the logs still" % name
        most = max(most, sectors(lab))

        # then it gets one when it is back, and agrees with the others
        installed = count(lab, "installed")
        lab.switch_on(victim)
        one(lab, 3)
        assert count(lab, "installed") > installed
        leader = lab.check_one_leader()
    assert most <= MOST_SECTORS, most
    lab.end("%d snapshots, %d installed" % (count(lab, "snapshots"), count(lab, "installed")))


def test_snapshot_install_3d() -> None:
    install("TestSnapshotInstall3D", unreliable=False, crashes=False)


def test_snapshot_install_unreliable_3d() -> None:
    install("TestSnapshotInstallUnreliable3D", unreliable=True, crashes=False)


def test_snapshot_install_crash_3d() -> None:
    install("TestSnapshotInstallCrash3D", unreliable=False, crashes=True)


def test_snapshot_install_un_crash_3d() -> None:
    install("TestSnapshotInstallUnCrash3D", unreliable=True, crashes=True)


def crash_all(lab: Lab) -> list[int]:
    """The power fails for all, and comes back. The indexes of their snapshots before."""
    before = [snapshot(board) for board in lab.boards]
    for node in lab.nodes():
        lab.crash(node)
    lab.switch_on(*lab.nodes())
    return before


def test_snapshot_all_crash_3d() -> None:
    lab = new_lab("TestSnapshotAllCrash3D")
    for _ in range(RESTARTS):
        # given nodes with new snapshots, perhaps
        for _ in range(lab.dice.draw(INTERVAL // 2, INTERVAL * 3 // 2 - 1)):
            one(lab, 3)
        index = one(lab, 3)

        # when all lose their power, then no index falls
        before = crash_all(lab)
        for board, known in zip(lab.boards, before):
            assert board.node.core.commit >= known  # type: ignore[union-attr]
        assert one(lab, 3) > index
    assert min(before) > 0
    lab.end("%d restarts of all, no index falls" % RESTARTS)


def test_snapshot_init_3d() -> None:
    lab = new_lab("TestSnapshotInit3D")

    # given nodes that have written a snapshot, and started from that
    while not all(snapshot(board) for board in lab.boards):
        one(lab, 3)
    crash_all(lab)

    # when a single command has been written behind it, and they start once more
    one(lab, 3)
    before = crash_all(lab)

    # then they have it and go on
    assert min(before) > 0
    one(lab, 3)
    lab.end("two restarts from snapshots")

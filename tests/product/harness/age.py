"""Gives a cluster the flash that years would leave, so that a seed of a minute starts old."""

import struct

from host_tools.client import ClusterError
from host_tools.ops.backup.restore import exported
from host_tools.raftlib import Machines, Store, kv, limits, messages, requests, sessions
from host_tools.simulation.flash import Partition
from raft.config import checked
from raft.state.blobs import SEQUENCE_MASK

LAST_INDEX = 2**30 - 2**20  # of a command, by manual/limits.md
KEPT = b"old"  # a long value that no client writes, and that each snapshot has to move
CHURNED = b"big/churn"
UNUSED_EPOCH_BIT = 0x40  # Stored epochs may have it.


def make_old(run):
    """Each founder gets a ring that has wrapped, a snapshot, and a log of any length behind it."""
    random = run.simulation.random
    index = random.choice((2**16 - 200, 2**24 - 200, random.randint(1000, LAST_INDEX - 10**5)))
    term = random.choice((254, 2**16 - 2, random.randint(1, 2**29)))
    time = random.choice((9990, 2**16 - 10, random.randint(4000, 9 * 10**8)))
    data = _snapshot(run, index, time)
    payloads = [requests.put(CHURNED, b"c" * 990)] * random.randrange(run.plan.flash_kb // 2)
    entries = [
        (term, messages.COMMAND, sessions.entry(time, sessions.command(index, number, payload)))
        for number, payload in enumerate([*payloads, requests.delete(CHURNED)], 1)
    ]
    for id in run.plan.founders:
        store = _store(run.simulation.boards[id])
        # Positions of long values keep only the low bits of a sector's sequence number.
        first = random.choice((0, 2**16, SEQUENCE_MASK + 1)) - random.randrange(3 * store.sectors)
        store.newest = max(0, first) - 1
        store.floor = store.safe = store.oldest = store.newest + 1
        store._before = (store.newest, *store._before[1:])
        store.append(True, term, 0, 0, ())
        for earlier in range(store.sectors // (1 + len(data) // 4000), -1, -1):
            _write_snapshot(store, index - earlier, term, data)
        store.append(False, term, 0, index + 1, entries)
    run.count("old clusters")


def _snapshot(run, index, time):
    random, plan = run.simulation.random, run.plan
    state = sessions.Sessions(Machines(kv.KeyValue(1024)))
    count = limits.SMALL_SESSIONS if plan.small_heaps else limits.MAX_SESSIONS
    for age in reversed(range(random.choice((1, count)))):
        state.apply(index - age, sessions.entry(time - age, sessions.OPEN))
    store = state.machine.default
    store.mirror(KEPT, random.randbytes(50).hex().encode())
    store.mirror(b"pump", b"%d" % random.choice((8, 2**16 - 2, 10**8 - 2)))
    store.apply(requests.unlock(b"pump", b"nobody")[1:], time)  # which marks it as a lock
    flags = 0x80 | random.choice((0, 0, UNUSED_EPOCH_BIT))
    store.restore(kv.TABLE + bytes([random.randrange(256), 0, 1, 2, flags]))  # its epoch
    members = checked(run.simulation.config(plan.founders[0]))[4]
    chunks = [struct.pack("<I", 1) + members.data, *state.snapshot()]
    return b"".join(struct.pack("<H", len(chunk)) + chunk for chunk in chunks)


def _store(board):
    return Store(Partition(board.flash, lambda ms: None), board.id)


def _write_snapshot(store, index, term, data):
    store.begin_snapshot(index, term)
    for at in range(0, len(data), messages.MAX_PIECE):
        store.add_to_snapshot(data[at : at + messages.MAX_PIECE])
    store.end_snapshot(False)


def meet_last_index(run):
    """Writes end with an error that names the limit. Reads and exports outlast elections there."""
    for board in [*run.installed]:
        if board.member.is_client:
            run.uninstall(board)  # its lock would be one of the present, and the snapshot is older
    node = run.nodes()[0].node
    node.compaction.wanted = wanted = node.applied
    run.expect(30, lambda: node.store.snapshot.index < wanted and "no snapshot is written")
    data, term = b"", max(board.node.core.term for board in run.nodes())
    while len(data) < node.store.snapshot.size:
        data += node.store.read_snapshot(len(data))
    index = run.simulation.random.choice((LAST_INDEX - 20, 2**30 - 40))
    run.note(f"the log jumps to index {index}")
    run.job.forget()
    run.disturbances += 1
    for board in run.nodes():
        board.cut_power()
        board.erase()
        run.durability.forget(board)
        _write_snapshot(_store(board), index, term, data)
        board.restore_power()
    with run.computer.client(timeout=20) as client:
        try:
            for _ in range(100):
                client.delete(CHURNED)
            run.fail("writes go on beyond the last index")
        except ClusterError as e:
            if "index" not in str(e):
                run.fail(f"at the last index, a write fails with: {e}")
        run.check()
        for board in run.nodes():
            board.restart()
        exported(client, b"")
    run.count("last indexes reached")

"""What years do to a cluster, within seconds: those of plan.EVENTS that no administrator wants."""

import asyncio
import struct
from contextlib import suppress

from host_tools.client import ClusterError
from host_tools.ops import ota
from host_tools.raftlib import admin, board_requests, kv
from raft.storage.sector import HEADER_BYTES, SECTOR_BYTES
from tests.product.harness import events
from tests.product.harness.age import CHURNED

CROWD = 40  # clients
CHURN_S = OUTAGES_S = 30  # after which no more is begun


def crowd(run):
    """More clients at once than a small heap has sessions, channels or places for."""

    async def visit(number):
        async with run.computer.async_client(timeout=3) as client:
            with suppress(ClusterError, TimeoutError):
                await client.get(CHURNED)
                await client.put(b"big/%d" % (number % 8), b"", ttl_s=1 if number % 2 else None)
                async with client.watch(b"nothing") as watch:
                    await asyncio.wait_for(anext(watch), 1)

    tasks = [run.computer.start(visit(number)) for number in range(CROWD)]
    _read_logs(run)
    run.wait(20, lambda: all(task.done() for task in tasks))
    _read_logs(run)
    run.admin.statuses()
    events.attempt(run, run.admin.members)


def _read_logs(run):
    """As `raftctl logs` does."""
    for board in run.nodes():
        order = struct.pack("<BIBI", admin.UPDATE, 0, board_requests.LINES, 0)
        reply = run.admin._run(ota._ask(board.id, order, 0.0))
        run.count("logs read", bool(reply) and reply[1][:1] == board_requests.DONE)


def churn(run):
    """Writes go once round the ring. A node that is off meanwhile then needs a snapshot."""
    random, nodes = run.simulation.random, run.nodes()
    absent = random.choice(nodes) if len(nodes) >= 3 and random.random() < 0.7 else None
    _store_long_values(run)
    if absent:
        run.uninstall(absent)
    writes = iter(range(run.plan.flash_kb, -1, -1))
    _write_until(run, lambda: not next(writes))
    if absent:
        run.installed.append(absent)
        absent.restore_power()
        for _ in range(random.choice((0, 1, 3))):
            if run.wait(4, lambda: absent.node and absent.node.core.log.coming):
                victim = random.choice([absent, run.leader() or absent])
                victim.cut_power()
                victim.restore_power()
                run.count("transfers of snapshots cut")


def outages(run):
    """The power of all boards fails again and again, just before a snapshot would be whole."""
    random = run.simulation.random
    _store_long_values(run)
    end = run.simulation.now + 1000 * OUTAGES_S
    for _ in range(random.choice((2, 6, 16))):
        if run.simulation.now > end:
            return
        if not _write_until(run, lambda: any(map(_is_ending_a_snapshot, run.nodes()))):
            return
        run.count("outages during a snapshot")
        for board in run.installed:
            board.cut_power()
            board.restore_power()
        if random.random() < 0.3:  # and once more while they tidy their rings
            for board in run.nodes():
                board.cut_power_in_a_write(random.randrange(30))
            run.wait(0.5)
            events.outage(run)


def _is_ending_a_snapshot(board):
    node = board.node
    if not (node and node.compaction.writer and node.store.coming):
        return False
    return node.store.coming.next >= 0.7 * node.own_kv.used - kv.MAX_VALUE


def _store_long_values(run):
    """As many as leave room for the other writes."""
    plan = run.plan
    room_kb = min(kb + plan.long_kb * (id in plan.small_heaps) for id, kb in run.room_kb.items())
    for number in range(room_kb - 3):
        value = run.simulation.random.randbytes(450).hex()
        with suppress(ClusterError):
            run.admin.put(events.FILLER + b"long%d" % number, value)


def _write_until(run, is_done):
    """Log long commands that need no room in the store. Returns whether `is_done` has ended it."""

    async def write():
        async with run.computer.async_client(timeout=2) as client:
            size = 990
            while not is_done():
                try:
                    await client.cas(CHURNED, b"never", b"c" * size)
                    size = min(990, size + 50)
                except ClusterError:
                    size //= 2
                    await asyncio.sleep(0.05)

    task = run.computer.start(write())
    is_reached = run.simulation.run(CHURN_S, task.done)
    task.cancel()
    run.check()
    return is_reached


def damage(run):
    """One bit flips on any number of nodes, or a few bytes are garbled on a minority."""
    random, nodes = run.simulation.random, run.nodes()
    if not run.wait(10, lambda: all(b.node and not b.node.core.doubt for b in nodes)):
        return
    minority = max(1, min((len(b.node.core.members.voters) - 1) // 2 for b in nodes))
    is_garbled = len(nodes) >= 3 and random.random() < 0.5
    victims = random.sample(nodes, minority if is_garbled else random.randint(1, len(nodes)))
    for board in victims:
        if (at := _place_to_damage(board.node.store, random)) is not None:
            run.note(f"node {board.id}: byte {at} is {'garbled' if is_garbled else 'flipped'}")
            run.damaged.add(board.id)
            board.flash.data[at] ^= random.choice((3, 255)) if is_garbled else 1 << at % 8
    run.wait(random.choice((0, 4)))  # in which a read may come upon it
    for board in victims:
        board.restart()

    def unhealed():
        sick = [b.id for b in victims if not (b.node and b.node.core.leader) or b.node.core.doubt]
        return sick and f"node {sick[0]} hasn't recovered from damage to its flash"

    if not run.wait(15, lambda: not unhealed()):
        run.end_storm()
        run.expect(75, unhealed)  # without a leader, a long record is repaired after 30 s
    run.damaged.clear()


def _place_to_damage(store, random):
    """Never in the newest sector: a write that is newer than the note is lost unnoticed."""
    snapshot = range(store.snapshot.first, store.snapshot.final + 1)
    sequences = random.choice((snapshot, range(store.floor, store.newest)))
    sectors = [s % store.sectors for s in sequences if s < store.newest]
    sector = random.choice([sector for sector in sectors if store.ends[sector]] or [None])
    if sector is None:
        return None
    end = HEADER_BYTES if random.random() < 0.15 else store.ends[sector]
    return sector * SECTOR_BYTES + random.randrange(end)

"""Gives a board's locks back when it stops, so that a successor needn't wait for their TTL.

Loaded only then. Every wait has a bound: a lock that can't be given back in time expires.
"""

import asyncio
import struct

from raft import requests
from raft.interpreter import IS_CLIENT, SMALL_HEAP, sleep_ms, ticks_diff, ticks_ms
from raft.refusals import Refused
from raft.state.sessions import OPEN, command
from raft.wire.messages import OK, STALE, WRITE
from raft.wire.udp import Endpoint

JOBS_MS = 300  # for cancelled jobs to leave their locks
OWN_MS = 600  # for the board's own node to get the locks given back
TRANSFER_MS = 200  # for another node to take over as the leader
TOTAL_MS = 2500  # enough for an election; raftctl waits 4.5 s for a prompt after Ctrl-C
POLL_MS = 10
RESEND_MS = 100


async def release(node) -> None:
    """End the tasks that hold or want a lock of this node, and unlock."""
    began = ticks_ms()
    locks: list = []

    def cancel_new() -> None:  # a task that the app has created itself may ask for a lock even now
        for lock in node.takings:
            if lock not in locks:
                locks.append(lock)
                if not SMALL_HEAP and node.is_stopped() and not node.supervisor:
                    if not getattr(lock, "number", 0):
                        continue  # the program goes on, so a task that only waits gets an error
                lock.disarm()
                if lock.holder:
                    lock.holder.cancel()

    async def wait(is_done, ms: int) -> None:
        since = ticks_ms()
        while not is_done() and ticks_diff(ticks_ms(), since) < ms:
            await sleep_ms(POLL_MS)
            cancel_new()

    async def attempt(send, ms: int) -> None:
        task = asyncio.create_task(_quietly(send, node, unlocks))
        await wait(task.done, ms)
        task.cancel()

    cancel_new()
    await wait(lambda: not [lock for lock in locks if lock.holder], JOBS_MS)
    # A job that hasn't ended keeps its lock: what it has switched on may still be on.
    unlocks = [requests.unlock(lock.key, lock.owner) for lock in locks if not lock.holder]
    if not unlocks:
        return
    if IS_CLIENT:
        if node.is_stopped():
            node.reopen()
        await attempt(_submit, TOTAL_MS - JOBS_MS)
    else:
        if not node.is_stopped():
            await attempt(_submit, OWN_MS)
        if unlocks and node.others():  # it has crashed, or Ctrl-C has interrupted a step
            await attempt(_ask_peers, TOTAL_MS - ticks_diff(ticks_ms(), began))
        elif node.core.leading:  # the successor would have to wait for an election
            node.do(_transfer, node.core)
            await wait(lambda: not node.core.leading, TRANSFER_MS)


async def _quietly(send, node, unlocks: list) -> None:
    try:
        await send(node, unlocks)
    except Exception:
        pass  # such as no memory, or no network: the locks expire


def _transfer(core) -> None:
    try:
        core.transfer()
    except Refused:
        pass  # it is the only voter


async def _submit(node, unlocks: list) -> None:
    """Send the commands through the session of the locks, and remove each that is applied."""
    while unlocks:
        await node.lock_session().command(unlocks[0])
        unlocks.pop(0)


async def _ask_peers(node, unlocks: list) -> None:
    """Send them as any client would, in a new session. That needs no state of the node's core."""
    from raft.wire.client_codec import caller_of

    caller = caller_of(node)
    endpoint = Endpoint(None, node.codec.buf)
    try:
        # Request number 1 has a meaning of its own: see NODES_REQUEST in server/service.py.
        session = struct.unpack_from("<I", await _ask(node, caller, endpoint, 2, OPEN), 1)[0]
        for i, unlock in enumerate(unlocks):
            await _ask(node, caller, endpoint, 3 + i, command(session, 1 + i, unlock))
    finally:
        endpoint.close()


async def _ask(node, caller, endpoint, number: int, request: bytes) -> bytes:
    """The leader's result. All peers are asked, because an election may be under way."""
    due_ms = 0
    while True:
        if due_ms <= 0:
            due_ms = RESEND_MS
            for peer in node.others():
                if address := node.clients.get(peer):
                    size = caller.request(peer, WRITE, number, request)
                    endpoint.send(caller.frame(size), address)
        await sleep_ms(POLL_MS)
        due_ms -= POLL_MS
        frame = endpoint.receive()
        while frame is not None:  # all of them, because the buffer is used to send, too
            reply = caller.read(frame)
            frame = endpoint.receive()
            if reply and reply[1] == number:
                if reply[2] == OK:
                    return reply[4]
                if reply[2] == STALE and reply[4]:
                    due_ms = 0  # now its challenge is known

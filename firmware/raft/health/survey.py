"""Requests each member's status, as raftctl does, and applies verdict.py. Loaded for that."""

import asyncio
import json

from raft import requests
from raft.app.schedules.ledger import PREFIX, Record
from raft.health.callers import callers
from raft.health.summaries import (
    CHECKSUM_ROUNDS,
    MAX_PAGES,
    Summary,
    add_page,
    are_compared,
    foreign_among,
    next_request,
    schedule_names,
    standing,
    summary,
)
from raft.heap_gate import VERDICT, take_turn
from raft.interpreter import (
    IS_CLIENT,
    MAY_USE_ESPNOW,
    SMALL_HEAP,
    draw,
    sleep_ms,
    ticks_diff,
    ticks_ms,
)
from raft.requests import NotCommitted
from raft.wire.messages import BUSY, MAX_NUMBER, OK, STATUS
from raft.wire.udp import Endpoint

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.wire.client_codec import Caller

ATTEMPTS = 5  # for each member; the first may only fetch its challenge
WAIT_MS = 500  # for the reply to one of them
POLL_MS = 20
DOUBT_AT = 17  # in messages.SHORT_STATUS
FAR_BEHIND = 64  # entries


async def survey(node) -> dict:
    """Raises Busy if the heap's gate has no room for one of its steps."""
    while not node.core:
        if not SMALL_HEAP:
            requests.require_running(node)
        await sleep_ms(POLL_MS)
    if IS_CLIENT:
        await node.connection.find(WAIT_MS, True)
        pending = list(node.connection.addresses)
    else:
        pending = node.others() + [node.id]
    members: dict = {"index": -1, "voters": [], "standby": [], "learners": [], "dead": []}
    if not SMALL_HEAP and not node.supervisor:  # a computer has the sockets to ask all at once
        statuses = await _all_statuses(node, pending)
        requests.require_running(node)
    summaries, busy, standings, terms, known, last = {}, {}, {}, {0: (0, 0)}, (False, -1), 0
    store = ()  # by the node with the longest log
    for member in pending:
        if not SMALL_HEAP and not node.supervisor:
            status = statuses.get(member)
        else:
            status = await member_status(node, member)
        if isinstance(status, str):
            busy[member] = status
        elif status:
            summaries[member] = summary(status)
            if status["last"] >= last:
                last, store = status["last"], status.get("state", ())
            standings[member] = standing(status)
            terms[member] = status["term"], member * (status["role"] == "leader")
            if (bool(status["leader"]), status["members"]["index"]) > known:
                members = status["members"]
                known = bool(status["leader"]), members["index"]
        status = None  # freed before the next one arrives
    for member in foreign_among(standings):
        summaries[member], terms[member] = Summary("foreign"), (0, 0)
    leader = node.core.leader if node.core.leader in busy else max(terms.values())[1]
    for member in busy:
        summaries[member] = Summary(busy[member], leader)
    if busy and members["index"] < 0:
        raise NotCommitted("no node has the heap for a status now")
    if IS_CLIENT:
        summaries[node.id], clients = summary(node.describe()), [node.id]
    else:
        clients = []
        _add_heard(node.core, summaries)
    runs = {}
    if leader:
        for name in schedule_names(summaries):
            runs[name] = await _last_run(node, name)
    await _take_turn()
    from raft.health.verdict import judge

    listed = () if clients else [node.id]
    return judge(members, leader, last, summaries, runs, clients, listed, store)


async def _take_turn() -> None:
    """Raises Busy."""
    if SMALL_HEAP:
        # The last status has taken most of a heartbeat, and stale words on the stack still keep it.
        await sleep_ms(0)
        await take_turn(VERDICT)


async def _all_statuses(node, members: list) -> dict:
    """By id. While the cluster takes writes, one round may not find its nodes at one index."""
    statuses: dict = {}
    for _ in range(CHECKSUM_ROUNDS):
        replies = await asyncio.gather(*[member_status(node, member) for member in members])
        statuses.update(zip(members, replies))
        if are_compared(replies):
            break
        members = [member for member in members if statuses[member]]
    return statuses


def _add_heard(core, summaries: dict) -> None:
    """A member can take part in the cluster although its status doesn't arrive."""
    if core.leading:
        for member, peer in core.peers.items():
            if member not in summaries and not peer.silent and (peer.match or peer.doubts):
                known = {
                    "leader": core.leader, "doubt": peer.doubts, "overfull": peer.is_overfull,
                    "behind": core.commit - peer.match > FAR_BEHIND, "more": 0,
                }  # fmt: skip
                summaries[member] = summary(known)
    elif core.leader and core.leader not in summaries:
        raise NotCommitted("the leader sends no status: try again, or ask on the leader")


async def member_status(node, member: int):
    """A dict; the member's fault if it has no heap for one; None if it doesn't reply."""
    status = await _page(node, member, b"")
    for _ in range(MAX_PAGES):
        request = isinstance(status, dict) and next_request(status)
        page = request and await _page(node, member, request)
        if not (isinstance(page, dict) and add_page(status, page)):
            break
    return status


async def _page(node, member: int, request: bytes):
    if not request:
        await _take_turn()
    if IS_CLIENT:
        number = draw(2, MAX_NUMBER)  # All attempts have it, so that a late reply counts too.
        fault = None
        for _ in range(ATTEMPTS):
            reply = await node.connection.ask(member, STATUS, request, WAIT_MS, POLL_MS, number)
            if reply and reply[0] == OK:
                return json.loads(reply[1])
            if reply and reply[0] == BUSY:
                fault = _fault_in(reply[1])
                await sleep_ms(WAIT_MS)
        return fault
    if member == node.id:
        from raft.node.report.status import status_in_turns

        return await status_in_turns(node)
    address = node.clients.get(member)
    reply = address and await _request(node, member, address, request)
    if MAY_USE_ESPNOW and not reply and member in getattr(node.endpoint, "macs", ()):
        reply = await _request(node, member, None, request)
    return reply


async def _request(node, member: int, address, request: bytes):
    """address: None for ESP-NOW (board/radio/link.py)."""
    caller, number = _caller(node), draw(2, MAX_NUMBER)
    if MAY_USE_ESPNOW and not address:
        endpoint = node.endpoint.open_caller(member)
    else:
        endpoint = Endpoint(None, node.codec.buf)  # that buffer is free whenever a task runs
        endpoint.joins = False  # the length field of a reply may include a pace
    fault = None
    try:
        for _ in range(ATTEMPTS):
            endpoint.send(caller.frame(caller.request(member, STATUS, number, request)), address)
            sent, reply = ticks_ms(), None
            while not reply and ticks_diff(ticks_ms(), sent) < WAIT_MS:
                await sleep_ms(POLL_MS)
                if not SMALL_HEAP and requests.has_ended(node):
                    return None
                frame = endpoint.receive()
                reply = frame and caller.read(frame)
            if reply and reply[:3] == (member, number, OK):
                if not request:  # Other work may have taken the heap during the wait.
                    await take_turn(VERDICT)
                return json.loads(reply[4])
            if reply and reply[:3] == (member, number, BUSY):
                fault = _fault_in(reply[4])
                await sleep_ms(WAIT_MS)  # Its shortage is usually over by then.
    finally:
        endpoint.close()
    return fault


def _caller(node: object) -> "Caller":
    if node not in callers:
        from raft.wire.client_codec import caller_of

        callers[node] = caller_of(node)
    return callers[node]


def _fault_in(short_status: bytes) -> str:
    return "damaged" if any(short_status[DOUBT_AT : DOUBT_AT + 4]) else "busy"


async def _last_run(node, name: str) -> tuple:
    """(result, problem) of a schedule's record."""
    key = PREFIX + name.encode()
    if IS_CLIENT:
        query = requests.get_query(key)
        value = requests.get_answer(await node.connection.query(query, node.timeout_ms))
    else:
        value = requests.own_value(node, key)
    record = Record(value)
    return record.result, record.problem

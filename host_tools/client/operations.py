"""What clients do for calls that are no commands, as steps (pending.py) that any client can take.

`Client` (client.py) tells what each of them is for.
"""

# mypy: allow-untyped-calls

import json
from collections import deque
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any

from host_tools.client.reports import membership
from host_tools.client.reports.membership import Membership
from host_tools.client.transport import busy
from host_tools.client.transport.pending import (
    PROBLEMS,
    Each,
    NotCommitted,
    Question,
    Refused,
    Request,
    StatusPage,
    Steps,
    Unknown,
    as_bytes,
    text,
)
from host_tools.client.transport.protocol import Exchange
from host_tools.config.cluster import Member
from host_tools.raftlib import admin, kv, listing, messages, records, requests, summaries
from host_tools.raftlib import members as roles

PAGE_S = 3.0  # for each page of a status, from a node that is known to run
BATCH_BYTES = 240  # of a query for several keys; a fragmented heap may have no block for more
OPEN_CHANGE = "it may have taken effect, or may yet: see `raftctl members`, or try again"
# Before a busy node is asked again. Its heap is seldom short for long.
BUSY_PAUSES_S = 0.1, 0.3, 0.6


@dataclass(frozen=True)
class Copy:
    """A value as `node` has it. age_s: how old it may be, in s; None: that isn't known."""

    value: bytes | None
    age_s: float | None
    node: int


def put(key: str | bytes, value: str | bytes, ttl_s: int | None) -> bytes:
    """The command."""
    seconds = None if ttl_s is None else whole(ttl_s)
    command: bytes = requests.put(as_bytes(key), as_bytes(value), seconds)
    return command


def cas(key: str | bytes, expected: str | bytes | None, new: str | bytes) -> bytes:
    """The command."""
    old = None if expected is None else as_bytes(expected)
    command: bytes = requests.cas(as_bytes(key), old, as_bytes(new))
    return command


def whole(number: int) -> int:
    if not hasattr(number, "__index__"):
        raise TypeError(f"a whole number is needed, not {type(number).__name__}")
    return number.__index__()


def record(member: Member) -> bytes:
    """What tells nodes of a new member."""
    role = roles.STANDBY if member.voter else roles.LEARNER
    told: bytes = roles.record(
        member.id, role, member.priority, member.host, member.port, member.client_port
    )
    return told


def get(asks: Exchange, key: str | bytes, node: int, deadline: float = 0.0) -> Steps[bytes | None]:
    query = requests.get_query(as_bytes(key))
    if node:
        answer = yield from _read_at(asks, node, query, deadline)
    else:
        answer = yield from _read(asks, query, deadline)
    found: bytes | None = requests.get_answer(answer)
    return found


def get_many(
    asks: Exchange, wanted: Iterable[bytes], deadline: float = 0.0
) -> Steps[dict[bytes, bytes]]:
    """The values of those keys that exist, in few requests.

    Each value is as linearizable as that of `get`, but they may be of different moments.
    """
    missing = deque(key for key in dict.fromkeys(wanted) if 0 < len(key) <= kv.MAX_KEY)
    found: dict[bytes, bytes] = {}
    while missing:
        found |= yield from get_next(asks, missing, deadline)
    return found


def get_next(
    asks: Exchange, missing: deque[bytes], deadline: float = 0.0
) -> Steps[dict[bytes, bytes]]:
    """Remove the keys that one request can read. Returns the values of those that exist."""
    if len(missing) == 1:  # A board then needn't load the code for batches.
        value = yield from get(asks, key := missing.pop(), 0, deadline)
        return {} if value is None else {key: value}
    found = {}
    for record in _records_in((yield from _read(asks, _batch_query(missing), deadline))):
        key = missing.popleft()
        if record:
            found[key] = record[1 + len(key) :]
    return found


def _batch_query(keys: Iterable[bytes]) -> bytes:
    query = bytes((records.NO_NAME, records.BATCH))
    for key in keys:
        if len(query) + 1 + len(key) > BATCH_BYTES:
            break
        query += bytes((len(key),)) + key
    return query


def _records_in(result: bytes) -> Iterator[bytes]:
    while result:
        end = 2 + int.from_bytes(result[:2], "little")
        yield result[2:end]
        result = result[end:]


def items(asks: Exchange, prefix: bytes, deadline: float = 0.0) -> Steps[dict[bytes, bytes]]:
    """The keys that start with that prefix, in order, and their values."""
    return (yield from get_many(asks, (yield from keys(asks, prefix, deadline)), deadline))


def keys(asks: Exchange, prefix: str | bytes, deadline: float = 0.0) -> Steps[list[Any]]:
    start = as_bytes(prefix)
    if len(start) > kv.MAX_KEY:
        raise ValueError(f"a prefix has at most {kv.MAX_KEY} bytes, this one {len(start)}")
    found: list[bytes] = []
    more = True
    while more:
        after = found[-1] if found else b""
        answer = yield from _read(asks, listing.keys_query(start, after), deadline)
        page, more = listing.keys_answer(answer)
        found += page
    if isinstance(prefix, bytes):
        return found
    return [key.decode("utf-8", "surrogateescape") for key in found]


def local(asks: Exchange, key: str | bytes, node: int) -> Steps[Copy]:
    if node and node not in asks.nodes():
        raise ValueError(f"there is no node {node}")
    query = requests.read(requests.get_query(as_bytes(key)), messages.LOCAL)
    question = Each([node] if node else asks.nodes(), messages.READ, query)
    problem = ""
    while reply := (yield question):
        answering, status, _, result = reply
        if status == messages.OK:
            age_ms, answer = requests.age_of(result)
            age_s = None if age_ms is None else age_ms / 1000
            return Copy(requests.get_answer(answer), age_s, answering)
        problem = f"node {answering} answers, but can't serve its copy: `raftctl status` shows why"
    if problem:
        raise NotCommitted(problem)
    if not node:
        raise NotCommitted(asks.unheard())
    raise NotCommitted(f"node {node} has not answered within {asks.timeout:g} s: {asks.advice}")


def statuses(
    asks: Exchange, nodes: Iterable[int] | None, deadline: float = 0.0
) -> Steps[dict[int, dict[str, Any]]]:
    wanted = asks.nodes() if nodes is None else asks.nodes() & set(nodes)
    question = StatusPage(wanted, b"", deadline, min(PAGE_S, asks.timeout))
    found: dict[int, dict[str, Any]] = {}
    short: dict[int, dict[str, Any]] = {}
    for pause_s in *BUSY_PAUSES_S, 0:
        while reply := (yield question):
            node, status, leader, result = reply
            if status == messages.OK:
                found[node] = json.loads(result)
                short.pop(node, None)
            elif status == messages.BUSY:
                short[node] = busy.short_status(node, leader, result)
        if not (short and pause_s):
            break
        yield Question(deadline=asks.now() + pause_s)
        page_s = min(PAGE_S, asks.timeout)
        question = StatusPage(short, b"", asks.now() + page_s, page_s)
    asks.short_statuses = {n: s for n, s in asks.short_statuses.items() if n not in wanted} | short
    yield from _later_pages(asks, found)
    return dict(sorted(found.items()))


def _later_pages(asks: Exchange, found: dict[int, dict[str, Any]]) -> Steps[None]:
    """Complete these statuses. One that still lacks a page afterwards keeps its field `more`."""
    replying = list(found)
    for _ in range(summaries.MAX_PAGES):
        wanted, replying = {node: summaries.next_request(found[node]) for node in replying}, []
        for request in sorted(set(wanted.values()) - {b""}):
            nodes = [node for node in wanted if wanted[node] == request]
            # A dead node may have used up the caller's time, so each page gets its own.
            page_s = min(PAGE_S, asks.timeout)
            question = StatusPage(nodes, request, asks.now() + page_s, page_s, insists=True)
            while reply := (yield question):
                node, status, _, result = reply
                if status == messages.OK and summaries.add_page(found[node], json.loads(result)):
                    replying.append(node)


def members(asks: Exchange) -> Steps[Membership]:
    newest, short = None, {}
    question = Each(asks.nodes(), messages.MEMBERS, b"")
    while reply := (yield question):
        node, status, leader, result = reply
        if status == messages.BUSY:
            short[node] = busy.short_status(node, leader, result)
        elif status == messages.OK:
            told = membership.read(node, result)
            asks.meet(told)
            if told.leader:
                return told
            if newest is None or told.index > newest.index:
                newest = told
    replying = {n: s for n, s in asks.short_statuses.items() if n not in question.missing}
    asks.short_statuses = replying | short
    if newest is None and short:
        raise busy.TooBusy(short, "the members can't be listed")
    if newest is None:
        raise NotCommitted(asks.unheard())
    return newest


def change(asks: Exchange, *order: int, record: bytes = b"") -> Steps[int]:
    """Give the leader an order (raft/node/server/admin.py); the leader that the answer names."""
    request = Request(messages.ADMIN, bytes(order) + record)
    if (yield request) is None:
        raise asks.failure(request, OPEN_CHANGE)
    return request.leader


def add(asks: Exchange, member: Member) -> Steps[int]:
    """Make it a member."""
    return (yield from change(asks, admin.ADD, record=record(member)))


def transfer(asks: Exchange, node: int) -> Steps[int]:
    hint = yield from change(asks, admin.TRANSFER, node)
    asks.leader = hint if asks.knows_where([hint]) else 0
    return hint


def recover(asks: Exchange, node: int, survivors: Iterable[int]) -> Steps[None]:
    order = bytes((admin.RECOVER, *survivors))
    reply = yield Each({node} & asks.nodes(), messages.ADMIN, order)
    _, status, _, result = reply or (node, messages.LOST, 0, b"")
    if status in (messages.LOST, messages.NOT_LEADER, messages.BUSY):
        # The node has the new members at once, and steps down if too few of them answer.
        raise Unknown(f"node {node} has not confirmed the recovery; {OPEN_CHANGE}")
    if status != messages.OK:
        raise Refused(text(result) or f"node {node} can't do that now; try again")


def _read(asks: Exchange, query: bytes, deadline: float = 0.0) -> Steps[bytes]:
    request = Request(messages.READ, requests.read(query), deadline)
    answer = yield request
    if answer is None:
        raise _unread(asks, request)
    return bytes(answer)


def _unread(asks: Exchange, request: Request) -> NotCommitted:
    return NotCommitted(f"{asks.reason(request)}; nothing was read; try again")


def _read_at(asks: Exchange, node: int, query: bytes, deadline: float) -> Steps[bytes]:
    """That node's answer."""
    question = Each([node], messages.READ, requests.read(query), deadline, insists=True)
    problem = "has not answered"
    while reply := (yield question):
        _, status, _, result = reply
        if status == messages.OK:
            return bytes(result)
        problem = PROBLEMS.get(status, "knows no leader")
    raise NotCommitted(f"node {node} {problem} within {asks.timeout:g} s; nothing was read")

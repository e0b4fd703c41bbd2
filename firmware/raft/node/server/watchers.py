"""Clients that watch keys, by long polls. Loaded when somebody does.

    asked     u32 after: the index up to which the client knows all changes; 2^30 - 1: from now on
              u8 length, prefix of the keys
              optionally the epoch of that index (publisher.py), or four zeros
    answered  u32 upto: so far the client knows all changes now, and may ask for what is behind it
              per change, in order: u32 index, u8 1 put or 2 removed, u8 length of the key,
              u16 length of the value, key, value

A node answers at once if it has changes, or if the client begins now; else when there are some,
or after WATCH_MS. A client that is slow costs a node no more than its one question. Instead of an
answer it may be told

    GONE        u32: only changes behind that index are known. Read the keys, and go on from there
    NOT_LEADER  ask another node: this one hears no leader, and would have nothing to tell
    BUSY        ask another node, or later: others came after

If the request has an epoch, OK and GONE end with the epoch of their index. An index of another
epoch is answered with GONE. So is one that the cluster has never reached, which protects most
watches of clients that know no epochs.
"""

import struct

from raft.interpreter import ticks_diff
from raft.limits import MAX_WATCHERS
from raft.state.blobs import size_of
from raft.state.kv import GET
from raft.state.records import NO_NAME
from raft.wire import messages
from raft.wire.access import OWNER

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable

    from raft.node.server import ServingNode
    from raft.node.server.request import Request
    from raft.state.changes import Changes

WATCH_MS = 1000
MAX_OWN_WATCHERS = MAX_WATCHERS // 2  # of a credential but the owner's, whose own makes room then
DEAF_MS = 2000  # without a word of a leader's: then others know more
MAX_ANSWER = 1200  # bytes; a change has up to 1,096

PUT = 1
REMOVED = 2
EPOCH_BYTES = INDEX_BYTES = 4
CHANGE_BYTES = 8  # in a reply, beside key and value
_ANY_QUERY = bytes((NO_NAME, GET, 0))


class Poll:
    """A request that waits for changes. The module's docstring describes the payload's fields."""

    def __init__(self, request: "Request", payload: bytes, node: "ServingNode") -> None:
        end = 5 + payload[4]
        self.request = request
        self.after: int = struct.unpack_from("<I", payload)[0]
        self.prefix, self.epoch = payload[5:end], payload[end:]
        self.arrived_at = node.now
        self.replies: list = []  # to the read that checks whether the cluster has reached `after`


class Watching:
    """Owns the polls that wait at `node`, and answers them by `reply(request, status, result)`."""

    def __init__(self, node: "ServingNode", reply: "Callable") -> None:
        node.keep_changes(False)
        self._node = node
        self._reply = reply
        self._polls: "list[Poll]" = []  # the oldest first
        self._looked = 0  # the index of the last entry that was looked at

    def ask(self, request: "Request", payload: bytes) -> None:
        if len(payload) < 5 or len(payload) - 5 - payload[4] not in (0, EPOCH_BYTES):
            return self._reply(request, messages.BAD)
        node = self._node
        new = Poll(request, payload, node)
        if new.after == messages.MAX_NUMBER:
            return self._tell(new, messages.OK, node.applied)
        for poll in self._polls:
            if poll.request.sender == request.sender:
                if poll.request.copy_key == request.copy_key:
                    return
                self._polls.remove(poll)  # The client has given that one up.
                break
        if not self._answer(new):
            self._add(new)

    def _add(self, poll: Poll) -> None:
        node = self._node
        self._make_room(poll.request.sent_with().number)
        self._polls.append(poll)
        if poll.after > node.core.log.last and node.compaction.restored:
            # This node lags, or the cluster never had that index: a linearizable read tells.
            node.service.read_for_node(poll.replies, _ANY_QUERY)

    def _tell(self, poll: Poll, status: int, index: int, end: int = INDEX_BYTES) -> None:
        """end: of the changes that are in the result already."""
        result, epoch = self._result(), poll.epoch and self._node.capacities.epoch or poll.epoch
        struct.pack_into("<I", result, 0, index)
        result[end : end + len(epoch)] = epoch
        self._reply(poll.request, status, result[: end + len(epoch)])

    def _result(self) -> memoryview:
        """Where it lies in the reply."""
        start = messages.REPLY_BYTES
        return self._node.gate.frame(start + MAX_ANSWER + EPOCH_BYTES)[start:]

    def _make_room(self, credential: int) -> None:
        """One more of that credential is to wait."""
        polls = [poll for poll in self._polls if poll.request.sent_with().number == credential]
        most = MAX_OWN_WATCHERS
        if credential == OWNER or len(polls) < most:
            polls, most = self._polls, MAX_WATCHERS
        if len(polls) >= most:
            longest = polls[0]
            self._polls.remove(longest)
            self._reply(longest.request, messages.BUSY)

    def look(self) -> None:
        """Entries may have been applied: answer whom that concerns."""
        applied = self._node.applied
        if applied != self._looked:
            self._looked = applied
            self._polls = [poll for poll in self._polls if not self._answer(poll)]

    def tick(self) -> None:
        """Time has gone by: answer who has waited long enough."""
        now = self._node.now
        for poll in self._polls:
            if poll.replies and self._answer(poll):
                self._polls.remove(poll)
        while self._polls and ticks_diff(now, self._polls[0].arrived_at) >= WATCH_MS:
            poll = self._polls.pop(0)
            if self._is_deaf() or not self._node.compaction.restored:
                self._reply(poll.request, messages.NOT_LEADER)
            elif not self._answer(poll):
                self._tell(poll, messages.OK, poll.after)

    def _is_deaf(self) -> bool:
        """The age of a node that hears its leader includes two election timeouts."""
        core = self._node.core
        return self._node.age_ms() >= max(DEAF_MS, 3 * (core.election_high + core.heartbeat_ms))

    def _answer(self, poll: Poll) -> bool:
        """Whether there is something to tell, and it was told."""
        node = self._node
        after, replies, epoch = poll.after, poll.replies, node.capacities.epoch
        if not node.compaction.restored:
            return False
        is_ahead = replies and replies[0][0] == messages.OK and after > node.applied
        if is_ahead or any(poll.epoch) and epoch and poll.epoch != epoch:
            self._tell(poll, messages.GONE, node.applied)
            return True
        history: "Changes" = node.changes  # type: ignore[assignment] # `__init__` has made it.
        changes = history.since(after, poll.prefix)
        if any([history.is_lost(change) for change in changes]) or after < history.floor:
            self._tell(poll, messages.GONE, history.floor)
        elif changes:
            self._tell_changes(poll, changes)
        else:
            poll.after = max(after, node.applied)
            return False
        return True

    def _tell_changes(self, poll: Poll, changes: list) -> None:
        """As many as fit."""
        end, last = INDEX_BYTES, 0
        for index, record in changes:
            size = CHANGE_BYTES - 1 + size_of(record)
            if end + size > MAX_ANSWER:
                break
            self._put(self._result()[end : end + size], index, record)
            end += size
            last = abs(index)
        else:
            last = self._node.applied
        self._tell(poll, messages.OK, last, end)

    def _put(self, view: memoryview, index: int, record: "bytes | bytearray") -> None:
        # A record begins with the length of its key, which the fields then overwrite.
        if type(record) is bytearray:
            self._node.store.blobs.copy(record, view[CHANGE_BYTES - 1 :])
        else:
            view[CHANGE_BYTES - 1 :] = record
        kind, value_bytes = REMOVED if index < 0 else PUT, len(view) - CHANGE_BYTES - record[0]
        struct.pack_into("<IBBH", view, 0, abs(index), kind, record[0], value_bytes)

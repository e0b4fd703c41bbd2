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
from raft.kv import GET
from raft.limits import MAX_WATCHERS
from raft.values.blobs import size_of
from raft.values.records import NO_NAME
from raft.wire import messages
from raft.wire.access import OWNER

WATCH_MS = 1000
MAX_OWN_WATCHERS = MAX_WATCHERS // 2  # of a credential but the owner's, whose own makes room then
DEAF_MS = 2000  # without a word of a leader's: then others know more
MAX_ANSWER = 1200  # bytes; a change has up to 1,096

PUT = 1
REMOVED = 2
EPOCH_BYTES = INDEX_BYTES = 4
CHANGE_BYTES = 8  # in a reply, beside key and value
_ANY_READ = bytes((messages.ANY, NO_NAME, GET, 0))


class Watching:
    """Answers who watches at `node`, by `reply(client, status, result)`."""

    def __init__(self, node, reply):
        node.keep_changes(False)
        self._node = node
        self._reply = reply
        # [client, after, prefix, since when, epoch, replies to a read], the oldest first
        self._polls = []
        self._looked = 0  # the index of the last entry that was looked at

    def ask(self, client, question):
        """A client asks."""
        if len(question) < 5 or len(question) - 5 - question[4] not in (0, EPOCH_BYTES):
            return self._reply(client, messages.BAD)
        node, end = self._node, 5 + question[4]
        after = struct.unpack_from("<I", question)[0]
        asked = [client, after, question[5:end], node.now, question[end:], []]
        if after == messages.MAX_NUMBER:
            return self._tell(asked, messages.OK, node.applied)
        for poll in self._polls:
            if poll[0] == client:
                return  # a copy
            if poll[0][0] == client[0]:
                self._polls.remove(poll)  # it has given that one up
                break
        if not self._answer(asked):
            self._make_room(_credential(asked))
            self._polls.append(asked)
            if after > node.core.log.last and node.compaction.restored:
                # This node lags, or the cluster never had that index: a linearizable read tells.
                node.service.read((asked[5], id(asked[5]), None), _ANY_READ)

    def _tell(self, poll, status: int, index: int, end: int = INDEX_BYTES) -> None:
        """end: of the changes that are in the result already."""
        result, epoch = self._result(), poll[4] and self._node.epoch or poll[4]
        struct.pack_into("<I", result, 0, index)
        result[end : end + len(epoch)] = epoch
        self._reply(poll[0], status, result[: end + len(epoch)])

    def _result(self) -> memoryview:
        """Where it lies in the reply."""
        start = messages.REPLY_BYTES
        return self._node.gate.frame(start + MAX_ANSWER + EPOCH_BYTES)[start:]

    def _make_room(self, credential):
        """One more of that credential is to wait."""
        polls = [poll for poll in self._polls if _credential(poll) == credential]
        most = MAX_OWN_WATCHERS
        if credential == OWNER or len(polls) < most:
            polls, most = self._polls, MAX_WATCHERS
        if len(polls) >= most:
            longest = polls[0]
            self._polls.remove(longest)
            self._reply(longest[0], messages.BUSY)

    def look(self):
        """Entries may have been applied: answer whom that concerns."""
        applied = self._node.applied
        if applied != self._looked:
            self._looked = applied
            self._polls = [poll for poll in self._polls if not self._answer(poll)]

    def tick(self):
        """Time has gone by: answer who has waited long enough."""
        now = self._node.now
        for poll in self._polls:
            if poll[5] and self._answer(poll):
                self._polls.remove(poll)
        while self._polls and ticks_diff(now, self._polls[0][3]) >= WATCH_MS:
            poll = self._polls.pop(0)
            if self._is_deaf() or not self._node.compaction.restored:
                self._reply(poll[0], messages.NOT_LEADER)
            elif not self._answer(poll):
                self._tell(poll, messages.OK, poll[1])

    def _is_deaf(self) -> bool:
        """The age of a node that hears its leader includes two election timeouts."""
        core = self._node.core
        return self._node.age_ms() >= max(DEAF_MS, 3 * (core.election_high + core.heartbeat_ms))

    def _answer(self, poll):
        """Whether there is something to tell, and it was told."""
        node = self._node
        _, after, prefix, _, epoch, replies = poll
        if not node.compaction.restored:
            return False
        is_ahead = replies and replies[0][0] == messages.OK and after > node.applied
        if is_ahead or any(epoch) and node.epoch and epoch != node.epoch:
            self._tell(poll, messages.GONE, node.applied)
            return True
        changes = node.changes.since(after, prefix)
        if any([node.changes.is_lost(change) for change in changes]) or after < node.changes.floor:
            self._tell(poll, messages.GONE, node.changes.floor)
        elif changes:
            self._tell_changes(poll, changes)
        else:
            poll[1] = max(after, node.applied)
            return False
        return True

    def _tell_changes(self, poll, changes: list) -> None:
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

    def _put(self, view: memoryview, index: int, record) -> None:
        # A record begins with the length of its key, which the fields then overwrite.
        if type(record) is bytearray:
            self._node.store.blobs.copy(record, view[CHANGE_BYTES - 1 :])
        else:
            view[CHANGE_BYTES - 1 :] = record
        kind, value_bytes = REMOVED if index < 0 else PUT, len(view) - CHANGE_BYTES - record[0]
        struct.pack_into("<IBBH", view, 0, abs(index), kind, record[0], value_bytes)


def _credential(poll):
    """The number of the credential by which it was asked."""
    return poll[0][2][0].number

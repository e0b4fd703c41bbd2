"""Checks the state of each node after each entry that it applies, and keeps the true changes."""

import struct
from bisect import bisect_right
from collections import deque

from host_tools.raftlib import kv, messages
from raft.node.server.request import IN_DOUBT
from tests.product.harness import model, runs

GROWTH_BYTES = 64  # of a lock or a counter, which a full store still takes
LIMITS = 100  # entries, for which an earlier capacity may still count


class Log:
    """What a cluster has applied, from its founding until it is wiped or recovered.

    states: by index, the parts of the state, hashed. changes: (index, key, value or None).
    kept: the index up to which it is the log before.
    """

    def __init__(self):
        self.last = self.kept = 0
        self.states = {}
        self.changes = []
        self.leaders = {}

    def next_change(self, after, prefix):
        start = bisect_right(self.changes, after, key=lambda change: change[0])
        return next((c for c in self.changes[start:] if c[1].startswith(prefix)), None)


class Replicas:
    """logs: the present one is the last. fail: takes what is wrong."""

    def __init__(self, fail, count):
        self.logs = [Log()]
        self.renewed_at = 0  # when the latest change of the job's lock was first applied
        self.strays = set()  # the ids of the nodes whose logs are of an earlier founding
        self.on_record = None  # see runs.Runs.recorded
        self._fail = fail
        self._count = count
        self._limits = deque(maxlen=LIMITS)

    def start_log(self, kept=0):
        old, new = self.logs[-1], Log()
        new.last = new.kept = kept
        new.changes = [change for change in old.changes if change[0] <= kept]
        self.logs.append(new)

    def see_leader(self, board, term):
        if self.logs[-1].leaders.setdefault(term, board.id) != board.id:
            self._fail(f"term {term} has two leaders")

    def watch(self, board, node):
        if board.id in self.strays:
            return
        apply_one, restore, apply = node._apply_one, node._restore, node.sessions.apply

        def modelled_apply(index, data):
            if index <= self.logs[-1].last:
                return apply(index, data)
            expected = model_of(node)
            wanted = expected.apply(index, bytes(data), self._count)
            result = apply(index, data)
            if result != wanted:
                self._fail(f"entry {index} has the result {result}, and in the model {wanted}")
            for name, value in vars(model_of(node)).items():
                if value != getattr(expected, name):
                    self._fail(
                        f"after entry {index}, node {node.id} and the model differ in {name}"
                    )
            counted = node.own_kv.used, node.own_kv.outside
            if counted != expected.sizes(node.own_kv.get(kv.TABLE)):
                self._fail(f"after entry {index}, the store miscounts its bytes: {counted}")
            return result

        def checked_apply(index, entry):
            is_new = index > self.logs[-1].last
            before = is_new and (records_of(node), node.own_kv.used)
            result = apply_one(index, entry)
            if node.applied == index:  # else it has dropped its state
                self._compare(node)
            if before:
                self._note(node, index, *before)
                self._check_history(node)
                if self.logs[-1].next_change(index - 1, b"pump"):
                    self.renewed_at = board.boot.loop.now()
                if self.logs[-1].next_change(index - 1, runs.KEY):
                    values = [value for _, key, value in self.logs[-1].changes if key == runs.KEY]
                    self.on_record(*[None, *values][-2:], board.boot.loop.now())
            return result

        def checked_restore():
            restore()
            if node.compaction.restored:
                self._count("snapshots restored")
                self._compare(node)

        node._apply_one, node._restore = checked_apply, checked_restore
        node.sessions.apply = modelled_apply

    def watch_reads(self, node):
        """A linearizable read sees all that any node had applied when it was asked for."""
        read, answer, asked = node.core.read, node.service._answer, {}

        def noting_read(token):
            asked.setdefault(token.number, (self.logs[-1], self.logs[-1].last, token))
            read(token)

        def checked_answer(client, *more):
            log, last, _ = asked.pop(client.number, (None, 0, None))
            if log is self.logs[-1] and node.applied < last:
                self._fail(f"node {node.id} answers a read at index {node.applied}, after {last}")
            answer(client, *more)

        node.core.read, node.service._answer = noting_read, checked_answer

    def watch_replies(self, node):
        """A command whose leader was deposed while it was in the log may still take effect."""
        service, in_doubt = node.service, []
        hold, settle, reply = service.hold, service.settle, service.reply

        def noting_hold(client, reason, *command):
            if reason == IN_DOUBT:
                in_doubt.append(client)
            hold(client, reason, *command)

        def noting_reply(client, status, *more):
            if status == messages.LOST and client in in_doubt:
                in_doubt.remove(client)
            reply(client, status, *more)

        def checked_settle():
            settle()
            if in_doubt and not service.pending:
                self._fail(f"node {node.id} doesn't tell a client that its command is in doubt")

        service.hold, service.settle, service.reply = noting_hold, checked_settle, noting_reply

    def _check_history(self, node):
        """A watch that is behind the history's floor is told so; any other must miss nothing."""
        if node.changes and node.applied == self.logs[-1].last:
            true = self.logs[-1].next_change(node.changes.floor, b"")
            known = [abs(index) for index, _ in node.changes._changes]
            if true and true[0] not in known:
                self._fail(f"node {node.id} has forgotten change {true[0]}, and doesn't know that")

    def _compare(self, node):
        own = state_of(node)
        hashes = [hash(part) for part in own.values()]
        first, known = self.logs[-1].states.setdefault(node.applied, (node.id, hashes))
        for name, one, other in zip(own, hashes, known):
            if one != other:
                self._fail(f"at index {node.applied}, nodes {first} and {node.id} differ in {name}")

    def _note(self, node, index, before, used_before):
        log, store = self.logs[-1], node.own_kv
        if node.applied != index:
            return  # another node will be the first to keep its state
        log.last = index
        self._count("entries")
        old, records = {id(record) for record in before}, records_of(node)
        keys = {key_of(record) for record in records}
        changes = [(key_of(r), value_of(node, r)) for r in records if id(r) not in old]
        changes += [(key_of(r), None) for r in before if key_of(r) not in keys]
        log.changes += [(index, key, value) for key, value in changes if key]
        self._limits.append(store.used + store.free())
        limit = max(self._limits)
        if store.used > max(limit + kv.SLACK_BYTES, used_before + GROWTH_BYTES):
            self._fail(f"the store grows to {store.used} bytes, with a capacity of {limit}")


def state_of(node):
    store, sessions = node.own_kv, node.sessions
    return {
        "keys and values": frozenset(values_of(node).items()),
        "announcements": store.get(b"\0"),
        "locks": frozenset((key_of(r), until) for r, until in store.locks.items()),
        "deadlines": frozenset(store.expiry.deadlines.items() if store.expiry else ()),
        "bytes in use": store.used,
        "sessions": frozenset(sessions._sessions.values()),
        "time": (sessions.time, sessions._life),
        "the app's machine": frozenset(tallies_of(node).items()),
    }


def model_of(node):
    store, sessions = node.own_kv, node.sessions
    deadlines = store.expiry.deadlines if store.expiry else {}
    return model.State(
        values_of(node),
        {key_of(head): until for head, until in store.locks.items()},
        {key_of(head): struct.unpack("<II", record) for head, record in deadlines.items()},
        {
            id: model.Session(*struct.unpack_from(">IIIH", known), known[14:])
            for id, known in sessions._sessions.items()
        },
        sessions.time,
        sessions._life,
        tallies_of(node),
    )


def tallies_of(node):
    machine = node.sessions.machine._named.get(b"tally")
    machine = getattr(machine, "machine", machine)  # It may have a guard around it.
    return dict(machine.counts) if machine else {}


def values_of(node):
    return {key_of(r): value_of(node, r) for r in records_of(node) if r[0]}


def records_of(node):
    return [record for bucket in node.own_kv._buckets for record in bucket]


def value_of(node, record):
    whole = record if type(record) is bytes else node.own_kv.blobs.load(record)
    return bytes(whole[1 + record[0] :])


def key_of(record):
    return bytes(record[1 : 1 + record[0]])


def runner_of(node):
    """The task runner of an app's node; None until the node has started."""
    return node and node.runner

"""Seeded random walks through a founding and the loss of logs, for what is too large to search.

The nodes stay alive from step to step, so leaders outlive erasures and terms overlap. A step may
deliver a single message, however old. A minority of the founders may start late. At its end a walk
switches off any nodes that an intact majority can do without. The rest come together one by one.
They must elect a leader, and all of them must vote again.
"""

from collections import Counter
from contextlib import suppress
from itertools import permutations
from random import Random

from raft.consensus.rpc import COMMAND, MAX_NUMBER
from raft.node.founding.claims import LATE, own_claim
from raft.node.founding.voting import MET, no_vote
from raft.refusals import Refused
from raft.storage.sector import VOTE_UNKNOWN
from tests.cluster.founding.node import Node, Project, State, started
from tests.cluster.founding.search import LOST_WRITE, NO_LEADER, SECOND_CLUSTER, Broken

NO_VOTE = "a running node never votes again"
SIZES = 2, 3, 4, 5
STEPS = 60
HEALING_BEATS = 300
SHORT_WHILES = 0, 2, 5, 20  # in heartbeats; a leader without a majority steps down within 12
MAX_DELAYED = 60  # messages


class Coincidence(Exception):
    """The walk has met one of the losses that protocol.md says no node can notice."""


def walks(size, seeds):
    """How often they have reached each situation. Raises Broken, with all steps of that walk."""
    return sum((Walk(size, seed).run() for seed in seeds), Counter())


class WalkingNode(Node):
    def __init__(self, state, random):
        self._random = random
        self.incarnation = object()
        super().__init__(state)

    def draw(self, low, high):
        return self._random.randint(low, high)


class Walk:
    """One walk.

    seen: counts the situations that it has reached. lost: nodes that have yet to recover.
    off: founders that have yet to start. excused: founders that may join without a vote although
    they have lost nothing, for one of the reasons that raft/node/founding/adoption.py states.
    """

    def __init__(self, size, seed):
        self.random = Random(f"{size}/{seed}")
        self.ids = tuple(range(1, size + 1))
        self.quorum = size // 2 + 1
        self.project = Project(self.ids, self.random.choice((self.ids, self.ids, ())))
        self.nodes, self.delayed, self.script = {}, [], [f"Walk({size}, {seed})"]
        self.founding, self.committed = 0, []
        self.lost, self.erased, self.may_go_unnoticed = set(), set(), False
        self.off, self.excused = set(), set()
        self.seen = Counter()
        for id in self.ids:
            self._start(State(id, self.project))

    def run(self):
        """Raises Broken."""
        steps = (
            self._together, self._hello, self._timeout, self._late_message, self._write,
            self._restart, self._erase, self._damage, self._depose, self._switch_on,
        )  # fmt: skip
        weights = [5] + [self.random.choice((0, 1, 3)) for _ in steps[1:]]
        if self.project.founders and self.random.random() < 0.5:
            self.off = set(self.random.sample(self.ids, len(self.ids) - self.quorum))
            self.script.append(("off", sorted(self.off)))
        try:
            for step in self.random.choices(steps, weights, k=self.random.randint(1, STEPS)):
                node = self.nodes[self.random.choice(self._running())]
                self.script.append((step.__name__[1:], node.id))
                step(node)
            self._heal()
        except Coincidence:
            self.seen["coincidences"] += 1
        return self.seen

    # Steps

    def _together(self, node):
        """Some nodes hear each other for a while. The others stand still, also a leader."""
        share = self.random.choice((0.4, 0.7, 0.7, 1))
        group = [id for id in self._running() if id == node.id or self.random.random() < share]
        self.script[-1] += (group,)
        for _ in range(self.random.choice((0, 1, 8, 16))):
            self._beat(group)
        self._beat(group, self.random.randrange(5))

    def _depose(self, node):
        """The others replace a leader, which then meets a node that has forgotten that."""
        for old in [id for id in self.ids if self.nodes[id].core.leading and id != node.id][:1]:
            for _ in range(10):
                self._beat([id for id in self._running() if id != old])
            self.random.choice((self._erase, self._damage))(node)
            self._write(node)
            for _ in range(5):
                self._beat([old, node.id])

    def _switch_on(self, node: WalkingNode) -> None:
        """A late founder starts, and at first reaches only that node."""
        if self.off and self.random.random() < 0.3:
            late = self.random.choice(sorted(self.off))
            self.off.remove(late)
            self.script[-1] += (late,)
            for _ in range(self.random.choice(SHORT_WHILES)):
                self._beat([node.id, late])

    def _hello(self, node):
        self._greet(node.id, self.random.choice([id for id in self._running() if id != node.id]))

    def _timeout(self, node):
        self._tick([node.id], node.core.election_high)
        self._exchange([node], self.random.sample(self.ids, self.quorum), self.random.randrange(6))

    def _late_message(self, node):
        if messages := [sent for sent in self.delayed if sent[0].dst == node.id]:
            self._deliver(*self.random.choice(messages))
            self._exchange([node], self.ids, self.random.randrange(2))

    def _write(self, _):
        for node in self.nodes.values():
            with suppress(Refused):
                node.core.propose(COMMAND, b"%d" % len(self.script))
        self._exchange(self.nodes.values(), (), 0)

    def _restart(self, node):
        self._start(node.frozen())

    def _erase(self, node):
        if self._loses(node, is_erased=True):
            self._start(State(node.id, self.project))

    def _damage(self, node):
        """The node keeps a prefix of its log, and may have lost its term and its founding."""
        if not self._loses(node, is_erased=False):
            return
        state = node.frozen()
        kept = state.entries[: self.random.randint(0, len(state.entries))]
        state = state._replace(entries=kept, doubt=max(state.doubt, len(state.entries) + 1))
        if self.random.random() < 0.8:
            term = self.random.randint(kept[-1][0] if kept else 0, state.term)
            state = state._replace(term=term, vote=VOTE_UNKNOWN, doubt=MAX_NUMBER)
            if self.random.random() < 0.3:
                state = state._replace(founding=b"")
        self.script[-1] += (f"keeps {len(kept)} entries",)
        self._start(state)

    def _loses(self, node, is_erased):
        """Note the loss of that log, unless too few would stay intact."""
        if not self._can_go_on(self._intact() - {node.id}):
            self.script[-1] += ("loses nothing",)
            return False
        self.lost.add(node.id)
        if is_erased and (node.core.term or node.core.doubt):  # Damage may have taken the term.
            self.erased.add(node.id)
        holders = [self.nodes[id] for id in self._intact() if self.nodes[id].entries]
        for id in self.erased:
            witnesses = sum(id not in own_claim(holder).absent for holder in holders)
            self.may_go_unnoticed |= len(self.ids) - witnesses >= self.quorum
        self.seen["losses under a leader"] += any(one.core.leading for one in holders)
        self.seen["losses before the first commit"] += not self.committed
        self.seen["losses beside another"] += len(self.lost) > 1
        return True

    def _intact(self):
        """A node that has lost nothing counts even if it has no vote, unless it is excused."""
        unsure = {
            id
            for id, node in self.nodes.items()
            if node.core.doubt or own_claim(node).stage == LATE or no_vote(node) == "late"
        }
        return set(self.ids) - self.lost - (unsure & self.excused)

    def _can_go_on(self, ids):
        """Whether these intact nodes are enough. Of a pair, one with entries is."""
        has_entries = any(self.nodes[id].entries for id in ids)
        if not (has_entries or self.project.founders):
            return len(ids) == len(self.ids)
        return len(ids) >= self.quorum or has_entries and len(self.ids) == 2

    def _heal(self):
        running, order = set(self.ids), self.random.sample(self.ids, len(self.ids))
        if self.random.random() < 0.5:  # The hardest order is a leader, then the shortest logs.
            order.sort(key=lambda id: len(self.nodes[id].entries))
            order.sort(key=lambda id: not self.nodes[id].core.leading)
        if self.committed and len(self.ids) > 2:
            for id in order[::-1][: self.random.randrange(len(self.ids))]:
                if self._can_go_on(self._intact() & running - {id}):
                    running.remove(id)
        order = [id for id in order if id in running]
        self.script.append(("only", order))
        self.seen["majorities that need a late founder"] += bool(
            self.committed and len(running - self.off) < self.quorum
        )
        self.seen["recoveries beside a dead node"] += bool(
            self.lost & running and len(running) < len(self.ids)
        )
        for count in range(2, len(order)):
            for _ in range(self.random.choice(SHORT_WHILES)):
                self._beat(order[:count])
        for beat in range(HEALING_BEATS):
            self._beat(sorted(running))
            nodes = [self.nodes[id] for id in running]
            has_leader = any(
                n.core.leading and not n.core.leading.reconfiguration.is_pending() for n in nodes
            )
            if has_leader and beat > 12 and not any(no_vote(node) for node in nodes):
                return
        if len({own_claim(node).id for node in self.nodes.values() if node.entries}) > 1:
            self._fail(SECOND_CLUSTER)
        raise Broken(NO_VOTE if has_leader else NO_LEADER, self.script)

    # The network

    def _running(self) -> list[int]:
        return [id for id in self.ids if id not in self.off]

    def _start(self, state):
        state = started(state, self.project, self.random.randrange(1 << 20))
        self.nodes[state.id] = WalkingNode(state, self.random)
        self._end_sessions(state.id)

    def _end_sessions(self, id):
        self.nodes[id].incarnation, self.nodes[id].has_new_incarnation = object(), False
        for node in self.nodes.values():
            node.admitted.discard(id)

    def _greet(self, asker, peer):
        node = self.nodes[asker]
        node.greet(self.nodes[peer])
        if MET in node.greeter.replies.values():
            self.excused.add(asker)
        if node.has_new_incarnation:
            self._end_sessions(asker)
        # Until now, the asker has accepted what the peer had sent before it restarted.
        self.delayed = [
            (m, src, dst)
            for m, src, dst in self.delayed
            if (m.src, m.dst) != (peer, asker) or src is self.nodes[peer].incarnation
        ]

    def _beat(self, group, rounds=20):
        pairs = list(permutations(group, 2))
        self.random.shuffle(pairs)
        for asker, peer in pairs:
            node = self.nodes[asker]
            if peer not in node.admitted or not node.core.leader and self.random.random() < 0.1:
                self._greet(asker, peer)
        nodes = [self.nodes[id] for id in group]
        self._tick(group, nodes[0].core.heartbeat_ms)
        self._exchange(nodes, group, rounds)

    def _tick(self, group: list[int], ms: int) -> None:
        """Time passes for these nodes. One that loses sight of a leader can't see it step down."""
        for id in group:
            node = self.nodes[id]
            if any(has_led and peer not in group for peer, has_led in node.greeter.foreign.items()):
                self.excused.add(id)
            node.now += ms
            node.core.tick(ms)

    def _exchange(self, senders, group, rounds):
        """Deliver that many rounds of messages within the group, and delay all others."""
        while messages := [sent for node in senders for sent in self._sent(node)]:
            for sent in messages:
                if rounds > 0 and sent[0].dst in group:
                    self._deliver(*sent)
                else:
                    self.delayed.append(sent)
            senders, rounds = [self.nodes[id] for id in group], rounds - 1
        if len(self.delayed) > 2 * MAX_DELAYED:
            self.delayed = self.random.sample(self.delayed, MAX_DELAYED)

    def _sent(self, node):
        """(message, its sender's incarnation, its receiver's) for each that has a session."""
        messages = node.sent()
        self._check(node)
        return [
            (m, node.incarnation, self.nodes[m.dst].incarnation)
            for m in messages
            if m.dst in node.admitted and node.id in self.nodes[m.dst].admitted
        ]

    def _deliver(self, m, _, receiver):
        if self.nodes[m.dst].incarnation is receiver:
            self.nodes[m.dst].core.step(m)

    # Safety

    def _check(self, node):
        committed = node.entries[: node.core.commit]
        if committed:
            self.founding = self.founding or own_claim(node).id
            if own_claim(node).id != self.founding:
                self._fail(SECOND_CLUSTER)
        if node.core.alarm or committed[: len(self.committed)] != self.committed[: len(committed)]:
            self._fail(LOST_WRITE)
        self.committed += committed[len(self.committed) :]
        if node.id in self.lost and committed and committed == self.committed and not no_vote(node):
            self.lost.remove(node.id)
            self.erased.discard(node.id)

    def _fail(self, rule):
        raise Coincidence if self.may_go_unnoticed else Broken(rule, self.script)

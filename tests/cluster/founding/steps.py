"""What nodes do together: hellos and terms. Each function maps node states to node states."""

from functools import cache
from itertools import permutations

from raft.members import STANDBY, record
from raft.refusals import Refused
from tests.cluster.founding.node import Node

HEARTBEATS = 12  # of a term: enough for two quorum checks, at which a standby gets its vote


def _greet(nodes, asker, peer):
    nodes[asker].greet(nodes[peer])
    if nodes[asker].has_new_incarnation:
        nodes[asker].has_new_incarnation = False
        for node in nodes.values():
            node.admitted.discard(asker)


def _frozen(nodes):
    return tuple(node.frozen() for node in nodes.values())


@cache
def hello(asker, peer):
    """The states of both, after the first has got a reply from the second."""
    nodes = {state.id: Node(state) for state in (asker, peer)}
    _greet(nodes, asker.id, peer.id)
    return _frozen(nodes)


@cache
def term(states, candidate, changed=0):
    """(states, committed entries) at each moment at which that term can be cut short.

    changed: a node that the leader adds, or removes if it is a member; 0 for none.
    """
    nodes = {state.id: Node(state) for state in states}
    core, moments = nodes[candidate].core, {}

    def note():
        moments[_frozen(nodes), tuple(nodes[candidate].entries[: core.commit])] = True

    def exchange():
        while messages := [message for node in nodes.values() for message in node.sent()]:
            note()
            for m in messages:
                if m.dst in nodes.keys() & nodes[m.src].admitted and m.src in nodes[m.dst].admitted:
                    nodes[m.dst].core.step(m)
        note()

    core.tick(core.election_high)
    exchange()
    if changed and core.leading and not _change(core, changed):
        return ()
    for _ in range(HEARTBEATS):
        if not core.leading:
            break
        for asker, peer in permutations(nodes, 2):
            if candidate in (asker, peer) and peer not in nodes[asker].admitted:
                _greet(nodes, asker, peer)
                note()
        core.tick(core.heartbeat_ms)
        exchange()
    return tuple(moments)


def _change(core, id):
    members = core.members
    try:
        if id in members.ids:
            core.change(members.without_member(id))
        else:
            core.change(members.with_member(record(id, STANDBY)))
    except Refused:
        return False
    return True


@cache
def elects(states):
    """Whether these nodes commit an entry if they hear each other, and nothing more fails."""
    by_id = {state.id: state for state in states}
    for _ in range(len(states) + 2):
        for _ in range(len(states) + 1):
            for asker, peer in permutations(by_id, 2):
                by_id[asker], by_id[peer] = hello(by_id[asker], by_id[peer])
        for candidate in by_id:
            after, committed = term(tuple(by_id.values()), candidate)[-1]
            if committed:
                return True
            by_id = {state.id: state for state in after}
    return False

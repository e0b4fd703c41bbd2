"""Visits every state within some bounds, and checks the rules of design/raft.md, "Who may vote"."""

from collections import deque
from functools import cache
from itertools import combinations, permutations
from typing import NamedTuple

from raft.members import Members
from raft.node.founding.claims import LATE, VOTING
from raft.wire.messages import CONFIG
from tests.cluster.founding import steps
from tests.cluster.founding.node import Node, Project, State, started

LOST_WRITE = "a committed entry is lost"
SECOND_CLUSTER = "a second cluster is founded"
NO_LEADER = "a running majority elects no leader"


class Bounds(NamedTuple):
    """nodes: the first `founders` of them found the cluster. elections: terms that begin.

    first_term: if not 0, the search starts after all nodes have met and that many have committed.
    """

    nodes: int
    founders: int
    elections: int
    erasures: int = 0
    restarts: int = 0
    changes: int = 0
    first_term: int = 0


QUICK = {
    "late founders": Bounds(3, founders=3, elections=1),
    "afresh": Bounds(3, founders=0, elections=1),
    "a pair": Bounds(2, founders=2, elections=2, erasures=1, restarts=1),
    "a lone founder grows": Bounds(3, founders=1, elections=2, erasures=1, changes=1),
    "one of three is erased": Bounds(
        3, founders=3, elections=0, erasures=1, restarts=1, first_term=2
    ),
}
LARGE = {
    "power cut": Bounds(3, founders=3, elections=1, restarts=1),
    "erased": Bounds(3, founders=3, elections=1, erasures=1),
}


class World(NamedTuple):
    nodes: tuple
    project: Project
    left: Bounds
    founding: int = 0  # the id of the one that has committed
    committed: tuple = ()
    lost: frozenset = frozenset()  # (node, id) for each log that was erased, or left its founding


class Result(NamedTuple):
    states: int
    broken: str = ""
    script: tuple = ()


class Broken(Exception):
    """The arguments are the rule, and the step that breaks it."""


def search(bounds):
    """Breadth first, so that the script of a broken rule is a shortest one."""
    ids = tuple(range(1, bounds.nodes + 1))
    project = Project(ids, ids[: bounds.founders])
    first = World(
        tuple(started(State(id, project), project, 10 + id) for id in ids), project, bounds
    )
    if bounds.first_term:
        first = _after_first_term(first, bounds.first_term)
    parents, queue = {first: None}, deque([first])
    try:
        while queue:
            world = queue.popleft()
            _check_majorities(world)
            for step, after in _successors(world):
                if after not in parents:
                    parents[after] = world, step
                    queue.append(after)
    except Broken as e:
        script = [e.args[1]]
        while parents[world]:
            world, step = parents[world]
            script.append(step)
        return Result(len(parents), e.args[0], tuple(reversed(script)))
    finally:
        for memo in steps.hello, steps.term, steps.elects, _voters:
            memo.cache_clear()
    return Result(len(parents))


def _after_first_term(world, count):
    for asker, peer in list(permutations(range(len(world.nodes)), 2)) * 3:
        world = _with(world, steps.hello(world.nodes[asker], world.nodes[peer]))
    allowed = world._replace(left=world.left._replace(elections=1))
    *_, (_, after) = _terms(allowed, world.nodes[:count], world.nodes[0], 0)
    assert after.committed
    return after._replace(left=world.left)


def recorded(project, members):
    """The project after a change of members, as `raftctl` writes it."""
    return Project(members, ())


def _successors(world):
    left = world.left
    for asker, peer in permutations(world.nodes, 2):
        if (after := steps.hello(asker, peer)) != (asker, peer):
            yield ("hello", asker.id, peer.id), _with(world, after)
    for node in world.nodes:
        if left.restarts:
            after = _with(world, [started(node, world.project, 20 + left.restarts)], node.id)
            yield (
                ("restart", node.id),
                after._replace(left=left._replace(restarts=left.restarts - 1)),
            )
        # The new id is lower or higher than all first ids.
        for rank in (left.erasures, 30 + left.erasures) if left.erasures else ():
            after = _with(world, [started(State(node.id, ()), world.project, rank)])
            yield ("erase", node.id), after._replace(left=left._replace(erasures=left.erasures - 1))
    for group in _groups(world.nodes) if left.elections or world.committed and world.lost else ():
        for node in group:
            others = [one.id for one in world.nodes if one is not node and left.changes]
            for changed in 0, *others:
                yield from _terms(world, group, node, changed)


def _groups(nodes):
    return [group for size in range(len(nodes)) for group in combinations(nodes, size + 1)]


def _terms(world, group, candidate, changed):
    left = world.left
    left = left._replace(elections=left.elections - 1, changes=left.changes - bool(changed))
    for moment, (states, committed) in enumerate(steps.term(group, candidate.id, changed)):
        if states == group:
            continue
        step = "term", candidate.id, [node.id for node in group], f"{changed=}", f"{moment=}"
        after = _with(world, states)._replace(left=left)
        if committed and world.committed:
            is_same = candidate.claim.id == world.founding
            if (
                not is_same
                or committed[: len(world.committed)] != world.committed[: len(committed)]
            ):
                if not _is_coincidence(world, group, candidate):
                    raise Broken(LOST_WRITE if is_same else SECOND_CLUSTER, step)
                continue
        if len(committed) > len(world.committed):
            after = after._replace(founding=candidate.claim.id, committed=committed)
            if (members := _members(committed).ids) != world.project.founders:
                after = after._replace(project=recorded(world.project, members))
        if left.elections >= 0:  # After the last term, one more is tried only for the check above.
            yield step, after


def _is_coincidence(world, group, candidate):
    """Whether this loss is one of those that protocol.md says no node can notice."""
    if candidate.claim.id != world.founding:  # A majority of the voters has no entries.
        holders = {n.id for n in world.nodes if n.entries and n.claim.id == world.founding}
        members = _members(world.committed)
        return len({*members.voters} - holders) >= members.quorum
    return any((node.id, "unnoticed") in world.lost for node in group)


def _with(world, states, restarted=0):
    """A node that restarts or takes another id has a new incarnation, which ends its sessions."""
    nodes, lost = list(world.nodes), world.lost
    for state in states:
        before, nodes[state.id - 1] = world.nodes[state.id - 1], state
        if before.founding[:4] != state.founding[:4] or state.id == restarted:
            for other in nodes:
                if state.id in other.admitted and other not in states:
                    nodes[other.id - 1] = other._replace(admitted=other.admitted - {state.id})
            old, new = before.claim.id, state.claim.id
            if old != new and any(node.claim.id == old for node in nodes):
                lost |= {(state.id, old)}
            if old != new and (state.id, new) in lost:
                witnesses = [world.nodes[one.id - 1].claim for one in states if one is not state]
                if any(claim.id == new and state.id in claim.absent for claim in witnesses):
                    lost |= {(state.id, "unnoticed")}
    # An id that no node has any more can't come back, and would only multiply the states.
    ids = {node.claim.id for node in nodes} if any(node.left_ids for node in nodes) else ()
    nodes = [n._replace(left_ids=tuple(id for id in n.left_ids if id in ids)) for n in nodes]
    return world._replace(nodes=tuple(nodes), lost=lost)


def _members(entries):
    return Members([data for _, kind, data in entries if kind == CONFIG][-1])


@cache
def _voters(node):
    return Node(node).core.members.voters


def _check_majorities(world):
    """Each majority of voters that have lost nothing must be able to go on by itself."""
    ids = {node.claim.id for node in world.nodes if node.term or node.claim.stage >= VOTING}
    if len({node.claim.id for node in world.nodes if node.entries}) > 1:
        return  # The owner has to choose between two foundings.
    newest = max(world.nodes, key=lambda n: (n.entries[-1][0] if n.entries else 0, len(n.entries)))
    voters = _voters(newest)
    is_pair = len(world.nodes) == len(voters) == 2
    intact = [
        node
        for node in world.nodes
        if node.id in voters and (is_pair or not any((node.id, id) in world.lost for id in ids))
    ]
    for group in _groups(intact):
        has_entries = any(node.entries for node in group)
        needs_all = not has_entries and not all(node.project.founders for node in group)
        knows_voters = all(_voters(node) == voters for node in group)
        is_enough = len(group) == len(voters) if needs_all else 2 * len(group) > len(voters)
        # Empty nodes that have heard of entries rightly wait for those.
        awaits_entries = not has_entries and any(
            node.foreign or node.claim.stage == LATE for node in group
        )
        if is_enough and knows_voters and not awaits_entries and not steps.elects(group):
            raise Broken(NO_LEADER, ("only", [node.id for node in group]))

"""Runs a scenario on the shipped core, and on one that lacks the rule which the scenario is about.

A rule is given as the subclass of Raft that lacks it, as the name of a mutant of the simulator, or
as (function, text, replacement): an edit of the shipped source.
"""

import inspect
import textwrap

from host_tools.scenarios import Scenario
from raft.consensus.raft import Raft
from raft.refusals import Refused
from tests.cluster.mutants.named import mistake

LOST = r"lacks entry \d+, 'x=1', which was committed"


def core_without(rule, monkeypatch):
    if isinstance(rule, str):
        return mistake(rule).core
    if isinstance(rule, type):
        return rule
    function, text, replacement = rule
    source = textwrap.dedent(inspect.getsource(function))
    assert source.count(text) == 1, f"{function.__qualname__} has no single {text!r}"
    names = {}
    exec(source.replace(text, replacement), function.__globals__, names)
    monkeypatch.setattr(function, "__code__", names[function.__name__].__code__)
    return Raft


def assert_recovers(s):
    """With all nodes and links back, a write reaches all voters, after all that was committed."""
    s.heal()
    for node in sorted(s.down):
        s.restart(node)
    s.run(1000)
    leader = s.leader()
    s.write(leader.node, "last")
    s.beat(leader.node)
    assert leader.committed[-1] == "last"
    assert all(s[node].applied == s.properties.committed for node in leader.voters)


def led_by_1(core, nodes=3, learners=(), **options):
    s = Scenario(nodes, core, **options)
    s.elect(1)
    if learners:
        s.change(1, learners, "learner")
        s.beat(1, 24)
    return s


def campaign(s, node):
    """Its first attempt may only teach it the term."""
    for _ in range(2):
        if not s[node].core.leading:
            s.timeout(node)
            s.deliver_all()


def attempt(call, *arguments):
    """A step that the shipped core refuses."""
    try:
        call(*arguments)
    except Refused:
        pass


def commit(s, leader, text="x=1"):
    s.write(leader, text)
    s.deliver_all()


def known_to_the_leader_alone(s, node, other):
    s.write(node, "x=1")
    s.deliver(node, other)
    s.deliver(other, node)
    s.lose(node)


def take(s, kind, dst):
    """Deliver until messages of that kind are on their way to that node, and hold them."""

    def found():
        return [m for m in s.wire if m.kind == kind and m.dst == dst]

    s.deliver_all(found)
    held = found()
    s.wire[:] = [m for m in s.wire if m not in held]
    assert held
    return held


def grow_to_five(s):
    for node in 4, 5:
        s.change(1, node, "voter")
        s.beat(1, 3)


def commit_without(s, *nodes):
    """Node 1 and the others commit x=1, and the first of these nodes campaigns."""
    s.isolate(*nodes)
    commit(s, 1)
    campaign(s, nodes[0])
    return s

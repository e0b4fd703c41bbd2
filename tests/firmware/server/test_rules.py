"""A node that breaks a rule of Raft stops before it writes or sends anything more."""

from raft.state.sessions import OPEN, entry
from raft.wire.messages import COMMAND
from tests.support.portable.failing_node import Told, close, node_that_leads

PORTABLE = True


def stops_after(break_rule):
    node = node_that_leads(Told())
    programs = node.store.programs
    node.core.propose(COMMAND, entry(0, OPEN))

    node.do(break_rule, node)

    close(node)
    return "please report it" in str(node._failure) and node.store.programs == programs


def test_a_commit_index_beyond_the_log_stops_the_node():
    def break_rule(node):
        node.core.commit = node.core.log.last + 1

    assert stops_after(break_rule)


def test_an_entry_applied_beyond_the_commit_index_stops_the_node():
    def break_rule(node):
        node.applied = node.core.commit + 1

    assert stops_after(break_rule)


def test_a_term_that_falls_stops_the_node():
    def break_rule(node):
        node.core.term -= 1

    assert stops_after(break_rule)

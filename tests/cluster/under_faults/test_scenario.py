"""The checks of an hour of boards can fail."""

from tests.cluster.scenario import Checker, Counter


def test_a_value_that_no_attempt_has_written_is_reported():
    checker = Checker()
    counter = Counter(checker, b"key", 4)
    counter.attempt()
    _, new = counter.attempt()  # the first one may have taken effect
    counter.check_mismatch(new)
    counter.acknowledge()
    assert not checker.problems

    _, new = counter.attempt()
    counter.check_mismatch(new)  # as if the command had been applied twice
    counter.check_copy(2, None)

    assert checker.problems == [
        "key is b'2 ..' on the leader, and 1 was acknowledged",
        "key is None on node 2, and 1 was acknowledged",
    ]


def test_two_leaders_of_a_term_are_reported():
    checker = Checker()

    for node, term in (1, 1), (2, 2), (3, 2):
        checker.see(node, "leader", {"term": term}, "")

    assert checker.problems == ["term 2 has two leaders"]

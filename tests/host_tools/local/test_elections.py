"""How the demo describes an election."""

from host_tools.device.log_parser import parse
from host_tools.local.elections import Elections


def take(elections: Elections, *events: str) -> None:
    for at, line in enumerate(events):
        node, rest = line.split(" ", 1)
        event = parse(f"[raft] {node} 0000100 {rest}")
        assert event
        elections.take(event.node, event.what, event.facts, at)


def described(elections: Elections) -> list[str]:
    return [line.text for line in elections.describe()]


def test_an_election_is_described_once_when_the_votes_of_a_majority_have_arrived() -> None:
    elections = Elections(5)
    take(elections, "n2 precandidate term=0", "n2 candidate term=1", "n2 leader term=1")
    take(elections, "n5 voted candidate=2 term=1", "n1 voted candidate=4 term=1")
    assert described(elections) == []

    take(elections, "n3 voted candidate=2 term=1")

    assert described(elections) == [
        "it hears no leader in term 0, and asks who would vote for it",
        "it stands for election in term 1",
        "nodes 3 and 5 vote for node 2, which now has 3 of 5 votes",
        "it leads in term 1",
    ]
    assert described(elections) == []


def test_terms_without_a_lasting_leader_take_one_line() -> None:
    elections = Elections(3)
    take(elections, "n1 candidate term=1", "n2 candidate term=1")
    take(elections, "n3 voted candidate=1 term=2", "n1 leader term=2")
    assert described(elections)[:2] == [
        "term 1 ended without a leader",
        "node 3 votes for node 1, which now has 2 of 3 votes",
    ]

    take(elections, "n2 leader term=3", "n1 voted candidate=3 term=5", "n3 leader term=5")

    assert described(elections)[0] == "2 terms had no lasting leader"
    assert elections.count == 3

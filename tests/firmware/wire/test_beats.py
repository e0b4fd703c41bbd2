"""Heartbeats that say nothing new: answered in the bytes that they came in (node.py)."""

from raft.consensus.constants import FOLLOWER
from raft.wire.messages import APPEND, APPEND_REPLY, COMMAND
from tests.firmware.consensus.nodes import letter, message
from tests.support.portable.target import TERM, Target


def answer(target: Target, in_place: bool, **says: int) -> list[object]:
    """What node 1 says to a heartbeat of node 2, field by field."""
    core = target.node.core
    seen = []

    def step_idle_heartbeat(m):  # type: ignore[no-untyped-def]
        seen.append(in_place and type(core).step_idle_heartbeat(core, m))
        return seen[-1]

    core.step_idle_heartbeat = step_idle_heartbeat
    target.peers.sent.clear()
    target.hear(letter(APPEND, 2, 1, TERM, **({"index": 6, "log_term": TERM, "commit": 3} | says)))
    assert seen == [in_place]
    (sent,) = target.peers.sent
    m = message(sent)
    return [m.kind, m.src, m.dst, m.term, m.index, m.log_term, m.commit, m.ctx, m.entries]


def test_the_answer_is_what_the_core_would_have_said() -> None:
    target = Target(FOLLOWER)
    target.hear(letter(APPEND, 2, 1, TERM, 6, TERM, commit=3, ctx=4))

    quick, slow = (answer(target, in_place, ctx=7) for in_place in (True, False))

    assert quick == slow == [APPEND_REPLY, 1, 2, TERM, 6, 0, 3, 7, ()]


def test_it_keeps_an_election_away() -> None:
    target = Target(FOLLOWER)
    core = target.node.core
    for _ in range(10):
        core.pass_time(core.election_low - 1)
        answer(target, True, ctx=1)
        assert core.due_ms() >= core.election_low
    assert core.leader == 2


def test_what_says_more_is_no_such_heartbeat() -> None:
    target = Target(FOLLOWER)
    core = target.node.core
    said = {"index": 6, "log_term": TERM, "commit": 3}

    def is_one(src: int = 2, term: int = TERM, **other: int) -> bool:
        return bool(core.step_idle_heartbeat(letter(APPEND, src, 1, term, **(said | other))))

    assert is_one()
    for other in ({"commit": 4}, {"index": 5}, {"index": 7}, {"log_term": TERM - 1}, {"src": 3}):
        assert not is_one(**other), other
    assert not is_one(term=TERM + 1)

    # nor is any while something has yet to be durable
    core.log.append((TERM, COMMAND, b"new"))
    assert not is_one(index=7)
    core.log.truncate(7)
    assert is_one()
    core.vote = 3 - core.vote
    assert not is_one()

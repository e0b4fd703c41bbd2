"""The core refuses what would be unsafe for a driver to do, and is unchanged afterwards."""

import pytest

from raft.consensus.core import Busy, Core, Raft, Refused
from raft.consensus.guards import OutOfTurn
from raft.consensus.memory_log import MemoryLog, NoSnapshot
from raft.consensus.rpc import COMMAND, CONFIG, Message
from raft.members import LEARNER, VOTER, founders, record


def drive(core: Core) -> list[Message]:
    sent = []
    while ready := core.ready():
        sent += ready.early + ready.after
        core.advance()
    return sent


@pytest.fixture
def core() -> Core:
    leader = Core(1, founders([1]), MemoryLog([]), 0, 0, min)
    leader.tick(1000)
    drive(leader)
    return leader


CALLS = {
    "tick": (10,), "step": (Message(),), "propose": (COMMAND, b"x"), "submit": (b"x",),
    "change": (founders([1]).data,), "recover": (founders([1]).data,), "transfer": (),
    "read": (1,), "give_way": (), "ready": (),
}  # fmt: skip


@pytest.mark.parametrize("name", CALLS)
def test_a_call_is_refused_while_a_ready_is_open(core: Core, name: str) -> None:
    core.propose(COMMAND, b"first")
    core.ready()
    with pytest.raises(OutOfTurn):
        getattr(core, name)(*CALLS[name])
    core.advance()

    assert core.leading and core.commit == core.log.last == 2


QUERIES = {
    "as_leader", "due_ms", "goal", "may_campaign", "members_at", "refusal", "role_name",
    "timeout_ms",
}  # fmt: skip
# The parts of the core and the node's own driver call these. No other driver may.
FOR_PARTS = {
    "become_follower", "become_pre_candidate", "become_candidate", "become_leader", "leading_class",
    "accept_leader", "acknowledge", "commit_to", "request_vote", "reset_election_timer", "send_to",
    "step_idle_heartbeat", "postpone_election", "restore_commit", "take_alarm",
}  # fmt: skip


def test_each_call_is_either_guarded_or_harmless() -> None:
    public, guarded = (
        {name for name, f in vars(one).items() if name[0].islower() and callable(f)}
        for one in (Raft, Core)
    )

    assert public - guarded == QUERIES | FOR_PARTS
    assert guarded == {"pass_time", "advance", "age_ms", "has_command", "drop_reads", *CALLS}


@pytest.mark.parametrize(
    "name, arguments, error",
    [
        ("advance", (), OutOfTurn),
        ("tick", (-1,), ValueError),
        ("step", (Message(),), Refused),
        ("propose", (CONFIG, founders([2]).data), Refused),
        ("propose", (COMMAND, "text"), TypeError),
        ("submit", (b"x",), Refused),
        ("change", (record(2, LEARNER) + record(1, VOTER),), Refused),
        ("change", (founders([1, 2]).data,), Refused),
    ],
)
def test_an_unsafe_call_has_no_effect(core: Core, name, arguments, error) -> None:
    with pytest.raises(error):
        getattr(core, name)(*arguments)

    assert core.ready() is None


def test_a_member_gets_a_vote_only_after_it_has_caught_up(core: Core) -> None:
    new = Core(2, founders([]), MemoryLog([]), 0, 0, min)
    core.change(core.members.with_member(record(2, LEARNER)))
    drive(core)
    with pytest.raises(Busy, match="caught up"):
        core.change(founders([1, 2]).data)
    for _ in range(100):
        core.tick(50)
        for sender, receiver in (core, new), (new, core):
            for m in drive(sender):  # They aren't copied.
                receiver.step(m)
        if new.commit and core.peers[2].match and core.peers[2].is_fit():
            break

    assert core.change(founders([1, 2]).data) == 3


@pytest.mark.parametrize("voters", [[2], [1, 4]])
def test_a_recovery_needs_this_node_and_no_new_voter(voters: list[int]) -> None:
    with pytest.raises(Refused):
        Core(1, founders([1, 2, 3]), MemoryLog([]), 0, 0, min).recover(founders(voters).data)


@pytest.mark.parametrize("node, term", [(0, 5), (1, 0)])
def test_a_core_that_could_vote_twice_does_nothing(node: int, term: int) -> None:
    with pytest.raises(ValueError):
        Core(node, founders([node]), MemoryLog([(5, COMMAND, b"")]), term, 0, min).tick(10)


def test_the_log_keeps_a_copy_of_a_buffer(core: Core) -> None:
    buffer = bytearray(b"a")
    index = core.propose(COMMAND, buffer)
    buffer[0] = 0

    assert core.log.entry(index)[2] == b"a"


@pytest.mark.parametrize("term, last", [(1, 3), (2, 2)])
def test_entries_after_a_snapshot_stay_only_if_it_matches(term: int, last: int) -> None:
    log, snapshot = MemoryLog([(1, COMMAND, b"")] * 3), NoSnapshot()
    snapshot.index, snapshot.term = 2, term
    log.start_after(snapshot)

    assert (log.last, log.durable, log.last_term, log.conflict(1, 9)) == (last, last, term, -1)

"""What boards print of an election."""

import struct
from types import ModuleType

import pytest

from host_tools.device.messages.log_parser import parse
from host_tools.raftlib import board_requests, messages
from tests.product.harness.scenes import running, until


def events(pump, name):
    parsed = [parse(line[line.find("[raft]") :]) for line in pump.lines]
    return [(one.node, one.facts) for one in parsed if one and one.what == name]


def leader_first(pump):
    until(pump, lambda: all(board.node and board.node.core.leader for board in pump.boards))
    pump.simulation.run(3)
    pump.lines.clear()
    return sorted(pump.boards, key=lambda board: not board.node.core.leading)


def lose(board, type_):
    """From now on, the board's messages of that type get lost."""
    send = board.node._send_one
    board.node._send_one = lambda m: m.kind == type_ or send(m)


@pytest.mark.slow_variants
@pytest.mark.parametrize("seed", range(3))
def test_a_vote_is_printed_after_it_is_stored_and_sent(tmp_path, seed):
    with running(tmp_path, "", seed=seed) as pump:
        leader, *others = leader_first(pump)
        low_ms, high_ms = leader.node.core.election_low, leader.node.core.election_high
        checked = []

        def read(board, line, time):
            pump.lines.append(line)
            if " voted " in line:
                store = board.node.store
                is_stored = line.endswith(f"candidate={store.vote} term={store.term}")
                checked.append(is_stored and not board.node.core.outbox.after)

        for board in others:
            board.on_line = read
        leader.cut_power()
        ((winner, won),) = until(pump, lambda: events(pump, "leader"))

        assert checked == [True]
        assert events(pump, "voted")[0][1] == {"candidate": str(winner), "term": won["term"]}
        assert low_ms <= int(events(pump, "precandidate")[0][1]["timeout_ms"]) <= high_ms + 20


def test_a_board_that_keeps_asking_is_refused_in_one_line(tmp_path):
    with running(tmp_path, "") as pump:
        leader, deaf, third = leader_first(pump)
        pump.simulation.network.cuts.add((leader.host, deaf.host))
        pump.simulation.run(10)

        refusals = sorted((node, one["reason"]) for node, one in events(pump, "vote_refused"))
        assert refusals == sorted((board.id, "has_leader") for board in (leader, third))


def test_a_term_without_a_winner_and_each_vote_in_it_take_one_line(tmp_path):
    with running(tmp_path, "") as pump:
        leader, *others = leader_first(pump)
        for board in others:
            lose(board, messages.VOTE_REPLY)
        leader.cut_power()
        until(pump, lambda: len(events(pump, "no_winner")) == 3)

        stood, lost, votes = (
            [one["term"] for _, one in events(pump, name)]
            for name in ("candidate", "no_winner", "voted")
        )
        assert lost == stood[:3] and votes and len(votes) == len({*votes})


@pytest.mark.parametrize("cause", ["flood", "short heap"])
def test_a_reader_on_the_network_loses_other_lines_first(tmp_path, cause):
    def lines_from(number):
        pump.simulation.run(0.1)
        reply = board.node.on_update(struct.pack("<BIBI", 6, 0, board_requests.LINES, number))
        return struct.unpack_from("<I", reply, 5)[0], reply[17:].split(b"\n")[1:-1]

    with running(tmp_path, "", 1) as pump:
        (board,) = leader_first(pump)
        # The log replaces `print`, which must not be that of this process.
        board.boot.importer.modules["builtins"] = ModuleType("builtins")
        lines_from(0)
        for name in ["other", "voted", "other", "leader"] + ["other"] * 99 * (cause == "flood"):
            board.node.events(name, term=7)
        tenants = board.boot.importer.modules["raft.heap_gate"].tenants
        evict = tenants[-1]
        if cause == "short heap":
            evict()

        assert [lines_from(number)[0] for number in (0, 0, 2)] == [1, 1, 3]
        assert lines_from(2)[1][0].endswith(b" leader term=7")
        lines_from(4)
        while evict():
            pass
        assert evict not in tenants


def test_each_node_remembers_the_last_election_with_its_cause_and_age(tmp_path):
    with running(tmp_path, "") as pump:
        first, second, third = leader_first(pump)

        def remembered(*boards):
            pump.simulation.run(7)
            found = [board.node.status()["election"] for board in boards]
            assert all(4 <= age_s <= 7 for *_, age_s in found)
            return {tuple(one[1:4]) for one in found}

        with pump.simulation.computer().client() as client:
            client.transfer(second.node.id)
        old, new = first.node.id, second.node.id
        assert remembered(first, second, third) == {(new, old, "handover")}
        assert [fields["handover"] for _, fields in events(pump, "candidate")] == [str(old)]

        second.cut_power()
        until(pump, lambda: first.node.core.leading or third.node.core.leading)
        assert remembered(first, third) == {(first.node.core.leader, new, "timeout")}

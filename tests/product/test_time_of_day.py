"""The time of day on simulated boards: shared by all, and unknown rather than wrong."""

import json
from datetime import UTC, datetime

import pytest

from tests.product.harness.scenes import SIX, running, said, until

APP = "node.utc()"


def errors_s(pump):
    """Of each board's clock; None where the time is unknown."""
    times = [board.node and board.node.utc() for board in pump.boards]
    return [utc and abs(utc + 0.5 - pump.simulation.timeline.utc()) for utc in times]


def all_know(pump):
    until(pump, lambda: None not in errors_s(pump))
    assert max(errors_s(pump)) < 3


def test_the_time_outlives_its_server_and_each_board_in_turn(tmp_path):
    with running(tmp_path, APP, has_client=True, date=SIX) as pump:
        all_know(pump)
        pump.simulation.time_server.is_on = False
        for board in pump.boards:
            pump.cut_power(board, 3000)
            all_know(pump)


@pytest.mark.slow
def test_after_a_blackout_the_time_is_unknown_and_the_flash_rests(tmp_path):
    with running(tmp_path, APP, date=SIX) as pump:
        pump.simulation.run(12)
        pump.simulation.time_server.is_on = False
        for board in pump.boards:
            pump.cut_power(board, 3000)
        pump.simulation.run(15)
        node = pump.boards[0].node
        last = node.core.log.last
        pump.simulation.run(30)

        assert errors_s(pump) == [None] * 3 and node.status()["clock"] is None
        assert node.core.log.last == last


@pytest.mark.parametrize("state", [1, 2])
def test_a_value_from_a_backup_sets_no_clock(tmp_path, state):
    with running(tmp_path, APP, 1) as pump, pump.computer.client() as client:
        pump.simulation.run(4)
        client.put("_clock", json.dumps([state, SIX, SIX, "sntp"]))
        pump.simulation.run(15)

        assert errors_s(pump) == [None]


@pytest.mark.slow
def test_a_clock_chip_on_one_board_serves_all_even_one_that_was_cut_off(tmp_path):
    program = "node.set_time((2028, 2, 29, 23, 0, 0) if node.id == 1 else (2000, 1, 1, 0, 0, 0))"
    with running(tmp_path, program) as pump:
        first, _, last = pump.boards
        until(pump, lambda: last.node and last.node.utc())
        assert last.node.local_time()[:5] == (2028, 2, 29, 23, 0)
        assert len(said(pump, "clock_refused")) == 2
        assert not first.node.set_time((2027, 2, 29, 0, 0, 0))

        last.lose_link(24000)
        assert not first.node.set_time(SIX - 11), "a jump needs a second reading"
        pump.simulation.run(11)
        first.node.set_time(SIX)
        until(pump, lambda: abs(last.node.utc() - first.node.utc()) < 3, 40)
        assert first.node.utc() < SIX + 40
        assert not first.node.set_time(SIX), "the chip has stopped"


BAD_REPLIES = {
    "zeros": lambda reply: bytes(48),
    "empty": lambda reply: b"",
    "short": lambda reply: reply[:47],
    "to another request": lambda reply: reply[:24] + bytes(8) + reply[32:],
    "unsynchronized": lambda reply: b"\xe4" + reply[1:],
    "of a client": lambda reply: b"\x23" + reply[1:],
    "stratum 16": lambda reply: reply[:1] + b"\x10" + reply[2:],
    "no time": lambda reply: reply[:40] + bytes(8),
    "1970": lambda reply: reply[:40] + (2208988900 << 32).to_bytes(8),
}


@pytest.mark.slow_variants
@pytest.mark.parametrize("kind", BAD_REPLIES)
def test_a_bad_reply_sets_no_clock_and_the_board_asks_again(tmp_path, kind):
    with running(tmp_path, APP, 1, date=SIX) as pump:
        server = pump.simulation.time_server
        server.edit = lambda reply: [BAD_REPLIES[kind](reply)]
        until(pump, lambda: said(pump, "sntp_failed"))
        pump.simulation.run(1)
        assert errors_s(pump) == [None]

        server.edit = lambda reply: [bytes(48), reply]
        all_know(pump)


@pytest.mark.parametrize("code", [b"RATE", b"DENY"])
def test_a_kiss_of_death_is_obeyed(tmp_path, code):
    with running(tmp_path, APP, 1, date=SIX) as pump:
        server = pump.simulation.time_server
        server.edit = lambda reply: [b"\xe4\0" + reply[2:12] + code + reply[16:]]
        pump.simulation.run(60)

        assert (server.requests, errors_s(pump)) == (1, [None])


@pytest.mark.parametrize("year", [2034, 2037, 2039])
def test_the_time_is_right_after_counters_of_seconds_have_wrapped(tmp_path, year):
    with running(tmp_path, APP, 1, date=datetime(year, 6, 1, tzinfo=UTC).timestamp()) as pump:
        all_know(pump)

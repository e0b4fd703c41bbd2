"""A board heals itself: it joins again, restarts in order, and retries an app that has failed."""

from itertools import pairwise

import pytest

from host_tools.simulation.hardware import DEAF, FOR_EVER_MS, NO_ADDRESS, NO_JOIN, WEDGED
from tests.product.harness.observers import RELAY, relay_periods
from tests.product.harness.pump import CLIENT
from tests.product.harness.scenes import STEADY, running, said, settled_holder, until

pytestmark = pytest.mark.slow

MINUTE = 60
EITHER = pytest.mark.parametrize("id", [1, CLIENT], ids=["node", "client"])
BROKEN_SENSOR = """
import os
if "broken" in os.listdir():
    raise OSError("the sensor doesn't answer")
"""


def has_leader(board):
    return not board.is_deaf() and board.node and board.node.core.leader


def uptimes_s(pump, board, text):
    return [int(line.split()[2]) // 1000 for line in said(pump, text) if f" n{board.id} " in line]


def assert_nobody_is_blamed(pump):
    assert not said(pump, " blamed ") + said(pump, " failure ") + said(pump, " crash ")


@pytest.mark.quick
@pytest.mark.slow_variants
@EITHER
@pytest.mark.parametrize("fault", [DEAF, NO_ADDRESS])
def test_a_board_that_only_seems_connected_joins_again(tmp_path, fault, id):
    with running(tmp_path, STEADY, has_client=True) as pump:
        settled_holder(pump)
        board = pump.simulation.boards[id]

        board.break_radio(fault)

        until(pump, lambda: has_leader(board), 1.5 * MINUTE)
        assert said(pump, " heal ") == said(pump, f"action=rejoin cause={fault}")
        assert len(said(pump, " heal ")) == 1 and not said(pump, " restarted ")
        assert_nobody_is_blamed(pump)


@EITHER
@pytest.mark.parametrize(("fault", "cause"), [(WEDGED, "deaf"), (NO_JOIN, "no_join")])
def test_it_restarts_if_joining_does_not_help(tmp_path, fault, cause, id):
    with running(tmp_path, STEADY, has_client=id == CLIENT) as pump:
        settled_holder(pump)
        board = pump.simulation.boards[id]

        board.break_radio(fault)

        until(pump, lambda: has_leader(board), 16 * MINUTE)
        joins = uptimes_s(pump, board, "action=rejoin")
        pauses = [round((later - earlier) / MINUTE) for earlier, later in pairwise(joins)]
        assert pauses == ([1, 2, 4] if fault == WEDGED else [])
        assert len(said(pump, f"restarted after={cause} crashes=0")) == 1
        assert board.node.status().items() >= {"healed": cause, "restarts": 0}.items()
        assert_nobody_is_blamed(pump)


@pytest.mark.parametrize("off", ["router", "peers"])
def test_a_board_whose_router_or_peers_are_off_restarts_only_once(tmp_path, off):
    with running(tmp_path, STEADY) as pump:
        settled_holder(pump)
        board, *others = pump.boards
        for other in others:
            other.cut_power()
        if off == "router":
            board.lose_link(FOR_EVER_MS)

        pump.simulation.run(90 * MINUTE)

        assert len(said(pump, " restarted ")) == 1
        board.regain_link()
        others[0].restore_power()
        until(pump, pump.holder)
        assert_nobody_is_blamed(pump)

        pump.simulation.run(20)
        others[0].cut_power()
        board.break_radio(WEDGED)  # a new outage starts with the first pause again
        until(pump, lambda: len(said(pump, " restarted ")) == 2, 16 * MINUTE)


def test_the_only_voter_keeps_pumping_without_its_router(tmp_path):
    with running(tmp_path, STEADY, nodes=1) as pump:
        settled_holder(pump).lose_link(FOR_EVER_MS)

        pump.simulation.run(20 * MINUTE)

        assert len(relay_periods(pump.boards, 0)) == 1 and not said(pump, " heal ")


def test_boards_whose_radios_run_out_of_memory_together_restart_in_turn(tmp_path):
    with running(tmp_path, STEADY, has_client=True) as pump:
        client = pump.boards[-1]
        client.cut_power()  # A node is to get the lock, since a client board can't lead.
        settled_holder(pump, leads=True)
        client.restore_power()
        pump.simulation.run(10)
        for board in pump.boards:
            board.boot.idf_free = 9000
        dry_s = 0

        for _ in range(8 * MINUTE * 10):
            pump.simulation.run(0.1)
            dry_s += 0.1 * (not pump.holder())
            assert sum(bool(board.node) for board in pump.boards[:3]) >= 2

        assert len(said(pump, "restarted after=radio_memory crashes=0")) == 4
        assert dry_s < 4, "each holder gives its lock back"
        assert all(board.node.status()["idf_free"] > 20_000 for board in pump.boards)
        assert_nobody_is_blamed(pump)


def test_restarts_that_free_no_memory_become_rare(tmp_path):
    greedy = "import esp32\nfor _ in range(320): esp32.NVS('app')\n"
    with running(tmp_path, greedy + STEADY, nodes=1) as pump:
        pump.simulation.run(45 * MINUTE)

        lives_s = uptimes_s(pump, pump.boards[0], "action=restart cause=radio_memory")
        assert [seconds // MINUTE for seconds in lives_s] == pytest.approx([2, 8, 30], abs=1)


@pytest.mark.quick
@pytest.mark.parametrize("then", ["await asyncio.sleep(20)", "time.sleep(60)"])
def test_a_clock_that_an_apps_timer_stops_opens_the_relay_and_resets_the_board(tmp_path, then):
    program = f"""
    @node.exclusive("pump")
    async def pump(number):
        relay.on()
        await asyncio.sleep(5)
        if number < 10:
            for _ in range(255):
                machine.Timer(0).init(period=100000)
            {then}
        await asyncio.sleep(3600)
    """
    with running(tmp_path, program) as pump:
        holder = until(pump, pump.holder)
        holder.boot_ms, closed_at = 2800, pump.simulation.now

        until(pump, lambda: said(pump, "restarted after=clock"))

        assert holder.pins.level_at(RELAY, closed_at + 6300) == 0
        until(pump, pump.holder)
        assert_nobody_is_blamed(pump)


def test_an_app_that_keeps_stopping_the_clock_is_left_out(tmp_path):
    program = """
    @node.task
    async def debounce():
        while True:
            machine.Timer(0).init(period=100000)
            await asyncio.sleep(0.01)
    """
    with running(tmp_path, program, nodes=1) as pump:
        (line,) = until(pump, lambda: said(pump, "left_out=app"))

        assert "cause=clock" in line
        until(pump, lambda: has_leader(pump.boards[0]))


def test_an_app_that_fails_at_its_start_is_retried_in_turn_with_growing_pauses(tmp_path):
    with running(tmp_path, BROKEN_SENSOR + STEADY) as pump:
        for board in pump.boards:
            board.files.locate("/broken").touch()

        for _ in range(6 * MINUTE * 5):
            pump.simulation.run(0.2)
            assert pump.simulation.now < 5000 or sum(bool(b.node) for b in pump.boards) >= 2
        for board in pump.boards:
            board.files.locate("/broken").unlink()
        until(pump, pump.holder, 3 * MINUTE)

        lives_s = uptimes_s(pump, pump.boards[0], "action=restart cause=app")
        assert [round(seconds / MINUTE) for seconds in lives_s] == [1, 2, 4]
        assert not said(pump, " blamed ") + said(pump, "safe_mode")


def test_a_main_coroutine_that_raises_beside_its_node_is_retried(tmp_path):
    program = """
    async def main():
        asyncio.create_task(node.serve())
        await asyncio.sleep(3)
        raise OSError("no time server")
    asyncio.run(main())
    """
    with running(tmp_path, program, nodes=1) as pump:
        until(pump, lambda: len(said(pump, "task=app")) == 2, 1.5 * MINUTE)

        assert said(pump, "restarted after=app crashes=0")


def test_an_access_point_that_reloads_does_not_lower_the_transmit_power(tmp_path):
    with running(tmp_path, STEADY) as pump:
        settled_holder(pump)
        for board in pump.boards:
            board.boot.chip.radio.fail(2)

        pump.simulation.run(20)

        assert said(pump, "reason=auth_expired") and not said(pump, " tx_power ")


@pytest.mark.parametrize("offset", [5, 6, 23, 25, 26, 49])
def test_a_flipped_bit_in_the_rtcs_memory_keeps_no_node_from_starting(tmp_path, offset):
    with running(tmp_path, STEADY, 1) as pump:
        (board,) = pump.boards
        until(pump, pump.holder)
        memory = bytearray(board.rtc)
        memory[offset] ^= 0x80
        memory[25] |= offset == 26  # the cause of a strike is read only if there is one
        board.rtc = bytes(memory)
        board.press_reset()

        until(pump, lambda: board.node and board.node.core.leading, 10)


@pytest.mark.quick
def test_a_board_whose_output_is_on_stays_at_its_access_point(tmp_path):
    with running(tmp_path, STEADY) as pump:
        holder = settled_holder(pump)
        for board in pump.boards:
            board.boot.chip.signals = lambda: [-85, -50]
            board.boot.importer.module("raft.interpreter").free_heap = lambda: 20_000  # for a scan

        pump.simulation.run(100)

        moved = [board for board in pump.boards if uptimes_s(pump, board, "reason=roaming")]
        assert moved == [board for board in pump.boards if board is not holder]
        assert settled_holder(pump) is holder and not said(pump, "finally")

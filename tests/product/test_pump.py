"""Exactly one board drives the pump: guarded outputs, and how jobs end."""

import pytest

from host_tools.simulation import Simulation
from tests.product.harness.mutants import PUMP_MUTANTS, edited
from tests.product.harness.observers import RELAY, relay_overlap, relay_periods
from tests.product.harness.pump import BOOT_MS, CLIENT, Pump, cluster
from tests.product.harness.pump_seeds import simulate
from tests.product.harness.scenes import STEADY, running, said, settled_holder, until


def ms_until_successor(pump, holder):
    began = pump.simulation.now
    until(pump, lambda: pump.holder() not in (None, holder))
    return pump.simulation.now - began


@pytest.mark.slow_variants
@pytest.mark.parametrize("seed", range(1, 4))
def test_a_few_seeds_pass(seed):
    result = simulate(seed)

    assert not result.failure, f"python -m tests.product --pump --seed {seed} --trace"
    assert result.happened["relays closed"]


@pytest.mark.slow
@pytest.mark.parametrize("mutant", [None, *PUMP_MUTANTS])
def test_each_part_of_the_guard_is_needed_when_a_board_hangs_and_its_app_fails_afterwards(mutant):
    # The margin depends on where in the cluster's second the last renewal fell.
    overlaps = (overlap_after_a_hang(mutant, 1.2 * renewals) for renewals in range(5))

    assert any(overlaps) == bool(mutant)


def overlap_after_a_hang(mutant, delay_s):
    with Simulation(cluster(), 1) as simulation:
        pump = Pump(simulation, 0)
        for board in pump.boards:
            board.edit, board.boot_ms = edited(PUMP_MUTANTS.get(mutant, ())), BOOT_MS[1]
            board.clock_rate = 1.05 if board.id == 1 else 0.95
        pump.start()
        while until(pump, pump.holder).id == 1:  # the fast clock is to be the leader's
            pump.interrupt(pump.holder(), 0)
            simulation.run(10)
        holder = settled_holder(pump, leads=False)  # an election would delay its successor
        holder.files.locate("/apps/pump.py").write_text("raise OSError")
        simulation.run(delay_s)
        holder.stall(60_000)
        simulation.run(20)
        return relay_overlap(pump.boards, 0, simulation.now)


STOPS = {
    "Ctrl-C": lambda pump, board: board.interrupt(),
    "update": lambda pump, board: pump.update(board, 0),
    "crash": lambda pump, board: board.node.failed("test", RuntimeError("a bug")),
}


@pytest.mark.slow
@pytest.mark.parametrize("leads", [False, True])
@pytest.mark.parametrize("stop", STOPS)
def test_after_an_orderly_stop_finally_has_run_and_a_successor_starts_soon(tmp_path, stop, leads):
    with running(tmp_path, STEADY) as pump:
        holder = settled_holder(pump, leads)

        STOPS[stop](pump, holder)

        # A leader that has crashed can't hand over: the others need an election first.
        assert ms_until_successor(pump, holder) < (2000 if stop == "crash" and leads else 1000)
        assert said(pump, "finally") == [f"finally {holder.id}"]


@pytest.mark.slow
@pytest.mark.parametrize("reads", range(1, 16, 2))
def test_ctrl_c_amid_a_step_of_the_node_still_gives_the_lock_back(tmp_path, reads):
    with running(tmp_path, STEADY) as pump:
        holder = settled_holder(pump, leads=False)
        holder.boot.chip.alarms.clear()  # whose callback would swallow it

        holder.interrupt(after_reads=reads)

        assert ms_until_successor(pump, holder) < 1500
        until(pump, lambda: said(pump, " stopped"), 1.5)
        assert not pump.simulation.run(60, lambda: said(pump, "restarted"))  # by the watchdog


def test_a_client_board_gives_its_lock_back_before_it_sleeps(tmp_path):
    program = """
    @node.task
    async def water():
        await asyncio.sleep(0 if node.id == 11 else 5)
        async with node.lock("pump"):
            relay.on()
            await (node.deep_sleep(60_000) if node.id == 11 else asyncio.sleep(3600))
    """
    with running(tmp_path, program, has_client=True) as pump:
        client = pump.simulation.boards[CLIENT]
        assert until(pump, pump.holder) is client
        until(pump, lambda: pump.holder() is not client)

        assert ms_until_successor(pump, client) < 1000
        until(pump, lambda: said(pump, "sleep ms=60000"), 1)


def test_a_task_that_is_suspended_opens_its_relay_and_gives_the_lock_back(tmp_path):
    program = """
    @node.leader_only
    async def water():
        async with node.lock("pump"):
            relay.on()
            await asyncio.sleep(3600)
    """
    with running(tmp_path, program) as pump:
        holder = settled_holder(pump, leads=True)
        began = pump.simulation.now

        settled_holder(pump, leads=False)

        first, second = relay_periods(pump.boards, 0)[-2:]
        assert first.board == holder.id and began < first.end < second.start < first.end + 1000


def test_a_version_that_fails_on_trial_gives_its_locks_back(tmp_path):
    program = """
    @node.exclusive("valve", ttl_s=60)
    async def valve(number):
        print("valve", node.id)
        await asyncio.sleep(3600)

    @node.task
    async def fail():
        while not probe.next_deed() == "raises" or "trial" not in node.about:
            await asyncio.sleep(1)
        raise OSError
    """
    with running(tmp_path, program, nodes=1) as pump:
        (board,) = pump.boards
        until(pump, lambda: said(pump, "valve 1"))
        pump.update(board, 0)
        until(pump, lambda: len(said(pump, "valve 1")) == 2, 10)

        pump.deeds = ["raises"]

        until(pump, lambda: len(said(pump, "valve 1")) == 3, 15)
        assert board.node.about["gone_back"]


@pytest.mark.slow_variants
@pytest.mark.parametrize("safe", [0, 1])
@pytest.mark.parametrize("call, resets", [("time.sleep(6)", 0), ("probe.hang(30)", 1)])
def test_a_job_that_blocks_is_overruled_by_the_timer_or_else_the_watchdog(
    tmp_path, call, resets, safe
):
    program = f"""
    @node.exclusive("pump")
    async def pump(number):
        relay.value(not safe)
        if number == 1:
            {call}
        await asyncio.sleep(3600)
    """
    with running(tmp_path, program, safe=safe) as pump:
        pump.simulation.run(20)

        first, second = relay_periods(pump.boards, safe)
        assert first.end - first.start < (5100 + 400 if resets else 5000) and second.board
        assert len(said(pump, "restarted after=watchdog")) == resets
        assert all(board.pins.changes[0][2] == safe for board in pump.boards)  # no glitch


def test_a_reset_into_safe_mode_opens_the_relay(tmp_path):
    with running(tmp_path, STEADY, safe=1) as pump:
        holder = settled_holder(pump)
        holder.files.locate("/raft-node.json").write_text("{")

        holder.reset()

        assert holder.pins[RELAY] == 0
        until(pump, lambda: said(pump, "safe_mode"), 1)
        assert holder.pins[RELAY] == 1


def test_a_deployment_without_the_output_leaves_the_pin_alone_from_its_second_start_on(tmp_path):
    with running(tmp_path, STEADY, nodes=1) as pump:
        board = settled_holder(pump)
        config = pump.simulation.config(board.id)
        del config["app"]

        board.deploy(config)
        pump.simulation.run(2)
        assert board.pins[RELAY] == 0

        board.cut_power()
        board.restore_power()
        pump.simulation.run(2)
        assert board.node and RELAY not in board.pins


def test_an_inner_lock_lets_the_cancellation_of_an_outer_one_pass(tmp_path):
    program = """
    @node.exclusive("job", ttl_s=4)
    async def job(number):
        try:
            while True:
                try:
                    async with node.lock("valve", ttl_s=4):
                        print("working", node.id)
                        await asyncio.sleep(3600)
                except LockLost:
                    print("caught")
        finally:
            print("finally")
    """
    with running(tmp_path, program) as pump:
        board = pump.simulation.boards[int(until(pump, lambda: said(pump, "working"))[0][-1])]

        board.stall(5000)

        until(pump, lambda: said(pump, "finally"), 5.1)
        assert not said(pump, "caught")


@pytest.mark.slow
def test_a_job_that_swallows_cancellation_ends_with_its_board(tmp_path):
    program = """
    @node.exclusive("job", ttl_s=4)
    async def job(number):
        print("working", node.id)
        while True:
            try:
                await asyncio.sleep(1)
            except asyncio.CancelledError:
                pass
    """
    with running(tmp_path, program) as pump:
        board = pump.simulation.boards[int(until(pump, lambda: said(pump, "working"))[0][-1])]

        pump.lose_link(board, 20_000)

        until(pump, lambda: said(pump, "restarted after=crash"), 7)
        assert said(pump, "a_job_outlives_its_lock")


@pytest.mark.slow
def test_cleanup_does_not_wait_for_a_network_that_is_gone(tmp_path):
    program = """
    @node.task
    async def job():
        try:
            async with node.lock("job", ttl_s=60):
                print("working")
                await asyncio.sleep(2)
                raise OSError
        finally:
            print("finally")
    """
    with running(tmp_path, program) as pump:
        until(pump, lambda: said(pump, "working"))

        for board in pump.boards:
            pump.lose_link(board, 20_000)

        until(pump, lambda: said(pump, "finally"), 2.05)


@pytest.mark.parametrize(
    "program, says",
    [
        ("relay.on()", "only_under_the_lock_pump"),
        ("node.lock('pump', ttl_s=9)", "ttl_s_must_be_at_least_10"),
        ("node.output(26, 'other')", "is_an_output_already"),
        ("node.output(machine.Pin(27), 'pump')", "the_number_of_a_pin"),
        ("[node.output(pin, 'pump') for pin in range(12, 20)]", "at_most_8"),
        ("@node.task\nasync def late():\n    node.output(27, 'pump')", "before_node.run()"),
    ],
)
def test_misuse_is_refused_and_the_relay_stays_open(tmp_path, program, says):
    with running(tmp_path, program, nodes=1) as pump:
        assert says in until(pump, lambda: said(pump, " failure "))[0]
        assert not relay_periods(pump.boards, 0)


@pytest.mark.slow
def test_each_job_counts_the_time_for_which_any_of_its_outputs_is_on(tmp_path):
    """A job that has failed after a long time without a load is tried again at once."""
    app = """
    fan, valve = node.output(25, lock="air"), node.output(27, lock="pump")

    @node.exclusive("pump")
    async def pump(number):
        relay.on()
        valve.on()
        await asyncio.sleep(3600)

    @node.exclusive("air")
    async def air(number):
        fan.on()
        await asyncio.sleep(3600)
    """
    with running(tmp_path, app, nodes=1) as scene:
        jobs = until(scene, scene.holder).node.known_jobs.values()
        scene.simulation.run(3)
        before = [job.on_ms for job in jobs]

        scene.simulation.run(10)

        counted = [job.on_ms - ms for job, ms in zip(jobs, before)]
        assert counted == [pytest.approx(10_000, abs=300)] * 2

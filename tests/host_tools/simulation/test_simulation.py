"""The engine: apps run unchanged, and boards fail as real ones do."""

import asyncio
import inspect
import sys
import threading
from contextlib import contextmanager
from datetime import datetime, timedelta
from pathlib import Path
from textwrap import dedent

import pytest

from host_tools.config.cluster import Cluster, Member
from host_tools.folders import FIRMWARE
from host_tools.simulation import Simulation
from tests.support.waiting import until

HEAD = "import asyncio, time\nfrom raft import Node\nnode = Node.from_config()\n"


@contextmanager
def running(app, nodes=1, settings=None):
    """Gives the simulation, and the (ms, board, line) that boards print."""
    members = {id: Member(id, "auto", 7100, 7200) for id in range(1, nodes + 1)}
    cluster = Cluster(Path("cluster.toml"), "demo", members, 100, (400, 800), app=settings or {})
    lines = []
    with Simulation(cluster, seed=1) as simulation:
        for board in simulation.boards.values():
            board.on_line = lambda board, line, ms: lines.append((ms, board.id, line))
            board.deploy(simulation.config(board.id), app)
            board.restore_power()
        yield simulation, lines


def app_of(folder, text):
    folder.mkdir(exist_ok=True)
    (folder / "mine.py").write_text(HEAD + dedent(text), encoding="utf-8")
    return folder / "mine.py"


def times_of(lines, text):
    return [ms for ms, _, line in lines if text in line]


def test_a_shipped_app_runs_unchanged_and_its_light_follows_the_leader():
    app = FIRMWARE / "apps" / "leader_led.py"
    with running(app, 3, {"name": "leader_led", "pin": 4}) as (simulation, _):

        def lit():
            return [board for board in simulation.boards.values() if board.pins.get(4)]

        assert simulation.run(5, lit)
        (first,) = lit()
        first.cut_power()

        assert simulation.run(5, lit)
        assert [board.node.core.role_name() for board in lit()] == ["leader"]


def test_an_app_has_its_own_modules_files_and_main_coroutine(tmp_path):
    app = app_of(
        tmp_path / "apps",
        """
        import utime
        from helper import calls

        async def main():
            asyncio.create_task(node.serve())
            total = await node.counter("boots").add()
            with open("/boots.txt", "a") as file:
                file.write("x")
            calls.append(utime.ticks_ms())
            with open("boots.txt") as file:
                print("boot", total, file.read(), len(calls), __name__)

        asyncio.run(main())
        """,
    )
    app.with_name("helper.py").write_text("calls = []\n", encoding="utf-8")
    with running(app) as (simulation, lines):
        simulation.run(3)
        simulation.boards[1].cut_power()
        simulation.boards[1].restore_power()
        simulation.run(3)

    printed = [line for _, _, line in lines if line.startswith("boot")]
    assert printed == ["boot 1 x 1 __main__", "boot 2 xx 1 __main__"]
    assert "helper" not in sys.modules


def test_a_power_cut_runs_no_finally_and_leaves_no_thread(tmp_path):
    app = app_of(
        tmp_path,
        """
        @node.task
        async def work():
            try:
                print("begun")
                await asyncio.sleep(100)
            finally:
                print("cleaned up")

        node.run()
        """,
    )
    threads = threading.active_count()
    with running(app) as (simulation, lines):
        simulation.run(2)
        simulation.boards[1].cut_power()
        simulation.run(1)

        until(lambda: threading.active_count() == threads)  # A thread takes a moment to end.
    assert times_of(lines, "begun") and not times_of(lines, "cleaned up")


def test_the_watchdog_resets_a_board_whose_app_hangs_and_the_task_is_blamed(tmp_path):
    app = app_of(
        tmp_path,
        """
        @node.task
        async def hang():
            print("hangs")
            while time.ticks_ms() >= 0:
                time.sleep(0.5)

        node.run()
        """,
    )
    with running(app) as (simulation, lines):
        simulation.run(12)

    (blamed,) = [(ms, line) for ms, _, line in lines if " blamed " in line]
    assert "cause=watchdog" in blamed[1] and "task=hang" in blamed[1]
    assert 7000 < blamed[0] - times_of(lines, "hangs")[0] < 9000


def test_an_update_that_fails_on_trial_is_rolled_back(tmp_path):
    good = app_of(tmp_path / "good", "print('good')\nnode.run()")
    bad = app_of(tmp_path / "bad", "print('bad')\n1 / 0")
    with running(good) as (simulation, lines):
        simulation.run(2)
        simulation.boards[1].update(simulation.config(1), bad)
        simulation.run(5)

        with simulation.computer().client() as client:
            assert client.statuses()[1]["gone_back"]
    assert [line for _, _, line in lines if line in ("good", "bad")] == ["good", "bad", "good"]


@pytest.mark.parametrize("has_started", [False, True])
def test_no_coroutine_outlives_its_boot_when_ctrl_c_strikes_in_its_wrapper(tmp_path, has_started):
    with running(app_of(tmp_path, "node.run()")) as (simulation, _):
        simulation.run(2)
        boot, coroutine = simulation.boards[1].boot, asyncio.sleep(100)
        watched = boot.importer.module("board.supervision.watched").Watched(
            boot._tasks, "+work", coroutine
        )
        # The wrapper reads the clock before a step, and after it.
        boot.loop.call_soon(boot.board.interrupt, 1 + has_started)
        task = boot.loop.create_task(watched)
        simulation.run(5)
        assert task.done()

    assert inspect.getcoroutinestate(coroutine) == inspect.CORO_CLOSED


@pytest.mark.parametrize("host", ["time.example", "10.0.0.1", "127.0.0.1"])
def test_the_time_server_replies_where_it_is_expected_and_can_fail(tmp_path, host):
    app = f"""
        from raft.wire import udp

        @node.task
        async def query():
            own = udp.Endpoint(None)
            while True:
                try:
                    own.send(b"#" + bytes(39) + b"my nonce", udp.resolve({host!r}, 123))
                except OSError:
                    pass
                await asyncio.sleep(1)
                if reply := own.receive_whole():
                    print("reply", reply[0].hex())

        node.run()
        """
    with running(None) as (simulation, lines):
        board, server = simulation.boards[1], simulation.time_server
        config = simulation.config(1) | {"clock": {"server": [host, 123]}}
        board.deploy(config, app_of(tmp_path, app))

        def replies():
            simulation.run(3)
            lines.clear()
            simulation.run(3)
            return [bytes.fromhex(line[6:]) for *_, line in lines if line.startswith("reply")]

        reply = replies()[-1]
        date = datetime(1900, 1, 1) + timedelta(seconds=int.from_bytes(reply[40:44]))
        assert reply[0] == 0x24 and reply[24:32] == b"my nonce"
        assert date == datetime(2026, 1, 1, 0, 0, 4)
        server.edit = lambda reply: [b"bad"]
        assert set(replies()) == {b"bad"}
        board.has_router = False
        assert not replies()
        board.has_router, server.is_on = True, False
        assert not replies()

"""Locks and keys that expire, in a cluster that is otherwise quiet."""

from raft.state.sessions import CHECKPOINT_S
from tests.product.harness.scenes import running, said, until


def restart(pump):
    pump.boards[0].cut_power()
    pump.boards[0].restore_power()
    pump.simulation.run(5)


def test_a_restart_revives_no_lock_that_has_expired(tmp_path):
    with running(tmp_path, "", 1) as pump, pump.computer.client(30) as client:
        assert client.lock("door", "first", 20)[0]
        pump.simulation.run(25)

        restart(pump)

        assert client.lock("door", "second", 20)[0]


def test_a_restart_prolongs_a_key_only_by_the_time_since_the_last_checkpoint(tmp_path):
    with running(tmp_path, "", 1) as pump, pump.computer.client(30) as client:
        client.put("alive", "yes", ttl_s=CHECKPOINT_S + 15)
        pump.simulation.run(CHECKPOINT_S + 5)

        restart(pump)
        assert client.get("alive") == b"yes"
        pump.simulation.run(20)

        assert client.get("alive") is None


def test_a_client_board_has_its_own_expiring_write_when_that_returns(tmp_path):
    app = """
    lane = node.dict("lane")

    @node.task
    async def write():
        if node.id != 1:
            await asyncio.sleep(5)
            for number in range(20):
                await lane.set("count", number, ttl_s=60)
                print("has", "it" if lane.local("count") == number else "another")
            print("finished")
    """
    with running(tmp_path, app, 1, has_client=True) as pump:
        until(pump, lambda: said(pump, "finished"))

        assert len(said(pump, "has it")) == 20

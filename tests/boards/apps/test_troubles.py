"""Apps that hang, leak or fail on three deployed boards, for ten minutes of virtual time."""

import subprocess
from dataclasses import replace

import pytest

from host_tools.config.free_ports import free_port
from host_tools.config.secrets_file import Login
from host_tools.device.messages.app_failures import LONG_MS
from tests.boards import deployed
from tests.boards.apps import umqtt
from tests.boards.apps.broker import Broker
from tests.support.processes.bridged import need_mosquitto
from tests.support.runner.needs import lacking

pytestmark = pytest.mark.slow

HOST = "10.0.0.100"  # of the broker, for the boards
OUTAGE_S = 600
HEALING_S = 400  # the longest pause, and the time that a leader lets others recover

PUBLISHING = """
from umqtt.simple import MQTTClient

@node.leader_only
async def publish():
    client = MQTTClient("raft-%d" % node.id, node.settings["broker"], node.settings["port"])
    try:
        client.connect()
        while True:
            client.publish("state", str(node.id))
            await asyncio.sleep(1)
    finally:
        client.sock.close()
"""
LOOPING = """
@node.task
async def measure():
    while is_broken():
        time.sleep_ms(100)  # for the world, in which computing takes no time
    print("works")
"""
LEAKING = """
readings = []

@node.task
async def measure():
    while is_broken():
        readings.append(bytes(200))
        await asyncio.sleep_ms(200)
    print("works")
"""
OWN_TASK = """
async def measure():
    await asyncio.sleep(10)
    while is_broken():
        time.sleep_ms(100)
    print("works")

async def main():
    asyncio.create_task(node.serve())
    await asyncio.create_task(measure())

asyncio.run(main())
"""
BYSTANDER = """
@node.task
async def blink():
    while True:
        await asyncio.sleep(10)
        print("blinks")
"""


@pytest.fixture
def broker(tmp_path):
    need_mosquitto()
    if not umqtt.FILE.exists():
        lacking("umqtt.simple", "run `make test`, which downloads it from PyPI")
    made = Broker(tmp_path)
    made.switch_on()
    yield made
    made.switch_off()


def mend(house):
    """Deploy another app over the network, which works; it has to come up on all boards."""
    house.change(app=deployed.settings_of("shared_settings"))
    jobs = house.deploy()
    assert [job.problem for job in jobs] == [""] * 3, house.said()
    assert not any("blamed" in status for status in house.statuses().values())


def test_a_blocking_app_publishes_again_when_its_broker_is_back(build, broker):
    house = build(PUBLISHING, broker=HOST, port=broker.port)
    house.until(lambda: broker.messages, 20)

    broker.switch_off()
    house.pass_time(OUTAGE_S)

    blamed = house.events("blamed")
    assert {(facts["task"], facts["cause"]) for facts in blamed} == {("publish", "watchdog")}
    assert {facts["left_out"] for facts in blamed} == {"nothing", "task"}
    assert max(int(facts["retry_s"]) for facts in blamed) >= 240
    assert len(house.outages()) <= 1 and not house.events("safe_mode")
    assert {status["blamed"] for status in house.statuses().values()} == {"publish"}

    broker.switch_on()
    house.until(lambda: broker.messages, HEALING_S)


def test_a_blocking_app_is_replaced_over_the_network_while_its_broker_is_off(build, broker):
    broker.switch_off()
    house = build(PUBLISHING, broker=HOST, port=broker.port)
    house.pass_time(60)

    mend(house)


@pytest.mark.parametrize(
    "program, cause, left_out",
    [(LOOPING, "watchdog", "task"), (LEAKING, "memory", "task"), (OWN_TASK, "watchdog", "app")],
    ids=["loop", "leak", "own_task"],
)
class TestAnAppThatResetsAllBoards:
    def test_is_left_out_and_tried_again_until_it_works(self, build, program, cause, left_out):
        house = build(BYSTANDER + program, broken_s=OUTAGE_S)

        house.pass_time(OUTAGE_S)

        for board in house.boards:
            _, *blamed = house.events("blamed", board)
            told = {(facts["task"], facts["cause"], facts["left_out"]) for facts in blamed}
            assert told == {("measure", cause, left_out)}
            assert [int(facts["retry_s"]) for facts in blamed[1:3]] == [120, 240]
            blinks = house.lines(board).count("blinks")
            assert blinks > OUTAGE_S / 20 if left_out == "task" else blinks < 10
        # Only before the boards take turns. A leader whose heap runs out drops requests for some
        # seconds before it is replaced.
        later_s = 10 if cause == "memory" else 0
        assert max(house.outages()[2:], default=0) <= later_s and not house.events("safe_mode")
        house.until(lambda: all("works" in house.lines(b) for b in house.boards), HEALING_S)

    def test_is_replaced_over_the_network(self, build, program, cause, left_out):
        house = build(program, broken_s=100 * OUTAGE_S)
        house.until(lambda: len(house.events("blamed")) == 6, 200)
        house.pass_time(10)

        mend(house)


def test_a_leader_whose_task_fails_hands_over_until_a_board_can_do_it(build):
    program = """
        @node.leader_only
        async def report():
            if is_broken() or node.id != 2:
                raise OSError("no sensor")
            print("works")
    """
    house = build(program, broken_s=OUTAGE_S)

    house.pass_time(OUTAGE_S)

    handovers = house.events("handover")
    assert {facts["to"] for facts in handovers} == {"1", "2", "3"}
    assert {facts["task"] for facts in handovers} == {"report"} and len(handovers) <= 15
    assert not house.outages() and not house.events("restarted")
    house.until(lambda: "works" in house.lines(house.boards[1]), HEALING_S)


def test_a_task_that_blocks_is_named_and_the_same_call_in_a_thread_harms_nobody(build):
    program = """
        roles = []
        node.on_role(roles.append)

        @node.task
        async def measure():
            await asyncio.sleep(5)
            if roles[-1] != "leader":
                time.sleep_ms(750)
            await asyncio.sleep(5)
            print("measured", await node.in_thread(lambda ms: time.sleep_ms(ms) or ms, 20000))
    """
    house = build(program)

    house.until(lambda: all("measured 20000" in house.lines(b) for b in house.boards), 60)

    assert house.events("blocked") == [
        {"task": "measure", "ms": "750", "remedy": "node.in_thread"}
    ] * 2  # fmt: skip
    assert len(house.events("leader")) == 1
    told = [(s.get("blocked"), s.get("blocked_ms")) for s in house.statuses().values()]
    assert told.count(("measure", 750)) == 2


def test_a_board_with_a_weak_signal_keeps_its_access_point_until_its_run_ends(build):
    program = """
        @node.schedule("soak", every_s=3600)
        async def soak(run):
            print("the run begins")
            await run.sleep(150)
            print("the run ends")
    """
    house = build(program, files={"wifi.points": b"-80 -50"})

    house.until(lambda: all(house.events("wifi_down", board) for board in house.boards), 300)

    (lines,) = [lines for lines in map(house.lines, house.boards) if "the run begins" in lines]
    told = [line for line in lines if "the run" in line or "wifi_down" in line]
    assert told[:2] == ["the run begins", "the run ends"]


def test_the_gateway_logs_in_by_secrets_toml(build, broker, tmp_path, monkeypatch):
    passwords, port = tmp_path / "passwords", free_port()
    subprocess.run(["mosquitto_passwd", "-b", "-c", passwords, "raft", "hunter22"], check=True)
    broker.switch_off()
    with (tmp_path / "mosquitto.conf").open("a") as file:
        file.write(f"listener {port} 127.0.0.1\npassword_file {passwords}\n")
    broker.switch_on()
    secrets = replace(deployed.SECRETS, gateway=Login("raft", "hunter22"), mqtt=Login("b", "b" * 8))
    monkeypatch.setattr(deployed, "SECRETS", secrets)

    house = build("", "mqtt_gateway", broker=HOST, port=port, topic="home", password="wrong")

    house.until(lambda: "home/leader" in dict(broker.messages), 20)
    assert "b" * 8 not in str(deployed.config(house.described, 1))
    other = replace(house.described, app={"name": "shared_settings", "pin": 4})
    assert "hunter22" not in str(deployed.config(other, 1))


def test_the_gateway_lives_through_an_outage_and_a_failover(build, broker):
    house = build("", "mqtt_gateway", broker=HOST, port=broker.port, topic="home")
    house.ask("put", "home/küche #1+", b"21.5")
    house.ask("put", "home/door", b'"shut"')
    house.until(lambda: ("home/state/küche %231%2B", "21.5") in broker.messages, 20)

    broker.switch_off()
    house.pass_time(OUTAGE_S // 2)
    house.ask("delete", "home/door")
    house.ask("put", "home/mode", b'"night"')
    house.pass_time(OUTAGE_S // 2)
    broker.switch_on()

    wanted = {("home/state/mode", '"night"'), ("home/state/door", "")}
    house.until(lambda: wanted <= set(broker.messages), 40)
    assert len(house.events("leader")) == 1 and not house.outages()
    assert not house.events("restarted") and not house.events("failure")
    assert all(int(facts["ms"]) < LONG_MS for facts in house.events("blocked"))  # first imports
    (leader,) = {payload for topic, payload in broker.messages if topic == "home/leader"}

    house.boards[int(leader) - 1].power_off()
    house.until(lambda: len({p for topic, p in broker.messages if topic == "home/leader"}) == 2, 20)
    for topic, payload in ("%zz", "1"), ("long", "x" * 2000), ("a%2Bb", "on"), ("mode", "[1]"):
        assert broker.publish(f"home/set/{topic}", payload)

    house.until(lambda: ("home/state/mode", "[1]") in broker.messages, 60)
    assert house.ask("get", "home/a+b") == b'"on"'
    assert len([facts for facts in house.events("mqtt") if "refused" in facts]) == 2

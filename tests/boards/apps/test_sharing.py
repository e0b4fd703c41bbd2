"""What an app and its node both use: radio, RTC memory, files and the event loop."""

import pytest

from host_tools.local import launcher
from tests.boards.apps import running
from tests.boards.apps.running import NODE

pytestmark = pytest.mark.slow

TUTORIAL = """
import network, time
station = network.WLAN(network.STA_IF)
station.active(True)
station.config(pm=network.WLAN.PM_POWERSAVE)
station.connect("home", "correct horse")
while not station.isconnected():
    time.sleep_ms(50)
print("joined", station.ifconfig()[0] != "0.0.0.0", station.config("pm"))
"""
# As mqtt_as does whenever its broker is away
DROPPING = """
import asyncio
from network import STA_IF, WLAN

@node.task
async def reconnect():
    station = WLAN(STA_IF)
    for _ in range(4):
        station.disconnect()
        assert not station.isconnected()
        station.active(False)
        await asyncio.sleep(1)
        station.active(True)
        station.connect("elsewhere", "")
        assert station.isconnected()
        await asyncio.sleep(1)
    print("gave up")
"""
COUNTING = """
import asyncio
from machine import RTC, reset

@node.task
async def count():
    before = RTC().memory()
    RTC().memory(before + b"+")
    await asyncio.sleep(2)
    print("counted", RTC().memory())
    if not before:
        reset()
    print("done")
"""
SERVING = """
import os

@node.task
async def serve():
    print("lists", "raft-node.json" in os.listdir() + [entry[0] for entry in os.ilistdir("/")])
    for path in ("raft-node.json", "/apps/../raft-node.json"):
        try:
            print("SECRET", open(path).read())
        except OSError as e:
            print("hidden", e.errno)
    with open("log.csv", "w") as file:
        file.write("1,2")
    print("own", "log.csv" in os.listdir(), os.stat("log.csv")[6])
    print("done")
"""
NEW_LOOP = """
import asyncio

async def main():
    asyncio.create_task(node.serve())
    await asyncio.sleep(3)
    raise OSError("no sensor")

try:
    asyncio.run(main())
finally:
    asyncio.new_event_loop()
"""
TWO_MODULES = """
import helper

@node.task
async def control():
    await node.dict("settings").set("target", 23)
    print(helper.node is node, helper.settings["target"])
    print("done")

try:
    helper.settings.local("target", 20)
except RuntimeError as e:
    print(e)
--- helper.py
from raft import Node
node = Node.from_config()
settings = node.dict("settings")
"""


def app(folder, program):
    return running.write(folder, program, NODE, "node.run()\n")


def test_an_app_joins_the_network_as_tutorials_do(tmp_path):
    with running.board(app(tmp_path, TUTORIAL)) as board:
        said = running.until_printed(board, " wifi_up ")

    assert "joined True 0" in said and " failure " not in said


def test_the_link_stays_whatever_the_app_does_and_the_board_says_so(tmp_path):
    with running.board(app(tmp_path, DROPPING)) as board:
        said = running.until_printed(board, "gave up")

    assert " wifi_down " not in said and " failure " not in said and said.count(" wifi_up ") == 1
    assert all(f" link_kept call={call}" in said for call in ("disconnect", "active", "connect"))


def test_the_apps_rtc_memory_outlives_a_reset_beside_the_nodes_record(tmp_path):
    with running.board(app(tmp_path, COUNTING)) as board:
        said = running.until_printed(board, "done")

    assert "counted b'+'" in said and "counted b'++'" in said
    assert " restarted after=panic crashes=1" in said


def test_so_it_does_on_a_desk(tmp_path):
    assert running.on_desk(app(tmp_path, COUNTING), launcher.CPYTHON)[-1] == "counted b'++'"


def test_an_app_that_serves_its_folder_gives_no_keys_away(tmp_path):
    said = running.on_board(app(tmp_path, SERVING))

    assert said == ["lists False", "hidden 2", "hidden 2", "own True 3"]


def test_the_node_outlives_the_apps_new_event_loop(tmp_path):
    with running.board(running.write(tmp_path, NEW_LOOP, NODE)) as board:
        running.until_printed(board, " failure ")
        board.world.timeline.run_until(board.world.timeline.now + 15_000)
        after = board.log.read_text("utf-8").partition(" failure ")[2]

    assert after.count(" stat ") > 5 and "rst:" not in after


@pytest.mark.parametrize("is_deployed", [True, False])
def test_all_modules_get_one_node_whose_data_cannot_be_read_too_early(tmp_path, is_deployed):
    apps = app(tmp_path, TWO_MODULES)

    said = running.on_board(apps) if is_deployed else running.on_desk(apps, launcher.CPYTHON)

    assert said[-2:] == ["shared data isn't loaded before node.run(): read it in a task", "True 23"]

"""A relay on a deployed virtual board, whose outputs keep their levels through resets."""

import os

import pytest

from host_tools.toolchain import building
from tests.boards.board import PROMPT, flashed, level
from tests.boards.one_board import CHIP, PORT, OneBoard, described

pytestmark = pytest.mark.slow

GUARDED, PLAIN = 4, 5
APP = f"""
import asyncio, os, time
import machine
from raft import Node

if "broken" in os.listdir():
    raise OSError("this start makes no output")
node = Node.from_config()
orders = node.dict("orders")
relay = node.output({GUARDED}, lock="pump", safe=1)
plain = machine.Pin({PLAIN}, machine.Pin.OUT)

@node.exclusive("pump", ttl_s=600 if "long" in node.settings else 10)
async def pump(number):
    try:
        relay.value(0)
        plain.on()
        print("pumping")
        while "hang" not in orders:
            await asyncio.sleep(0.1)
        open("broken", "w").close()
        time.sleep(600)
    finally:
        plain.off()

node.run()
"""


@pytest.fixture
def desk(tmp_path, request):
    described(tmp_path)
    (tmp_path / "apps").mkdir()
    (tmp_path / "apps" / "pump.py").write_text(APP)
    with (tmp_path / "cluster.toml").open("a") as file:
        file.write(f'\n[app]\nname = "pump"\n{request.param}\n')
    building.forget()
    with flashed(tmp_path / PORT, CHIP) as board:
        board.until_printed(PROMPT)
        made = OneBoard(tmp_path, board)
        made.done("deploy")
        board.until_printed("pumping")
        assert levels(made) == [0, 1]
        yield made


def levels(desk):
    return [level(desk.board.flash.path, pin) for pin in (GUARDED, PLAIN)]


@pytest.mark.parametrize("desk", ["long = true"], indirect=True)
def test_ctrl_c_runs_finally_and_gives_the_lock_back(desk):
    board = desk.board
    line = os.open(board.port, os.O_RDWR | os.O_NOCTTY)
    try:
        before = len(board.text)
        os.write(line, b"\x03")
        board.until(lambda: PROMPT in board.text[before:])
        assert levels(desk) == [1, 0] and board.events("stopped")

        os.write(line, b"\x04")

        board.until_printed("pumping", 2)  # long before the lock would expire
    finally:
        os.close(line)


@pytest.mark.parametrize("desk", [""], indirect=True)
def test_after_the_watchdog_only_the_guarded_pin_is_safe_although_the_app_fails(desk):
    with desk.client() as client:
        client.put("orders/hang", "1")

    desk.board.until_printed("this start makes no output")

    assert levels(desk) == [1, 1]
    assert desk.board.events("restarted")[0].facts["after"] == "watchdog"

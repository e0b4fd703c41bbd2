"""The code for dead loads, rests and primers, linked, on a board with a small heap."""

import pytest

from tests.boards.apps import running
from tests.boards.board import RELEASED_HEAP

pytestmark = pytest.mark.slow

HEAD = """
import asyncio
from machine import Pin
from raft import Node

node = Node.from_config()

def proved(pin):
    def flows():
        if Pin(pin).value() and pin != 25:
            print("flow at", pin)
            return True

    return node.output(pin, lock="water", max_on_s=600, min_off_s=2, proof=flows, stands_in=True)

a, b = proved(25), proved(26)
"""
ZONES = """
@node.schedule("water", every_s=3600, resume=True)
async def water(run):
    for valve in a, b:
        valve.on()
        await run.sleep(15)
        valve.off()
"""
LEAD_AND_LAG = """
@node.exclusive("water")
async def water(number):
    a.on()
    await asyncio.sleep(6)
    b.on()
    await asyncio.sleep(3600)
"""
PRIMED = """
primer = node.output(27, lock="water", proof=lambda: Pin(27).value() and not print("priming"))

@node.schedule("water", every_s=3600, resume=True)
async def water(run):
    primer.on()
    await run.sleep(4, repeat=True)
    primer.off()
    b.on()
    await run.sleep(600)
"""


def board_with(folder, program):
    return running.board(running.write(folder, HEAD + program + "node.run()\n"), RELEASED_HEAP)


@pytest.mark.parametrize("program", [ZONES, LEAD_AND_LAG], ids=["zones", "lead and lag"])
def test_the_second_load_runs_although_the_first_is_dead(tmp_path, program):
    with board_with(tmp_path, program) as board:
        running.until_printed(board, "flow at 26")

        assert not board.ends and "Error" not in board.log.read_text()


def test_a_resumed_pump_is_primed(tmp_path):
    with board_with(tmp_path, PRIMED) as board:
        running.until_printed(board, "flow at 26")
        board.world.timeline.run_until(board.world.timeline.now + 3000)
        board.power_off()
        board.log.write_bytes(b"")
        board.power_on()
        running.until_printed(board, "flow at 26")

        before = board.log.read_text().partition("flow at 26")[0]
        assert before.count("priming") > 10 and "Error" not in before

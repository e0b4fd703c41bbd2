"""The apps that the manual prints, and one that it only describes."""

import re

from host_tools import manual

# `rotate=True` of an exclusive job: each board has a pump of its own, and they alternate.
DUPLEX = """\
import asyncio
from machine import Pin
from raft import Node

node = Node.from_config()
motor = node.output(26, lock="duty", max_on_s=1800, min_off_s=2, proof=33)
low_pressure = Pin(32, Pin.IN, Pin.PULL_DOWN)


@node.exclusive("duty", rotate=True)
async def duty(number):
    while not low_pressure.value():
        await asyncio.sleep(0.5)
    motor.on()
    while low_pressure.value():
        await asyncio.sleep(0.5)


node.run()
"""


def printed(page: str, section: str) -> str:
    """The first app of that section."""
    apps: list[str] = re.findall(r"```python\n(.*?)```", manual.markdown(page, section), re.S)
    return apps[0]


def recipe(section: str) -> str:
    return printed("recipes", section)

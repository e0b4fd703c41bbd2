"""What freeze.py gives a release to store. The images depend on it, so only add to it."""

PREFIXES = b"snapshot/", b"log/"  # The first keys end up in a snapshot, the others behind it.
TTL_S = 36000
OWNER = "owner"
COUNT = 41
VALUES = {
    b"text": b"on",
    b"binary": bytes(range(256)),
    b"\xff\xfe": b"a key that is no UTF-8",
    b"line\nend": b"one\r\ntwo\n",
    b"empty": b"",
    "gr\u00fc\u00df/\U0001f4a1".encode(): "\ufeffK\u00fcche \u2028".encode(),
    b"json": b'{"base64":  "AA=="}',
    b"long": b"0123456789" * 100,
}

LAMP, VALVE = 26, 4  # pins
PAUSE_S = 2 * 86400  # of `feed`
APP = """\
import asyncio

from raft import Node

node = Node.from_config()
water_s = node.setting("water_s", 30, min=1, max=3600, unit="s")
feed_at = node.setting("feed_at", "06:00, 18:00")
air = node.reading("air", unit="C", min=-40, max=60, max_age_s=60, measure=lambda: 21.5)
lamp = node.output(26, lock="light", max_on_s=600)
valve = node.output(4, lock="water", active_low=True)


@node.exclusive("light")
async def light(number):
    lamp.on()
    await asyncio.Event().wait()


@node.exclusive("fan")
async def fan(number):
    await asyncio.Event().wait()


@node.schedule("feed", at=feed_at)
async def feed(run):
    await run.sleep(2)


@node.schedule("water", every_s=86400, resume=True)
async def water(run):
    await run.sleep(3)
    valve.on()
    await run.sleep(3000)


node.run()
"""

LIBRARY_SCRIPT = """\
from raft import Node

with open("raft.key") as file:
    node = Node.from_addresses(1, {1: "127.0.0.1:%d"}, file.read(), "log", cluster="stored")
node.run()
"""

OVERRUN, FIRST_OVERRUN, REPAIRED = 25, 26, 27  # pins
LOADS_APP = """
pump = node.output(25, lock="fill", max_on_s=5)
mister = node.output(27, lock="mist", proof=lambda: mister.value() and numbers[-1] > 1)
numbers = []

@node.exclusive("fill")
async def fill(number):
    pump.on()
    await asyncio.Event().wait()

@node.exclusive("mist")
async def mist(number):
    numbers.append(number)
    mister.on()
    await asyncio.Event().wait()

valve = node.output(26, lock="drip", max_on_s=5)
stuck = node.setting("stuck", True)

@node.exclusive("drip")
async def drip(number):
    while not stuck.value:
        await asyncio.sleep(1)
    valve.on()
    await asyncio.Event().wait()
"""

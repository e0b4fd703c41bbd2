"""A lock that one board at a time holds: whoever presses its button, one after the other.

    "app": {"name": "lock", "pin": 4, "button": 0, "hold_ms": 2000, "ttl_s": 10}

The LED is a guarded output: it can be lit only while the board holds the lock. Each time the lock
is taken it gets a greater number. Hand that on with all you do: who is told to act (a pump, a
server) refuses a number that is less than one it has seen, for that comes from a board which stood
still and hasn't noticed yet that its time is over.

If the board that holds it dies, the lock is free `ttl_s` later, which is at least 10. If it is cut
off, it loses the lock: what it does is broken off before another one can have it.
"""

import machine

from raft import Node
from raft.interpreter import sleep_ms
from raft.lock import LockLost

TURN_MS = 20
MIN_TTL_S = 10  # of a lock that has an output

node = Node.from_config()
led = node.output(node.settings["pin"], lock="lock")
button = machine.Pin(node.settings["button"], machine.Pin.IN, machine.Pin.PULL_UP)
hold_ms = node.settings["hold_ms"]
ttl_s = max(node.settings["ttl_s"], MIN_TTL_S)


@node.task
async def take_turns():
    while True:
        if button.value() == 0:
            try:
                async with node.lock("lock", ttl_s) as number:
                    await act(number)
            except LockLost as e:
                node.events("lock", error=e)
            await sleep_ms(hold_ms)  # the others' turn
        await sleep_ms(TURN_MS)


async def act(number):
    """What is done while the board has the lock."""
    led.value(1)
    node.events("lock", number=number, held=1)
    try:
        await sleep_ms(hold_ms)
    finally:  # broken off, too
        led.value(0)
        node.events("lock", number=number, held=0)


node.run()

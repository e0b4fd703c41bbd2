"""Boards at a crossing agree whose light is green: never two at a time, whatever fails.

    "app": {"name": "traffic_light", "pin": 4, "phase_ms": 3000}

The phase is a shared number that only grows. An even one gives one road green: the LED of its
board is lit. The odd ones between give none. Whoever has seen a phase for `phase_ms` moves it on:
with `cas`, so that one board does, and a late copy does nothing.

A board's own copy may be old. So the one whose turn it is asks for the phase again and again, and
shows red when it hears nothing. A board that stands still can't do even that: the light is a
guarded output, which goes out before the next board gets the lock "green".
"""

from raft import Node
from raft.interpreter import sleep_ms
from raft.requests import ClusterError

TURN_MS = 50

node = Node.from_config()
light = node.output(node.settings["pin"], lock="green")
crossing = node.dict("crossing")
phase_ms = node.settings["phase_ms"]
node.timeout_ms = phase_ms // 4
roads = sorted([int(i) for i in node.nodes])
mine = roads.index(node.id)


@node.task
async def move_on():
    seen = None
    turns = 0  # that this phase was seen
    while True:
        phase = crossing.local("phase")
        turns = turns + 1 if phase == seen else 0
        seen = phase
        if turns >= phase_ms // TURN_MS + mine:  # one after the other: one write is enough
            try:
                await crossing.cas("phase", phase, (phase or 1) + 1)
            except ClusterError:
                pass
        await sleep_ms(TURN_MS)


@node.task
async def take_turns():
    node.events("traffic_light", green=0, phase=crossing.local("phase", 1))
    while True:
        phase = crossing.local("phase", 1)
        if phase % 2 == 0 and phase // 2 % len(roads) == mine:
            try:
                async with node.lock("green"):
                    await show_green(phase)
            except ClusterError:
                pass
        await sleep_ms(TURN_MS)


async def show_green(phase):
    if await crossing.get("phase") == phase:
        light.on()
        node.events("traffic_light", green=1, phase=phase)
        try:
            while await crossing.get("phase") == phase:
                await sleep_ms(TURN_MS)
        finally:
            light.off()
            node.events("traffic_light", green=0, phase=crossing.local("phase"))


node.run()

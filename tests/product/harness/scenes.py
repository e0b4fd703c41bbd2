"""A simulated cluster that runs a test's own program with a guarded relay."""

import textwrap
from contextlib import contextmanager
from dataclasses import replace

from host_tools.config.model import Clock
from host_tools.simulation import Simulation
from tests.product.harness.observers import relay_overlap
from tests.product.harness.pump import Pump, cluster

SIX = 1_800_079_200  # 2027-01-16 06:00 UTC
SNTP = Clock(server=("time.example", 123))
HEAD = """
import asyncio, time
import machine, probe
from raft import Node
from raft.lock import GiveWay, LockLost

node = Node.from_config()
safe = node.settings["safe"]
relay = node.output(26, lock="pump", safe=safe, **node.settings["options"])
"""
STEADY = """
@node.exclusive("pump")
async def pump(number):
    try:
        relay.value(not safe)
        await asyncio.sleep(3600)
    finally:
        print("finally", node.id)
"""


@contextmanager
def running(folder, program, nodes=3, has_client=False, safe=0, seed=1, date=None, **options):
    """date: in Unix seconds. With it, the cluster has an SNTP server."""
    (folder / "apps").mkdir(exist_ok=True)
    app = folder / "apps" / "pump.py"
    app.write_text(HEAD + textwrap.dedent(program) + "\nnode.run()\n")
    described = cluster(nodes, has_client, safe=safe, options=options)
    with Simulation(replace(described, clock=SNTP) if date else described, seed) as simulation:
        safe |= options.get("active_low", 0)
        pump = Pump(simulation, safe, app=app)
        for board in pump.boards:
            board.habits = {"flash", "wakeups", "wrap"}
        if date:
            set_date(pump, date)
        pump.start()
        yield pump
        assert not relay_overlap(pump.boards, safe, simulation.now)


def set_date(pump, utc):
    pump.simulation.timeline.start_utc = utc - pump.simulation.now / 1000


def until(pump, condition, seconds=30):
    assert pump.simulation.run(seconds, condition), "\n".join(pump.lines)
    return condition()


def said(pump, text):
    return [line for line in pump.lines if text in line]


def settled_holder(pump, leads=None):
    """The board that pumps, once all others wait for the lock. leads: make it leader, or not."""
    holder = until(pump, pump.holder)
    pump.simulation.run(3)
    if leads is not None:
        wanted = next(board for board in pump.boards if (board is holder) == leads)
        if not wanted.node.core.leading:
            with pump.simulation.computer().client() as client:
                client.transfer(wanted.id)
        pump.simulation.run(1)
    return holder

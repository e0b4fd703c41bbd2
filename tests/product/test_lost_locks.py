"""Each loss of a lock is reported once, with its cause, however the app has taken the lock."""

import pytest

from host_tools.device.messages.log_parser import parse
from tests.product.harness.scenes import STEADY, running, said, settled_holder, until

RUN = """
@node.schedule("%s", every_s=7200, lock=%r, resume=True, ttl_s=%d)
async def water(run):
    relay.on()
    await run.sleep(1800)
"""
BLOCK = """
@node.task
async def water():
    while True:
        try:
            async with node.lock("pump", 10):
                relay.on()
                try:
                    await asyncio.sleep(3600)
                finally:
                    %s
        except (LockLost, OSError):
            pass
"""
NESTED = """
@node.exclusive("pump", ttl_s=60)
async def water(number):
    async with node.lock("mains", 5):
        relay.on()
        await asyncio.sleep(3600)
"""
APPS = {
    "exclusive job": (STEADY, ["pump"]),
    "schedule": (RUN % ("pump", None, 10), ["pump"]),
    "shared lock": (RUN % ("bed", "pump", 10), ["bed", "pump"]),
    "block": (BLOCK % "pass", ["pump"]),
    "block whose cleanup fails": (BLOCK % "raise OSError", ["pump"]),
    "lock within a job": (NESTED, ["mains"]),
}


def losses(pump):
    return [parse(line[line.index("[raft]") :]).facts for line in said(pump, " lock_lost ")]


@pytest.mark.slow_variants
@pytest.mark.parametrize("app", APPS)
def test_an_outage_gives_one_event_for_the_lock_that_has_lapsed(tmp_path, app):
    program, locks = APPS[app]
    with running(tmp_path, program) as pump:
        holder = settled_holder(pump)
        holder.lose_link(20_000)

        until(pump, lambda: pump.holder() is not holder)
        pump.simulation.run(1)

        names = [loss["name"] for loss in losses(pump)]
        assert locks[-1] in names and sorted(names) in (locks, locks[-1:])
        assert all("no_leader" in loss["error"] for loss in losses(pump))

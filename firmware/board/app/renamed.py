"""An output whose lock had another name in the deployment before. Loaded if there is one.

Boards that still run that version drive the same load under the old name. So until the next
deployment, this board holds both locks.
"""

import asyncio

from raft.app.locks.locking import LOST, Taking
from raft.interpreter import sleep_ms

POLL_MS = 100


async def take_former(taking, key: bytes) -> None:
    """Wait until the board also has that lock. It keeps it for as long as `taking`."""
    for other in taking.node.takings:
        if other.key == key and (other.observer or other.holder in taking.helpers):
            return  # the name belongs to another job now, or two outputs had it
    former = Taking(taking.node, key, taking.ttl_s)
    former.sure_ms, former.renew_ms = taking.sure_ms, taking.renew_ms
    task = asyncio.create_task(_keep(taking, former))
    taking.helpers.append(task)
    while former not in taking.formers and not task.done():
        await sleep_ms(POLL_MS)


async def _keep(taking, former) -> None:
    former.holder = asyncio.current_task()
    former.node.takings.append(former)
    try:
        await former.take()
        taking.formers += (former,)
        while True:
            await sleep_ms(60000)
    except ValueError as e:  # the key has become an ordinary one
        await former.leave_lock(e)
    except BaseException:
        taking.state = max(taking.state, LOST)
        await former.leave_lock(Exception())

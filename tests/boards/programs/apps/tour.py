"""Uses each part of the API that nodes and client boards have in common, and reports the results.

"app": {"name": "tour"}
"""

from raft import Node
from raft.interpreter import sleep_ms
from raft.requests import NotCommitted

node = Node.from_config()
table = node.dict("table%d" % node.id)
visits = node.counter("visits%02d" % node.id)  # No name may be the prefix of another.
changes = []
table.on_change(lambda key, value: changes.append((key, value)))


async def steps(told):
    await table.set("a", [1, 2])
    told(table["a"], await table.get("a"), await table.get("b", "none"))
    told(await table.cas("a", [1, 2], 3), await table.cas("a", 4, 5), table.local("a"))
    told(await table.update("b", lambda value: value + 1, 10), sorted(table.items()), len(table))
    await sleep_ms(500)
    told(await table.delete("a"), await table.delete("a"), "a" in table)
    told(await visits.add(5), visits.value, await visits.get())
    async with node.lock("lock%d" % node.id, 5) as number:
        told(number)
    await table.set("long", "x" * 900)
    told(len(await table.get("long")), len(table["long"]), await table.delete("long"))
    await sleep_ms(3000)  # the long values of other boards would push a change out of the history
    watch = node.client().watch(b"visits%02d" % node.id)
    await sleep_ms(500)
    node.task(lambda: visits.add(-1))
    told((await watch.__anext__())[2])
    told([change for change in changes if change[0] == "b" or change[1] is None])


@node.task
async def tour():
    await sleep_ms(3000)
    try:
        await steps(lambda *results: node.events("result", text=repr(results)))
    except NotCommitted as e:
        node.events("result", text=e)
    node.events("done")


node.run()

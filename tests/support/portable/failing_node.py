"""A node whose parts fail on demand; portable."""

import asyncio

from raft.node.events import Events
from raft.node.node import Node
from tests.support.portable.flash import RamFlash
from tests.support.portable.keys import SECRET
from tests.support.portable.solo import SECTORS

PLACE = {"host": "127.0.0.1", "port": 0, "client_port": 0}
LONG_MS = 1000
PATIENCE_S = 20


class Told:
    """Event lines."""

    def __init__(self) -> None:
        self.lines: list[str] = []

    def events(self) -> Events:
        return Events(1, self.lines.append)

    def crashes(self) -> list[str]:
        return [line.split(" ", 3)[3] for line in self.lines if " crash " in line]


def node_that_leads(told: Told):  # type: ignore[no-untyped-def]
    config = {"id": 1, "cluster": "test", "keys": [SECRET], "nodes": {"1": PLACE}}
    node = Node(config, events=told.events())
    node.open(RamFlash(SECTORS))
    node.core.tick(LONG_MS)
    node._drive()
    return node


def raising(error):  # type: ignore[no-untyped-def]
    def fail(*args):  # type: ignore[no-untyped-def]
        raise error

    return fail


def failure_of_serving(node, between=None):  # type: ignore[no-untyped-def]
    """What a node that is served ends with."""

    async def main():  # type: ignore[no-untyped-def]
        serving = asyncio.create_task(node.serve())
        if between:
            await between()
        try:
            await asyncio.wait_for(serving, PATIENCE_S)
        except Exception as e:
            return e

    return asyncio.run(main())


def close(node):  # type: ignore[no-untyped-def]
    """What `serve` does at its end."""
    node.endpoint.close()
    node._clients.close()

"""Boards that are plugged in: they are listened to, and nothing is done to them."""

import asyncio
import time
from collections.abc import Callable, Iterable
from contextlib import ExitStack
from typing import Any

from host_tools import text
from host_tools.config.cluster import Cluster
from host_tools.device.messages.log_parser import Item
from host_tools.device.ports import PortError
from host_tools.raftlib import ROLES
from host_tools.ui.monitor import REPORTS, SILENT_S, Watcher

LISTEN_S = 0.05


class Boards:
    """Those of a cluster that are at these ports; a context manager.

    heard: the nodes that tell by themselves what role they have. on_state(node, state): that, by
    the names of virtual/trace_records.py. on_line(node, item): what else happens there.
    on_problem(words): a port can't be listened to.
    """

    def __init__(
        self,
        cluster: Cluster,
        names: Iterable[str],
        on_state: Callable[[int, dict[str, Any]], None],
        on_line: Callable[[int, Item], None],
        on_problem: Callable[[str], None],
    ) -> None:
        self._cluster = cluster
        self._names = names
        self._on_state = on_state
        self._on_line = on_line
        self._on_problem = on_problem
        self._watchers: list[Watcher] = []
        self._strangers: set[str] = set()  # ports with a board of another cluster
        self._heard: dict[str, tuple[int, float]] = {}  # by port: which node, and when
        self._followers: dict[int, str] = {}  # what those are that don't stand for election
        self._stack = ExitStack()

    def __enter__(self) -> "Boards":
        for name in self._names:  # one by one: others may be in use
            watcher = Watcher([name], self._cluster.path.parent)
            try:
                self._watchers.append(self._stack.enter_context(watcher))
            except PortError as e:
                self._on_problem(f"What a board prints can't be read: {e}.")
        return self

    def __exit__(self, *exc_info: object) -> None:
        self._stack.close()

    @property
    def heard(self) -> set[int]:
        now = time.monotonic()
        return {node for node, at in self._heard.values() if now - at < SILENT_S}

    async def listen(self) -> None:
        while True:
            for watcher in self._watchers:
                for item in watcher.items(0):
                    self._take(item)
            await asyncio.sleep(LISTEN_S)

    def _take(self, item: Item) -> None:
        if item.kind == "port":
            self._heard.pop(item.port, None)
            self._strangers.discard(item.port)
        elif self._is_strange(item):
            self._strangers.add(item.port)
        elif item.node and item.port not in self._strangers:
            self._tell(item.node, item)

    def _is_strange(self, item: Item) -> bool:
        member = self._cluster.nodes.get(item.node or 0)
        if member is None or not member.mac:
            return item.node is not None
        mac, name = member.mac.replace(":", ""), self._cluster.name
        told = f"{item.facts.get('mac', mac):0>12}"  # one without letters is read as a number
        return (told, item.facts.get("cluster", name)) != (mac, name)

    def _tell(self, node: int, item: Item) -> None:
        facts = item.facts
        if item.what in REPORTS:
            self._heard[item.port] = node, time.monotonic()
        if item.what in ROLES:
            leader = node if item.what == "leader" else facts.get("leader", 0)
            role = self._followers.get(node, item.what) if item.what == "follower" else item.what
            self._on_state(node, {"role": role, "term": facts["term"], "leader": leader})
        elif item.what == "stat":
            if facts["role"] not in ROLES[1:]:
                self._followers[node] = facts["role"]
            self._on_state(node, {name: facts[name] for name in ("role", "term", "leader")})
            if link := text.link(facts):
                self._on_state(node, {"link": link})
        if "noise" not in facts:
            self._on_line(node, item)

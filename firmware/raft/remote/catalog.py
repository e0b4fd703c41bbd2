"""What other boards' apps have declared, for a board that serves the page without an app.

It only reads. Its board publishes no declarations and takes no locks.
"""

import json

from raft import requests
from raft.app.locks.hold_format import PREFIX as HOLDS
from raft.app.schedules.ledger import PREFIX as RECORDS
from raft.app.settings.reading import MAX_MISSING, POLL_MS, Reading
from raft.app.settings.reading_keys import PAGES as READING_PAGES
from raft.app.settings.reading_keys import PREFIX as READINGS
from raft.app.settings.rules import DAYS, NAME, TIMES, TYPE
from raft.app.settings.rules import PAGES as SETTING_PAGES
from raft.app.settings.rules import PREFIX as SETTINGS
from raft.app.settings.setting import Setting
from raft.health.survey import member_status
from raft.interpreter import IS_CLIENT, sleep_ms
from raft.requests import ClusterError

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Protocol

    from raft.app.settings import DeclaringNode
    from raft.remote.connection import Connection

    class CatalogNode(DeclaringNode, Protocol):
        connection: Connection

        def others(self) -> list: ...


ROUND_MS = 3000  # between two rounds of status requests
WATCHED_MS = 15000  # Those rounds go on for so long after a page's last request.
REVIEW_MS, IDLE_REVIEW_MS = 15000, 60000  # between two reads of the declarations
_ASKING = "still asking…"  # as in the page's words.js
MAX_NAMES = 48  # of each: settings, readings, schedules and other jobs


class Catalog:
    """declared, readings: as a node with an app has them. is_schedule: by the name of each job."""

    def __init__(self, node: "CatalogNode", boards: list) -> None:
        """boards: those that have an app. The declarations of any other are left over."""
        self._node, self._boards = node, boards
        self.declared: list = []
        self.readings: list = []
        self.is_schedule: dict = {}
        self._peer_rows: dict = {}
        self._left_over: dict = {}  # by node: the prefixes of pages that an earlier app wrote
        self._watched_ms = node.events.uptime()
        if IS_CLIENT:
            node.follow(SETTINGS)
            node.follow(READINGS)
        node.beside("catalog", self._keep_catalog)
        node.beside("readings", self._refresh_readings)

    def peer_rows(self) -> list:
        """The page's row for each other node (raft_page/api.py)."""
        self._watched_ms = self._node.events.uptime()
        if self._peer_rows:
            return list(self._peer_rows.values())
        return [["other", peer, _ASKING, False] for peer in self._peers()]

    def _peers(self) -> list:
        if IS_CLIENT:
            return list(self._node.connection.addresses)
        return self._node.others()

    async def _refresh_readings(self) -> None:
        while True:
            for reading in self.readings:
                reading.refresh()
            # The field `readings` would say that this board's own declarations are in force.
            missing = [reading.row[NAME] for reading in self.readings if reading.value is None]
            self._node.about["unshown"] = missing[:MAX_MISSING]
            await sleep_ms(POLL_MS)

    async def _keep_catalog(self) -> None:
        read_ms = -IDLE_REVIEW_MS
        while True:
            await sleep_ms(ROUND_MS)
            now_ms = self._node.events.uptime()
            is_watched = now_ms - self._watched_ms < WATCHED_MS
            try:
                if is_watched:
                    await self._read_peers()
                else:
                    self._peer_rows = {}
                if now_ms - read_ms >= (REVIEW_MS if is_watched else IDLE_REVIEW_MS):
                    await self._read_store()
                    read_ms = now_ms
            except (ClusterError, MemoryError, OSError):
                pass  # The next round tries again, and the page shows an outage by the data's age.

    async def _read_peers(self) -> None:
        node = self._node
        rows = {}
        try:
            for peer in self._peers():
                rows[peer] = self._peer_row(peer, await member_status(node, peer))
        finally:
            self._peer_rows = rows

    def _peer_row(self, peer: int, status: "dict | bool | None") -> list:
        if not isinstance(status, dict) or "more" in status:
            return ["other", peer, "sends no status" if status else "doesn't answer", True]
        self._left_over[peer] = [
            prefix
            for prefix, field in ((SETTING_PAGES, "settings"), (READING_PAGES, "readings"))
            if field not in status and "left_out" not in status
        ]
        jobs, active, locks = status.get("jobs", {}), status.get("active", {}), status.get("locks")
        return ["peer", peer, status["role"], status["leader"], [], jobs, {}, active, locks]

    async def _read_store(self) -> None:
        node = self._node
        self.declared = [Setting(node, row) for row in await self._rows(SETTING_PAGES)]
        # A reading that stays keeps its object, which knows how old the value is.
        known = {reading.row: reading for reading in self.readings}
        rows = await self._rows(READING_PAGES)
        self.readings = [known[row] if row in known else Reading(node, row) for row in rows]
        is_schedule = {}
        for prefix in HOLDS, RECORDS:
            for key in (await self._keys_at(prefix))[:MAX_NAMES]:
                try:
                    is_schedule[key[len(prefix) :].decode()] = prefix == RECORDS
                except UnicodeError:
                    pass  # No job has written this key.
        self.is_schedule = is_schedule

    async def _rows(self, prefix: bytes) -> list:
        """The first declaration of each name in those pages."""
        rows: list = []
        for key in await self._keys_at(prefix):
            page = requests.get_answer(await self._node.client().query(requests.get_query(key)))
            try:
                board = int(key.split(b"/")[1])
                if board in self._boards and prefix not in self._left_over.get(board, ()):
                    for row in json.loads(page)[1:]:
                        if len(rows) < MAX_NAMES and row[NAME] not in [one[NAME] for one in rows]:
                            rows.append(_validated(prefix, row))
            except (LookupError, RuntimeError, TypeError, ValueError):
                pass  # No board has written this page.
        return rows

    async def _keys_at(self, prefix: bytes) -> list:
        from raft.state.listing import keys_answer, keys_query

        keys: list = []
        has_more = True
        while has_more and len(keys) < 2 * MAX_NAMES:
            query = keys_query(prefix, keys[-1] if keys else b"")
            listed, has_more = keys_answer(await self._node.client().query(query))
            keys += listed
        return keys


def _validated(prefix: bytes, row: list) -> tuple:
    """Raises what the same declaration would raise in an app."""
    if prefix == READING_PAGES:
        from raft.app.settings.reading_form import checked_row

        return checked_row(*row)
    from raft.app.settings.form import row_of

    checked = row_of(row[NAME], *row[TYPE + 1 :])
    is_for_schedule = checked[TYPE] == "text" and row[TYPE] in (TIMES, DAYS)
    return tuple(row) if is_for_schedule else checked

"""The readings that apps declare (firmware/raft/app/settings/reading.py), as steps (pending.py)."""

# mypy: allow-untyped-calls

import re
from dataclasses import dataclass
from typing import Any

from host_tools.client import operations, settings
from host_tools.client.reports.status import NO_STATUS, Status, Statuses
from host_tools.client.settings import Row
from host_tools.client.transport.pending import Steps
from host_tools.client.transport.protocol import Exchange
from host_tools.raftlib import reading_form, sensors
from host_tools.raftlib import reading_keys as rules

FIELDS = "name", "unit", "min", "max", "max_age_s"
SAMPLE = re.compile(rb"\[[-+.e\d]+, \d+, \d{6}, \d+\] *")


@dataclass(frozen=True)
class Reading:
    """As `boards` declare it. value: None unless it is current. source: who has measured it."""

    row: Row
    boards: tuple[int, ...]
    value: float | None
    source: int | None

    @property
    def name(self) -> str:
        return str(self.row[rules.NAME])

    @property
    def fields(self) -> dict[str, Any]:
        return dict(zip(FIELDS, self.row, strict=True))

    @property
    def shown(self) -> str:
        if self.value is None:
            return "no current value"
        return f"{self.value:.10g} {self.row[rules.UNIT] or ''}".rstrip()


def read(asks: Exchange, seen: Statuses) -> Steps[list[Reading]]:
    """By name, without those that boards have left behind. seen: the boards' statuses.

    A key doesn't show its age, so a value is current only if a board confirms that.
    """
    pages = yield from operations.items(asks, rules.PAGES)
    rows = settings.rows_by_board(pages, rules.PAGES, reading_form.checked_row)
    boards = [
        board for board in sorted(rows) if settings.declares(asks, board, seen, _has_readings)
    ]
    keys = {
        row: rules.PREFIX + row[rules.NAME].encode()
        for board in boards
        for row in rows[board]
        if seen.get(board, NO_STATUS).has_value(rows[board].index(row))
    }
    stored = yield from operations.get_many(asks, keys.values())
    from raft.app.settings.reading import sample_in  # See raftlib.py.

    found = []
    for row in dict.fromkeys(row for board in boards for row in rows[board]):
        own = tuple(board for board in boards if row in rows[board])
        value, source, _ = sample_in(row, stored.get(keys[row]) if row in keys else None)
        found.append(Reading(row, own, value, source or None))
    return sorted(found, key=lambda one: (one.name, len(one.boards)))


def _has_readings(status: Status) -> bool:
    return status.has_readings


def is_record(key: bytes, value: bytes) -> bool:
    """Whether it is one of a reading's keys. An app may have a dict `readings` too."""
    if key.startswith(rules.PAGES):
        return bool(settings.page_in(value, reading_form.checked_row)[1])
    if key.startswith(rules.SENSORS):
        return bool(sensors.sensor_fields(value))
    return key.startswith(rules.PREFIX) and bool(SAMPLE.fullmatch(value))

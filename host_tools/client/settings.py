"""The settings that apps declare, as the store has them (firmware/raft/app/settings/rules.py).

These are steps (pending.py), so both clients check their writes in the same way.
"""

# mypy: allow-untyped-calls

import json
import re
from collections.abc import Callable, Collection, Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any

from host_tools.client import operations
from host_tools.client.reports.status import Status, Statuses, parsed
from host_tools.client.transport.pending import NO_EFFECT, NotCommitted, Steps, as_bytes
from host_tools.client.transport.protocol import Exchange
from host_tools.raftlib import setting_entry, setting_form, setting_publish, shared
from host_tools.raftlib import setting_rules as rules

Row = tuple[Any, ...]

PAGE_NUMBERS = rb"(\d{1,5})/(\d{1,3})"
STATUS_S = 1.0  # for a board to confirm that it still declares settings


@dataclass(frozen=True)
class Declaration:
    """One setting, as the apps of `boards` declare it."""

    row: Row
    boards: tuple[int, ...]

    @property
    def name(self) -> str:
        return str(self.row[rules.NAME])

    @property
    def key(self) -> bytes:
        return bytes(rules.PREFIX) + self.name.encode()

    @property
    def fields(self) -> dict[str, Any]:
        return rules.described(self.row)

    @property
    def allowed(self) -> str:
        return str(rules.allowed(self.row))

    def value_of(self, stored: bytes | None) -> Any:
        """What its app reads; None if that raises."""
        if stored is None:
            return self.row[rules.DEFAULT]
        return rules.fitting(self.row, shared.decoded(stored))


def is_record(key: bytes, value: bytes) -> bool:
    """Whether boards have written it, to declare settings."""
    if key == rules.FORMAT_KEY:
        return bool(value == rules.FORMAT)
    is_page = key.startswith(rules.PAGES) and re.fullmatch(rules.PAGES + PAGE_NUMBERS, key)
    return bool(is_page and page_in(value, _row)[1])


def read(asks: Exchange, deadline: float = 0.0) -> Steps[list[Declaration]]:
    """All that the store has, by name. Some may be left over: see `current`."""
    if (yield from operations.get(asks, rules.FORMAT_KEY, 0, deadline)) != rules.FORMAT:
        return []
    return declared_in((yield from operations.items(asks, rules.PAGES, deadline)))


def declared_in(pages: Mapping[bytes, bytes]) -> list[Declaration]:
    """The same, of pages that were read already. They are in the order of their keys."""
    boards: dict[str, Declaration] = {}  # by the row as a text: 1 and 1.0 declare different things
    for board, rows in rows_by_board(pages, rules.PAGES, _row).items():
        for row in rows:
            before = boards.get(repr(row), Declaration(row, ())).boards
            boards[repr(row)] = Declaration(row, tuple(sorted({*before, board})))
    return sorted(boards.values(), key=lambda one: (one.name, one.boards))


def rows_by_board(
    pages: Mapping[bytes, bytes], prefix: bytes, checked: Callable[..., Row]
) -> dict[int, list[Row]]:
    """The declarations in the pages under that prefix. checked: makes a row of its fields."""
    found: dict[int, list[Row]] = {}
    counts: dict[int, int] = {}  # of each board's pages; the first one is listed first
    for key, value in pages.items():
        if match := re.fullmatch(prefix + PAGE_NUMBERS, key):
            board, number = map(int, match.groups())
            count, rows = page_in(value, checked)
            if number < counts.setdefault(board, count):
                found.setdefault(board, []).extend(rows)
    return found


def page_in(value: bytes, checked: Callable[..., Row]) -> tuple[int, list[Row]]:
    """(the number of its board's pages, its rows); no rows if it is malformed."""
    with suppress(ValueError, TypeError, RecursionError):
        count, *rows = json.loads(value)
        if type(count) is int:
            return count, [checked(*row) for row in rows]
    return 0, []


def _row(name: str, type_: str, *rest: Any) -> Row:
    row = setting_form.row_of(name, *rest)
    return setting_publish.retyped(row, type_) if type_ in (rules.TIMES, rules.DAYS) else row


def current(asks: Exchange, declared: Iterable[Declaration], seen: Statuses) -> list[Declaration]:
    """Without those that boards have left behind. seen: the statuses that have arrived.

    An app without settings has no code to delete its predecessor's, and neither has a board that
    was removed. Those of a board that is merely silent still count.
    """
    kept = (
        replace(one, boards=tuple(b for b in one.boards if declares(asks, b, seen, _has_settings)))
        for one in declared
    )
    return [one for one in kept if one.boards]


def still_declared(asks: Exchange, seen: Statuses) -> Steps[list[Declaration]]:
    """Read the declarations, and keep the `current` ones."""
    return current(asks, (yield from read(asks)), seen)


def _has_settings(status: Status) -> bool:
    return status.has_settings


def declares(asks: Exchange, board: int, seen: Statuses, has_any: Callable[[Status], bool]) -> bool:
    """Whether that board's pages still count. has_any: whether its status shows that they do."""
    if board in seen:
        return has_any(seen[board]) or seen[board].may_hide_declarations
    members = [status.members for status in seen.values() if status.members]
    is_member = any(board in one.ids for one in members)
    return is_member or board in asks.cluster.everyone or not members or not asks.is_owner


def confirmed(
    asks: Exchange, declared: Collection[Declaration], deadline: float = 0.0
) -> Steps[list[Declaration]]:
    """As `current`, by statuses that it requests."""
    if not declared:
        return []
    boards = asks.nodes() & {board for one in declared for board in one.boards}
    wait_s = min(STATUS_S, (deadline - asks.now() if deadline else asks.timeout) / 2)
    seen = yield from operations.statuses(asks, boards or {asks.leader}, asks.now() + wait_s)
    return current(asks, declared, parsed(seen))


def in_force(asks: Exchange) -> Steps[list[Declaration]]:
    return (yield from confirmed(asks, (yield from read(asks))))


def misfits(asks: Exchange, boards: Collection[int]) -> Steps[list[str]]:
    """The names of those boards' settings whose stored values don't fit."""
    declared = (yield from read(asks)) if boards else []
    own = [one for one in declared if set(one.boards) & set(boards)]
    stored = yield from operations.get_many(asks, [one.key for one in own])
    return [one.name for one in own if one.value_of(stored.get(one.key)) is None]


def entered(declared: Iterable[Declaration], key: bytes, typed: bytes) -> bytes:
    """What to store. It must suit every board that declares the key. Raises ValueError."""
    own = [one for one in declared if one.key == key]
    values = set()
    for one in own:
        try:
            values.add(setting_entry.stored(setting_entry.entered(one.row, typed)))
        except ValueError as e:
            boards = ", ".join(map(str, one.boards))
            raise ValueError(f"{e} (as board {boards} declares it)" if own[1:] else e) from None
    for value in sorted(values) or [typed]:
        if all(one.value_of(value) is not None for one in own):
            return value
    raise ValueError(
        f"the boards' apps declare {key.decode()} with different types: see `raftctl settings`, "
        "and finish the deployment or rename one"
    )


# The commands of the clients


def is_setting(key: str | bytes) -> bool:
    """Whether an app may have declared it."""
    return as_bytes(key).startswith(rules.PREFIX)


def put(
    asks: Exchange, key: str | bytes, value: str | bytes, ttl_s: int | None, deadline: float
) -> Steps[bytes]:
    """The command. Raises ValueError, NotCommitted."""
    declared = yield from _of_key(asks, as_bytes(key), as_bytes(value), deadline)
    return operations.put(key, entered(declared, as_bytes(key), as_bytes(value)), ttl_s)


def cas(
    asks: Exchange,
    key: str | bytes,
    expected: str | bytes | None,
    new: str | bytes,
    deadline: float,
) -> Steps[bytes]:
    """The same. `expected` is read by the type too, but also matches a stored value as it is."""
    key, new = as_bytes(key), as_bytes(new)
    declared = yield from _of_key(asks, key, new, deadline)
    new = entered(declared, key, new)
    if declared and expected is not None:
        stored = yield from operations.get(asks, key, 0, deadline)
        with suppress(ValueError):
            meant = setting_entry.entered(declared[0].row, as_bytes(expected))
            if declared[0].value_of(stored) == meant:
                expected = stored
    return operations.cas(key, expected, new)


def unchecked(asks: Exchange, key: str | bytes, command: bytes, deadline: float) -> Steps[bytes]:
    """The command, whose result can't be checked. Raises ValueError if the key is declared."""
    if (yield from _of_key(asks, as_bytes(key), None, deadline)):
        raise ValueError(f"{as_bytes(key).decode()} is a declared setting: change it by put or cas")
    return command


def _of_key(
    asks: Exchange, key: bytes, typed: bytes | None, deadline: float
) -> Steps[list[Declaration]]:
    """Its declarations. Boards are asked to confirm them only if they affect the write."""
    try:
        declared = [one for one in (yield from read(asks, deadline)) if one.key == key]
    except NotCommitted as e:
        raise NotCommitted(str(e).replace("nothing was read; try again", NO_EFFECT)) from None
    with suppress(ValueError):
        if typed is not None and entered(declared, key, typed) == typed:
            return declared
    return (yield from confirmed(asks, declared, deadline))

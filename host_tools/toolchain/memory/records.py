"""What the records of the apps' settings, readings and jobs take of the store in the long run.

Settings and readings are counted from their declarations, each with its longest value. For jobs,
costs.toml has what one board writes at its start, and this adds the keys that arguments turn on.
"""

import json
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from host_tools.raftlib import clock, history, hold_format, kv, ledger
from host_tools.toolchain.analysis.description import COMPUTED, Call, Description
from host_tools.toolchain.memory import costs

USUAL_NAME_BYTES = 8  # The costs of jobs allow for so many, and an unknown name counts so.
KEY_BYTES: int = kv.KEY_RAM_BYTES + 8 + USUAL_NAME_BYTES  # with a prefix
MAX_RAM_VALUE = 60  # A longer value stays in flash, and leaves less than this in RAM.
PAGE_RAM_BYTES, MAX_PAGE_BYTES = KEY_BYTES + 24, 400  # Each board stores its declarations in pages.
ROW_BYTES = 32  # of a declaration, beside its arguments
NUMBER_BYTES, TIME_BYTES, TEXT_BYTES = 11, 10, 60  # of a setting's longest value, as JSON
READING_BYTES = 2 * kv.KEY_RAM_BYTES + 72  # its value and the state of its sensors
KEYS_PER_JOB = {"exclusive": 3, "schedule": 7}
SCHEDULE_FLASH_BYTES: int = history.SIZE + ledger.SIZE + ledger.PLACE_SIZE


class Size(NamedTuple):
    """In bytes. Long values stay in flash, and count only against a `room_kb` that is set."""

    ram: int
    flash: int


def of_app(boards: Sequence[Description]) -> Size:
    """`boards` has the app's description for each board that runs it."""
    counts, shared, ram, flash = Counter[str](), dict[tuple[str, object], Size](), 0, 0
    for board in boards:
        counts |= board.counts
        for number, call in enumerate(board.node_calls("setting", "reading", *KEYS_PER_JOB)):
            key = call.method, call.name or number
            shared[key] = max(shared.get(key, Size(0, 0)), _shared_keys(call))
        for method in "setting", "reading":
            for page in _pages(board.node_calls(method)):
                ram += PAGE_RAM_BYTES if page > MAX_RAM_VALUE else KEY_BYTES + page
                flash += page
    ram += _jobs(counts) + KEY_BYTES * bool(counts["setting"])
    flash += SCHEDULE_FLASH_BYTES * counts["schedule"]
    return Size(*map(sum, zip((ram, flash), *shared.values(), strict=True)))


def _jobs(counts: Counter[str]) -> int:
    jobs = {
        "schedule": counts["schedule"],
        "exclusive": counts["exclusive"] + counts["shared_lock"],
    }
    size = costs.of_parts("store", jobs)
    size += counts["daily"] * (KEY_BYTES + int(ledger.MEMORY_SIZE))
    size += counts["max_on"] * (KEY_BYTES + int(hold_format.ON_SIZE))
    return size + (KEY_BYTES + int(clock.SIZE) if counts["daily"] else 0)


def _shared_keys(call: Call) -> Size:
    """What one declaration adds to the store, however many boards make it."""
    name = len(call.name.encode()) if call.name else USUAL_NAME_BYTES
    if call.method == "reading":
        return Size(READING_BYTES + 2 * name, 0)
    if call.method != "setting":
        return Size(KEYS_PER_JOB[call.method] * max(0, name - USUAL_NAME_BYTES), 0)
    value = _longest_value(call)
    head = kv.KEY_RAM_BYTES + len("settings/") + name
    return Size(head + min(value, MAX_RAM_VALUE), max(0, value - MAX_RAM_VALUE))


def _longest_value(setting: Call) -> int:
    default, high, options = map(setting.get, ("default", "max", "options"))
    if isinstance(options, list | tuple) and options:
        return max(map(_json_bytes, options))
    if isinstance(default, int | float):
        return NUMBER_BYTES
    if isinstance(default, str) and high is None and default.replace(":", "").isdigit():
        return TIME_BYTES
    return (high if isinstance(high, int) else TEXT_BYTES) + len('""')


def _pages(declarations: Sequence[Call]) -> Iterator[int]:
    """Their sizes, as firmware/raft/settings/publish.py fills them."""
    page = 0
    for call in declarations:
        fields = [value for name, value in call.arguments.items() if name != "measure"]
        row = ROW_BYTES + sum(map(_json_bytes, fields))
        if page and page + row > MAX_PAGE_BYTES:
            yield page
            page = 0
        page += row
    if page:
        yield page


def _json_bytes(value: object) -> int:
    if value is COMPUTED:
        return USUAL_NAME_BYTES
    return len(json.dumps(value, separators=(",", ":"), default=lambda _: ""))

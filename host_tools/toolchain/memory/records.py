"""What the records of the apps' settings, readings and jobs take of the store in the long run.

Settings and readings are counted from their declarations, each with its longest value. For jobs,
costs.toml has what one board writes at its start, and this adds the keys that arguments turn on.
"""

import json
from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Sequence
from typing import NamedTuple

from host_tools.raftlib import clock, history, job_keys, kv, ledger
from host_tools.toolchain.analysis.description import COMPUTED, Call, Description
from host_tools.toolchain.memory import costs

# The costs of jobs include names of this length. An unknown name is assumed to have it too.
USUAL_NAME_BYTES = 8
KEY_BYTES: int = kv.KEY_RAM_BYTES + 8 + USUAL_NAME_BYTES  # with a prefix
MAX_RAM_VALUE: int = kv.SHORT_VALUE  # A longer value stays in flash, and takes less RAM than this.
PAGE_RAM_BYTES, MAX_PAGE_BYTES = KEY_BYTES + 24, 400  # Each board stores its declarations in pages.
ROW_BYTES = 32  # of a declaration, beside its arguments
NUMBER_BYTES, TIME_BYTES, TEXT_BYTES = 11, 10, 60  # of a setting's longest value, as JSON
READING_BYTES = 2 * kv.KEY_RAM_BYTES + 72  # its value and the state of its sensors
LOCK_BYTES = 32  # of its value
KEYS_PER_JOB = {"exclusive": 3, "schedule": 7}
SCHEDULE_FLASH_BYTES: int = history.SIZE + ledger.SIZE + job_keys.PLACE_SIZE


class Size(NamedTuple):
    """In bytes. Long values stay in flash, and count only against a `room_kb` that is set."""

    ram: int
    flash: int


def of_cluster(boards: Iterable[Description]) -> Size:
    """`boards` has one description for each board with an app. A name counts once for all."""
    shared, pages = dict[Hashable, Size](), list[Size]()
    for index, board in enumerate(boards):
        for subject, size in _shared_keys(board, index):
            shared[subject] = max(shared.get(subject, size), size)
        for method in "setting", "reading":
            for page in _pages(board.node_calls(method)):
                ram = PAGE_RAM_BYTES if page > MAX_RAM_VALUE else KEY_BYTES + page
                pages.append(Size(ram, page))
    sizes = [*shared.values(), *pages]
    return Size(sum(size.ram for size in sizes), sum(size.flash for size in sizes))


def _shared_keys(board: Description, index: int) -> Iterator[tuple[Hashable, Size]]:
    """The keys of each thing that the board declares, by a subject that all boards agree on."""
    outputs = Counter[Hashable]()  # by lock
    for number, call in enumerate(board.calls):
        unknown = index, number  # Such a name may differ on each board, as one with its MAC does.
        name = call.name or unknown
        lock = call.get("lock") if isinstance(call.get("lock"), str) else unknown
        if call.method == "setting":
            value, head = _longest_value(call), kv.KEY_RAM_BYTES + len("settings/") + _bytes(name)
            in_ram = min(value, MAX_RAM_VALUE)
            yield ("setting", name), Size(head + in_ram, value - in_ram)
            yield "format of declarations", Size(KEY_BYTES, 0)
        elif call.method == "reading":
            yield ("reading", name), Size(READING_BYTES + 2 * _bytes(name), 0)
        elif call.method == "lock":
            yield ("lock", name), Size(kv.KEY_RAM_BYTES + _bytes(name) + LOCK_BYTES, 0)
        elif call.method == "exclusive":
            yield ("lock", name), Size(_job("exclusive", name), 0)
        elif call.method == "schedule":
            yield ("lock", name), Size(_job("schedule", name), SCHEDULE_FLASH_BYTES)
            if call.arguments.get("lock"):
                yield ("lock", lock), Size(_job("exclusive", lock), 0)
            if call.arguments.get("at") is not None:
                yield ("last run", name), Size(KEY_BYTES + job_keys.MEMORY_SIZE, 0)
                yield "time of day", Size(KEY_BYTES + clock.SIZE, 0)
        elif call.method == "output" and call.arguments.get("max_on_s") is not None:
            outputs[lock] += 1
            yield ("time on", lock, outputs[lock]), Size(KEY_BYTES + job_keys.ON_SIZE, 0)


def _bytes(name: object) -> int:
    return len(name.encode()) if isinstance(name, str) else USUAL_NAME_BYTES


def _job(method: str, name: object) -> int:
    excess = max(0, _bytes(name) - USUAL_NAME_BYTES)
    return costs.of_parts("store", {method: 1}) + KEYS_PER_JOB[method] * excess


def _longest_value(setting: Call) -> int:
    default, high, options = map(setting.get, ("default", "max", "options"))
    if isinstance(options, list | tuple) and options:
        return max(map(_json_bytes, options))
    if isinstance(default, int | float):
        return NUMBER_BYTES
    if isinstance(default, str) and high is None and default.replace(":", "").isdigit():
        return TIME_BYTES
    # `max` counts characters, and the default shows how many bytes those of its language take.
    letters = default if isinstance(default, str) else ""
    width = max([1, *(len(letter.encode(errors="replace")) for letter in letters)])
    return width * (high if isinstance(high, int) else TEXT_BYTES) + len('""')


def _pages(declarations: Sequence[Call]) -> Iterator[int]:
    """Their sizes, as firmware/raft/app/settings/publish.py fills them."""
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

"""What the firmware's activities take of the heap while they run (firmware/raft/heap_gate.py).

An activity's *footprint* is the code that it loads, by the board's own link, and what it allocates,
by costs.toml. Its modules leave the heap one after the other, so only the longest chain of nested
imports counts. All sizes are in bytes.
"""

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace

from host_tools.config.target import Target
from host_tools.raftlib import limits
from host_tools.toolchain.firmware.linked_firmware import COUNTERS, Firmware
from host_tools.toolchain.firmware.module_names import file_of
from host_tools.toolchain.memory import costs

# Necessary work leaves this much of limits.MARGIN_BYTES free. Small holes took 3.5 KB on a chip.
LAST_MARGIN_BYTES = 4608
SESSION_BYTES = 56  # three blocks for what state/sessions.py knows of one, and its slot in a dict

# The modules at which each activity starts. These are in the order of the gate's `footprints`.
OPTIONAL = {
    "status": ("raft.node.report.status", "raft.node.report.pages", "board.radio.statuses"),
    "watch": ("raft.node.server.watchers",),
    "logs": ("board.logs",),
    "verdict": ("raft.health.verdict", "raft.node.report.status"),
    "survey": ("raft.health.survey",),
    "page": ("raft.app.job_control.controller", "raft.app.job_control.commands"),
}
# These wait for the end of resumed runs, on a board that can't borrow the heap for both.
AFTER_RUNS = "verdict", "survey", "page"
# A resumed run and a snapshot's state keep their heap while other work goes on. A takeover is the
# start or the end of a run. Every module that no activity reaches is a part of `upkeep`.
NECESSARY = {
    "run": ("raft.app.schedules.replay",),
    "snapshot": (),
    "slice": ("raft.storage.snapshot_start",),
    "takeover": ("raft.app.schedules.transitions",),
}
LEADS = "raft.app.schedules.leads"  # A run loads this too, unless none of its steps can lead.
# A board loads these only while it has no run and writes no snapshot: at its start and its stop,
# while it lacks the cluster's log, and for an update that has found the heap for it.
IDLE_BOARD = (
    "board.app.probation", "board.ota.reuse", "board.ota.update", "board.supervision.halt",
    "raft.app.data.preview", "raft.consensus.snapshot_in", "raft.node.founding.adoption",
    "raft.node.founding.first_id", "raft.node.founding.meeting", "raft.storage.mending",
    "raft.storage.reclaim", "raft.storage.repair",
)  # fmt: skip


@dataclass(frozen=True)
class Work:
    """By activity; 0 for one that the board doesn't have. code: that part of its footprint."""

    footprints: Mapping[str, int] = field(default_factory=dict)
    code: Mapping[str, int] = field(default_factory=dict)

    @property
    def set_aside(self) -> int:
        """The heap that has to be free beside a full store.

        A snapshot's slice may have to wait for the end of a takeover. What tools need has room
        beside resumed runs, which may last for hours, and the rest beside a snapshot.
        """
        size, code = Counter(self.footprints), Counter(self.code)
        margin: int = limits.MARGIN_BYTES
        lasting = size["run"] + size["snapshot"]
        # A tool's request asks the gate before it allocates. The others ask again in mid-course.
        for_tools = OPTIONAL.keys() - AFTER_RUNS
        # Work that is over within a few turns shares the whole margin with the clients' sessions.
        return size["counters"] + max(
            lasting + size["sessions"] + max(size["takeover"], size["upkeep"]) + LAST_MARGIN_BYTES,
            lasting + size["slice"] + margin,
            *(size["run"] + code[name] + margin for name in for_tools),
            *(size["run"] + size[name] + LAST_MARGIN_BYTES for name in for_tools),
            *(size["snapshot"] + size["sessions"] + size[name] + margin for name in AFTER_RUNS),
        )

    @property
    def without_waiting(self) -> int:
        """The same, if the page and the verdict are to have room beside resumed runs too."""
        size = Counter(self.footprints)
        later = {name: size[name] + size["run"] for name in AFTER_RUNS if size[name]}
        return replace(self, footprints={**self.footprints, **later}).set_aside

    def for_gate(self) -> list[int]:
        """An activity asks the gate for its code, just before it loads that.

        A survey asks for all that it will need. It would otherwise hold heap while it waits in vain
        for its verdict's turn.
        """
        asked = {**self.code, "survey": self.footprints.get("survey", 0)}
        return [asked.get(name, 0) for name in (*OPTIONAL, "slice")]


def of(
    firmware: Firmware,
    board: Target,
    counts: Mapping[str, int],
    resumes: bool = False,
    marks_steps: bool = False,
) -> Work:
    """counts: of the parts that the app uses. marks_steps: it may pass `repeat` to `run.sleep`."""
    schedules, is_node = counts.get("schedule", 0), int(not board.is_client)
    # How many of each may be under way together. They share their code.
    at_once = dict.fromkeys(("status", "logs", "upkeep"), 1)
    at_once |= dict.fromkeys(("watch", "snapshot", "slice", "counters"), is_node)
    at_once |= dict.fromkeys(("verdict", "survey"), min(1, counts.get("health", 0)))
    # The cost of a node was measured with one session.
    at_once |= {"page": int(board.has_page), "sessions": (limits.SMALL_SESSIONS - 1) * is_node}
    at_once |= {"run": schedules * resumes, "takeover": min(1, schedules)}
    # The other activities allocate no more than any read does, or can give it up at once.
    allocated = dict.fromkeys(at_once, 0) | costs.MEASURED["work"] | {"sessions": SESSION_BYTES}
    code = code_of(firmware)
    if marks_steps or counts.get("output", 0) > 1:
        code["run"] += _size(firmware, LEADS)
    code = {name: n and code.get(name, 0) for name, n in at_once.items()}
    return Work({name: code[name] + n * allocated[name] for name, n in at_once.items()}, code)


def code_of(firmware: Firmware) -> dict[str, int]:
    """The most code that each activity has in the heap at a time."""
    starts = {**OPTIONAL, **NECESSARY}
    apart = {*IDLE_BOARD, LEADS, *NECESSARY["run"]}
    named = {module for modules in starts.values() for module in modules}

    def chain(module: str, above: frozenset[str]) -> int:
        if module not in firmware.imports:
            return 0
        below = set(firmware.imports[module]) - apart - above
        return _size(firmware, module) + longest(below, above | {module})

    def longest(modules: Iterable[str], above: frozenset[str] = frozenset()) -> int:
        return max((chain(module, above) for module in modules), default=0)

    upkeep = longest(firmware.imports.keys() - named - apart)
    code = {name: longest(modules) for name, modules in starts.items()}
    # Any client may use a counter or a lock. That code then stays, also if the app has neither.
    return code | {"upkeep": upkeep, "counters": _size(firmware, COUNTERS)}


def _size(firmware: Firmware, module: str) -> int:
    """0 if the link lacks that module, or has merged it into another."""
    data = firmware.files.get(file_of(module))
    return costs.of_files([data] if data else [], [])[0]

"""Says why an app doesn't fit its board, and what would help."""

from collections.abc import Iterator
from dataclasses import replace

from host_tools.config.target import Target
from host_tools.toolchain.memory import costs
from host_tools.toolchain.memory import plan as memory
from host_tools.toolchain.memory.plan import PAGE_ROW, TLS_BYTES, Plan

USE_PSRAM = (
    "use a board with PSRAM, such as the kind esp32_psram "
    "(`raftctl manual configuration boards-with-psram`)"
)
MORE_MEMORY = (
    f"{USE_PSRAM}, or run the app on a client board, a [[client]] in cluster.toml "
    "(`raftctl manual apps client-boards`)"
)
STORED = {"setting": "setting", "reading": "reading", "schedule": "schedule", "exclusive": "job"}
# For each part that an app may have many of: its noun, and how to do with fewer
FEWER = {
    "schedule": ("schedules", "let one schedule switch several valves or outputs in turn"),
    "exclusive": ("exclusive jobs", "let one job switch several outputs"),
    "lock": ("locks", "let one lock guard several things"),
    "output": ("outputs", "use a plain `Pin` for each that needs no guard, such as a lamp"),
    "reading": ("readings", "share only the sensors that a job or a page needs"),
    "task": ("tasks", "let one task do the work of several"),
    "setting": ("settings", "move those that never change to [app] in cluster.toml"),
}


def refusal(plan: Plan, board: Target, release: str = "") -> str:
    """One line; empty if the app may fit. release: see `board_setup.how_to_release`."""
    if not board.has_small_heap or not plan.missing:
        return ""
    if 0 < 1024 * plan.chosen_kb < plan.own_keys:
        enough_kb = memory.min_room_kb(plan.own_keys)
        return (
            f"{own_keys(plan)}, and `room_kb` in cluster.toml allows {1024 * plan.chosen_kb:,}: "
            f"raise it to {enough_kb}, or remove it"
        )
    return (
        f"the app is too large: {plan.missing:,} bytes of memory are missing. To make it fit, "
        f"{'; or '.join(_remedies(plan, board, release))}. --force tries it anyway"
    )


def store_warning(records: int, room_kb: int) -> str:
    """Empty if records of so many bytes leave the owner 1 KB of that capacity."""
    if not records or room_kb >= (enough_kb := memory.min_room_kb(records)):
        return ""
    return (
        f"the records of the app's settings, readings and jobs take about {records:,} bytes, which "
        f"leaves less than 1 KB of the store for other keys: raise `room_kb` in cluster.toml to "
        f"{enough_kb}, or remove it"
    )


def own_keys(plan: Plan) -> str:
    """Such as "the app needs 3,900 bytes of the store for 2 settings, 1 reading"."""
    counts = {noun: plan.counts.get(part, 0) for part, noun in STORED.items()}
    parts = ", ".join(f"{n} {noun}{'s' * (n > 1)}" for noun, n in counts.items() if n)
    return f"the app needs {plan.own_keys:,} bytes of the store for {parts}"


def _remedies(plan: Plan, board: Target, release: str) -> list[str]:
    """One or two, each of which makes the app fit; or a pair that does so together."""
    steps = [*_steps(plan, board, release)]
    if enough := [text for text, after, _ in steps if not after.missing]:
        return [*enough, USE_PSRAM][:2]
    pairs = (
        f"{first}, and also {second}"
        for first, next_plan, next_board in steps
        for second, after, _ in _steps(next_plan, next_board, release)
        if not after.missing
    )
    return [next(pairs, USE_PSRAM)]


def _steps(plan: Plan, board: Target, release: str) -> Iterator[tuple[str, Plan, Target]]:
    """What the owner can change, from the least effort, with the plan and the board after it."""
    if plan.chosen_kb > plan.min_kb:
        kb = max(plan.min_kb, plan.chosen_kb + -plan.missing // 1024)
        yield f"lower `room_kb` in cluster.toml to {kb}", replace(plan, chosen_kb=kb), board
    if release and not board.is_released:
        yield release, *_moved(plan, board, replace(board, is_released=True))
    if PAGE_ROW in plan.modules:
        modules = {name: size for name, size in plan.modules.items() if name != PAGE_ROW}
        after = _moved(replace(plan, modules=modules), board, replace(board, has_page=False))
        yield "set `page = false` for this board in cluster.toml", *after
    if board.uses_espnow and not board.is_offline:
        smaller = replace(plan, node=plan.node - costs.MEASURED["code"]["espnow"])
        after = _moved(smaller, board, replace(board, uses_espnow=False))
        yield 'set `link = "wifi"` in cluster.toml', *after
    if board.uses_tls:
        plain = replace(board, uses_tls=False, heap_bytes=board.heap_bytes + TLS_BYTES)
        text = f"do without TLS, for which the heap is {TLS_BYTES:,} bytes smaller"
        yield text, *_moved(plan, board, plain)
    if text := _largest_saving(plan):
        yield text, replace(plan, node=plan.node - plan.missing), board


def _moved(plan: Plan, board: Target, other: Target) -> tuple[Plan, Target]:
    """The plan of the same files on the other board, which takes no further link."""
    has_thread = plan.radio > memory.for_board(board).radio
    before, after = (memory.for_board(one, has_thread=has_thread) for one in (board, other))
    return replace(
        after, node=plan.node + after.node - before.node, modules=plan.modules, counts=plan.counts,
        own_keys=plan.own_keys, work=plan.work, min_kb=plan.min_kb, chosen_kb=plan.chosen_kb,
    ), other  # fmt: skip


def _largest_saving(plan: Plan) -> str:
    """Where the app can best save all that is missing; empty if it can't in one place."""
    modules = {name: size for name, size in plan.modules.items() if name.endswith(".py")}
    # An app may drop a library, but hardly more than half of its only file.
    share = 1 if len(modules) > 1 else 2
    savings = {
        f"save {plan.missing:,} of the {size:,} bytes of {name}": size // share
        for name, size in modules.items()
    }
    for part, (noun, remedy) in FEWER.items():
        count, each = plan.counts.get(part, 0), costs.MEASURED["heap"][part][1]
        text = f"drop {-(-plan.missing // each)} of its {count} {noun} ({remedy})"
        savings[text] = each * (count - 1)
    largest = max(savings, key=savings.__getitem__)
    return largest if savings[largest] >= plan.missing else ""

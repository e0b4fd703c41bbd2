"""Says why an app doesn't fit its board, and what would help."""

from host_tools.config.target import Target
from host_tools.toolchain.firmware.features import COUNTING_PARTS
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
NOTABLE_BYTES = 1000  # A smaller saving gets no advice.


def refusal(plan: Plan, board: Target) -> str:
    """One line; empty if the app may fit."""
    if not board.has_small_heap or not plan.missing:
        return ""
    if 0 < 1024 * plan.chosen_kb < plan.own_keys:
        enough_kb = memory.min_room_kb(plan.own_keys)
        return (
            f"{own_keys(plan)}, and `room_kb` in cluster.toml allows {1024 * plan.chosen_kb:,}: "
            f"raise it to {enough_kb}, or remove it"
        )
    figures = ", ".join(f"{name} {size:,}" for name, size in plan.rows()[:-1])
    figures += f", reserve {plan.work.set_aside:,}"
    keys = f"; {own_keys(plan)}, which have no room" if plan.own_keys and not plan.chosen_kb else ""
    return (
        f"the app is too large: {plan.missing:,} bytes of memory are missing in a heap of "
        f"{plan.heap + plan.loan:,} ({figures}){keys}: {_remedies(plan, board)}; or try anyway "
        "with --force"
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


def _largest_cost(plan: Plan) -> str:
    """Names what the app could save most on; empty if that is little."""
    modules = {name: size for name, size in plan.modules.items() if name.endswith(".py")}
    advice = {f"{name} takes {size:,} bytes": size for name, size in modules.items()}
    for part, (noun, remedy) in FEWER.items():
        count, each = plan.counts.get(part, 0), costs.MEASURED["heap"][part][1]
        text = f"each of its {count} {noun} takes {each:,} bytes or more, so {remedy}"
        advice[text] = each * (count - 1)
    largest = max(advice, key=advice.__getitem__)
    return largest if advice[largest] >= NOTABLE_BYTES else ""


def _remedies(plan: Plan, board: Target) -> str:
    """Only those that apply to this board and this app."""
    is_node = not board.is_client
    may_gain = not board.is_released and plan.heap == memory.HEAP and plan.missing <= memory.GAIN
    has_imports = sum(name.endswith(".py") for name in plan.modules) > 1
    shrink = "import less, or smaller libraries" if has_imports else "make the app smaller"
    roams = board.uses_espnow and not board.is_offline
    has_locks = is_node and any(map(plan.counts.get, COUNTING_PARTS))
    largest = _largest_cost(plan)
    remedies = {
        largest: bool(largest),
        "lower `room_kb` in cluster.toml": plan.chosen_kb > plan.min_kb,
        "on a plain ESP32, let `raftctl up` release Bluetooth's memory": may_gain,
        f"do without TLS, for which the heap is {TLS_BYTES:,} bytes smaller": board.uses_tls,
        'set link = "wifi" in cluster.toml, since "both" takes more memory': roams,
        "set `page = false` for this board in cluster.toml": PAGE_ROW in plan.modules,
        shrink: sum(plan.modules.values()) > plan.missing,
        "use fewer locks, jobs and counters": has_locks and not largest,
        MORE_MEMORY if is_node else USE_PSRAM: True,
        "use a MicroPython with ROMFS": is_node and not board.has_romfs,
    }
    return "; ".join(remedy for remedy, applies in remedies.items() if applies)

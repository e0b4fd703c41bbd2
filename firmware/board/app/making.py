"""Checks the arguments of `Node.output`, and makes the output. Loaded until the node runs."""

from board.app.outputs import Output
from raft.app.locks.job import job_of
from raft.interpreter import MAY_INTERLOCK

MAX_S = 5 * 24 * 3600  # a difference of ticks ends at 6.2 days
INTERLOCK_S = 1  # the default of `interlock_s`


def new_output(
    guard, node, number, key, safe, active_low, max_on_s, min_off_s, stop_on_overrun: bool,
    interlock: "str | None", interlock_s: "float | None",
) -> Output:  # fmt: skip
    """guard: the board's guard.Guard. Raises ValueError."""
    from board import levels  # here, so that nothing keeps it when it is unloaded

    safe = levels.checked(guard.outputs, number, safe, active_low)
    if stop_on_overrun not in (False, True):  # Any text would count as true.
        raise ValueError("stop_on_overrun is true or false, unquoted: %.20r" % (stop_on_overrun,))
    job, output_type = job_of(node, key), Output
    is_interlocked = interlock is not None or interlock_s is not None
    if MAY_INTERLOCK and is_interlocked:
        from board.app.interlock import InterlockedOutput

        output_type = InterlockedOutput
    output = output_type(guard, number, job, safe, bool(active_low))
    levels.remember(number, safe, guard.deployed)
    output.former = levels.former_lock(number, key, guard.deployed)
    if max_on_s or min_off_s:
        output.max_on_ms, output.rest_ms = _milliseconds(max_on_s), _milliseconds(min_off_s)
    if MAY_INTERLOCK and is_interlocked:
        _join_group(guard.outputs, output, interlock, interlock_s)
    elif max_on_s or min_off_s:
        from board.app.limited import Limits

        output.limits = Limits(node, output)  # type: ignore[assignment, unused-ignore]
    if not stop_on_overrun:
        output.stops_job = False
    guard.outputs.append(output)
    job.outputs += (output,)
    job.guard = guard
    node.about.setdefault("outputs", []).append((number, key.decode(), safe))
    return output


def _join_group(
    outputs: list, output: Output, group: "str | None", seconds: "float | None"
) -> None:
    """Give the output its limits, and interlock it with those of `outputs` that have that group."""
    from board.app.interlock import Interlock

    seconds = INTERLOCK_S if seconds is None else seconds
    if not (group and isinstance(group, str)):
        raise ValueError("interlock is the name of a group of outputs: %.20r" % (group,))
    if not (isinstance(seconds, (int, float)) and 0 < seconds <= MAX_S):
        raise ValueError("interlock_s is seconds, above 0 and up to 5 days: %.20r" % (seconds,))
    pause_ms, min_off_ms = _milliseconds(seconds), output.rest_ms
    others = [
        one for one in outputs if isinstance(one.limits, Interlock) and one.limits.group == group
    ]
    if others and (others[0].job is not output.job or others[0].limits.pause_ms != pause_ms):
        raise ValueError("all outputs of the interlock %s need one lock and interlock_s" % group)
    output.rest_ms = max(pause_ms, min_off_ms)
    limits = Interlock(output.job.node, output)
    limits.group, limits.pause_ms, limits.min_off_ms = group, pause_ms, min_off_ms
    limits.safe_value = output.value()
    output.limits, limits.others = limits, tuple(others)  # type: ignore[assignment, unused-ignore]
    for other in others:
        other.limits.others += (output,)


def _milliseconds(seconds) -> int:
    """0 stands for no limit, so a tiny one is rounded up."""
    if not seconds:
        return 0
    if not isinstance(seconds, (int, float)) or not 0 < seconds <= MAX_S:
        raise ValueError("max_on_s and min_off_s are seconds, up to 5 days: %r" % (seconds,))
    return max(1, int(1000 * seconds))

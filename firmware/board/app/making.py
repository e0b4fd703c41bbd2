"""Checks the arguments of `Node.output`, and makes the output. Loaded until the node runs."""

from board.app.outputs import Output
from raft.app.locks.job import job_of

MAX_S = 5 * 24 * 3600  # a difference of ticks ends at 6.2 days


def new_output(
    guard, node, number, key, safe, active_low, max_on_s, min_off_s, stop_on_overrun: bool = True
) -> Output:
    """guard: the board's guard.Guard. Raises ValueError."""
    from board import levels  # here, so that nothing keeps it when it is unloaded

    safe = levels.checked(guard.outputs, number, safe, active_low)
    if stop_on_overrun not in (False, True):  # Any text would count as true.
        raise ValueError("stop_on_overrun is true or false, unquoted: %.20r" % (stop_on_overrun,))
    job = job_of(node, key)
    output = Output(guard, number, job, safe, bool(active_low))
    levels.remember(number, safe, guard.deployed)
    output.former = levels.former_lock(number, key, guard.deployed)
    if max_on_s or min_off_s:
        from board.app.limited import Limits

        output.max_on_ms, output.rest_ms = _milliseconds(max_on_s), _milliseconds(min_off_s)
        output.limits = Limits(node, output)  # type: ignore[assignment, unused-ignore]
    if not stop_on_overrun:
        output.stops_job = False
    guard.outputs.append(output)
    job.outputs += (output,)
    job.guard = guard
    node.about.setdefault("outputs", []).append((number, key.decode(), safe))
    return output


def _milliseconds(seconds) -> int:
    """0 stands for no limit, so a tiny one is rounded up."""
    if not seconds:
        return 0
    if not isinstance(seconds, (int, float)) or not 0 < seconds <= MAX_S:
        raise ValueError("max_on_s and min_off_s are seconds, up to 5 days: %r" % (seconds,))
    return max(1, int(1000 * seconds))

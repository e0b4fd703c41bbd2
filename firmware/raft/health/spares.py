"""How many boards could take over each job and reading. A part of verdict.py."""

from raft.health.summaries import RELAY_FAULTS, is_ready

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.health.summaries import Summary


def fewest_able(everyone: list, sound: list) -> tuple:
    """For the job or the reading that the fewest boards can serve: their number, and that work."""
    able = [one for _, one in sound if not (one.app_fault or one.ended)]
    fewest = len(able), "run the app"
    for one in everyone:
        for name in one.uses:
            if (name, "differs") in one.sensors:  # The wrong sensor may be the next to take over.
                return 0, "measure reading " + name
            count = sum([(name, "ok") in other.sensors for other in able])
            fewest = min(fewest, (count, "measure reading " + name))
        for job in one.jobs:
            count = sum([_can_take(other, job) for other in able])
            fewest = min(fewest, (count, "do job " + job[0]))
    return fewest


def _can_take(one: "Summary", job: tuple) -> bool:
    """Whether that board could do the job as another has it: with its function and its relays."""
    wanted, _, _, _, needs_function, needed_outputs = job
    broken, can = [name for name, trouble in one.troubles if trouble in RELAY_FAULTS], False
    for name, state, has_reason, _, has_function, outputs in one.jobs:
        # Any job may need a lock that has no function, such as that of a shared pump.
        if name in broken and (name == wanted or not has_function):
            return False
        if name == wanted and is_ready(state, has_reason):
            can = outputs >= needed_outputs and (has_function or not needs_function)
    return can

"""What is wrong with single boards, and between their replicas. A part of verdict.py."""

from raft.health.summaries import RELAY_FAULTS
from raft.interpreter import MAY_ADD_MACHINE

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.health.summaries import Summary

PHRASES = {
    "unreachable": "doesn't answer",
    "busy": "is too busy to send its status",
    "incomplete": "hasn't reported all of its state",
    "no_member": "is no member",
    "damaged": "can't trust its flash",
    "empty": "has an empty log, and no vote until it has caught up",
    "foreign": "has the log of another founding",
    "overfull": "is overfull",
    "lagging": "doesn't keep up",
    "app_failed": "has an app that has failed",
    "app_waiting": "has an app that waits for the stored values",
    "disabled": "has disabled its app or a task",
    "updating": "has stopped its app for an update",
    "rolled_back": "has fallen back to another version than the other boards run",
    "machine": "has a faulty state machine",
    "inconsistent": "differ in their keys and values",
    "diverged": "differ in their state machines",
    "no_proof": "has no proof that its load runs",
    "stuck": "sees its load run while no board drives it",
    "clock": "disagree",
    "silent": "delivers no samples",
    "no_number": "gives a text, a tuple or another value in place of a number",
    "differs": "differs from the sensor in use",
}


def board_problems(boards: list, ids: list, listed: "list | tuple", summaries: dict) -> tuple:
    """The problems, and (subject, job, pins) for each `no_proof` among them.

    boards: (name, fault, summary) of each. ids: of the members. See `judge` for the others.
    """
    problems, lacks = [], []
    for subject, fault, one in boards:
        if fault:
            problems.append((subject, fault))
        problems += _board_problems(subject, one)
        lacks += _lacks(subject, one)
        if one.gone_back and any([_is_left_behind(one, other) for other in summaries.values()]):
            problems.append((subject, "rolled_back"))
    problems += _non_members(ids, listed, summaries) + _replica_problems(summaries)
    return [(who, what, _phrase(who, what, lacks)) for who, what in problems], lacks


def _phrase(who: str, what: str, lacks: list) -> str:
    for subject, _, pins in lacks:
        if (subject, "no_proof") == (who, what) and pins:
            return "%s (pin %s)" % (PHRASES[what], " or ".join(pins))
    return PHRASES[what]


def _board_problems(board: str, one: "Summary") -> list:
    problems = [(board, one.app_fault)] if one.app_fault else []
    if one.doubted:
        sources = one.doubted[0], board, one.doubted[1]
        problems.append(("the time from %s on %s and that from %s" % sources, "clock"))
    for name, trouble in one.troubles:
        if trouble in RELAY_FAULTS:
            problems.append(("job %s on %s" % (name, board), trouble))
    for name, state in one.sensors:
        if state in PHRASES:
            problems.append(("sensor %s on %s" % (name, board), state))
    return problems


def _lacks(board: str, one: "Summary") -> list:
    """A board names no pins between a load's repair and its next report of that proof."""
    return [
        (
            "job %s on %s" % (name, board),
            name,
            [text[6:] for job, text in one.troubles if job == name and text.startswith("lacks ")],
        )
        for name, trouble in one.troubles
        if trouble == "no_proof"
    ]


def _is_left_behind(one: "Summary", other: "Summary") -> bool:
    """Whether the other board runs the update that this one has rolled back.

    An update that has failed on its first board has reached no other, and leaves no problem.
    """
    if not other.running or other.running[0] == one.running[0]:
        return False
    # Boards with options of their own never share a mark, so their code is compared too.
    mark, version, app, checksum = other.running
    has_other_app = app == one.running[2] and checksum != one.running[3]
    return bool(mark == one.gone_back or version != one.running[1] or has_other_app)


def _non_members(ids: list, listed: "list | tuple", summaries: dict) -> list:
    types = {board: "no_member" for board in listed if ids}
    for one in summaries.values():
        types.update({board: "foreign" for board in one.refused if board not in summaries})
    types.update({board: "foreign" for board in summaries if summaries[board].fault == "foreign"})
    return [("node %d" % board, types[board]) for board in sorted(types) if board not in ids]


def _replica_problems(summaries: dict) -> list:
    """Checksums are compared at equal indexes, and those of machines only within a platform."""
    problems = []
    first: dict = {}
    for board in sorted(summaries):
        store = summaries[board].checksum
        sums = [("inconsistent", store[0], store[1])] if store else []
        if MAY_ADD_MACHINE and summaries[board].machines:
            applied, has_problem, platform, checksum = summaries[board].machines
            if has_problem:
                problems.append(("node %d" % board, "machine"))
            elif checksum is not None:
                sums.append(("diverged", (applied, platform), checksum))
        for type_, point, checksum in sums:
            other, expected = first.setdefault(point, (board, checksum))
            if checksum != expected:
                problems.append(("nodes %d and %d" % (other, board), type_))
    return problems

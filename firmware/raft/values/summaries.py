"""What a survey keeps of each status until it loads the verdict (verdict.py)."""

from raft.interpreter import MAY_ADD_MACHINE

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Iterable, Mapping

UNREACHABLE: tuple = "unreachable", 0, False, {}, (), (), (), ((), None, 0, 0), ()  # as a `summary`
FOREIGN: tuple = ("foreign",) + UNREACHABLE[1:]
CHECKSUM_ROUNDS = 8  # of statuses at most, until `are_compared`


def summary(status: "Mapping") -> tuple:
    """What `judge` needs of a status: a board has no room for several whole ones.

    Returns (its fault as a member or "", its leader, whether its app is disabled, its jobs, the
    settings whose values don't fit, the sources of time that disagree, its jobs' troubles,
    what `verdict._app_problems` needs, and its store's checksum).
    """
    fault = ""
    if status.get("doubt"):
        fault = "damaged"
    elif status.get("empty"):
        fault = "empty"
    elif status.get("overfull"):
        fault = "overfull"
    elif status.get("behind") or status.get("log_full"):
        fault = "lagging"
    misfits = status.get("settings", ())[1:]
    doubted = tuple(status.get("doubted", ())[:2])
    jobs, troubles = status.get("jobs", {}), status.get("troubles", ())
    failing, readings = status.get("failing", ()), status.get("readings", status.get("unshown"))
    unnamed: int = readings and bin(status.get("no_values", 0)).count("1") - len(readings)  # type: ignore[assignment]
    if readings and unnamed > 0:
        readings = readings + ["of %d more sensor%s" % (unnamed, "s" * (unnamed > 1))]
    app = failing, readings, status.get("clock", 0), status.get("uptime_ms", 0)
    found: tuple = fault, status["leader"], "left_out" in status, jobs, misfits, doubted, troubles
    found += app, status.get("checksum", ())
    if MAY_ADD_MACHINE and "machines" in status:
        return found + ([status["applied"]] + status["machines"],)
    return found


def are_compared(statuses: "Iterable") -> bool:
    """Whether the checksums of the nodes that keep up are of one index, or show a difference."""
    sums = {
        tuple(one["checksum"])
        for one in statuses
        if isinstance(one, dict) and "checksum" in one and one["leader"] and not summary(one)[0]
    }
    return len(sums) < 2 and () not in sums or len({one[:1] for one in sums}) < len(sums)


def standing(status: "Mapping") -> tuple:
    """What `foreign_among` needs of a status."""
    refused = status.get("foreign", [])
    return (
        bool(status.get("last")),
        bool(status.get("leader")),
        bool(refused),
        -len(refused),
        refused,
    )


def foreign_among(standings: dict) -> list:
    """The nodes whose logs aren't the cluster's. standings: by id, of the nodes that have replied.

    The cluster is the founding that has a leader, or else the one that refuses the fewest nodes.
    """
    refused = max(standings.values())[-1] if standings else ()
    return [node for node in refused if node in standings and standings[node][0]]


def schedule_names(summaries: dict[int, tuple]) -> set:
    """The schedules that these boards have. Records of any others are left over."""
    return {name for found in summaries.values() for name in found[3] if len(found[3][name]) > 3}

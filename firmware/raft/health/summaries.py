"""What a survey keeps of each status until it loads the verdict (verdict.py)."""

from raft.interpreter import MAY_ADD_MACHINE

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Iterable, Mapping, Sequence

CHECKSUM_ROUNDS = 8  # of statuses at most, until `are_compared`
MAX_PAGES = 64  # of one status
RELAY_FAULTS = "no_proof", "stuck"


class Summary:
    """What the verdict needs of a status: a board has no room for several whole ones."""

    app_fault = ""  # "app_failed", "app_waiting", "disabled" or "updating"
    # For each job: (name, state, whether it gives a reason, whether it is a schedule, whether a
    # function waits for its lock, the number of its outputs)
    jobs: "Sequence[tuple]" = ()
    troubles: "Sequence" = ()  # (job, type of problem)
    misfits: "Sequence[str]" = ()  # the settings whose values don't fit
    doubted: "Sequence[str]" = ()  # two sources of time that disagree
    failing: "Sequence[str]" = ()  # tasks
    ended: "Sequence[str]" = ()  # the tasks and callbacks that an exception has ended
    # Its deployment's mark, its firmware's version, and the two parts of `source`; () on trial
    running: "Sequence" = ()
    gone_back = ""  # the mark of the update that it has rolled back
    uses: "Sequence[str]" = ()  # the readings that it declares
    no_values: "Sequence[str] | None" = None  # the readings that it lacks; None if it has none
    sensors: "Sequence[tuple]" = ()  # (reading, state)
    has_time: "bool | None" = None  # None if it needs no time of day
    refused: "Sequence[int]" = ()  # the nodes of another founding, while it hears any of them
    uptime_ms = 0
    # report/pages.py describes these two.
    calm_ms: "int | None" = None
    started_by = ""
    checksum: "Sequence[int]" = ()
    machines: "Sequence" = ()  # the applied index, and then that field of the status
    uncompared: "Sequence[str]" = ()  # the state machines that give no checksum

    def __init__(self, fault: str, leader: int = 0) -> None:
        """fault: the type of its problem as a member, or "". leader: the one that it follows."""
        self.fault, self.leader = fault, leader


def next_request(status: "Mapping") -> bytes:
    """The payload that requests the next page of that status; empty if it has all."""
    return status["more"].to_bytes(3, "little") if "more" in status else b""


def add_page(status: dict, page: dict) -> bool:
    """Merge the next page into the status, unless the board has restarted since the first."""
    if "node" in page or page.pop("uptime_ms") < status["uptime_ms"]:
        return False
    del status["more"]
    for name in page:
        if name not in status:
            status[name] = page[name]
        elif isinstance(page[name], dict):
            status[name].update(page[name])
        else:
            status[name] += page[name]
    return True


def is_complete(status: "Mapping") -> bool:
    """Whether the status says how the board's app and all of its jobs are."""
    return "more" not in status and "app" in status


def _fault(status: "Mapping") -> str:
    if status.get("doubt"):
        return "damaged"
    if status.get("empty"):
        return "empty"
    if status.get("overfull"):
        return "overfull"
    if status.get("behind") or status.get("log_full"):
        return "lagging"
    return "" if is_complete(status) else "incomplete"


def summary(status: "Mapping") -> Summary:
    one = Summary(_fault(status), status.get("leader", 0))
    app = status.get("app")
    if app in ("failed", "waiting"):
        one.app_fault = "app_" + app
    elif "left_out" in status:
        one.app_fault = "updating" if status.get("cause") == "update" else "disabled"
    guarded = [output[1] for output in status.get("outputs", ())]
    locks = status.get("locks", ())
    one.jobs = [
        (name, job[0], bool(job[2]), len(job) > 3, name not in locks, guarded.count(name))
        for name, job in status.get("jobs", {}).items()
    ]
    one.troubles = status.get("troubles", ())
    one.failing = status.get("failing", ())
    one.misfits = status.get("settings", ())[1:]
    one.doubted = status.get("doubted", ())[:2]
    one.uptime_ms = status.get("uptime_ms", 0)
    one.checksum = status.get("checksum", ())
    one.sensors = sorted(status.get("sensors", {}).items())
    if "calm_ms" in status:
        one.calm_ms = status["calm_ms"]
    if "started_by" in status:
        one.started_by = status["started_by"]
    if "ended" in status:
        one.ended = status["ended"]
    if status.get("deployed") and "trial" not in status:
        app, _, checksum = status.get("source", "").partition(":")
        one.running = status["deployed"], status.get("version"), app, checksum
        one.gone_back = status.get("gone_back", "")
    if "uses" in status:
        one.uses, bits = status["uses"], status.get("no_values", -1)
        one.no_values = [name for number, name in enumerate(one.uses) if bits >> number & 1]
    else:
        one.no_values = status.get("unshown")
    if status.get("foreign_heard"):
        one.refused = status["foreign"]
    if "clock" in status:
        one.has_time = bool(status["clock"])
    if MAY_ADD_MACHINE and "machines" in status:
        one.machines = [status["applied"]] + status["machines"]
        one.uncompared = status.get("uncompared", ())
    return one


def are_compared(statuses: "Iterable") -> bool:
    """Whether the checksums of the nodes that keep up are of one index, or show a difference."""
    sums = {
        tuple(one["checksum"])
        for one in statuses
        if isinstance(one, dict) and "checksum" in one and one["leader"] and not _fault(one)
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


def is_ready(state: str, has_reason: bool) -> bool:
    """A board that waits without an obstacle takes the lock as soon as it is free."""
    return state == "running" or state == "waiting" and not has_reason


def schedule_names(summaries: dict[int, Summary]) -> set:
    """The schedules that these boards have. Records of any others are left over."""
    return {job[0] for one in summaries.values() for job in one.jobs if job[3]}

"""How the state of a cluster looks on a terminal."""

from collections.abc import Container, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from rich.console import Console
from rich.table import Table
from rich.text import Text

from host_tools.client.reports.overview import members_of
from host_tools.client.reports.status import NO_STATUS, Members, Status, Statuses
from host_tools.client.reports.wear import Wear, wear
from host_tools.config.cluster import Cluster
from host_tools.raftlib import LEARNER, OUT
from host_tools.text import UNTOLD, duration, link, size

PIPE_WIDTH = 120  # where there is no terminal that has one
ROLE_STYLES = {
    "leader": "bold green",
    "candidate": "yellow",
    "precandidate": "yellow",
    LEARNER: "yellow",
    "standby": "yellow",
    "dead": "yellow",
    OUT: "red",
}
GONE = "gone"  # for the role of a board whose port is
SILENT = "silent"  # in place of the role of a board that has stopped reporting
MAX_NAME = 12  # characters of a port
MAX_ADDRESS = len("255.255.255.255:65535")
SPARABLE = "last", "applied", "interpreter", "flash", "deployed", "version"  # in this order
MANY_YEARS = 1000
UNREACHABLE = "unreachable"
BUSY = "busy"  # it replies, but can't send its status


@dataclass
class Row:
    """A board as its serial line shows it. restarts: those seen; facts: the latest of each."""

    port: str
    node: int | None = None
    role: str = ""
    restarts: int = 0
    is_gone: bool = False  # its port
    silent_s: float | None = None  # the age of its last report, if that no longer counts
    facts: dict[str, Any] = field(default_factory=dict)

    @property
    def all_restarts(self) -> int:
        """Those too that only the board has seen: because of failures, since its power came."""
        return max(self.restarts, self.facts.get("restarts") or 0)


def console() -> Console:
    """Writes to stdout: with colours on a terminal only, and not where NO_COLOR is set."""
    made = Console(highlight=False)
    if not made.is_terminal:
        made.width = PIPE_WIDTH
    return made


def table(
    cluster: Cluster,
    statuses: Statuses,
    absent: str,
    busy: Statuses | None = None,
) -> Table:
    """One line per node. absent: the role of one that doesn't answer. busy: short statuses."""
    busy = busy or {}
    names = ("node", "role", "term", "leader", "commit", "applied", "last", "flash", "up")
    has_marks = any(status.mark for status in statuses.values())  # of boards
    more = ["interpreter", "version"] + ["deployed"] * has_marks
    links = ["link"] if any(link(status.fields) for status in statuses.values()) else []
    made = plain_table(*names, *more, *links, left=("role", *more, *links))
    for node in sorted({*cluster.nodes, *statuses, *busy, *members_of(statuses).ids}):
        status = statuses.get(node)
        if status is None and (own := busy.get(node, NO_STATUS)).has_role:
            made.add_row(str(node), f"{own.role}, {BUSY}", *_progress(own), style="yellow")
        elif status is None:
            made.add_row(str(node), BUSY if node in busy else absent, style="red")
        else:
            role = _role(status, members_of(statuses))
            mark = [status.mark.partition(".")[0]] if has_marks else []
            mark += [link(status.fields)] if links else []
            made.add_row(*_cells(status, role), *mark, style=ROLE_STYLES.get(role))
    return made


def narrowed(made: Table, screen: Console, sparable: Sequence[str] = SPARABLE) -> Table:
    """Without as many of the sparable columns as it takes for the others to fit uncut."""
    unbounded = screen.options.update_width(10 * PIPE_WIDTH)
    for name in sparable:
        if screen.measure(made, options=unbounded).maximum > screen.width:
            made = _without(made, name)
    return made


def _without(made: Table, name: str) -> Table:
    kept = [column for column in made.columns if column.header != name]
    left = [str(column.header) for column in kept if column.justify == "left"]
    new = plain_table(*(str(column.header) for column in kept), left=left)
    for row, *cells in zip(made.rows, *(column.cells for column in kept), strict=True):
        new.add_row(*cells, style=row.style)
    return new


def client_table(cluster: Cluster, statuses: Mapping[int, Status | None]) -> Table:
    """One line per client board; the status of one that doesn't answer is None."""
    left = "role", "app", "state", "deployed"
    made = plain_table("client", *left[:3], "leader", "heap", "up", "deployed", left=left)
    for number, status in sorted(statuses.items()):
        client = cluster.clients[number]
        cells = str(number), client.role, Text(cluster.app_of(client).get("name", UNTOLD))
        if status:
            made.add_row(
                *cells, "awake", str(status.leader or UNTOLD),
                UNTOLD if status.heap_free is None else size(status.heap_free),  # CPython
                duration(status.uptime_ms), status.mark.partition(".")[0],
            )  # fmt: skip
        elif client.sleeps:
            made.add_row(*cells, "sleeps")
        else:
            made.add_row(*cells, UNREACHABLE, style="red")
    return made


def flash_table(
    cluster: Cluster,
    statuses: Statuses,
    absent: str,
    busy: Container[int] = (),
) -> Table:
    """One line per node about its flash; counted since the node's start."""
    names = ("node", "sectors", "left out", "snapshot", "size", "erases", "written")
    made = plain_table(*names, "entries/erase", "years")
    for node in sorted(cluster.nodes):
        if node in statuses:
            made.add_row(str(node), *_flash_cells(wear(statuses[node])))
        else:
            made.add_row(str(node), BUSY if node in busy else absent, style="red")
    return made


def glance(rows: Sequence[Row]) -> Table:
    """One line per board, of what it has said on its serial line."""
    names = ["node", "role", "term", "voted for", "leader", "commit", "heap", "RSSI", "restarts"]
    links = ["link"] if any(link(row.facts) for row in rows) else []
    made = plain_table(*names, "port", *links, left=("role", "port", *links))
    for row in rows:
        facts = [
            str(row.facts.get(name) or UNTOLD) for name in ("term", "vote", "leader", "commit")
        ]
        heap, rssi = row.facts.get("heap"), row.facts.get("rssi")
        made.add_row(
            UNTOLD if row.node is None else str(row.node),
            _role_or_silence(row),
            *facts,
            size(heap) if heap else UNTOLD,
            UNTOLD if rssi is None else f"{rssi} dBm",
            str(row.all_restarts),
            row.port,
            *[link(row.facts) for _ in links],
            style=ROLE_STYLES.get(row.role) if row.silent_s is None else "red",
        )
    return made


def _role_or_silence(row: Row) -> str:
    if row.silent_s is None:
        return row.role or UNTOLD
    return f"{GONE if row.is_gone else SILENT} {duration(int(row.silent_s * 1000))}"


def short(port: str) -> str:
    """Its name in few letters: ttyUSB0 of /dev/ttyUSB0.

    A part of a network address would read as another address, so any cut in one is marked.
    """
    if "://" in port:
        address = port.partition("?")[0].rstrip("/").rsplit("/", 1)[-1]
        return address if len(address) <= MAX_ADDRESS else f"{address[:10]}...{address[-8:]}"
    return port.rstrip("/").rsplit("/", 1)[-1][-MAX_NAME:]


def plain_table(*names: str, left: Sequence[str] = ()) -> Table:
    """Without lines; numbers stand to the right, and what is to stand to the left is named."""
    made = Table(box=None, pad_edge=False, padding=(0, 1, 0, 0))
    for name in names:
        made.add_column(name, justify="left" if name in left else "right", no_wrap=True)
    return made


def _role(status: Status, members: Members) -> str:
    """What it does; of one without a vote, whether it is to have one."""
    if status.role == LEARNER and not status.recovery_index:
        if status.node in members.standby:
            return "standby"
        return "dead" if status.node in members.dead else LEARNER
    return status.role


def _progress(status: Status) -> list[str]:
    indexes = [str(index) for index in (status.commit, status.applied, status.last_index)]
    return [str(status.term), str(status.leader or "-"), *indexes]


def _cells(status: Status, role: str) -> list[str]:
    flash = status.flash
    return [
        str(status.node),
        role,
        *_progress(status),
        f"{100 * flash.used_sectors / flash.sectors:.0f}%",
        duration(status.uptime_ms),
        status.interpreter,
        UNTOLD if status.version is None else status.version,
    ]


def _flash_cells(flash: Wear) -> list[str]:
    per_erase, has_snapshot = flash.entries_per_erase, flash.snapshot_index > 0
    return [
        f"{flash.used}/{flash.sectors}",
        str(flash.left_out),
        str(flash.snapshot_index) if has_snapshot else UNTOLD,
        size(flash.snapshot_bytes) if has_snapshot else UNTOLD,
        str(flash.erases),
        size(flash.bytes_programmed),
        UNTOLD if per_erase is None else f"{per_erase:.1f}",
        years(flash.years_left),
    ]


def years(number: float | None) -> str:
    if number is None:
        return UNTOLD
    if number >= MANY_YEARS:
        return f">{MANY_YEARS}"
    return f"{number:.0f}" if number >= 10 else f"{number:.1f}"

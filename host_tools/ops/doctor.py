"""What is wrong with boards and their cluster, and what to do about it: judged, not measured."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from host_tools.client.reports.overview import foreign_of
from host_tools.client.reports.status import NO_STATUS, Status, Statuses
from host_tools.config.boards import load as load_kind
from host_tools.config.cluster import Cluster, Member, is_address
from host_tools.config.model import BOTH, ESPNOW, WIFI
from host_tools.device.detect import (
    AT_REPL,
    IN_LOADER,
    JOINING,
    NOTHING,
    OTHER,
    STUBBORN,
    Asked,
    Silent,
)
from host_tools.device.images import known_faults
from host_tools.device.messages import app_failures, healing, joining
from host_tools.device.messages.log_parser import UNPRINTABLE
from host_tools.device.probe import Link, Probed
from host_tools.ops.deploy.cable.cable import OLDEST
from host_tools.ops.diagnosis import foundings, health, majority, verdict
from host_tools.ops.diagnosis.findings import last_failure
from host_tools.ops.diagnosis.survey import Survey
from host_tools.ops.membership import quorum
from host_tools.ops.remote_logs import NETWORK
from host_tools.raftlib import CLIENT, LEARNER, OUT
from host_tools.text import failed

ERROR, WARNING = "error", "warning"
SEVERITIES = (ERROR, WARNING)
NOTE = "note"  # worth knowing, though the cluster is healthy
SILENCE = "unreachable", "no_majority", "no_leader", "slow"  # types of problems, like the next
GRAVE = *SILENCE, "overfull", "foreign", "empty"

WEAK_DBM = -75  # below it, Wi-Fi falls back to slow rates, and sends much of it again
LOW_HEAP_BYTES = 4 * 1024  # a long command and its answer take more than two for a moment
LOW_IDF_BYTES = 10_000  # with about 9 KB of ESP-IDF's heap left, the radio sends nothing
LOW_IDF_MIN_BYTES = 2_000  # too little to receive one more frame
CLOCK_TOLERANCE = 0.05  # crystals are a thousand times better; a wrong one is off by a half
MOST_LOST = 0.05  # of the probes; a heartbeat may get lost, two in a row should not
ERASE_MS = 45  # a sector's, as a rule (design/esp32.md); everything stands still meanwhile
STEP_MS = 50  # advice is rounded up to that


@dataclass(frozen=True)
class Finding:
    """severity: ERROR, WARNING or NOTE. where: a board, a pair of nodes, or the cluster."""

    severity: str
    where: str
    what: str
    remedy: str

    @property
    def line(self) -> str:
        return UNPRINTABLE.sub("\ufffd", f"{self.where}: {self.what}: {self.remedy}")


@dataclass(frozen=True)
class Pair:
    """The links between two nodes, both ways together: the worse of their round trips (ms)."""

    nodes: tuple[int, int]
    sent: int
    lost: int
    median: int | None
    max: int | None

    @property
    def title(self) -> str:
        return f"nodes {self.nodes[0]} and {self.nodes[1]}"


def findings(
    boards: Sequence[Probed],
    silent: Sequence[Silent],
    described: Cluster | None,
    marks: Mapping[int, str],
    survey: Survey | None = None,
    remote: Sequence[Probed] = (),
) -> list[Finding]:
    """All that is wrong, the worst first.

    described: None where there is no cluster.toml; boards that aren't in it are left alone.
    marks: by nodes that run, what a deployment of now would be marked with (deploying.mark).
    remote: other boards, which answer over the network (`as_told`).
    """
    ours = [board for board in boards if described is None or member_of(board, described)]
    found = [*_ports(silent), *_doubles(boards), *_versions(ours)]
    for board in ours:
        member = member_of(board, described)
        if member and member.is_client and board.has_raft is False:
            board = replace(board, has_raft=True)  # it needs none
        found += _board(board)
        if member or board.asked.node is not None:
            found += _not_running(board)
        if member:
            found += _not_as_described(board, member, marks)
    for board in (*ours, *remote):
        found += _radio_memory(board)
    link = described.link if described else WIFI
    clients = [board for board in ours if _is_client(board, described)]
    ours = [board for board in ours if board not in clients]
    found += _clients(clients)
    measured = [] if link == ESPNOW else pairs(ours)  # probes go by UDP
    statuses, busy = (survey.nodes, survey.busy) if survey else ({}, {})
    found += _cluster(ours, described, statuses, busy)
    if survey:
        found += _absent_clients(boards, survey) if described else ()
        found += _surveyed(survey, found)
    found += _links(measured, answering(ours), _starved(ours, statuses), link)
    if described:
        found += timing(described.heartbeat_ms, described.election_ms, measured)
    return sorted(found, key=lambda finding: SEVERITIES.index(finding.severity))


def notes(boards: Sequence[Probed], described: Cluster | None) -> list[Finding]:
    """Known faults, and trouble that is over. These don't change the exit status."""
    ours = [board for board in boards if described is None or member_of(board, described)]
    faults = known_faults.among((_name(b), b.asked.micropython, b.asked.chip) for b in ours)
    noted = [Finding(NOTE, where, fault.what, fault.remedy) for fault, where in faults.items()]
    for board in ours:
        if board.healed:
            noted.append(Finding(NOTE, _name(board), *healing.restart(board.healed)))
        if board.idf_min is not None and board.idf_min < LOW_IDF_MIN_BYTES:
            what = (
                f"ESP-IDF's heap was down to {board.idf_min:,} bytes since the start, so the radio "
                "has probably dropped datagrams in a burst"
            )
            remedy = (
                "they are sent again; if requests are slow or the leader changes often, send fewer "
                "requests at once, or use a board with PSRAM"
            )
            noted.append(Finding(NOTE, _name(board), what, remedy))
    return noted


def as_told(member: Member, status: Status, folder: Path) -> Probed:
    """A board without a cable, by its status. folder: where cluster.toml is."""
    role, version = status.role, status.interpreter_version
    chip = load_kind(member.board, project=folder).chip if member.board else ""
    asked = Asked(NETWORK, chip, member.mac, version, member.id, role, status.mark)
    asked = replace(asked, is_released=status.has_released_bluetooth)
    return Probed(
        asked, role, rssi=status.rssi, heap=status.heap_free,
        term=status.term if status.has_term else None, leader=status.leader,
        gone_back=status.rolled_back_mark, restarts=status.restarts, failures=status.failures,
        app_troubles=tuple(app_failures.troubles(status.fields)),
        last_failure=last_failure(status, folder), healed=healing.restart_cause(status.fields),
        idf_free=status.radio_free, idf_min=status.radio_min_free,
    )  # fmt: skip


def member_of(board: Probed, described: Cluster | None) -> Member | None:
    members = described.everyone.values() if described else ()
    return next((m for m in members if m.mac == board.asked.mac), None)


def _is_client(board: Probed, described: Cluster | None) -> bool:
    member = member_of(board, described)
    return member.is_client if member else board.runs == CLIENT


def _clients(boards: Sequence[Probed]) -> Iterator[Finding]:
    for board in boards:
        if board.runs == CLIENT and not board.leader and not board.reason:
            remedy = "check the nodes; after a change of their hosts or key, `raftctl deploy`"
            yield Finding(ERROR, _name(board), "it finds no leader", remedy)


def pairs(boards: Sequence[Probed]) -> list[Pair]:
    """Of all links that were measured."""
    found: defaultdict[tuple[int, int], list[Link]] = defaultdict(list)
    for link in (link for board in boards for link in board.links):
        found[min(link.node, link.peer), max(link.node, link.peer)].append(link)
    return [
        Pair(
            nodes,
            sum(link.sent for link in links),
            sum(link.lost for link in links),
            max((link.median for link in links if link.median is not None), default=None),
            max((link.max for link in links if link.max is not None), default=None),
        )
        for nodes, links in sorted(found.items())
    ]


def answering(boards: Sequence[Probed]) -> set[int]:
    """The nodes that run: those that say so, and those that have answered another's probe."""
    run = {board.asked.node for board in boards if is_up(board)}
    heard = {link.peer for board in boards for link in board.links if link.lost < link.sent}
    return {node for node in run | heard if node is not None}


def is_up(board: Probed) -> bool:
    return board.asked.is_running and board.runs != JOINING


def timing(
    heartbeat_ms: int, election_ms: tuple[int, int], measured: Sequence[Pair]
) -> Iterator[Finding]:
    """Whether the timeouts of cluster.toml fit to the round trips that were measured."""
    worst = max((pair.max for pair in measured if pair.max is not None), default=None)
    median = max((pair.median for pair in measured if pair.median is not None), default=0)
    if worst is None:
        return
    low, high = election_ms
    # One heartbeat may be lost, the next be as late as the slowest round trip, and find its
    # leader or its follower erasing flash: that is no leader's death yet.
    least = 2 * heartbeat_ms + worst + ERASE_MS
    # A pre-vote and a vote are two round trips: before they are done, the next node that stands
    # for election splits the votes.
    spread = 2 * median
    if low >= least and high - low >= spread:
        return
    advised = max(low, -least // STEP_MS * -STEP_MS)
    remedy = (
        f"set election_ms = [{advised}, {2 * max(advised, -spread // STEP_MS * -STEP_MS)}] in "
        "cluster.toml, and `raftctl deploy`"
    )
    if low < least:
        why = (
            f"two heartbeats of {heartbeat_ms} ms, a round trip of {worst} ms and a flash erase "
            f"of {ERASE_MS} ms take longer than the shortest election timeout, {low} ms"
        )
        yield Finding(ERROR, "cluster", why, remedy)
    if high - low < spread:
        why = (
            f"election timeouts differ by no more than {high - low} ms, and a vote takes "
            f"{spread} ms"
        )
        yield Finding(WARNING, "cluster", why, remedy)


# One board


def _ports(silent: Sequence[Silent]) -> Iterator[Finding]:
    for port in silent:
        what, _, remedy = port.problem.removeprefix(f"{port.port} ").rpartition(": ")
        yield Finding(WARNING, port.port, what, remedy)


def _name(board: Probed) -> str:
    node = board.asked.node
    kind = "client" if board.runs == CLIENT else "node"
    return board.asked.port if node is None else f"{kind} {node}"


def _board(board: Probed) -> Iterator[Finding]:
    name, version = _name(board), board.asked.micropython
    if version and _number(version) < OLDEST:
        oldest = ".".join(map(str, OLDEST))
        remedy = "`raftctl up --firmware FILE` with a newer one"
        yield Finding(ERROR, name, f"MicroPython {version} is older than {oldest}", remedy)
    if board.has_raft is False:
        what = "its flash has no partition for the raft log"
        yield Finding(ERROR, name, what, "`raftctl up` flashes the table of its kind")
    if board.pm:
        what = f"Wi-Fi power save is on (pm={board.pm}) and holds datagrams back"
        remedy = "reset the board, and let no app set `pm`"
        yield Finding(ERROR, name, what, remedy)
    if board.rssi is not None and board.rssi < WEAK_DBM:
        what = f"its signal is weak, {board.rssi} dBm"
        remedy = f"put the board or the access point elsewhere, until it is {WEAK_DBM} or more"
        yield Finding(WARNING, name, what, remedy)
    if board.heap is not None and board.heap < LOW_HEAP_BYTES:
        what = f"{board.heap} bytes of heap are free, fewer than {LOW_HEAP_BYTES}"
        yield Finding(WARNING, name, what, "reduce the app's memory use, or run no app")
    if board.is_lost:
        what = "it hasn't answered every request"
        remedy = "check its cable, or bring its firmware up to date with `raftctl deploy`"
        yield Finding(WARNING, name, what, remedy)
    if board.gone_back:
        what = "it has rolled back, because its last update failed"
        yield Finding(ERROR, name, what, "`raftctl deploy` tries it again, and shows why")
    if told := failed(board.restarts, board.failures):
        told += f"; at last {board.last_failure}" * bool(board.last_failure)
        is_remote = board.asked.port == NETWORK
        command = f"logs {board.asked.node}" if is_remote else f"monitor {board.asked.port}"
        yield Finding(WARNING, name, told, f"see why with `raftctl {command}`")
    for what, remedy in board.app_troubles:
        yield Finding(WARNING, name, what, remedy)
    yield from _clock(board)


def _radio_memory(board: Probed) -> Iterator[Finding]:
    if board.idf_free is not None and board.idf_free < LOW_IDF_BYTES:
        what = (
            f"{board.idf_free:,} bytes of ESP-IDF's heap are free, and below {LOW_IDF_BYTES:,} the "
            "radio may stop sending"
        )
        remedy = f"reset the board; if that repeats, {healing.MEMORY_REMEDY}"
        yield Finding(WARNING, _name(board), what, remedy)


def _clock(board: Probed) -> Iterator[Finding]:
    clock = board.clock
    if clock is None:
        return
    if clock.board < 0:
        remedy = f"see why with `raftctl monitor {board.asked.port}`"
        yield Finding(ERROR, _name(board), "it has restarted meanwhile", remedy)
    elif not (
        clock.least * (1 - CLOCK_TOLERANCE) <= clock.board <= clock.most * (1 + CLOCK_TOLERANCE)
    ):
        what = f"its clock has counted {clock.board:.0f} ms in {clock.least:.0f} to "
        remedy = "flash MicroPython for this kind of board; if it is, exchange the board"
        yield Finding(ERROR, _name(board), f"{what}{clock.most:.0f} ms", remedy)


def _number(version: str) -> tuple[int, ...]:
    return tuple(int(part) for part in version.split(".")[:2])


def _not_running(board: Probed) -> Iterator[Finding]:
    name, port = _name(board), board.asked.port
    if board.runs == NOTHING:
        yield Finding(ERROR, name, "it has no MicroPython", "`raftctl up` flashes it")
    elif board.runs == IN_LOADER:
        yield Finding(ERROR, name, "it waits in its ROM loader", "press RESET, or `raftctl up`")
    elif board.runs in (OTHER, STUBBORN):
        yield Finding(ERROR, name, "another program runs there", "`raftctl up` puts a node there")
    elif board.runs == AT_REPL and board.has_raft:
        what, remedy = "no node runs, and its REPL waits", "`raftctl deploy`"
        if board.reason:
            what += f" ({board.reason})"
        else:
            ends = board.asked.ends
            what += f" ({ends.why})" if ends.why else ""
            remedy = f"{ends.remedy}, and see what it says with `raftctl monitor {port}`"
        yield Finding(ERROR, name, what, remedy)
    elif board.runs == JOINING or board.reason and board.asked.is_running:
        what = f"it can't join the Wi-Fi ({board.reason or 'nothing is known yet'})"
        yield Finding(ERROR, name, what, joining.remedy_for(board.reason))


def _not_as_described(board: Probed, member: Member, marks: Mapping[int, str]) -> Iterator[Finding]:
    has_joined = is_up(board) and not board.reason
    if board.ip and is_address(member.host) and has_joined and board.ip != member.host:
        what = f"its address is {board.ip}, and its host in cluster.toml {member.host}"
        remedy = "let the router always give it that one, or correct host and `raftctl deploy`"
        yield Finding(ERROR, member.title, what, remedy)
    mark = board.asked.deployed.partition(".")[0]
    if marks.get(member.id, mark) != mark:
        what = "what was deployed isn't what cluster.toml and firmware/ say now"
        yield Finding(WARNING, member.title, what, "`raftctl deploy`")


# Several


def _doubles(boards: Sequence[Probed]) -> Iterator[Finding]:
    for node in sorted({b.asked.node for b in boards if b.asked.node is not None}):
        same = [board.asked.port for board in boards if board.asked.node == node]
        if len(same) > 1:
            what = f"there is more than one, at {' and '.join(same)}"
            remedy = "give each board its own node in cluster.toml, and `raftctl deploy`"
            yield Finding(ERROR, f"node {node}", what, remedy)


def _versions(boards: Sequence[Probed]) -> Iterator[Finding]:
    versions: defaultdict[str, list[str]] = defaultdict(list)
    for board in boards:
        if board.asked.micropython:
            versions[board.asked.micropython].append(_name(board))
    if len(versions) > 1:
        parts = [f"{version} on {', '.join(names)}" for version, names in sorted(versions.items())]
        remedy = known_faults.USE_DEFAULT
        yield Finding(WARNING, "boards", f"MicroPython {'; '.join(parts)}", remedy)


def _surveyed(survey: Survey, by_cable: Sequence[Finding]) -> list[Finding]:
    """The survey's troubles. A cable tells better why a board or the whole cluster is silent."""
    explained = {one.where for one in by_cable if one.severity == ERROR}
    found = [
        Finding(ERROR if one.type in GRAVE else WARNING, one.where, one.what, one.remedy)
        for one in health.troubles(survey)
        if one.type not in SILENCE or (survey.nodes or survey.busy) and one.where not in explained
    ]
    return [one for one in found if one not in by_cable]


def _absent_clients(boards: Sequence[Probed], survey: Survey) -> Iterator[Finding]:
    here = {board.asked.mac for board in boards}
    for client in survey.cluster.clients.values():
        if not (client.sleeps or client.mac in here or client.id in survey.clients):
            what = f"its board, {client.mac}, isn't plugged in here, and is silent"
            yield Finding(ERROR, client.title, what, "give it power; plug it in here to learn more")


def _starved(boards: Sequence[Probed], statuses: Statuses) -> set[int]:
    """Nodes that may be silent for want of memory, or because they keep restarting."""
    found = {node for node, status in statuses.items() if status.is_overfull}
    for board in boards:
        is_low = board.heap is not None and board.heap < LOW_HEAP_BYTES
        is_low |= board.idf_free is not None and board.idf_free < LOW_IDF_BYTES
        has_restarted = board.clock is not None and board.clock.board < 0
        if board.asked.node is not None and (is_low or has_restarted):
            found.add(board.asked.node)
    return found


def _cluster(
    boards: Sequence[Probed],
    described: Cluster | None,
    statuses: Statuses,
    busy: Statuses,
) -> Iterator[Finding]:
    alive = answering(boards) | {*statuses, *busy}
    known = alive | {link.peer for board in boards for link in board.links}
    for member in described.nodes.values() if described else ():
        known.add(member.id)
        is_here = any(board.asked.mac == member.mac for board in boards)
        if not member.mac and member.id not in alive:
            what = f"its computer, {member.host}, doesn't answer"
            remedy = f"start it there, with `raftctl node --id {member.id}` or its service"
            yield Finding(ERROR, f"node {member.id}", what, remedy)
        elif not is_here and member.id not in alive:
            what = f"its board, {member.mac}, isn't plugged in here, and answers no other node"
            remedy = "give it power; plug it in here to learn more"
            yield Finding(ERROR, f"node {member.id}", what, remedy)
    voters = set(described.voters) if described else known
    without = [board for board in boards if board.runs in (LEARNER, OUT)]
    # If voters are merely silent, the boards on cables tell more than the statuses.
    is_stuck = majority.unable(statuses, busy) and not verdict.leader_among(statuses, busy)
    damage = majority.missing(statuses, busy, voters) if is_stuck else None
    foreign = foreign_of(statuses)
    boards = [board for board in boards if board.asked.node not in foreign]
    for board in without:
        is_explained = statuses.get(board.asked.node or 0, NO_STATUS).recovery_index
        if board.asked.node in voters and not (
            damage or is_explained or any(foundings.troubles(statuses))
        ):
            yield _without_a_vote(board)
    standing = (alive & voters) - {board.asked.node for board in without}
    standing -= majority.unable(statuses, busy).keys()
    if damage:
        yield Finding(ERROR, *damage[:3])
    else:
        yield from _outage([board for board in boards if board.term is not None], voters, standing)


def _without_a_vote(board: Probed) -> Finding:
    if board.runs == OUT:
        remedy = f"`raftctl add {board.asked.node}`, or remove it from cluster.toml"
        return Finding(WARNING, _name(board), "it is no member any more", remedy)
    what = "it has no vote: its flash was empty, swapped or damaged, or it isn't added yet"
    remedy = "keep all nodes running until the leader has heard from each; see `raftctl members`"
    return Finding(WARNING, _name(board), what, remedy)


def _outage(nodes: Sequence[Probed], voters: set[int], standing: set[int]) -> Iterator[Finding]:
    """Puts the verdict into words, and names rival leaders, which the verdict doesn't know of."""
    newest = max((node.term or 0 for node in nodes), default=0)
    leader = max((node.leader or 0 for node in nodes if node.term == newest), default=0)
    type_ = verdict.outage(voters, standing, leader)
    leading = [node for node in nodes if node.runs == "leader"]
    names = " and ".join(_name(node) for node in leading)
    if type_ == "no_majority":
        needed = quorum.Voters(standing, len(voters)).needed
        what = f"{len(standing)} of {len(voters)} voters run, {needed} are needed"
        yield Finding(ERROR, "cluster", what, "bring up the others")
    elif sum(node.term == newest for node in leading) > 1:
        remedy = "this is a bug: keep all logs (`raftctl monitor --log-dir`), and report it"
        yield Finding(ERROR, "cluster", f"{names} lead in the same term, {newest}", remedy)
    elif len(leading) > 1:
        remedy = "check that they reach each other, and try again in a moment"
        yield Finding(WARNING, "cluster", f"{names} lead, in different terms", remedy)
    elif nodes and type_ == "no_leader":
        remedy = "check links and timeouts, and watch an election with `raftctl monitor`"
        yield Finding(ERROR, "cluster", "no node leads", remedy)


def _links(
    measured: Sequence[Pair], alive: set[int], starved: set[int], link: str
) -> Iterator[Finding]:
    for pair in measured:
        if not alive.issuperset(pair.nodes):
            continue  # one of them is dead, which is told
        short = starved.intersection(pair.nodes)
        if short and pair.lost > MOST_LOST * pair.sent:
            what = (
                f"{pair.lost} of {pair.sent} probes were lost while node {min(short)} was short of "
                "memory, or restarted"
            )
            remedy = "fix that first; `raftctl status` shows whether the store is too full for it"
            yield Finding(ERROR, pair.title, what, remedy)
        elif pair.lost == pair.sent and link == BOTH:
            what = "UDP doesn't reach between them, so they depend on ESP-NOW"
            remedy = 'check the router, and switch off its "client isolation"'
            yield Finding(WARNING, pair.title, what, remedy)
        elif pair.lost == pair.sent:
            what = f"they can't reach each other, {pair.lost} of {pair.sent} probes were lost"
            remedy = (
                'switch off "client isolation" in the access point, and check their hosts in '
                "cluster.toml"
            )
            yield Finding(ERROR, pair.title, what, remedy)
        elif pair.lost > MOST_LOST * pair.sent:
            what = f"{pair.lost} of {pair.sent} probes were lost"
            remedy = "put them nearer to the access point, or let that use another channel"
            yield Finding(WARNING, pair.title, what, remedy)

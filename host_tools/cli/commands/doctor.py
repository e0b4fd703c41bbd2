"""`raftctl doctor`"""

import dataclasses
import json
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

import click
from rich.console import Console
from rich.table import Table
from rich.text import Text

from host_tools import dry_run
from host_tools.cli.options import (
    NEGATIVE,
    NOT_POSSIBLE,
    Failure,
    boards_argument,
    cluster_option,
    json_option,
)
from host_tools.client import Client
from host_tools.config import boards, cluster
from host_tools.config.cluster import DEFAULT_FILE, Cluster
from host_tools.config.model import ESPNOW
from host_tools.config.secrets_file import SecretsError
from host_tools.config.tomlfile import FileError
from host_tools.device import ports, search
from host_tools.device.detect import Asked, Silent
from host_tools.device.ports import PortError
from host_tools.device.probe import Probed, Report, examine
from host_tools.ops import doctor as judging
from host_tools.ops import hardware_report
from host_tools.ops.deploy import plan
from host_tools.ops.deploy.checks import apps
from host_tools.ops.deploy.outcome import DeployError
from host_tools.ops.diagnosis import health, survey
from host_tools.ops.diagnosis.survey import Survey
from host_tools.ops.doctor import ERROR, NOTE, WARNING, Finding, Pair
from host_tools.ops.memory import capacity
from host_tools.text import UNTOLD, size
from host_tools.toolchain import symbols
from host_tools.ui import tables

STYLES = {ERROR: "bold red", WARNING: "yellow", NOTE: "cyan"}
NOTHING_WRONG = "Nothing is wrong."


@click.command()
@cluster_option
@boards_argument
@json_option
@click.option(
    "--report", "is_report", is_flag=True, help="Print an anonymous hardware report to share."
)
def doctor(cluster_file: Path, names: tuple[str, ...], as_json: bool, is_report: bool) -> None:
    """Find what is wrong with boards, and how to fix it.

    Checks each board, and measures round trips and packet loss between them. Running nodes keep
    running. Other software is stopped and restarted; a board without MicroPython is reset. A port
    where no board of cluster.toml was seen is tried only while one is missing, and gets only Enter
    unless it replies as a board does. Without that file, the checks that need it are skipped. If no
    board is on USB, the boards are asked over the network, which tells nothing of their links and
    clocks.

    --report prints the results as Markdown, without names, addresses, networks or keys.

    The exit status is 1 if something is wrong. Notes, such as the known faults of a MicroPython
    version, don't change it.
    """
    is_absent = cluster_file == Path(DEFAULT_FILE) and not cluster_file.exists()
    listed = None if is_absent else cluster.load(cluster_file)
    described = listed if listed and listed.has_boards else None
    console = tables.console()
    try:
        with _reporting(console, as_json or is_report) as report:
            report("asking the boards")
            surveyed = _survey(listed) if listed and not names and not ports.found() else None
            if surveyed and (described or surveyed.nodes):
                found, examined = [], _remote(surveyed, [])
            else:
                if listed and not described:
                    note = "is a cluster of this machine: checking the boards without it."
                    click.echo(f"{cluster_file} {note}", err=True)
                found = _find(described, names)
                examined = examine([b for b in found if isinstance(b, Asked)], report)
                examined = [_read(board, cluster_file.parent) for board in examined]
                surveyed = _survey(listed) if listed else None
                if not found:  # Only other devices are on USB.
                    examined = _remote(surveyed, [])
            report("comparing what was deployed")
            marks, unknown = _marks(described, examined)
            remote = _remote(surveyed, examined)
    except (PortError, DeployError) as e:
        raise Failure(str(e), NOT_POSSIBLE) from e
    silent = [board for board in found if isinstance(board, Silent)]
    findings = judging.findings(examined, silent, described, marks, surveyed, remote) + unknown
    notes = judging.notes([*examined, *remote], described)
    notes += [Finding(NOTE, *one[:3]) for one in health.notes(surveyed.nodes if surveyed else {})]
    pairs = [] if described and described.link == ESPNOW else judging.pairs(examined)
    if as_json:
        shown: dict[str, Sequence[Probed | Pair | Finding]] = {
            "boards": examined,
            "pairs": pairs,
            "findings": findings,
            "notes": notes,
        }
        click.echo(json.dumps({key: [dataclasses.asdict(v) for v in shown[key]] for key in shown}))
    elif is_report:
        for line in hardware_report.report(examined, described, findings):
            click.echo(line)
    else:
        _show(console, examined, pairs, [*findings, *notes])
    if findings:
        raise SystemExit(NEGATIVE)


def _find(described: Cluster | None, named: Sequence[str]) -> search.Found:
    if named or not described:
        return search.everything(named)

    def are_online(ids: list[int]) -> bool:
        surveyed = _survey(described)
        online = {*surveyed.nodes, *surveyed.clients}
        return all(id in online or described.everyone[id].sleeps for id in ids)

    # A dead board is the usual reason for this command, and no reason to reset a printer.
    return search.members(
        described, described.everyone, ports.found(), are_online=are_online, spares_strangers=True
    )


def _survey(described: Cluster) -> Survey:
    try:
        with Client(described.path, capacity.ASK_S) as client:
            surveyed = survey.take(client, capacity.ASK_S)
            survey.measure_records(client, surveyed)
            return surveyed
    except (FileError, OSError):  # Without a key or a network, the cables still tell something.
        return Survey(described, {})


def _remote(surveyed: Survey | None, examined: Sequence[Probed]) -> list[Probed]:
    """The boards that have sent a status, and weren't examined already."""
    if not surveyed:
        return []
    here, told = {board.asked.mac for board in examined}, {**surveyed.nodes, **surveyed.clients}
    return [
        judging.as_told(member, told[member.id], surveyed.cluster.path.parent)
        for member in surveyed.cluster.everyone.values()
        if member.mac and member.mac not in here and member.id in told
    ]


def _read(board: Probed, folder: Path) -> Probed:
    """The same with the text of the error that it tells."""
    known = symbols.load(folder, board.asked.node, board.asked.deployed)
    return dataclasses.replace(board, reason=known.text(board.reason)) if known else board


def _marks(
    described: Cluster | None, examined: Sequence[Probed]
) -> tuple[dict[int, str], list[Finding]]:
    """By nodes, what `raftctl deploy` would mark them with; or why that isn't known."""
    if described is None:
        return {}, []
    try:
        secrets = plan.secrets_of(described)
    except SecretsError as e:
        what, _, remedy = str(e).rpartition(": ")
        return {}, [Finding(WARNING, "cluster", what, remedy)]
    marks = {}
    if any(board.asked.is_running for board in examined):
        described = apps.record(described, dry_run.run)[0]  # A mark depends on the memory plan.
    for board in examined:
        member = judging.member_of(board, described)
        if member and board.asked.is_running:
            kind = boards.load(member.board, project=described.folder)
            config = plan.config_of(described, member, kind, secrets)
            marks[member.id] = plan.mark(config, board.asked.micropython, described)
    return marks, []


@contextmanager
def _reporting(console: Console, is_silent: bool) -> Iterator[Report]:
    """What is being done, in one line on a terminal, and elsewhere a line for each step."""
    if is_silent:
        yield lambda step: None
    elif console.is_terminal:
        with console.status("") as status:
            yield status.update
    else:
        yield click.echo


def _show(
    console: Console, examined: Sequence[Probed], pairs: Sequence[Pair], findings: Sequence[Finding]
) -> None:
    if examined:
        console.print(_board_table(examined))
        console.print()
    if pairs:
        console.print(_pair_table(pairs))
        console.print()
    for finding in findings:
        severity = f"{finding.severity:8}", STYLES[finding.severity]
        console.print(Text.assemble(severity, finding.line), soft_wrap=True)
    if all(finding.severity == NOTE for finding in findings):
        click.echo(NOTHING_WRONG)


def _board_table(examined: Sequence[Probed]) -> Table:
    left = "port", "runs", "MicroPython", "address"
    links = ["link"] if any(board.link for board in examined) else []
    forms = ["Bluetooth"] if any(board.asked.bluetooth for board in examined) else []
    more = *links, *forms
    made = tables.plain_table("node", *left, "RSSI", "heap", "clock", *more, left=(*left, *more))
    for board in sorted(examined, key=lambda b: (b.asked.node is None, b.asked.node)):
        made.add_row(
            _or_untold(board.asked.node), tables.short(board.asked.port), board.runs,
            _or_untold(board.asked.micropython), _or_untold(board.ip),
            _or_untold(board.rssi, " dBm"), size(board.heap) if board.heap else UNTOLD,
            _rate(board), *[board.link for _ in links],
            *[board.asked.bluetooth or UNTOLD for _ in forms],
            style=tables.ROLE_STYLES.get(board.runs),
        )  # fmt: skip
    return made


def _pair_table(pairs: Sequence[Pair]) -> Table:
    made = tables.plain_table("nodes", "lost", "of", "median", "slowest", left=("nodes",))
    for pair in pairs:
        made.add_row(
            f"{pair.nodes[0]} - {pair.nodes[1]}", str(pair.lost), str(pair.sent),
            _or_untold(pair.median, " ms"), _or_untold(pair.max, " ms"),
        )  # fmt: skip
    return made


def _or_untold(value: int | str | None, unit: str = "") -> str:
    return UNTOLD if value in (None, "") else f"{value}{unit}"


def _rate(board: Probed) -> str:
    """How fast its clock is, compared to the host's."""
    clock = board.clock
    return f"{100 * clock.board / clock.host:.0f}%" if clock and clock.host else UNTOLD

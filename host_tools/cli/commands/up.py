"""`raftctl up` and `raftctl deploy`"""

import json
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import click
from rich.table import Table

from host_tools.cli import completion, one_cable, prompts, targets
from host_tools.cli.commands import check
from host_tools.cli.options import (
    NOT_POSSIBLE,
    Failure,
    baud_option,
    cluster_option,
    json_option,
    ports_option,
)
from host_tools.compat import is_terminal
from host_tools.config import boards, cluster
from host_tools.config.cluster import Cluster
from host_tools.device import bluetooth_memory, detect, known_faults, ports, search, usb
from host_tools.device.detect import Asked, Silent
from host_tools.ops import client_boards, ota, page
from host_tools.ops.deploy import plan
from host_tools.ops.deploy.cable.preparation import flash_blank_boards, precheck
from host_tools.ops.deploy.job import Job
from host_tools.ops.deploy.rollout import Rollout
from host_tools.text import UNTOLD
from host_tools.toolchain import symbols
from host_tools.ui import tables
from host_tools.ui.progress import reporting

ON_TRIAL = "on trial for up to 20 s more; a failure or a power cut until then rolls a board back"

nodes_argument = click.argument(
    "nodes", nargs=-1, metavar="[NODES|PORTS]", shell_complete=completion.nodes
)
force_option = click.option(
    "--force",
    is_flag=True,
    help="Check the files even of nodes that seem up to date, and deploy an app that seems too "
    "large or fails its dry run. Accept the problems that the boards have now.",
)
change_outputs_option = click.option(
    "--change-outputs",
    is_flag=True,
    help="Deploy an app that changes an output's lock or safe level. Switch the load's power off "
    "first.",
)
cut_runs_option = click.option(
    "--cut-runs",
    is_flag=True,
    help="After two minutes of waiting, restart a board even during a run that can't be resumed.",
)
at_once_option = click.option(
    "--at-once", is_flag=True, help="Restart all running nodes at the same time, even during a run."
)


@click.command()
@nodes_argument
@cluster_option
@ports_option
@click.option(
    "--firmware",
    "firmwares",
    multiple=True,
    type=click.Path(path_type=Path),
    metavar="FILE",
    help="MicroPython's .bin; repeat for several chips.  [default: from `raftctl firmware`]",
)
@click.option(
    "--no-app",
    is_flag=True,
    help="Start only the nodes, without their apps, so that no job runs before `raftctl import`.",
)
@baud_option
@force_option
@change_outputs_option
@cut_runs_option
@prompts.options
@at_once_option
@json_option
def up(
    nodes: tuple[str, ...],
    cluster_file: Path,
    names: tuple[str, ...],
    firmwares: tuple[Path, ...],
    no_app: bool,
    baud: int,
    force: bool,
    change_outputs: bool,
    cut_runs: bool,
    yes: bool,
    backup: Path | None,
    at_once: bool,
    as_json: bool,
) -> None:
    """Flash, deploy and start the boards in cluster.toml.

    NODES are ids, such as 1 3, and PORTS are serial ports; the default is all nodes and client
    boards. They are identified by MAC address, whatever their port.

    Each board gets MicroPython if it is missing or different, the firmware files that changed, and
    its configuration. Boards that are up to date are left alone, and the raft log is kept. If a
    board holds other software, `up` lists its files and asks before overwriting them. In a script,
    pass --backup to save them first, or --yes.

    Running nodes restart one at a time, the leader last, and never one that the majority depends
    on. Use --at-once if old and new nodes can't work together, as with firmware before 0.8.0. A
    node that isn't a member yet waits for `raftctl add`. A failure on one board doesn't stop the
    others, unless the app fails: then they keep their version. The exit status is 2 if any board
    failed.
    """
    _roll_out(
        nodes, cluster_file, names, firmwares, yes, backup, force, change_outputs, cut_runs,
        at_once, as_json, baud, no_app,
    )  # fmt: skip


@click.command()
@nodes_argument
@cluster_option
@ports_option
@force_option
@change_outputs_option
@cut_runs_option
@click.option(
    "--check",
    "only_check",
    is_flag=True,
    help="Try the app and print its memory budget; change no board.",
)
@prompts.options
@at_once_option
@json_option
def deploy(
    nodes: tuple[str, ...],
    cluster_file: Path,
    names: tuple[str, ...],
    force: bool,
    change_outputs: bool,
    cut_runs: bool,
    only_check: bool,
    yes: bool,
    backup: Path | None,
    at_once: bool,
    as_json: bool,
) -> None:
    """Deploy firmware, configuration and app; `up` without flashing.

    NODES are ids, such as 1 3, and PORTS are serial ports; the default is all nodes. A running node
    whose board isn't on USB is updated over the network, and rolls back if the new version fails.

    Only files whose hashes differ are copied. A node that reports an unchanged deployment is left
    alone; --force stops it, checks all its files and restarts it.

    The app in cluster.toml is deployed with all files in its folder. It first runs on a simulated
    board, and is refused if that shows a certain mistake. It is also refused if it is too large
    for a board's memory, or leaves too little for the stored keys and values; --check prints the
    figures. If a board with the new version has a problem that it didn't have before, no further
    board gets it, and the exit status is 2. The first board also leads for a moment if the app has
    a leader_only job. The last lines name the jobs that have run nowhere yet.

    A change of an output's lock or safe level is refused if it could close two relays at once. So
    is a new declaration of a setting that doesn't allow its stored value.
    """
    if only_check:
        return check.report(cluster.load(cluster_file), as_json, force)
    _roll_out(
        nodes, cluster_file, names, None, yes, backup, force, change_outputs, cut_runs, at_once,
        as_json,
    )  # fmt: skip


def _roll_out(
    named: Sequence[str],
    cluster_file: Path,
    names: Sequence[str],
    firmwares: Sequence[Path] | None,
    yes: bool,
    backup: Path | None,
    force: bool,
    change_outputs: bool,
    cut_runs: bool,
    at_once: bool,
    as_json: bool,
    baud: int = ports.FLASH_BAUD,
    no_app: bool = False,
) -> None:
    described = cluster.load(cluster_file)
    if no_app:
        described = described.without_apps()
    nodes = [int(name) for name in named if name.isdecimal()]
    places = [usb.pin(name) for name in named if not name.isdecimal()]
    _check(nodes, described)
    secrets = plan.secrets_of(described)
    for warning in check.try_apps(described, force):
        click.echo(f"warning: {warning}", err=True)
    try:
        found = _find(described, nodes, places, names, is_flashing=firmwares is not None)
        nodes += targets.nodes_at([usb.current(place) for place in places], found, described)
    except ports.PortError as e:
        raise Failure(str(e), NOT_POSSIBLE) from e
    nodes = nodes or _all_boards(described, found, is_flashing=firmwares is not None)
    macs = [described.everyone[node].mac for node in nodes]
    found = prompts.settle(found, macs, yes, backup, cluster_file)
    console = tables.console()
    jobs = [] if firmwares is None else precheck(described, nodes, found, firmwares)
    if not jobs or not all(job.problem for job in jobs):
        _announce_build(jobs)
        with reporting(console, as_json) as report:
            flashed = flash_blank_boards(jobs, described, secrets, firmwares or (), baud, report)
        check.refuse_unequal_machines(described)
        check.refuse_stored_settings(described)
        check.warn(described, is_flashing=firmwares is not None)
        with reporting(console, as_json) as report:
            rollout = Rollout(
                described, secrets, firmwares, force, at_once, report, baud,
                change_outputs=change_outputs, cut_runs=cut_runs,
                warn=lambda line: click.echo(f"warning: {line}", file=sys.stderr),
            )  # fmt: skip
            jobs = rollout.run(nodes, found, flashed)
    failed = [job for job in jobs if job.problem]
    changed = [job for job in jobs if job.written and job.address and not job.problem]
    check.tidy_settings(described, [job.member.id for job in changed])
    for job in jobs:
        for note in [note for note in job.notes if note not in job.untried]:
            click.echo(f"warning: {job.member.title}: {note}", err=True)
    if firmwares is not None:
        faults = known_faults.among((job.member.title, job.micropython, _chip(job)) for job in jobs)
        for fault, where in faults.items():
            click.echo(f"note: {where}: {fault.what}: {fault.remedy}", err=True)
    if as_json:
        click.echo(json.dumps([_as_object(job) for job in jobs]))
    else:
        console.print(_table(jobs))
        if released := [job.member.title for job in jobs if job.flashed and job.releases]:
            click.echo(f"{', '.join(released)}: {bluetooth_memory.RELEASED}")
        heaps = [
            f"{job.heap.free:,} on {job.member.title}" + " during its trial" * job.heap.during_trial
            for job in jobs
            if job.heap
        ]
        if heaps:
            click.echo(f"bytes of heap free after the start: {', '.join(heaps)}")
        running = {job.member.id: job.address for job in jobs if not job.problem}
        if line := page.line(described, running):
            click.echo(line)
        silent = [board.problem for board in found if isinstance(board, Silent) and failed]
        for line in [*map(_told, failed), *silent]:
            click.echo(line, err=True)
        on_cable = [job for job in jobs if job.asked]
        if firmwares is not None and on_cable and not any(job.problem for job in on_cable):
            if line := one_cable.next_step(described, found, at_once):
                click.echo(line)
    if on_trial := [job.member.title for job in jobs if job.is_on_trial]:
        click.echo(f"note: {', '.join(on_trial)}: {ON_TRIAL}", err=True)
    for line in dict.fromkeys(line for job in jobs for line in job.untried):
        click.echo(f"note: {line}", err=True)
    if failed:
        raise SystemExit(NOT_POSSIBLE)


def _find(
    described: Cluster, nodes: list[int], places: list[str], names: Sequence[str], is_flashing: bool
) -> search.Found:
    """places: the ports among the arguments. names: those of --port. Raises PortError."""

    def is_client_online(id: int) -> bool:
        if described.clients[id].sleeps:
            return symbols.was_deployed(described.folder, id)
        return bool(client_boards.status(described, id))

    def are_online(ids: list[int]) -> bool:
        absent = described.nodes.keys() & ids
        if is_flashing or not all(map(is_client_online, {*ids} - absent)):
            return False
        return not absent or ota.reach(described, absent).keys() >= absent

    wanted = nodes or [*described.everyone]
    are_new = targets.are_new(described, wanted)
    if names or places and not nodes:
        found = detect.ask_all([*places, *names], is_flashing, are_new)
        search.remember(described, found)
        return found
    on_usb = ports.candidates() if is_flashing else ports.found()
    others = [usb.pin(name) for name in ports.distinct([*places, *on_usb]) if name not in places]
    found = detect.ask_all(places, is_flashing) if places else []
    found += search.members(described, wanted, others, is_flashing, are_new, are_online)
    return detect.each_once(found)


def _announce_build(checked: Sequence[Job]) -> None:
    """On a terminal, name the boards that will be left out before the user has to wait."""
    if is_terminal(sys.stderr):
        for job in checked:
            if job.problem:
                click.echo(f"warning: {_told(job)}", err=True)
        click.echo("Building the firmware. That can take half a minute the first time.", err=True)


def _all_boards(
    described: Cluster, found: Sequence[Asked | Silent], is_flashing: bool
) -> list[int]:
    """Their ids, without the clients that sleep out of reach: each may take long to wake."""
    plugged_in = {board.mac for board in found if isinstance(board, Asked)}
    members = [member for member in described.everyone.values() if member.mac]
    asleep = [member.id for member in members if member.sleeps and member.mac not in plugged_in]
    if asleep:
        ids = " ".join(map(str, asleep))
        how = "plug them in" if is_flashing else f"`raftctl deploy {ids}` waits until they wake"
        click.echo(f"warning: clients that sleep are left out: {how}", err=True)
    return sorted(member.id for member in members if member.id not in asleep)


def _check(nodes: Sequence[int], described: Cluster) -> None:
    known = ", ".join(map(str, sorted(described.everyone)))
    for node in nodes:
        if node not in described.everyone:
            raise Failure(
                f"{described.path} has no node {node}: its nodes are {known}", NOT_POSSIBLE
            )
    if not described.has_boards:
        raise Failure(
            f"{described.path} is a cluster of this machine (`raftctl node --id 1`): for boards, "
            "plug them in and run `raftctl init`, which keeps the app and your settings",
            NOT_POSSIBLE,
        )


def _chip(job: Job) -> str:
    """Empty if the board wasn't found."""
    if job.asked:
        return job.asked.chip
    if job.reached and job.config:
        return boards.load(job.member.board, project=job.project).chip
    return ""


def _port(job: Job) -> str:
    return "network" if job.reached else tables.short(job.port)


def _table(jobs: Sequence[Job]) -> Table:
    names = "node", "port", "MAC", "MicroPython", "address", "done"
    made = tables.plain_table(*names, left=names)
    for column in made.columns:
        if column.header in ("MicroPython", "done"):
            column.no_wrap, column.overflow = False, "fold"
    for job in jobs:
        cells = (_port(job), job.member.mac, job.micropython, job.address, _done(job))
        made.add_row(
            str(job.member.id),
            *(cell or UNTOLD for cell in cells),
            style="red" if job.problem else "green",
        )
    return made


def _told(job: Job) -> str:
    """Its problem, below the traceback of its program, if that has failed."""
    traceback = [job.failure] if "\n" in job.failure else []
    return "\n".join([*traceback, f"{job.member.title}: {job.problem}"])


def _done(job: Job) -> str:
    next_step = f"; no member: `raftctl add {job.member.id}`" if job.is_stranger else ""
    if job.was_up:
        return "nothing: it was up" + next_step
    done = ["MicroPython flashed"] if job.flashed else []
    done += ["new raft log"] if job.wiped else []
    if job.problem and not job.asked and not job.reached and job.was_tried:
        return "not found"
    if job.problem:
        causes = ["its app fails"] if job.failure and job.is_app_blamed else []
        causes += ["rolled back"] if job.has_rolled_back else []
        return ", ".join(done + (causes or ["failed" if job.was_tried else "not tried"]))
    count = len(job.written)
    done.append(f"{count} file{'s' if count != 1 else ''} written" if count else "no file written")
    done += [f"{job.room_kb} KB for keys and values"] if job.room_kb else []
    return ", ".join(done) + next_step


def _as_object(job: Job) -> dict[str, Any]:
    return {
        "node": job.member.id,
        "mac": job.member.mac,
        "address": job.address,
        "port": job.port,
        "micropython": job.micropython,
        "flashed": job.flashed,
        "released": "released" in job.config.get("board", {}),
        "wiped": job.wiped,
        "room_kb": job.room_kb,
        "heap_free": job.heap and job.heap.free,
        "warnings": job.notes,
        "known_faults": [fault.what for fault in known_faults.of(job.micropython, _chip(job))],
        "written": job.written,
        "removed": job.removed,
        "was_up": job.was_up,
        "is_member": not (job.is_stranger or job.member.is_client),
        "problem": job.problem,
        "was_tried": job.was_tried,
        "failure": job.failure,
    }

"""`raftctl up` and `raftctl deploy`"""

import json
import sys
from collections.abc import Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Any

import click
from rich.table import Table

from host_tools import dry_run
from host_tools.cli import completion, one_cable, prompts
from host_tools.cli.commands import check
from host_tools.cli.options import (
    NOT_POSSIBLE,
    baud_option,
    cluster_option,
    json_option,
    ports_option,
)
from host_tools.compat import is_terminal
from host_tools.config import boards, cluster
from host_tools.config.cluster import Cluster
from host_tools.device.detect import Silent
from host_tools.device.images import bluetooth_memory, known_faults
from host_tools.ops import page
from host_tools.ops.deploy import procedure
from host_tools.ops.deploy.job import Job
from host_tools.ops.deploy.route import Options
from host_tools.text import UNTOLD
from host_tools.ui import tables
from host_tools.ui.progress import reporting

ON_TRIAL = "on trial for up to 20 s more; only a crash until then rolls a board back"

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

    Running nodes restart one at a time, and never one that the majority depends on. Use --at-once
    if old and new nodes can't work together, as with firmware before 0.9.0. A node that isn't a
    member yet waits for `raftctl add`. A failure on one board doesn't stop the
    others, unless the app fails: then they keep their version. The exit status is 2 if any board
    failed.
    """
    described = cluster.load(cluster_file)
    options = Options(True, firmwares, baud, force, at_once, change_outputs, cut_runs)
    described = described.without_apps() if no_app else described
    _deploy(described, nodes, names, options, yes, backup, as_json)


@click.command()
@nodes_argument
@cluster_option
@ports_option
@force_option
@change_outputs_option
@cut_runs_option
@click.option(
    "--old-key-is-secret",
    is_flag=True,
    help="Send a new cluster key over the network, encrypted with the one that the boards have "
    "now. Never pass it after a theft.",
)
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
    old_key_is_secret: bool,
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
    described = cluster.load(cluster_file)
    if only_check:
        return check.report(described, as_json, force)
    options = Options(
        force=force, at_once=at_once, change_outputs=change_outputs, cut_runs=cut_runs,
        is_old_key_secret=old_key_is_secret,
    )  # fmt: skip
    _deploy(described, nodes, names, options, yes, backup, as_json)


def _deploy(
    described: Cluster,
    named: Sequence[str],
    names: Sequence[str],
    options: Options,
    yes: bool,
    backup: Path | None,
    as_json: bool,
) -> None:
    console = tables.console()
    user = procedure.User(
        lambda line: click.echo(f"warning: {line}", file=sys.stderr),
        lambda found, macs: prompts.settle(found, macs, yes, backup, described.path),
        _announce_build,
        partial(reporting, console, as_json),
    )
    jobs, found = procedure.deploy(described, named, names, options, dry_run.run, user)
    failed = [job for job in jobs if job.problem]
    for line in _warnings(jobs):
        click.echo(f"warning: {line}", err=True)
    if options.is_flashing:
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
        if options.is_flashing and on_cable and not any(job.problem for job in on_cable):
            if line := one_cable.next_step(described, found, options.at_once):
                click.echo(line)
    if on_trial := [job.member.title for job in jobs if job.is_on_trial and not job.problem]:
        click.echo(f"note: {', '.join(on_trial)}: {ON_TRIAL}", err=True)
    for line in dict.fromkeys(line for job in jobs for line in job.untried):
        click.echo(f"note: {line}", err=True)
    if failed:
        raise SystemExit(NOT_POSSIBLE)


def _warnings(jobs: Sequence[Job]) -> Iterator[str]:
    """Each once, after the boards that have it."""
    for note in dict.fromkeys(one for job in jobs for one in job.notes if one not in job.untried):
        yield f"{', '.join(job.member.title for job in jobs if note in job.notes)}: {note}"


def _announce_build(checked: Sequence[Job]) -> None:
    """On a terminal, name the boards that will be left out before the user has to wait."""
    if is_terminal(sys.stderr):
        for job in checked:
            if job.problem:
                click.echo(f"warning: {_told(job)}", err=True)
        click.echo("Building the firmware. That can take half a minute the first time.", err=True)


def _chip(job: Job) -> str:
    """Empty if the board wasn't found."""
    if job.asked:
        return job.asked.chip
    if job.reached and job.config:
        return boards.load(job.member.board, project=job.cluster.folder).chip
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

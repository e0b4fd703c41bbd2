"""`raftctl export` and `import`"""

import os
import sys
from pathlib import Path

import click

from host_tools.cli.commands.values import STDIN, answer_no, connected, resumable
from host_tools.cli.options import (
    NOT_COMMITTED,
    NOT_POSSIBLE,
    Failure,
    TakesValues,
    cluster_option,
    timeout_option,
)
from host_tools.client.reports.status import parsed
from host_tools.config import export_file
from host_tools.config.export_file import Contents
from host_tools.files import restrict, write_output
from host_tools.ops.backup import fencing, pauses
from host_tools.ops.backup.restore import Import, Step, exported, named, shown
from host_tools.ops.diagnosis import foundings

STDOUT = "-"


@click.command(cls=TakesValues)
@click.argument("prefix", default="")
@click.option(
    "-o",
    "--output",
    default=STDOUT,
    type=click.Path(dir_okay=False, allow_dash=True),
    metavar="FILE",
    help="Replace this file once the export is complete.  [default: stdout]",
)
@cluster_option
@timeout_option
def export(prefix: str, output: str, cluster_file: Path, timeout: float) -> None:
    """Save all keys, or those that begin with PREFIX, as JSON.

    The result is the state at one moment, even while writes go on. If no such state can be read,
    nothing is written, and the exit status is 3. If no key begins with PREFIX, or an empty store
    would replace a file that has keys, nothing is written, and the exit status is 1.

    Client sessions, apps' own state machines and the list of members aren't exported.
    """
    with connected(cluster_file, timeout) as client:
        contents = exported(client, os.fsencode(prefix))
        if advice := foundings.two_leaders(parsed(client.statuses())):
            raise Failure(f"nothing was written, because {advice}", NOT_COMMITTED)
    if not contents.entries and prefix:
        answer_no(
            f"no key begins with {prefix}, so nothing was written; a file is named by --output"
        )
    if not contents.entries and output != STDOUT and _has_keys(Path(output)):
        answer_no(f"the store is empty, so {output} was left as it is")
    save(contents, output)
    click.echo(
        f"Keys exported: {len(contents.entries)}. "
        "Sessions and apps' own state machines aren't included.",
        err=True,
    )
    saved = pauses.saved({key: entry.value for key, entry in contents.entries.items()})
    if paused := [pauses.name_of(key) for key, value in saved.items() if pauses.length_s(value)]:
        click.echo(f"Pauses included: {named(paused)}.", err=True)


def save(contents: Contents, output: str) -> None:
    """Write an export file. Raises Failure."""
    data = export_file.dumps(contents)
    if output == STDOUT:
        restrict(sys.stdout)  # A shell creates the file of `> keys.json` for all to read.
        click.echo(data, nl=False)
    else:
        try:
            write_output(Path(output), data)
        except OSError as e:
            raise Failure(f"{output} can't be written: {e.strerror}", NOT_POSSIBLE) from e


def _has_keys(path: Path) -> bool:
    try:
        return path.is_file() and bool(_load(str(path)).entries)
    except (Failure, export_file.ExportFileError):
        return False


@click.command("import")
@click.argument("file", type=click.Path(dir_okay=False, allow_dash=True))
@click.option("--dry-run", is_flag=True, help="Check, and list the changes, but write nothing.")
@click.option(
    "--prune", is_flag=True, help="Delete keys that the file lacks, within the exported prefix."
)
@click.option(
    "--lock",
    "locks",
    multiple=True,
    metavar="KEY",
    help="Treat this key as a lock, though it isn't marked as one. Repeatable.",
)
@click.option(
    "--force",
    is_flag=True,
    help="Import values that look like held locks unchanged, and let --prune with an empty file "
    "delete all keys.",
)
@cluster_option
@timeout_option
def import_(
    file: str,
    dry_run: bool,
    prune: bool,
    locks: tuple[str, ...],
    force: bool,
    cluster_file: Path,
    timeout: float,
) -> None:
    """Store the keys of FILE; `-` reads stdin.

    FILE is an export, a plain JSON object of keys and values, or the output of `etcdctl get ""
    --prefix -w json` or `consul kv export`. The whole file and the cluster's room are checked
    first. Then the keys that differ are written and listed, one at a time. After
    an interruption, run the same command again.

    Values are written exactly as in the file. Only declared settings are checked and read by
    their types, and locks differ: their fencing numbers are raised, and --prune keeps them.

    In a plain object, a string is stored as its text, as by `raftctl put`, and any other value as
    JSON. An app's dict reads the text 12 as a number, so put a second, escaped pair of quotes into
    a string that looks like JSON. With --prune, a plain object replaces the whole store.

    Keys with an etcd lease are left out, because the file doesn't say when they end. Consul doesn't
    mark the keys that sessions hold, so delete those afterwards.

    A lock's holder loses it, unless it has held it since the export, or its number is high enough
    already. The import is refused if a key is a lock on one side and ordinary text on the other.

    The pauses of jobs are written first. An import never shortens or ends a pause. It brings
    back the timing of the schedules that the cluster doesn't run yet, and repeats no run.
    """
    contents = _load(file)
    with connected(cluster_file, timeout) as client:
        plan = Import(client, contents, prune, map(os.fsencode, locks), force)
        for done, step in enumerate(plan.steps):
            if not dry_run:
                with resumable(done, len(plan.steps)):
                    plan.apply(step)
            click.echo(_line(step, plan))
        _report_pauses(plan)
    click.echo(_summary(plan, dry_run))
    if contents.is_export and contents.locks is None:
        click.echo(
            "This file (format 1) doesn't mark its locks: name any others with --lock KEY.",
            err=True,
        )
    if contents.left_out:
        click.echo(
            f"Left out, because a lease or a session holds them: {named(contents.left_out)}.",
            err=True,
        )
    if contents.hides_sessions:
        click.echo(
            "`consul kv export` doesn't mark the keys that sessions hold, so they don't expire "
            "here: remove them with `raftctl delete KEY`.",
            err=True,
        )
    if contents.retyped:
        click.echo(
            f'An app\'s dict reads these strings as JSON, so "12" as a number: '
            f'{named(contents.retyped)}. To keep one a string, write "\\"12\\"".',
            err=True,
        )


def _report_pauses(plan: Import) -> None:
    for key, value in plan.longer_pauses.items():
        name = shown(pauses.name_of(key))
        click.echo(
            f"{name} stays paused {pauses.words(value)}: the file's pause is shorter.", err=True
        )


def _load(file: str) -> Contents:
    if file == STDIN and sys.stdin is None:
        raise Failure("there is no stdin to read", NOT_POSSIBLE)
    try:
        with click.open_file(file, "rb") as opened:
            data = export_file.read(opened)
    except OSError as e:
        raise Failure(f"{file} can't be read: {e.strerror}", NOT_POSSIBLE) from e
    return export_file.loads("stdin" if file == STDIN else file, data)


def _verb(step: Step) -> str:
    if step.old == step.new:
        return "mark"
    return "delete" if step.new is None else "add" if step.old is None else "change"


def _line(step: Step, plan: Import) -> str:
    line = f"{_verb(step):6} {shown(step.key)}"
    if step.key in plan.pauses and step.new:
        if not pauses.length_s(step.new.value):
            return f"{line} (the job's first overrun counts)"
        return f"{line} (the job is paused {pauses.words(step.new.value)})"
    if step.old == step.new:
        return f"{line} (as a lock)"
    if step.key in plan.locks and step.new:
        return f"{line} (a lock: its fencing number is raised to {fencing.number(step.new.value)})"
    return line


def _summary(plan: Import, dry_run: bool) -> str:
    verbs = [_verb(step) for step in plan.steps]
    counts = (
        f"{verbs.count('add')} added, {verbs.count('change')} changed, "
        f"{verbs.count('delete')} deleted, {plan.unchanged} unchanged"
    )
    return f"Dry run, nothing was written: {counts}." if dry_run else f"Imported: {counts}."

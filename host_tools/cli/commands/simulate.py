"""`raftctl simulate`"""

import json
import shlex
import subprocess
from collections.abc import Iterable, Sequence
from contextlib import closing
from dataclasses import asdict
from functools import partial
from pathlib import Path

import click

from host_tools import compat, dry_run
from host_tools.cli.options import NEGATIVE, NOT_POSSIBLE, Failure, cluster_option, json_option
from host_tools.config import cluster
from host_tools.config.model import DEFAULT_FILE
from host_tools.ops.deploy.checks import apps
from host_tools.raftlib import kv
from host_tools.testing import clocks
from host_tools.testing.simulate import report, seeds
from host_tools.testing.simulate.extremes import RefusedValue
from host_tools.testing.simulate.schedule import Options
from host_tools.testing.simulate.summary import Summary
from host_tools.toolchain import building
from host_tools.toolchain.analysis import app_warnings
from host_tools.toolchain.errors import BuildError
from host_tools.ui import progress, tables
from host_tools.virtual.hardware.pins import PINS

SEEDS, MINUTES = 12, 5


def _pins(ctx: click.Context, param: object, given: Iterable[str]) -> tuple[tuple[int, int], ...]:
    pins = []
    for text in given:
        number, _, level = (text if "=" in text else f"{text}=1").partition("=")
        if number not in map(str, range(PINS)) or level not in ("0", "1"):
            raise click.BadParameter(f"{text!r} must be a pin such as 26, or 26=0 if 0 means on")
        pins.append((int(number), int(level)))
    return tuple(pins)


def _values(ctx: click.Context, param: object, given: Iterable[str]) -> tuple[tuple[str, str], ...]:
    values = []
    for text in given:
        key, sign, value = text.partition("=")
        if not (key and sign):
            raise click.BadParameter(f"{text!r} must be KEY=VALUE, such as settings/enabled=true")
        if len(key.encode()) > kv.MAX_KEY or len(value.encode()) > kv.MAX_VALUE:
            raise click.BadParameter(
                f"a key has at most {kv.MAX_KEY} bytes, and a value {kv.MAX_VALUE}"
            )
        values.append((key, value))
    return tuple(values)


@click.command()
@cluster_option
@click.option(
    "--pin", "pins", multiple=True, metavar="PIN[=LEVEL]", callback=_pins,
    help="Report two boards that drive this pin to 1, or to LEVEL, at once; repeatable. Guarded "
    "outputs are checked anyway.",
)  # fmt: skip
@click.option(
    "--set", "values", multiple=True, metavar="KEY=VALUE", callback=_values,
    help="Store this before the first fault, as `raftctl put` would; repeatable.",
)  # fmt: skip
@click.option(
    "--seeds", "count", type=click.IntRange(1, 1_000_000), default=SEEDS, show_default=True,
    metavar="N", help="Run the seeds from 1 to N.",
)  # fmt: skip
@click.option(
    "--minutes", type=click.IntRange(1, 1440), default=MINUTES, show_default=True, metavar="N",
    help="Simulated time of each seed.",
)  # fmt: skip
@click.option(
    "--date", default=clocks.DEFAULT_DATE, show_default=True, metavar="DATE",
    help="Start on this date in the cluster's time zone, such as 2026-03-29T01:30.",
)  # fmt: skip
@click.option("--seed", type=int, help="Replay this seed alone, and print its whole timeline.")
@click.option("--no-faults", is_flag=True, help="Only move the inputs.")
@click.option("--fixed-inputs", is_flag=True, help="Vary no input or setting; fail no sensor.")
@json_option
def simulate(
    cluster_file: Path,
    pins: tuple[tuple[int, int], ...],
    values: tuple[tuple[str, str], ...],
    count: int,
    minutes: int,
    date: str,
    seed: int | None,
    no_faults: bool,
    fixed_inputs: bool,
    as_json: bool,
) -> None:
    """Run the project's apps through simulated faults.

    Needs no board. Each seed moves the inputs, and fails power, links, sensors and the router at
    random, in virtual time. Finds mistakes in the apps, resets that they cause, jobs that no board
    does, and two boards that drive one pin. Exits with 1 if there is any, or if no board ever
    drives a --pin. Also shows how long each output was on, and the lines that never ran.

    For an app with schedules, it jumps from run to run, aims the faults at the runs, and finds
    those that are doubled or lost. Seeds after the first give declared settings their extremes.
    """
    config = cluster.load(cluster_file)
    config.clock.require_rule()
    try:
        clocks.to_utc(date, config)
    except ValueError as e:
        raise click.BadParameter(str(e), param_hint="--date") from e
    if not any(map(config.running_app, config.everyone.values())):
        raise Failure(
            f"{cluster_file} has no app to simulate: name one under [app], or try "
            "`raftctl init --starter` in an empty folder",
            NOT_POSSIBLE,
        )
    options = Options(
        cluster_file, minutes, pins, values, not no_faults, not fixed_inputs, date=date
    )
    chosen = range(1, count + 1) if seed is None else [seed]
    try:
        _warn(config)
        summary = _gather(config, options, chosen, seed is not None and not as_json, as_json)
    except (BuildError, RefusedValue, seeds.WorkerError) as e:
        raise Failure(str(e), NOT_POSSIBLE) from e
    if as_json:
        click.echo(json.dumps(_as_json(options, summary), indent=2))
    else:
        click.echo("\n".join(report.lines(summary)))
    if summary.findings or set(report.undriven(summary)) & set(pins):
        raise SystemExit(NEGATIVE)


def _warn(config: cluster.Cluster) -> None:
    warnings = []
    for member in config.everyone.values():
        if app := config.running_app(member):
            warnings += app_warnings.find(
                building.declared(app, member.id, config.path.resolve().parent)
            )
    for warning in dict.fromkeys(warnings):
        click.echo(f"warning: {warning}", err=True)


def _gather(
    config: cluster.Cluster, options: Options, chosen: Sequence[int], is_traced: bool, as_json: bool
) -> Summary:
    """Prints each finding as soon as it is known."""
    summary, console, count = Summary(options.has_faults), tables.console(), len(chosen)
    say = partial(console.print, markup=False, emoji=False, highlight=False, soft_wrap=True)
    is_silent = (as_json or count == 1) and not console.is_terminal
    with (
        progress.reporting(console, is_silent) as show,
        closing(seeds.outcomes(options, chosen, say if is_traced else None)) as outcomes,
    ):
        show("", f"0 of {count} seeds", 0)
        for outcome in outcomes:
            for finding in summary.add(outcome):
                if not as_json:
                    say(f"\n{finding}\n  Replay: {_replay(options, summary, finding.subject)}\n")
            found = len(summary.findings)
            show("", f"{summary.seeds} of {count} seeds, {found} found", summary.seeds / count)
        if summary.jobs and not summary.findings:  # Random faults may miss the harmful moment.
            tried = apps.record(config, dry_run.run)[1]
            summary.add_warnings(line for outcome in tried for line in outcome.harms)
    return summary


def _as_json(options: Options, summary: Summary) -> object:
    findings = [
        asdict(finding) | {"seeds": shown, "replay": _replay(options, summary, finding.subject)}
        for finding, shown in summary.findings.values()
    ]
    return report.as_json(summary, findings)


def _replay(options: Options, summary: Summary, subject: str) -> str:
    _, shown = summary.findings[subject]
    words = ["raftctl", "simulate", "--seed", str(shown[0])]
    if subject in summary.only_calm:
        words.append("--no-faults")
    if not options.moves_inputs:
        words.append("--fixed-inputs")
    if options.file != Path(DEFAULT_FILE):
        words += ["--cluster", str(options.file)]
    if options.minutes != MINUTES:
        words += ["--minutes", str(options.minutes)]
    if options.date != clocks.DEFAULT_DATE:
        words += ["--date", options.date]
    for pin, level in options.pins:
        words += ["--pin", str(pin) if level else f"{pin}=0"]
    for key, value in options.values:
        words += ["--set", f"{key}={value}"]
    return subprocess.list2cmdline(words) if compat.IS_WINDOWS else shlex.join(words)

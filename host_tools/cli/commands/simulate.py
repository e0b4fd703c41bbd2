"""`raftctl simulate`"""

import json
import shlex
import subprocess
from collections.abc import Iterable
from dataclasses import asdict
from pathlib import Path

import click

from host_tools import compat
from host_tools.cli.options import NEGATIVE, NOT_POSSIBLE, Failure, cluster_option, json_option
from host_tools.config import cluster
from host_tools.config.model import DEFAULT_FILE
from host_tools.raftlib import kv
from host_tools.testing import schedule, seeds
from host_tools.testing.schedule import Options, Outcome
from host_tools.testing.seeds import Summary
from host_tools.text import duration
from host_tools.toolchain import building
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
@click.option("--seed", type=int, help="Replay this seed alone, and print its whole timeline.")
@json_option
def simulate(
    cluster_file: Path,
    pins: tuple[tuple[int, int], ...],
    values: tuple[tuple[str, str], ...],
    count: int,
    minutes: int,
    seed: int | None,
    as_json: bool,
) -> None:
    """Run the project's apps through simulated faults.

    Needs no board. Each seed cuts power, links and the router at random, in virtual time. Reports
    exceptions of the apps, resets that they cause, jobs that no board does, and two boards that
    drive one pin. Exits with 1 if there is any, or if no board ever drives a --pin.
    """
    config = cluster.load(cluster_file)
    if not any(map(config.running_app, config.everyone.values())):
        raise Failure(
            f"{cluster_file} has no app to simulate: name one under [app], or try "
            "`raftctl init --starter` in an empty folder",
            NOT_POSSIBLE,
        )
    options = Options(cluster_file, minutes, pins, values)
    try:
        _warn(config)
        if seed is None:
            summary = _gather(options, seeds.outcomes(options, range(1, count + 1)), count, as_json)
        else:
            outcome = schedule.run(options, seed, None if as_json else click.echo)
            summary = _gather(options, [outcome], 1, as_json)
    except BuildError as e:
        raise Failure(str(e), NOT_POSSIBLE) from e
    undriven = [pin for pin, is_driven in summary.driven.items() if not is_driven]
    if as_json:
        click.echo(json.dumps(_as_json(options, summary, undriven), indent=2))
    else:
        _print_end(summary, undriven)
    if summary.findings or set(undriven) & set(pins):
        raise SystemExit(NEGATIVE)


def _warn(config: cluster.Cluster) -> None:
    warnings = []
    for member in config.everyone.values():
        if app := config.running_app(member):
            warnings += building.declared(app, member.id, config.path.resolve().parent).warnings()
    for warning in dict.fromkeys(warnings):
        click.echo(f"warning: {warning}", err=True)


def _gather(options: Options, outcomes: Iterable[Outcome], count: int, as_json: bool) -> Summary:
    """Prints each finding as soon as it is known."""
    summary, console = Summary(), tables.console()
    with progress.reporting(console, as_json or count == 1) as report:
        report("", f"0 of {count} seeds", 0)
        for outcome in outcomes:
            for finding in summary.add(outcome):
                if not as_json:
                    text = f"\n{finding}\n  Replay: {_replay(options, outcome.seed)}\n"
                    console.print(text, markup=False, emoji=False, highlight=False, soft_wrap=True)
            found = len(summary.findings)
            report("", f"{summary.seeds} of {count} seeds, {found} found", summary.seeds / count)
    return summary


def _print_end(summary: Summary, undriven: list[tuple[int, int]]) -> None:
    checked = [*sorted(summary.jobs), *(f"pin {pin}" for pin, _ in summary.driven)]
    click.echo(
        f"Simulated {duration(round(1000 * summary.seconds))} with {summary.faults} faults"
        + (f", and checked {', '.join(checked)}." if checked else ".")
    )
    for pin, level in undriven:
        click.echo(
            f"No board drove pin {pin} to {level}, so no overlap could show: turn the app on with "
            "--set or desk/wiring.py, or raise --minutes."
        )
    for finding, shown in summary.findings.values():
        click.echo(f"{finding.type}: {finding.subject}, in {len(shown)} of {summary.seeds} seeds")
    if not summary.findings:
        click.echo("Nothing found.")


def _as_json(options: Options, summary: Summary, undriven: list[tuple[int, int]]) -> object:
    findings = [
        asdict(finding) | {"seeds": shown, "replay": _replay(options, shown[0])}
        for finding, shown in summary.findings.values()
    ]
    return {
        "seeds": summary.seeds, "seconds": round(summary.seconds), "faults": summary.faults,
        "findings": findings, "undriven": [{"pin": pin, "level": to} for pin, to in undriven],
    }  # fmt: skip


def _replay(options: Options, seed: int) -> str:
    words = ["raftctl", "simulate", "--seed", str(seed)]
    if options.file != Path(DEFAULT_FILE):
        words += ["--cluster", str(options.file)]
    if options.minutes != MINUTES:
        words += ["--minutes", str(options.minutes)]
    for pin, level in options.pins:
        words += ["--pin", str(pin) if level else f"{pin}=0"]
    for key, value in options.values:
        words += ["--set", f"{key}={value}"]
    return subprocess.list2cmdline(words) if compat.IS_WINDOWS else shlex.join(words)

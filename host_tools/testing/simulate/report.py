"""The end of the report of `raftctl simulate`, as text and as JSON."""

from collections.abc import Iterator
from typing import Any

from host_tools.testing.journal import printable
from host_tools.testing.runs import RESULTS
from host_tools.testing.simulate.outputs import Output, Usage
from host_tools.testing.simulate.summary import Summary
from host_tools.testing.sources import never_ran
from host_tools.text import duration

FIGURES = "on_s", "starts", "longest_s"
ROW = "{:<13}{:<16}{:>13}{:>13}{:>13}"
RUNS_ROW = "{:<12} {:<15}" + "{:>8}" * len(RESULTS)


def undriven(summary: Summary) -> list[Output]:
    return [pin for pin, is_driven in summary.driven.items() if not is_driven]


def lines(summary: Summary) -> Iterator[str]:
    untried = summary.untried()
    yield from (f"warning: {text}" for text in untried)
    yield from _table(summary)
    yield from _runs_table(summary)
    if summary.inputs:
        yield f"Inputs moved: {', '.join(sorted(summary.inputs))}"
    for file, ranges in never_ran(summary.coverage).items():
        yield f"Lines that never ran in {printable(file)}: {', '.join(_span(*r) for r in ranges)}"
    checked = [*sorted(summary.jobs), *(f"pin {pin}" for pin, _ in summary.driven)]
    yield (
        f"Simulated {duration(round(1000 * summary.seconds))} with {summary.faults} faults"
        + (f", and checked {', '.join(checked)}." if checked else ".")
    )
    yield from (f"warning: {text}" for text in summary.warnings())
    for finding, seeds in summary.findings.values():
        is_extra = summary.has_faults and finding.subject in summary.only_calm
        where = "the run without faults" if is_extra else f"{len(seeds)} of {summary.seeds} seeds"
        yield f"{finding.type}: {finding.subject}, in {where}"
    if summary.findings:
        return
    if untried:
        yield "No findings, but not everything was tried: read the first warnings."
    elif not summary.have_outputs_moved:
        yield "Nothing found, but no output of the app ever moved."
    else:
        yield "No findings, but read the warnings." if summary.warnings() else "Nothing found."


def as_json(summary: Summary, findings: object) -> dict[str, Any]:
    return {
        "seeds": summary.seeds,
        "seconds": round(summary.seconds),
        "faults": summary.faults,
        "findings": findings,
        "undriven": [{"pin": pin, "level": level} for pin, level in undriven(summary)],
        "warnings": summary.untried() + summary.warnings(),
        "inputs": sorted(summary.inputs),
        "outputs": [
            {"pin": pin, "level": level, "no_faults": _ranges(calm), "faults": _ranges(faulty)}
            for (pin, level), calm, faulty in summary.outputs()
        ],
        "runs": {
            name: {
                "faults" if has_faults else "no_faults": {one: counts[one] for one in RESULTS}
                for has_faults, counts in both.items()
            }
            for name, both in summary.runs.items()
        },
        "outputs_moved": summary.have_outputs_moved,
        "never_ran": never_ran(summary.coverage),
    }


def _table(summary: Summary) -> Iterator[str]:
    for index, ((pin, level), calm, faulty) in enumerate(summary.outputs()):
        if not index:
            yield ROW.format("output", "in one seed", "seconds on", "starts", "longest, s")
        name = f"pin {pin} at {level}"
        for title, runs in ("without faults", calm), ("with faults", faulty):
            if runs:
                yield ROW.format(name, title, *(_span(*one) for one in _ranges(runs).values()))
                name = ""


def _runs_table(summary: Summary) -> Iterator[str]:
    if summary.runs:
        yield RUNS_ROW.format("schedule", "runs in total", *RESULTS)
    for name, both in sorted(summary.runs.items()):
        for has_faults, counts in sorted(both.items()):
            title = "with faults" if has_faults else "without faults"
            yield RUNS_ROW.format(printable(name), title, *(counts[one] for one in RESULTS))
            name = " " * len(name)


def _ranges(runs: list[Usage]) -> dict[str, tuple[float, float]]:
    """The minimum and maximum of each figure."""
    values = {name: [getattr(usage, name) for usage in runs] for name in FIGURES}
    return {name: (min(each), max(each)) for name, each in values.items() if each}


def _span(low: float, high: float) -> str:
    texts = (f"{value:.2g}" if value < 10 else f"{value:.0f}" for value in (low, high))
    return "-".join(dict.fromkeys(texts))

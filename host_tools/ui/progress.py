"""How work on boards is shown: a bar for each on a terminal, elsewhere a line for each step."""

from collections.abc import Iterator
from contextlib import contextmanager

import click
from rich.console import Console
from rich.progress import BarColumn, Progress, SpinnerColumn, TaskID, TaskProgressColumn, TextColumn
from rich.table import Column

from host_tools.ops.deploy.job import Report

BAR_WIDTH = 20  # At 80 columns, most steps then fit on the same line.


@contextmanager
def reporting(console: Console, is_silent: bool) -> Iterator[Report]:
    """What to call with the progress of whatever is done meanwhile, from any thread.

    The bars disappear at the end, when the caller prints the outcome.
    """
    if is_silent:
        yield lambda name, step, share: None
    elif console.is_terminal:
        columns = TextColumn("{task.fields[name]}"), BarColumn(BAR_WIDTH), TaskProgressColumn()
        step = TextColumn("{task.description}", table_column=Column(overflow="fold"))
        spinner = SpinnerColumn("line")  # Without colours, nothing else moves during a long step.
        with Progress(spinner, *columns, step, console=console, transient=True) as progress:
            yield _Bars(progress).report
    else:
        yield _Lines().report


class _Bars:
    def __init__(self, progress: Progress) -> None:
        self._progress = progress
        self._tasks: dict[str, TaskID] = {}
        # The firmware is linked before any board reports a step.
        self._preparing = progress.add_task("preparing", total=None, name="")

    def report(self, name: str, step: str, share: float | None) -> None:
        if name not in self._tasks:
            self._progress.update(self._preparing, visible=False)
            self._tasks[name] = self._progress.add_task("", name=name)
        # `update` would keep the former total if given None, and show 0 % for this step.
        task = next(task for task in self._progress.tasks if task.id == self._tasks[name])
        task.total = None if share is None else 1
        self._progress.update(task.id, description=step, completed=share or 0, refresh=True)


class _Lines:
    def __init__(self) -> None:
        self._steps: dict[str, str] = {}

    def report(self, name: str, step: str, share: float | None) -> None:
        if self._steps.get(name) != step:
            self._steps[name] = step
            click.echo(f"{name}: {step}" if name else step)

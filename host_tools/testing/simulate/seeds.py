"""Runs many seeds on all cores."""

import os
import pickle
import subprocess
import sys
import tempfile
from collections.abc import Callable, Generator, Sequence
from contextlib import ExitStack
from itertools import cycle
from typing import IO

from host_tools.testing.findings import HANG
from host_tools.testing.simulate.schedule import Options, Outcome

# Ctrl-C is for the parent alone, which then ends the others.
WORKER = """\
import signal
signal.signal(signal.SIGINT, signal.SIG_IGN)
from host_tools import garbage
with garbage.collected_seldom():
    from host_tools.testing.simulate import worker
    worker.main()
"""


class WorkerError(Exception):
    """A process has ended without a result."""


def outcomes(
    options: Options, seeds: Sequence[int], trace: Callable[[str], None] | None = None
) -> Generator[Outcome, None, None]:
    """In the order of the seeds, so that the report is the same on every machine.

    Last comes the first seed without faults. A hang ends them all. trace: gets each line of the
    timelines.
    """
    runs = [(seed, options.has_faults) for seed in seeds] + [(seeds[0], False)] * options.has_faults
    count = min(len(runs), os.cpu_count() or 1)
    with ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))
        requests = [(options, runs[first::count], bool(trace)) for first in range(count)]
        pipes = [_start(request, folder, stack) for request in requests]
        for (seed, _), pipe in zip(runs, cycle(pipes)):
            try:
                while isinstance(message := pickle.load(pipe), str) and trace:
                    trace(message)
            except (EOFError, pickle.UnpicklingError):
                raise WorkerError(f"the process of seed {seed} ended without a result") from None
            if isinstance(message, Exception):
                raise message
            assert isinstance(message, Outcome)
            yield message
            if any(finding.type == HANG for finding in message.findings):
                return


def _start(request: object, folder: str, stack: ExitStack) -> IO[bytes]:
    """Even one seed gets a process: only a fixed hash seed makes the order of sets replay."""
    own = {"PYTHONHASHSEED": "0", "PYTHONPATH": os.pathsep.join(sys.path), "TMPDIR": folder}
    command, pipe = [sys.executable, "-P", "-c", WORKER], subprocess.PIPE
    process = subprocess.Popen(command, stdin=pipe, stdout=pipe, env=os.environ | own)
    stack.enter_context(process)
    stack.callback(process.kill)
    assert process.stdin and process.stdout
    with process.stdin:
        pickle.dump(request, process.stdin)
    return process.stdout

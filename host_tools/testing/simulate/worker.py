"""A process that runs seeds for seeds.py, and ends one that makes no progress.

It reads a pickle of (options, runs, whether to trace) from stdin. It writes pickles to stdout: the
lines of the timeline, then an Outcome or an exception for each run.
"""

import gc
import os
import pickle
import sys
import threading
import time
import traceback
import warnings
from typing import BinaryIO

from host_tools.simulation.boot import waits_for_its_turn
from host_tools.testing import findings
from host_tools.testing.findings import HANG
from host_tools.testing.simulate.schedule import Options, Run

POLL_S = 0.25
BUSY_S = 0.005  # of processor time in a poll, below which the process counts as blocked


def main() -> None:
    options, runs, is_traced = pickle.load(sys.stdin.buffer)
    worker = Worker(options, os.fdopen(os.dup(1), "wb"))
    os.dup2(2, 1)
    gc.freeze()  # Collections needn't visit the imported modules.
    # The app's are findings, and others come of power cuts.
    warnings.filterwarnings("ignore", "coroutine .* was never awaited")
    threading.Thread(target=worker.watch, daemon=True).start()
    try:
        for seed, has_faults in runs:
            worker.run(seed, has_faults, is_traced)
    except Exception as e:
        e.add_note(traceback.format_exc())
        worker.send(e)


def _second(run: Run) -> int:
    """Of simulated time. Code that blocks runs ahead of the timeline."""
    simulation = run.project._simulation
    boots = [board.boot for board in simulation.boards.values()]
    return max((boot.loop.now() for boot in boots if boot), default=simulation.now) // 1000


class Worker:
    def __init__(self, options: Options, pipe: BinaryIO) -> None:
        self._options = options
        self._pipe = pipe
        self._run: Run | None = None
        self._sending = threading.Lock()

    def run(self, seed: int, has_faults: bool, is_traced: bool) -> None:
        self._run = run = Run(self._options, seed, has_faults)
        is_shown = is_traced and has_faults == self._options.has_faults
        outcome = run.complete(self.send if is_shown else None)
        self._run = None
        self.send(outcome)

    def send(self, message: object) -> None:
        with self._sending:
            try:
                self._pipe.write(pickle.dumps(message))
                self._pipe.flush()
            except OSError:  # the parent has ended
                os._exit(1)

    def watch(self) -> None:
        """Counts processor time, so that a busy or suspended computer causes no finding."""
        seen, spent_s = None, 0.0
        while True:
            before = time.process_time()
            time.sleep(POLL_S)
            used_s, run = time.process_time() - before, self._run
            spent_s += used_s if used_s > BUSY_S else POLL_S / 2
            progress = run and (run, _second(run))
            if not run or progress != seen or self._sending.locked():
                seen, spent_s = progress, 0
            elif spent_s > self._options.hang_s:
                try:
                    self._report_hang(run)
                finally:
                    os._exit(0)  # nothing else ends a thread that is blocked

    def _report_hang(self, run: Run) -> None:
        sys.setswitchinterval(1)  # keeps the simulation's threads off its data
        frames = sys._current_frames()
        del frames[threading.get_ident()]
        stack = traceback.extract_stack(min(frames.values(), key=waits_for_its_turn))
        places = [(frame.filename, frame.lineno or 0, frame.name) for frame in stack]
        observer = run.project._observer
        where, lines = findings.stack(places, observer.app_of(places))
        message = "simulated time no longer passes: this code blocks or computes without end"
        observer.report_now(HANG, f"no progress at {where}", message, lines)
        self.send(run.outcome())

"""Interrupts each job wherever it waits, and compares what the world has seen.

A *play* is one call of a job (player.py) on a freshly started board (stage.py). witness.py records
its effects as a `Trace`. comparison.py plays the job undisturbed first, and then again from each of
its waits. roles.py says which of the differences matter, and report.py tells them.
"""

from host_tools.dry_run.experiment.comparison import Comparison
from host_tools.dry_run.experiment.stage import Stage

__all__ = ["Comparison", "Stage"]

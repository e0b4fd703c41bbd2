"""Interrupts each job wherever it waits, and compares what the world has seen.

A *play* is one call of a job (player.py) on a freshly started board (stage.py). witness.py records
its effects as a `Trace`. comparison.py plays the job undisturbed first, and then again from each of
its waits. roles.py says which of the differences matter, and report.py tells them.

The experiment doesn't see raw sockets, NeoPixels, or a meter outside a schedule. Nor does it see a
pin that a `node.task`, a callback or a timer switches, unless that is done for a scheduled run. It
interrupts no write to the store, so a board that dies during one may repeat the action before it.
"""

from host_tools.dry_run.experiment.comparison import Comparison
from host_tools.dry_run.experiment.stage import Stage

__all__ = ["Comparison", "Stage"]

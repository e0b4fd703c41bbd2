"""Runs an app on a simulated board before any real one gets it (manual/updates.md).

process.py starts worker.py, which confines itself and makes a `Rehearsal` of each board. That
records the app's declarations, runs its jobs, and sorts what fails into mistakes and doubts
(certainty.py). Afterwards slips.py reads the sources, with the objects that the run has made.

A stock module that isn't imitated, such as `ssl`, takes every call and does nothing. What the app
declares in the run decides whether it fits, and whether its outputs change. For the lines that the
run hasn't reached, toolchain/analysis/ follows constants, options and plain functions.
"""

from host_tools.dry_run.process import Outcome, run

__all__ = ["Outcome", "run"]

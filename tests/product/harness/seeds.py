"""Runs seeds of the whole product's simulation."""

import inspect
import time
import traceback
from collections import Counter
from dataclasses import dataclass, field
from random import Random
from unittest.mock import patch

from host_tools.client import ClusterError
from host_tools.folders import FIRMWARE
from host_tools.ops.backup import restore
from host_tools.simulation import Simulation
from tests.product.harness import events, hardships, healing, slips
from tests.product.harness.mutants import MUTANTS, edited
from tests.product.harness.plan import Plan
from tests.product.harness.run import Run, Violation


@dataclass
class Result:
    """failure: empty if the seed has passed."""

    seed: int
    failure: str = ""
    virtual_s: float = 0
    cpu_s: float = 0
    happened: Counter = field(default_factory=Counter)


def simulate(seed, trace=None, firmware=FIRMWARE, mutant=None, has_schedule=False, has_slips=False):
    """firmware: the folder of the boards' sources. mutant: the name of one, or None."""
    plan = Plan(Random(seed), has_schedule, has_slips)
    if not mutant:
        return _simulate(seed, plan, trace, firmware, None)
    edit, source = edited(MUTANTS[mutant].edits), inspect.getsource(restore)
    faulty = {"__name__": restore.__name__}
    exec(edit(restore.__name__, source), faulty)
    with patch.object(restore, "marked", faulty["marked"]):  # the only part of the host with faults
        return _simulate(seed, plan, trace, firmware, edit)


def _simulate(seed, plan, trace, firmware, edit):
    began, result = time.process_time(), Result(seed)
    if trace:
        trace(str(plan))
    with Simulation(plan.cluster(), seed, plan.flash_kb) as simulation:
        run = Run(simulation, plan, trace, firmware, edit)
        try:
            _live(run)
        except Violation as e:
            result.failure = f"{e}: {e.__cause__!r}" if e.__cause__ else str(e)
        except ClusterError as e:
            result.failure = f"at {simulation.now} ms: a call fails without faults: {e}"
        except Exception:
            result.failure = f"at {simulation.now} ms: {traceback.format_exc()}"
        finally:
            run.admin.close()
        result.virtual_s, result.happened = simulation.now / 1000, run.happened
        result.happened["writes torn"] = simulation.network.counts["writes torn"]
        result.happened["calls checked"] = len(run.history.operations)
    result.cpu_s = time.process_time() - began
    return result


def _live(run):
    plan = run.plan
    run.start()
    for slip in plan.slips:
        run.wait(2)
        run.note(f"next: {slip}")
        getattr(slips, slip)(run)
    for event in plan.events:
        run.wait(plan.storm_s / (len(plan.events) + 1))
        run.note(f"next: {event}")
        (getattr(events, event, None) or getattr(hardships, event))(run)
    run.wait(plan.storm_s / (len(plan.events) + 1))
    healing.check(run)

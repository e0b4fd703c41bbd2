"""The part of a run's life (life.py) that follows when a load has no proof. Loaded for that.

The board's relay may be dead, so the board first leaves the run to another one, if it can. If the
run comes back and the proof is still missing, the load has failed, and so has the run. It then
takes a *detour*: the failed steps pass with all outputs off, and the outputs that can stand in for
the load still get theirs. Any other output may depend on the failed load, and ends the run.
"""

from raft.app.locks.job import UNPROVED
from raft.app.schedules.life import allow, end, fall_short

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.app.schedules.life import Life

    # The pin; the masks of its stand-ins with itself, of its lock's outputs, and of all outputs
    # with a proof; and for how many ms the run may go on without a step of a stand-in.
    Load = tuple[int, int, int, int, int]


def lack_proof(life: "Life", load: "Load", unproved_ms: int, wanted: int, shared: int) -> None:
    """The load has been on for that long without proof."""
    failed = wanted & ~life.earlier or wanted  # The outputs that this step has added are suspect.
    life.lacking |= 1 << load[0] | failed & ~load[3]
    if life.may_leave and not life.detour:
        life.lost_ms += unproved_ms
        end(life, UNPROVED % load[0], "failed")
    else:
        go_around(life, load, failed, shared)


def go_around(life: "Life", load: "Load", failed: int, shared: int) -> None:
    """The run fails, but goes on without the steps that have all of the `failed` outputs.

    It can't go on after a lead time, which the outputs would need again.
    """
    pin, stand_ins, outputs, _, allowed_ms = load
    fall_short(life, UNPROVED % pin)
    life.result, life.pins = "failed", 0
    life.detour = life.detour or Detour(life, stand_ins, allowed_ms)
    life.detour.failed.append(failed)
    if life.has_lead or shared or not outputs & ~failed:
        end(life, UNPROVED % pin)


class Detour:
    """Chooses the pins of a run that has a failed load. The function's `on()` no longer does."""

    _idle_ms = 0  # since the last step of a stand-in

    def __init__(self, life: "Life", stand_ins: int, allowed_ms: int) -> None:
        self._life, self._stand_ins, self._allowed_ms = life, stand_ins, allowed_ms
        self.failed: list[int] = []  # for each step that has failed, the mask that identifies it

    def steer(self, wanted: int, passed_ms: int) -> None:
        life = self._life
        self._idle_ms += passed_ms
        if any([wanted & failed == failed for failed in self.failed]):
            life.pins = 0
        elif wanted & self._stand_ins:
            self._idle_ms = 0
            allow(life, wanted)
        elif wanted:
            end(life, life.reason)
        # The function may wait for what only the failed load can bring about.
        if self._idle_ms > self._allowed_ms:
            end(life, life.reason)

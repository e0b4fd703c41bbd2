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


class Load:
    """An output that has a proof.

    stand_ins: the mask of the outputs that can stand in for it, with itself. outputs: that of its
    lock. proved: that of all with a proof. allowed_ms: for which a run may go on without a step of
    a stand-in.
    """

    def __init__(
        self, pin: int, stand_ins: int, outputs: int, proved: int, allowed_ms: int
    ) -> None:
        self.pin, self.stand_ins, self.allowed_ms = pin, stand_ins, allowed_ms
        self._outputs, self._proved = outputs, proved

    def lack_proof(self, life: "Life", unproved_ms: int, wanted: int, shared: int) -> None:
        """It has been on for that long without proof."""
        failed = wanted & ~life.earlier or wanted  # What this step has added is suspect.
        life.lacking |= 1 << self.pin | failed & ~self._proved
        if life.may_leave and not life.detour:
            life.lost_ms += unproved_ms
            end(life, UNPROVED % self.pin, "failed")
        else:
            self.go_around(life, failed, shared)

    def go_around(self, life: "Life", failed: int, shared: int) -> None:
        """The run fails, but goes on without the steps that have all of the `failed` outputs.

        It can't go on after a lead time, which the outputs would need again.
        """
        fall_short(life, UNPROVED % self.pin)
        life.result, life.pins = "failed", 0
        life.detour = life.detour or Detour(life, self)
        life.detour.failed.append(failed)
        if life.has_lead or shared or not self._outputs & ~failed:
            end(life, UNPROVED % self.pin)


class Detour:
    """Chooses the pins of a run that has a failed load. The function's `on()` no longer does."""

    _idle_ms = 0  # since the last step of a stand-in

    def __init__(self, life: "Life", load: Load) -> None:
        self._life, self._load = life, load
        self.failed: list[int] = []  # for each step that has failed, the mask that identifies it

    def steer(self, wanted: int, passed_ms: int) -> None:
        life = self._life
        self._idle_ms += passed_ms
        if any([wanted & failed == failed for failed in self.failed]):
            life.pins = 0
        elif wanted & self._load.stand_ins:
            self._idle_ms = 0
            allow(life, wanted)
        elif wanted:
            end(life, life.reason)
        # The function may wait for what only the failed load can bring about.
        if self._idle_ms > self._load.allowed_ms:
            end(life, life.reason)

"""Outputs of a group that are never on together (`interlock`). Loaded if the app has one.

To the rest of the firmware, an output that waits for its group is one that rests. A group has one
lock, so no other board can drive any of its outputs. Another board may have done so until the lock
was taken, and the pause therefore also counts from then.

making.py sets the attributes that the classes declare, so that no constructor stays in the heap.
"""

from board.app.limited import Limits
from board.app.outputs import Output
from raft.interpreter import ticks_diff, ticks_ms


class InterlockedOutput(Output):
    """An output with an Interlock as its `limits`.

    Its `rest_ms` is the longer of its pause and its `min_off_s`. That is its wait after the lock
    was taken, for which a schedule takes a shared lock early.
    """

    limits: "Interlock"  # type: ignore[assignment, unused-ignore]

    def value(self, level: object = None) -> "int | None":
        """As `Output.value`. Switching it on first switches the others of its group off."""
        # This isn't left to `switch_on`, which a run may defer, or skip while it is replayed.
        if level is not None and bool(level) != self.limits.safe_value:
            for other in self.limits.others:
                other.value(other.limits.safe_value)
        result: int | None = super().value(level)
        return result

    def activate(self) -> bool:
        """As `Output.activate`. It stays off while its group doesn't allow it, whoever calls."""
        if not self.is_active:
            # This is set before the check, so that a callback which switches another output on in
            # between finds this one active.
            self.is_active = True
            if self.limits.is_blocked():
                self.is_active = False
                return False
            self.limits.note_activation()
        return super().activate()


class Interlock(Limits):
    """Of one InterlockedOutput."""

    group: str  # its `interlock`
    pause_ms: int  # its `interlock_s`, which is the same for the whole group
    min_off_ms: int  # its `min_off_s`
    safe_value: int  # the argument of `value` that switches the output off
    others: "tuple[InterlockedOutput, ...]" = ()  # the other outputs of its group
    _used_taking: object = None  # the last taking of the lock under which the output was on

    def is_resting(self) -> bool:
        return self.is_blocked() or self._is_off_for_less(self.min_off_ms)

    def is_blocked(self) -> bool:
        """Whether another output of the group is on, or may have been within the pause."""
        for other in self.others:
            if other.is_active or other.limits._is_off_for_less(self.pause_ms):
                return True
        # Another board may have outputs of the group that this one lacks.
        return self._used_taking is not self._output.taking and super().is_resting()

    def note_activation(self) -> None:
        """The output goes on, which it may do before `rest_ms` is over if it was on last."""
        self._used_taking, self._is_resting = self._output.taking, False

    def _is_off_for_less(self, ms: int) -> bool:
        """Whether the output went off, or its lock was taken, less than `ms` <= `rest_ms` ago."""
        return super().is_resting() and ticks_diff(ticks_ms(), self._switched_at) < ms

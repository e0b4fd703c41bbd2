"""What a deployment to one board ends with, whether by cable or over the network."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

from host_tools.raftlib import limits

TRIAL_CODE_BYTES = 2_500


class DeployError(Exception):
    """A board can't be deployed, or doesn't come up; one line that says what to do."""


class VersionInDoubt(DeployError):
    """A board hasn't shown that the new version works, so no other board gets it."""


class ProgramError(VersionInDoubt):
    """The program can't run, or fails: on other boards, too, most likely."""


def status_bytes(config: Mapping[str, Any]) -> int:
    """The free heap from which on the gate of a board with that configuration admits a status."""
    size: int = limits.MARGIN_BYTES + config.get("footprints", [0])[0]
    return size


class Heap(NamedTuple):
    """As a board has measured it, in bytes. room: what more keys and values may take of `free`.

    radio: what the radio has left, if the heap has grown beyond its plan. during_trial: the code of
    the trial and of the update was still loaded, which takes about 5 KB. at_trial_end: only the
    trial's was, or as much code for the app's wait for the stored values.
    """

    free: int
    room: int
    radio: int | None = None
    during_trial: bool = False
    at_trial_end: bool = False

    @classmethod
    def of(cls, fields: Mapping[str, Any]) -> "Heap":
        """From a `board` event. Raises KeyError, ValueError."""
        radio = int(fields["idf_free"]) if "idf_taken" in fields else None
        return cls(
            int(fields["heap"]), int(fields["room"]), radio, at_trial_end="loading" in fields
        )

    @property
    def failure(self) -> str:
        """Empty unless the heap has grown into the memory that the radio needs."""
        if self.radio is not None and self.radio < limits.RADIO_BYTES and self.free >= 0:
            return (
                f"its heap has grown into the radio's memory, and left {self.radio:,} bytes of "
                f"the {limits.RADIO_BYTES:,} that Wi-Fi needs: the app is too large for this board"
            )
        if self.free >= 0:
            return ""
        return (
            f"it takes {-self.free:,} bytes of memory more than the board can take from its radio"
        )

    def warning(self, status_bytes: int) -> str:
        """Empty unless the app's own allocations leave a full store too little heap for a status.

        A figure from a trial is too low to judge by. The first board that gets a version is
        measured after its trial, so a real shortage still gets its warning there.
        """
        needed = self.room + status_bytes - TRIAL_CODE_BYTES * self.at_trial_end
        if self.during_trial or self.free >= needed:
            return ""
        return (
            f"the heap is low: {self.free:,} bytes are free, and the node needs "
            f"{needed:,} bytes to work with a full store. If `raftctl status` "
            "keeps showing so little, let the app allocate less, or the board may lose its radio "
            "under load"
        )


@dataclass(frozen=True)
class Deployed:
    """What was done: paths on the board. has_vote: no learner, as far as it has said.

    address: in its network. failure, heap, notes: see `boot_check.Started`. mark: of the new
    version, if the board runs it.
    """

    written: tuple[str, ...]
    removed: tuple[str, ...]
    has_vote: bool
    address: str
    failure: str = ""
    heap: Heap | None = None
    notes: tuple[str, ...] = ()
    mark: str = ""
    is_on_trial: bool = False

"""What a schedule keeps in the store. This module alone knows how that is encoded.

- `_jobs/NAME` is its `Record`, which is changed only by compare-and-set. Its encoding is the list
  below.
- `_last/NAME` is the *memory* of a schedule by the time of day.
- `_step/NAME` is the place of a run that can be resumed (resume.py): the list [1, run number, step
  number, trail, the progress at the step's end in ms, the step's length in ms].
- `_again/NAME` is the *tally* of such a run (losses.py): the list [2, run number, the progress up
  to which losses are counted, the time that is lost, the part of that whose steps are judged, 1 if
  the run has fallen short, a bit for each pin that has lacked proof]. Times are in ms. Takeover 1
  is the list [1, run number] of the latest run that was taken over.
"""

from raft.state.job_keys import RECORD_PREFIX, RECORD_SIZE
from raft.state.padded import fields_in, padded

PREFIX, SIZE = RECORD_PREFIX, RECORD_SIZE

BLANK = 1, 0, 0, "new", 0, 0, 0, 0, 0, 0, 0, 0, "", 0
NO_PLACE = 1, 0, 0, 0, 0, 0
NO_TALLY = 2, 0, 0, 0, 0, 0, 0
# As `booked_s`: the run must not be resumed. Any version would skip all of it.
ALL_DONE_S = 100_000_000
OVERLAP = "its sleeps overlap"  # the reason for that
FOREIGN = 1  # No cluster has this epoch.

# The fields of the memory
COUNTED = 1  # how many of the record's results it covers; -1 if it is new
HANDLED = 2  # the last due time that has got a result
LAST = 3  # when the last scheduled run started; in the format last run 1, when it was due
LAST_STAMP = 4  # the same in cluster time, which never jumps
VOID = 5  # until when due times are skipped: by rule 2, or by a pause while none could be planned
UNKNOWN_UTC = 1 << 32  # later than any due time
NO_MEMORY = 1, -1, 0, 0, 0, 0


class Record:
    """Decoded from that value of the store. Times are in UTC, or 0 without a time of day.

    is_stored: whether the value was a record. The holder's `decide` writes these fields:

        epoch      of the cluster in which it was written; 0 if that had none yet
        number     of runs that were started, skipped or stopped
        missed     the number of due times that no board could start
        cuts       the number of runs that were cut or have failed
        result     the last one: "new", or one of history.RESULTS
        board      that has started or resumed the last run; 0 if none has
        due        when that was due or requested
        booked_s   of a run that can be resumed: no board has gone further than this
        next_due   of a schedule by the time of day
        wait_s     until the next run of an interval, at most; every_s: that interval
        problem    "", "time" (unknown), "setting" (bad), "overdue" (a long run), "waiting",
                   or "paused" (its shared lock)

    The owner's commands (control.py) set these, and the holder uses them up:

        is_requested, wanted    whether a run is requested, and on which board; 0 for any
        paused_s                what is left of a pause
    """

    epoch: int
    number: int
    missed: int
    cuts: int
    result: str
    board: int
    due: int
    booked_s: int
    next_due: int
    wait_s: int
    every_s: int
    problem: str

    # These aren't part of the value. The memory is stored beside it. The history gets the number of
    # runs that `decide` has skipped or stopped before their start, and the remark that says why.
    memory: list
    passed = 0
    remark = ""

    def __init__(self, value: "bytes | None") -> None:
        fields = fields_in(value, BLANK)
        (
            _, self.epoch, self.number, self.result, self.board, self.due, self.booked_s,
            self.next_due, self.wait_s, self.missed, self.cuts, order, self.problem, self.every_s,
        ) = fields or BLANK  # fmt: skip
        self.is_requested, self.wanted, self.paused_s = order > 0, max(0, order - 1), max(0, -order)
        self.is_stored = bool(fields)
        if value is not None and not fields:
            self.epoch = FOREIGN

    def order_code(self) -> int:
        """The encoding has one number for a pause, a request and its board."""
        return -self.paused_s or self.is_requested * (1 + self.wanted)

    # The encoding tells a run on request by a time that is no whole minute.

    def note_request(self, utc: int) -> None:
        self.due = max(0, utc - (utc % 60 == 0))

    def is_scheduled(self) -> bool:
        """Whether `due` certainly isn't the time of a request."""
        return self.due > 0 and self.due % 60 == 0

    def pass_over(self, result: str, count: int) -> None:
        """Record that result for so many runs that were due or requested, none of which starts."""
        self.result = result
        if result == "missed":
            self.missed += count
        else:
            self.number += count
            self.passed += count
            self.board = self.booked_s = 0

    def outcome(self) -> tuple:
        """What the history shows of it."""
        return self.number, self.result, self.board, self.missed

    def encoded(self) -> bytes:
        return padded((
            1, self.epoch, self.number, self.result, self.board, self.due, self.booked_s,
            self.next_due, self.wait_s, self.missed, self.cuts, self.order_code(), self.problem,
            self.every_s,
        ), SIZE)  # fmt: skip

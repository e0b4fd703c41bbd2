"""All that a board knows for a decision (decision.py), beside the record and the settings."""

from raft.app.daytime.timekeeper import JUMP_S

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.app.schedules.ledger import Record
    from raft.app.schedules.run import Run


class View:
    """Of one board on one schedule. It reads no clock: schedule.py gives it all that it has."""

    # Set before each decision
    epoch = 0  # of the cluster
    stamp = 0  # the cluster's time
    paused_s = 0  # by the job's holds
    is_stopped = 0  # whether the holds have a stop, or its shared lock is paused
    lock_problem = ""  # "paused" in the latter case
    is_new_holder = False  # until this board's first decision under the lock is stored
    is_ready = False  # whether this board could start a run now
    run: "Run | None" = None  # this board's run, until its end is recorded

    # Set by `observe`. Times in ms are by the board's own steady clock.
    now_ms = 0
    utc = 0  # 0 while the time of day is unknown
    started_ms = 0  # of the last run, at the latest
    ordered_ms = 0  # since when the record has its request or its pause
    has_seen_order = False  # whether that has appeared while this board was watching
    jump_s = 0  # of the time of day since the last run, unless the memory has that already
    step_s = 0  # the same, but also if it is small or backwards
    _run_id: "tuple[int, int] | None" = None
    _order = _steps_s = None

    def __init__(self, board: int) -> None:
        self.board = board

    def observe(self, record: "Record", now_ms: int) -> None:
        """Call it with each record that is read, on every board."""
        self.now_ms = now_ms
        started_ms = now_ms - 1000 * (record.every_s - record.wait_s)
        # A cluster's first run may start before the cluster has its epoch.
        if self._run_id in ((0, record.number), (record.epoch, record.number)):
            self.started_ms = min(self.started_ms, started_ms)
        else:
            self.started_ms = started_ms
            if record.board:
                self._steps_s = None
        self._run_id = record.epoch, record.number
        if record.order_code() != self._order:
            self.has_seen_order = self._order is not None
            self._order, self.ordered_ms = record.order_code(), now_ms

    def observe_clock(self, utc: int, steps_s: int) -> None:
        """steps_s: the sum of all steps that this board's time of day has made."""
        self.utc = utc
        if utc:
            if self._steps_s is None:
                self._steps_s = steps_s
            self.step_s = steps_s - self._steps_s
            self.jump_s = self.step_s if self.step_s > JUMP_S else 0

    def note_stored(self) -> None:
        """This board's decision is in the store."""
        self.is_new_holder = False
        if self.jump_s:
            self._steps_s += self.jump_s  # type: ignore[operator]
            self.jump_s = self.step_s = 0

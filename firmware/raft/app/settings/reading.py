"""A sensor's value that all boards share (manual/readings.md).

reading_keys.py describes what it stores. The cluster's time stands still in an outage, so each
board dates the value by its own clock.
"""

import asyncio
import json

from raft import requests
from raft.app.settings.reading_keys import MAX, MAX_AGE_S, MIN, NAME, PAGES, PREFIX, SENSORS
from raft.interpreter import IS_CLIENT, draw, sleep_ms
from raft.requests import ClusterError

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Awaitable, Callable, Sequence

    from raft.app.locks.job import Job
    from raft.app.settings import DeclaringNode

TASK_NAME = "node.readings"  # See board/app/scale.py for the prefix.

LIMIT = 10**9  # of a value without MIN or MAX
WRITES = 4  # in `max_age_s`
MAX_INTERVAL_MS = 30000  # A board that has started has no value until the next write.
POLL_MS = 500
WRITE_MS = 6000  # that a value may have aged besides: by rounding, and within a write's timeout
RETRY_MS, REVIEW_MS = 3000, 60000  # The declarations may have been deleted since.
ATTEMPTS = 7  # to write them; even with their timeouts, these end before the next review
MAX_MISSING = 3  # that a status names
SAMPLES = 3  # that `measure` takes between two writes
TAKEOVER_MS = 10000  # A spare sensor takes over this long before the shared value would be lost.
OUTAGE_MS = 5000  # A copy that is older than this has lost its leader.
MAX_WAIT_MS = 600000  # A scheduled run waits at most this long for a first value.
WARM_UP_MS = 15000  # After power-on, `measure` may give no number for this long unreported.
VALUE_BYTES = 32  # A value is padded to this length, so that a full store can still replace it.
MARGIN, SHARE = 3, 3  # Without a tolerance, sensors may differ by 3 and a third of the value.
NEVER_MS = -(1 << 29)
MISTAKES = NameError, AttributeError, ImportError, KeyError  # in an app; no sensor causes these


def fits(row: tuple, value: object) -> bool:
    low, high = -LIMIT if row[MIN] is None else row[MIN], LIMIT if row[MAX] is None else row[MAX]
    return isinstance(value, (int, float)) and low <= value <= high


def sample_in(row: tuple, stored: "bytes | None") -> tuple:
    """(number, board, age in seconds) of a stored value. The number is None if it has none."""
    try:
        number, board, _, age_s = json.loads(stored)  # type: ignore[type-var, unused-ignore]
        if fits(row, number) and type(board) is type(age_s) is int and age_s >= 0:
            return number, board, age_s
    except (TypeError, ValueError, RuntimeError):
        pass
    return None, 0, 0


class Reading:
    """See `Node.reading`. row: its declaration. Times are this board's uptimes."""

    allowed_difference: "float | None" = None  # the app's `tolerance`, if it has given one
    _stored = _number = None
    own_sample: tuple = ()  # the latest sample of this board, and its time
    writer = _age_s = seen_ms = 0  # of the stored value; the last is when it arrived here
    # When the stored value was measured at the earliest, and when the copy was last known current
    _measured_ms = _current_ms = written_ms = NEVER_MS

    _sensor_ms: "int | None" = None  # since when this board is known to have a sensor
    _left_ms = 0  # until the stored value's key is deleted; an outage doesn't count
    _is_sharing = False  # whether a task runs `_share`
    _agreed_ms = 0  # when that last was within the tolerance of the shared value
    _near_ms = 0  # without a tolerance: when it last had no gross difference from that
    _compared: "float | None" = None  # the shared value at that comparison
    _gives_no_number = False  # whether its latest sample was a text, a tuple or the like
    _bad_ms = 0  # when it last raised an exception, or gave a sample that doesn't fit
    _reporter: "asyncio.Task | None" = None
    _jobs: "Sequence[Job]" = ()  # that ran here at the last sample
    _job: "Job | None" = None  # the one of them that is the reporter
    _was_leader = False  # at the last sample
    _failures: tuple = ()  # of the reporter, as of its last sample

    # These are for sensors.py.
    coordinated: tuple = ()  # the state that it has last handled
    ballot: tuple = (0, 0)  # the round in which this board has voted, and its side
    challenged_ms = NEVER_MS  # This board opens no round for `max_age_s` from then on.
    is_outvoted = False
    outvoted_number: "float | None" = None  # its sample at that time

    def __init__(self, node: "DeclaringNode", row: tuple) -> None:
        self.node = node
        self.row = row
        self._refreshed_ms = 0
        self.max_age_ms: int = 1000 * row[MAX_AGE_S]
        self._interval_ms = min(self.max_age_ms // WRITES, MAX_INTERVAL_MS)
        self.awaited_ms = min(self.max_age_ms, MAX_WAIT_MS)  # for which runs still wait for it
        if IS_CLIENT:
            node.follow(PREFIX)

    @property
    def value(self) -> "float | None":
        """The latest number of any board; None if there is none, or if it may be too old."""
        age_ms = self.elapsed_ms(self._measured_ms) + WRITE_MS
        return self._number if age_ms < self.max_age_ms else None

    def __call__(self) -> "float | None":
        """The same as `value`, so that a schedule can take the reading itself."""
        return self.value

    def report(self, value: "float | None") -> None:
        """Share that number soon, if the declaration allows it. This neither waits nor raises."""
        now_ms = self.node.events.uptime()
        if value is not None and self._sensor_ms is None:
            self._sensor_ms = now_ms
        if fits(self.row, value):
            # The addition turns True into 1.
            self.own_sample = value + 0, now_ms  # type: ignore[operator]
            self._note_reporter()
        elif value is not None:
            self._bad_ms = now_ms
        if self._gives_no_number == (value is None or isinstance(value, (int, float))):
            self._gives_no_number ^= True  # Only a change takes heap for an instance attribute.

    def _note_reporter(self) -> None:
        """After two samples in a row, the task's earlier exceptions were only missed samples."""
        try:
            self._reporter = asyncio.current_task()
        except RuntimeError:  # An interrupt or a thread has no task.
            return
        self._was_leader = self.node.core.role_name() == "leader"
        jobs = (self.node.known_jobs or {}).values()
        self._jobs, self._job = [job for job in jobs if job.state == "running"], None
        for job in self._jobs:
            if job.taking.holder is self._reporter:
                self._job = job
        for task in self.node.runner._running if self.node.runner else ():
            if task.handle is self._reporter and task.failed_at:
                if task.failed_at is self._failures and task.failed_type not in MISTAKES:
                    task.failed_at = ()
                self._failures = task.failed_at

    async def take_samples(self, measure: "Callable") -> None:
        """The task that calls the app's function, which may be a coroutine function."""
        self._sensor_ms, has_failed = self.node.events.uptime(), False
        while True:
            try:
                sample = measure()
                sample = await sample if hasattr(sample, "send") else sample
                self.report(sample)
                if self._gives_no_number:
                    raise TypeError("measure must return one number, not %.40r" % (sample,))
                has_failed = False
            except Exception as e:
                if not has_failed:
                    self.node.events("no_sample", name=self.row[NAME], error=repr(e))
                    if type(e) in MISTAKES and self.node.runner:  # This ends an update's trial.
                        self.node.runner.failed(self.row[NAME], e)
                has_failed, self._bad_ms = True, self.node.events.uptime()
            await sleep_ms(self._interval_ms // SAMPLES)

    def sensor_state(self) -> str:
        """For the status; empty if this board has no sensor. Call it every POLL_MS."""
        if self._sensor_ms is None:
            return ""
        number, sampled_ms = self.own_sample or (None, self._sensor_ms)
        shared = None if self.is_source() else self.value
        if number is None or shared is None:
            self._agreed_ms = sampled_ms
            # When all others have failed, a sensor that isn't stuck is better than none.
            if self.is_outvoted and self.value is None and number != self.outvoted_number:
                self.is_outvoted = bool(self.awaited_ms)
        elif self.allowed_difference is None:
            self._compare_unscaled(number, shared, sampled_ms)
        elif abs(number - shared) <= self.allowed_difference:
            self._agreed_ms, self.is_outvoted = sampled_ms, False
        self._agreed_ms = max(self._agreed_ms, self._sensor_ms)
        fault = "no_number" * self._gives_no_number
        if self.elapsed_ms(sampled_ms) >= self.max_age_ms:
            return "" if self._has_passed_on() else fault or "silent"
        if number is None:
            return fault * (self._bad_ms - self._sensor_ms >= WARM_UP_MS) or "starting"
        # The shared value lags, so only a lasting difference counts.
        return "differs" if self.is_outvoted or self.differed_ms() >= self.max_age_ms else "ok"

    def is_gross(self, one: float, other: float) -> bool:
        """Whether two sound sensors can't differ by so much, whatever they measure."""
        return abs(one - other) > MARGIN + max(abs(one), abs(other)) / SHARE

    def _compare_unscaled(self, number: float, shared: float, sampled_ms: int) -> None:
        """Only a gross difference is a fault on any scale.

        But the source may be stuck if it hardly changes. A smaller difference then counts
        for long enough to start a vote, and never for so long that the verdict names a sensor.
        """
        if self.is_gross(number, shared):
            self._agreed_ms = max(self._agreed_ms, self._near_ms)
            if 3 * self.differed_ms() < self.max_age_ms:  # A vote on a small one delays nothing.
                self.challenged_ms = NEVER_MS
        else:
            gap = abs(number - shared)
            is_still = 8 * abs(shared - (self._compared or 0)) < gap
            is_suspect = is_still and (gap >= 1 or 10 * gap > abs(shared))
            since_ms = sampled_ms - is_suspect * self.max_age_ms * 3 // 4
            self._agreed_ms, self.is_outvoted = max(self._agreed_ms, since_ms), False
            self._near_ms = sampled_ms
        self._compared = shared

    def differed_ms(self) -> int:
        """For how long this board's samples have differed from the shared value."""
        return self.own_sample[1] - self._agreed_ms if self.own_sample else 0

    def awaited_for_ms(self) -> int:
        """How much of the wait for its first value has passed."""
        return min(self.max_age_ms, MAX_WAIT_MS) - self.awaited_ms

    def is_source(self) -> bool:
        return bool(self.writer == self.node.id)

    def _has_passed_on(self) -> bool:
        """Whether a job or the leader reports the samples, so another board may do it now."""
        if self._job:
            return True
        # A task that has ended may have been started by a job, or by `leader_only`.
        has_ended = self._reporter is not None and self._reporter.done()
        is_deposed = self._was_leader and self.node.core.role_name() != "leader"
        return has_ended and (is_deposed or any([job.state != "running" for job in self._jobs]))

    def refresh(self) -> None:
        """Call it every POLL_MS. A new value was written after the copy was last current."""
        node = self.node
        if IS_CLIENT or node.compaction.restored:
            stored = requests.own_value(node, PREFIX + self.row[NAME].encode())
            if stored != self._stored:
                self._number, self.writer, self._age_s = sample_in(self.row, stored)
                self._stored, self._measured_ms = stored, self._current_ms - 1000 * self._age_s
                self.seen_ms = node.events.uptime()
                self._left_ms = self.max_age_ms - 1000 * self._age_s
            self._current_ms = node.events.uptime() - node.stale_ms()
        # An outage takes the value away as a start does, so runs wait after both, unless a job
        # is known to be what measures.
        has_value, passed_ms = self.value is not None, self.elapsed_ms(self._refreshed_ms)
        self._refreshed_ms += passed_ms
        if node.stale_ms() < OUTAGE_MS:
            self._left_ms = max(0, self._left_ms - min(passed_ms, 2 * POLL_MS))
            self.awaited_ms = 0 if has_value else max(0, self.awaited_ms - passed_ms)
        elif has_value and not self._job:
            self.awaited_ms = min(self.max_age_ms, MAX_WAIT_MS)

    def start_sharing(self) -> None:
        """Call it every POLL_MS. The reading has a task only while it has something to write."""
        # Without a leader, the write could wait until its value is old.
        if not self._is_sharing and self.elapsed_ms(self._current_ms) < 2 * self._interval_ms:
            if self._unhandled_state() or self._due_sample():
                self.node.beside(TASK_NAME, self._share)
                self._is_sharing = True

    async def _share(self) -> None:
        """Write this board's latest report, or repeat it while it is current."""
        try:
            if state := self._unhandled_state():
                await _coordinate(self, state)
        except MemoryError:
            pass  # The value matters more, and the next poll tries again.
        if sample := self._due_sample():
            await self.write_sample(*sample)
        self._is_sharing = False

    def _unhandled_state(self) -> "tuple | None":
        """The state for `sensors.coordinate`, if that has something to do."""
        has_failed = None  # It isn't known yet.
        if self.value is not None:
            has_failed = False
        elif not self.awaited_ms:
            has_failed = True
        stored = requests.own_value(self.node, SENSORS + self.row[NAME].encode())
        state = stored, has_failed, has_failed and not self._left_ms
        is_disputed = (
            2 * self.differed_ms() >= self.max_age_ms
            and self.own_sample[1] - self.challenged_ms >= self.max_age_ms
            and not self.is_outvoted
        )
        if self.node.stale_ms() >= OUTAGE_MS or state == self.coordinated and not is_disputed:
            return None
        return state

    def _due_sample(self) -> "tuple | None":
        """The (number, time) to write now. Another board stays the source until it fails."""
        own = self.own_sample
        if not own:
            return None
        overdue_ms = min(2 * self._interval_ms, self.max_age_ms - WRITE_MS - TAKEOVER_MS // 2)
        if self.writer in (0, self.node.id):
            is_due = self.elapsed_ms(self.written_ms) >= self._interval_ms
        else:
            last_ms = max(overdue_ms, self.max_age_ms - WRITE_MS - TAKEOVER_MS)
            sampled_ms = self.seen_ms - 1000 * self._age_s
            is_newer = own[1] > sampled_ms
            is_running_out = is_newer and self.elapsed_ms(sampled_ms) >= last_ms
            # If a job measures, the source moves with it.
            has_moved = is_newer and bool(
                self._job and sampled_ms < self._job.started_ms + WRITE_MS
            )
            is_due = is_running_out or self.elapsed_ms(self.seen_ms) >= overdue_ms
            is_due |= has_moved and self.elapsed_ms(self.written_ms) >= RETRY_MS
        if not is_due or self.is_outvoted:
            return None
        # The former source may have left a newer sample than this board has.
        is_older = own[1] < self._measured_ms and self.value is not None
        sample = (self._number, self._measured_ms) if is_older else own
        return sample if self.elapsed_ms(sample[1]) < self.max_age_ms else None

    async def write_sample(self, number: float, reported_ms: int) -> None:
        node, now_ms = self.node, self.node.events.uptime()
        value = json.dumps([number, node.id, draw(100000, 999999), (now_ms - reported_ms) // 1000])
        value += " " * (VALUE_BYTES - len(value))
        try:
            key = PREFIX + self.row[NAME].encode()
            await node.client().command(requests.put(key, value.encode()))
        except ClusterError as e:  # The verdict shows it if that lasts.
            if e.is_outage:
                return
        self.written_ms = now_ms

    def elapsed_ms(self, since_ms: int) -> int:
        return self.node.events.uptime() - since_ms


async def follow_readings(node: "DeclaringNode") -> None:
    """Keeps the readings current, and the status informed of their values and sensors."""
    polls = 0
    while True:
        if not polls:
            node.beside(TASK_NAME, _review_declarations, node)
        polls = (polls + 1) % (REVIEW_MS // POLL_MS)
        missing, bits = [], 0
        for number, reading in enumerate(node.readings):
            reading.refresh()
            if state := reading.sensor_state():
                node.about["sensors"][reading.row[NAME]] = state
            else:
                node.about["sensors"].pop(reading.row[NAME], None)
            if reading.value is None:
                missing.append(reading.row[NAME])
                bits |= 1 << number
            reading.start_sharing()
        # A status has no room for all names, so it also has a bit for each declaration.
        node.about["readings"], node.about["no_values"] = missing[:MAX_MISSING], bits
        await sleep_ms(POLL_MS)


async def _review_declarations(node: "DeclaringNode") -> None:
    for _ in range(ATTEMPTS):
        await sleep_ms(RETRY_MS)
        try:
            return await _publish(node)
        except (ClusterError, MemoryError):  # The readings work without their declarations.
            pass


def _coordinate(reading: Reading, state: tuple) -> "Awaitable[None]":
    from raft.app.settings.sensors import coordinate

    return coordinate(reading, SENSORS + reading.row[NAME].encode(), state)


def _publish(node: "DeclaringNode") -> "Awaitable[None]":
    from raft.app.settings.publish import write_pages

    return write_pages(node, PAGES, node.readings)

"""Carries out what decision.py decides (design/architecture.md).

On every board pacer.py starts a `step` each second, which reads the store. On the holder of the
lock it then decides, and stores the record by compare-and-set. The schedule's own task only holds
the lock, and calls the function of each run that `step` has recorded.
"""

from raft.app.locks.hold_format import STOP
from raft.app.locks.job import POLL_MS, hold
from raft.app.schedules.decision import START, WAIT, decide, is_own
from raft.app.schedules.ledger import PREFIX, Record
from raft.app.schedules.view import View
from raft.interpreter import IS_CLIENT, MAY_READ_SENSORS, MAY_RESUME, MAY_USE_CLOCK
from raft.requests import ClusterError
from raft.state.job_keys import MEMORY_PREFIX, MEMORY_SIZE
from raft.state.padded import padded
from raft.wakeup import sleep_in, wake_all

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Awaitable, Callable

    from raft.app.daytime.clock import Clock
    from raft.app.locks.job import Job
    from raft.app.schedules import Timing
    from raft.app.schedules.run import Run
    from raft.app.schedules.sharing import Sharing

UNSTARTED_S = 90  # after which a run that is due is a problem, on any board
RETRY_MS = 200
BENCHED_TURNS = 2


class Schedule:
    """See `Node.schedule`.

    when: its arguments `every_s`, or `at` and `days`. timing: reads those (interval.py, daily.py).
    shared: the sharing.Sharing of its `lock=`, or None.
    record: the latest that this board has read. pacer: the sleepers of `pacer.pace`.
    """

    step_at_ms: "int | None" = 0  # the uptime at which its next step is due; None during a step
    due_s: "int | None" = None  # until the next run, as this board has last planned it
    is_late = False  # whether a run should have started
    is_leading = False  # whether this board holds the lock, and hasn't decided to pass it on
    _awaits_reading = False  # whether its runs wait for a reading's first value
    _is_wait_over = False  # whether that wait has ended without the value
    longest_s = history_ms = 0  # see recorder.py
    _unplanned_run = 0  # the last run that this board has left to others, for a bad setting
    reported: "tuple | None" = None  # the outcome that the history has

    def __init__(
        self,
        job: "Job",
        when: "tuple | float | Callable[[], float]",
        timing: "Timing",
        shared: "Sharing | None",
        ttl_s: int,
        pacer: list,
    ) -> None:
        self.job, self.when, self.timing, self.shared, self.ttl_s = job, when, timing, shared, ttl_s
        self.name = job.key.decode()
        self.view = View(job.node.id)
        self.record = Record(None)
        self.pacer = pacer
        self._sleepers: list = []

    def __call__(self, function: "Callable[[Run], Awaitable]") -> "Callable[[Run], Awaitable]":
        """Decorate the coroutine function."""
        self._function, node = function, self.job.node
        node.beside(self.name, hold, node, self.job.key, self.ttl_s, self._work)
        return function

    # The task that holds the lock

    async def _work(self, number: int) -> None:
        self.is_leading = self.view.is_new_holder = True
        try:
            self.wake()
            while self.is_leading:
                if self.shared:
                    await (
                        self.shared.take_turn(self) if self.shared.is_wanted else self.nap(POLL_MS)
                    )
                else:
                    await self.perform_next()
        finally:
            self.is_leading = False

    async def perform_next(self) -> None:
        """Perform the run that was recorded, if there is one. Raises what has made it fail."""
        run = self.view.run
        if not (run and run.has_locks()):
            return await self.nap(POLL_MS)
        await run.perform(self._function)
        self.wake()
        while self.view.run is run:
            await self.nap(POLL_MS)
        if run.error:
            raise run.error

    def nap(self, ms: int) -> "Awaitable[None]":
        return sleep_in(self._sleepers, ms)

    def wake(self) -> None:
        wake_all(self._sleepers)
        if self.step_at_ms is not None:
            self._plan_step(0)

    # The steps that decide

    def _plan_step(self, pause_ms: int) -> None:
        self.step_at_ms = self.job.node.events.uptime() + pause_ms
        wake_all(self.pacer)

    async def step(self) -> None:
        job, view, pause_ms = self.job, self.view, POLL_MS
        try:
            value = await self._observe()
            if view.run:
                await self._watch_run(view.run)
            if (self.is_leading and job.taking.left_ms() > 0 or view.run) and job.has_settings():
                pause_ms = await self._lead(value)
            elif job.holds[STOP] and not self.record.problem and self.record.result != "running":
                if self.timing.due_in_ms(self.record, view) > 0:  # There is nothing to stop.
                    await job.clear_hold(STOP)
        except ClusterError as e:
            job.explain(e)
            pause_ms = RETRY_MS
            if IS_CLIENT and not (view.run or job.has_settings()):
                self.is_leading = False
        self._plan_step(pause_ms)

    async def _observe(self) -> "bytes | None":
        """Returns the record's value. The holds are read after it, since they are written first."""
        job, view = self.job, self.view
        value = await job.stored(PREFIX + job.key, not view.run)
        self.record = Record(value)  # A variable would keep it in the heap once it is replaced.
        await job.read_holds(self.record.paused_s)
        self._tell_time()
        allowed_s = UNSTARTED_S + self.timing.late_s * (self.record.problem == "waiting")
        self.is_late = -self.timing.due_in_ms(self.record, view) > 1000 * allowed_s
        return value

    def _tell_time(self) -> None:
        self.view.observe(self.record, self.job.clock_ms())
        if MAY_USE_CLOCK and self.timing.IS_DAILY:
            clock: Clock = self.job.node.time_of_day  # type: ignore[assignment]
            self.view.observe_clock(clock.is_settled and clock.utc() or 0, clock.stepped_ms // 1000)

    async def _watch_run(self, run: "Run") -> None:
        is_recorded = is_own(self.record, self.view)
        if not (run.has_locks() or run.note_overrun()):
            self.view.run = None  # The next holder resumes it, or records it as cut.
        elif is_recorded:
            run.check_length(self.longest_s)
            if MAY_RESUME and self.timing.ahead_s:
                from raft.app.schedules.resume import book

                await book(run)
        elif run.result:
            await self._finish(run)
        else:
            run.follow(self.record)

    def _finish(self, run: "Run") -> "Awaitable[None]":
        from raft.app.schedules.transitions import finish_run

        return finish_run(self, run)

    def _report(self, record: Record) -> "Awaitable[None]":
        from raft.app.schedules.transitions import report

        return report(self, record)

    async def _lead(self, value: "bytes | None") -> int:
        """Make one decision, and carry it out. Returns the ms until the next."""
        view, record = self.view, Record(value)
        await self._prepare(record)
        # The last holder, or a command, may have stored a result that the history lacks.
        if record.is_stored and record.result != "running" and record.outcome() != self.reported:
            await self._report(record)
            if not self.reported:
                return RETRY_MS
            self._tell_time()
        run, was_own = view.run, is_own(record, view)
        has_ended = run and run.result
        action = decide(record, view, self.timing)
        if action == START:
            from raft.app.schedules.transitions import start_run

            storing = start_run(self, value, record)
        else:
            storing = self.store_record(value, record)
        if not await storing:
            return RETRY_MS
        wait_ms = self.timing.due_in_ms(record, view)
        self.due_s = None if record.problem in ("time", "setting") else wait_ms // 1000
        if has_ended:
            await self._finish(run)  # type: ignore[arg-type]
        elif was_own:
            run.follow(record)  # type: ignore[union-attr]
        if record.outcome() != self.reported:
            await self._report(record)
        if not (run or view.run):
            await self._rest(action, wait_ms, record.encoded() == value)
        if view.run and view.run.result:  # It has ended meanwhile.
            return 0
        return wait_ms if 0 < wait_ms < POLL_MS else POLL_MS

    async def _prepare(self, record: Record) -> None:
        """Complete the view and the settings."""
        job, view = self.job, self.view
        if not IS_CLIENT:
            view.epoch = int.from_bytes(job.node.capacities.epoch, "little")
        elif view.is_new_holder or not view.epoch:
            view.epoch = int.from_bytes(await job.node.ask_epoch(), "little")
        if not record.is_stored:
            from raft.app.schedules.holder import note_past

            await note_past(job, record)
        if MAY_USE_CLOCK and self.timing.IS_DAILY:
            if view.is_new_holder:  # Only the holder writes the memory.
                from raft.app.schedules.holder import read_memory

                self._memory, self._stamp_offset_s = await read_memory(job)
            record.memory = self._memory[:]
            view.stamp = self._stamp_offset_s + job.clock_ms() // 1000
        view.paused_s = job.paused_s
        view.is_stopped = job.holds[STOP]
        if self.shared:
            self.shared.note_pause(view)
        is_resting = any([output.is_resting() for output in job.outputs])
        view.is_ready = not (view.run or is_resting or self.shared and self.shared.must_wait(self))
        reason = job.reason
        try:
            self.timing.configure(self.when)  # type: ignore[arg-type]
            job.explain("")
        except Exception as e:
            job.explain(e)
            if reason != job.reason:
                job.node.events("schedule_stopped", name=self.name, reason=e)
        if MAY_READ_SENSORS:
            self._awaits_reading = self._should_await_reading()
            view.is_ready &= not self._awaits_reading

    def _should_await_reading(self) -> bool:
        """After a start or an outage, a run would see None although the sensor works."""
        readings = getattr(self.job.node, "readings", ())
        if not any([reading.awaited_ms and reading.value is None for reading in readings]):
            self._is_wait_over = False
            return False
        if not (self._is_wait_over or self.view.run):
            from raft.app.schedules.slack import can_wait

            self._is_wait_over = not can_wait(self)
        return not self._is_wait_over

    async def store_record(self, value: "bytes | None", record: Record) -> bool:
        """Returns False if another write came first."""
        job, new, old = self.job, record.encoded(), self.record
        if MAY_USE_CLOCK and self.timing.IS_DAILY and record.memory != self._memory:
            self._memory = record.memory
            await job.try_put(MEMORY_PREFIX + job.key, padded(record.memory, MEMORY_SIZE))
        while new != value:
            try:
                is_swapped = await job.swap(PREFIX + job.key, value, new)
            except ClusterError as e:
                job.explain(e)
                await self.nap(RETRY_MS)
                continue
            # An earlier attempt with an unknown outcome may have done it.
            if not is_swapped and await job.stored(PREFIX + job.key, False) != new:
                return False
            break
        self.record = record
        self.view.note_stored()
        self._tell_time()
        if old.outcome() != record.outcome():
            from raft.app.schedules.transitions import announce

            announce(self, old, record)
        return True

    async def _rest(self, action: int, wait_ms: int, is_settled: bool) -> None:
        """No run is going on here: decide which locks this board should hold."""
        job, view, record = self.job, self.view, self.record
        # All boards must have read a request for another board before the lock is free.
        if job.wanted() not in (0, view.board) and view.now_ms - view.ordered_ms >= POLL_MS:
            self.is_leading = False
        # A setting may be bad on one board only, as with a sensor, so each tries once for a run.
        is_unplanned = record.problem == "setting" and wait_ms <= 0
        if is_unplanned and self._unplanned_run <= record.number:
            self._unplanned_run = record.number + 1
            self.sit_out()
        if self.shared:
            # A run that waits for a reading leaves the shared lock to the app's other users.
            is_held_up = MAY_READ_SENSORS and self._awaits_reading
            self.shared.update_need(self, action == WAIT and not is_held_up, wait_ms)
        self.wake()
        if job.holds[STOP] and is_settled:
            await job.clear_hold(STOP)

    def sit_out(self) -> None:
        """Pass the lock on, and come last for it."""
        self.is_leading = False
        self.job.bench(BENCHED_TURNS)

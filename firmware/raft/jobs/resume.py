"""A run that another board can finish. Loaded if a schedule has `resume=True`.

Each call of `sleep` is a *step*. The run keeps two things in the store (ledger.py):

- Its progress in seconds. It books that `ttl_s` ahead, and never sleeps beyond what is booked.
- Its *place*: which step is under way, how long that is, at which progress it ends, and the
  *trail*, which is a checksum of the outputs that were on in each step so far.

The next board calls the function from its beginning, and *replays* it: steps return at once, and
outputs stay off, until it comes to that place with the same trail. Of that step it does what the
booked progress leaves. If the booking reaches past the step, later steps are shortened by the rest.

A step is a *lead time* if its outputs stay on while others join them. After a replay the outputs go
on in that order again. A step with `repeat=True` gets its time in addition. Any other gets it out
of the time that the run has left, so that no output is on for longer than the app has asked.
"""

from raft import requests
from raft.interpreter import ticks_diff, ticks_ms
from raft.jobs.job import GiveWay
from raft.jobs.ledger import ALL_DONE_S, DONE_S, PLACE_PREFIX, PLACE_SIZE, pack, unpack_place
from raft.jobs.locking import LockLost
from raft.jobs.run import POLL_MS, REPLAYING, RUNNING, Run, milliseconds
from raft.requests import ClusterError

BOOKINGS = 5  # in `ttl_s`
MAX_LEAD_MS = 60000  # a longer step is a lead time only with `repeat=True`
TRAIL_PRIME = 16777213
OVERLAP = "its sleeps overlap"  # so it has no single place


class ResumableRun(Run):
    """slept_ms: its progress, with the time that was skipped."""

    IS_RESUMABLE = True
    INTERRUPTIONS = LockLost, GiveWay

    def __init__(self, job, record: list, taking) -> None:
        """Books the first seconds in the record, which is saved before the run starts."""
        super().__init__(job, record, taking)
        self.slept_ms = 1000 * self.done_s
        self._ahead_s = taking.ttl_s
        record[DONE_S] = self.booked_s = self.done_s + self._ahead_s
        self._step = self._trail = self._sleepers = self._stuck_polls = self._skip_ms = 0
        self._place = self._stored = [1, self.number, 0, 0, 0, 0]
        self._leads: list = []  # [the mask of its outputs, ms left, whether it is repeated]

    async def find_place(self) -> None:
        """Before a replay: read the place from the store, or cut the run. Raises LockLost."""
        try:
            place = unpack_place(await self.job.node.client().get(PLACE_PREFIX + self.job.key))
        except ClusterError as e:
            raise LockLost(str(e))
        if place and place[1] == self.number and place[4] - place[5] <= self.slept_ms:
            self._place = self._stored = place
        self._skip_ms = self.slept_ms - self._place[4]
        if self._skip_ms > 1000 * self._ahead_s:
            self.cut(OVERLAP if self.done_s >= ALL_DONE_S else "its place wasn't recorded")

    async def book(self, record: list) -> None:
        """Call each second. Stores its place, and notes its progress in the record."""
        wanted_s = min(self.slept_ms // 1000 + self._ahead_s, ALL_DONE_S)
        if self.state == REPLAYING:
            # It may wait for something that only its outputs can bring about.
            self._stuck_polls += bool(self._mask())
            if self._stuck_polls > self._ahead_s:
                self.taking.abandon("a resumed run waits outside run.sleep()")
        elif wanted_s - record[DONE_S] >= self.taking.ttl_s // BOOKINGS:
            record[DONE_S] = wanted_s
        place = self._place
        if place != self._stored:
            try:
                command = requests.put(PLACE_PREFIX + self.job.key, pack(place, PLACE_SIZE))
                await self.job.node.lock_session().command(command)
                self._stored = place
            except ClusterError:
                pass  # as in a full store: the run goes on, but it may not be resumable

    def defers(self, output) -> bool:
        lead = self._lead()
        return self.state == REPLAYING or bool(lead and not lead[0] >> output.number & 1)

    async def sleep(self, seconds: float, repeat: bool = False) -> None:
        """Wait for that long, less what an earlier board has done of it. Raises ValueError."""
        length_ms, before = milliseconds(seconds), ticks_ms()
        left_ms = length_ms
        if self._sleepers:
            self._ahead_s = ALL_DONE_S
            if self.state == REPLAYING:
                self.cut(OVERLAP)
        self._sleepers += 1
        try:
            await self._pause(0)  # a sleep beside this one shows now, before any output is on
            self._step += 1
            self._trail = (31 * self._trail + self._mask()) % TRAIL_PRIME
            if self.state == REPLAYING:
                length_ms, left_ms = self._replay(length_ms, repeat)
                await self._pause(0)
                before = ticks_ms()
            end_ms = self.slept_ms + left_ms
            if self.state == RUNNING:
                self._place = [1, self.number, self._step, self._trail, end_ms, length_ms]
            while left_ms > 0:
                lead = self._switch_on()
                pause_ms = min(left_ms, POLL_MS, 1000 * self.booked_s - self.slept_ms)
                if pause_ms <= 0:
                    raise LockLost("the run's progress can't be recorded")
                await self._pause(min(pause_ms, lead[1]) if lead else pause_ms)
                now = ticks_ms()
                passed_ms, before = ticks_diff(now, before), now
                if lead:
                    lead[1] -= passed_ms
                if not (lead and lead[2]):
                    left_ms -= passed_ms
                    self.slept_ms = end_ms - max(0, left_ms)
                if left_ms <= 0 and lead and lead[0] != self._mask():
                    self.shortfall = "a lead time took all of a step: use repeat=True"
        finally:
            self._sleepers -= 1

    def _replay(self, length_ms: int, repeat: bool) -> tuple:
        """Skip what is done of this step. Returns its length, and what is left of it."""
        _, _, step, trail, _, recorded_ms = self._place
        skipped_ms, self._stuck_polls = length_ms, 0
        if self._step == step:
            if trail != self._trail:
                self.cut("it came to another place when it was resumed")
            length_ms = min(length_ms, recorded_ms)
            skipped_ms = min(length_ms, recorded_ms + self._skip_ms)
            self._skip_ms = max(0, self._skip_ms)
        elif self._step > step:
            skipped_ms = min(length_ms, self._skip_ms)
            self._skip_ms -= skipped_ms
        for output in self.job.owned():
            output.skipped_ms += skipped_ms
            if self._step >= step and output.limits and output.limits.exceeds(output.skipped_ms):
                self.cut("pin %d was on for longer than max_on_s" % output.number)
        is_left = skipped_ms < length_ms
        self._note_lead(length_ms, repeat and not is_left)
        if is_left and self.state == REPLAYING:
            self.state = RUNNING
        return length_ms, length_ms if is_left and repeat else length_ms - skipped_ms

    def _note_lead(self, ms: int, is_repeated: bool) -> None:
        mask = self._mask()
        self._lead()
        if mask and (is_repeated or ms <= MAX_LEAD_MS):
            lead = [mask, ms, is_repeated]
            if self._leads and self._leads[-1][0] == mask:
                lead = max(lead, self._leads.pop(), key=lambda one: (one[2], one[1]))
            self._leads.append(lead)

    def _lead(self):
        """The first lead time that isn't over and whose outputs are still wanted, or None."""
        if self._leads:
            mask = self._mask()
            self._leads = [one for one in self._leads if one[1] > 0 and one[0] & mask == one[0]]
        return self._leads[0] if self._leads else None

    def _switch_on(self):
        """Switch on the outputs that no longer have to wait. Returns what `_lead` does."""
        for output in self.job.owned():
            if not (output.is_active or self.defers(output)):
                output.switch_on()
        return self._lead()

    def _mask(self) -> int:
        """A bit for each pin that it wants on."""
        return sum([1 << output.number for output in self.job.owned()])

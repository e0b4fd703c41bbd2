"""Checks what watches report, who does the exclusive job, and whose relay is closed."""

from host_tools.simulation import pins

RELAY = 26  # the pin
STALLED_MS = 20  # after a stall, in which a job may run once more before it is cancelled


class Watcher:
    """Each change that a watch reports must be the next one of its log.

    A watch doesn't say which log it follows, so all are candidates until one contradicts it.
    seen: the last value that it has reported.
    """

    def __init__(self, name, prefix, logs, fail, count):
        self.name = name
        self.seen = None
        self._prefix = prefix
        self._logs = logs
        self._fail = fail
        self._count = count
        self._after = self._candidates = None

    async def follow(self, watch):
        """watch: of the asyncio client, or of an app."""
        self._after = watch.after
        while True:
            try:
                change = await watch.__anext__()
            except Exception as e:
                if type(e).__name__ != "Gone":
                    raise
                self._count("watches told of missed changes")
                self._after, self._candidates = e.index, None
            else:
                is_tuple = isinstance(change, tuple)
                self._check(change if is_tuple else (change.index, change.key, change.value))

    def _check(self, change):
        after = change[0] - 1 if self._after is None else self._after
        candidates = self._candidates or self._logs
        # The log of a recovered cluster continues the one before, up to some index.
        newest = self._logs[-1]
        if len(self._logs) > 1 and self._logs[-2] in candidates and after <= newest.kept:
            candidates = [*candidates, newest]
        fitting = [log for log in candidates if log.next_change(after, self._prefix) == change]
        if not fitting:
            expected = candidates[-1].next_change(after, self._prefix)
            self._fail(
                f"{self.name} reports {_short(change)} after index {after}, without Gone; "
                f"the next change of its log is {_short(expected)}"
            )
        self._count("changes watched")
        self._after, self._candidates, self.seen = change[0], fitting, change[2]


class Job:
    """No board may work under a fencing number once another has worked under a higher one.

    number, holder, worked_at: of the latest work.
    """

    def __init__(self, fail, count):
        self.number = self.worked_at = 0
        self.holder = None
        self._fail = fail
        self._count = count

    def forget(self):
        """A new cluster issues numbers again."""
        self.number, self.holder = 0, None

    def works(self, board, number):
        loop = board.boot.loop
        # The step after a stall may be under a lock of the cluster before a restore.
        if number > self.number and (self.holder or loop.now() > loop.busy_until + STALLED_MS):
            self._count("jobs started")
            self.number, self.holder = number, board
        if (number, board) == (self.number, self.holder):
            self.worked_at = loop.now()
        elif loop.now() > loop.busy_until + STALLED_MS:
            self._fail(
                f"board {board.id} works under lock {number}, and board {self.holder.id} under "
                f"lock {self.number}"
            )


def relay_periods(boards, safe):
    return pins.periods({board.id: board.pins for board in boards}, RELAY, 1 - safe)


def relay_overlap(boards, safe, now):
    """A text if two boards have had their relay closed at the same instant, before now."""
    overlap = pins.first_overlap([p for p in relay_periods(boards, safe) if p.start <= now])
    if overlap:
        first, second = overlap
        return f"at {second.start} ms: boards {first.board} and {second.board} both drive the pump"


def _short(change):
    return change and (change[0], change[1], change[2] and change[2].strip())

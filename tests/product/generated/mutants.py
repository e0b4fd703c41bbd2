"""Faults of runs and outputs, put back one at a time. The generated seeds must find each."""

TIMEKEEPER = "raft.jobs.timekeeper"
RESUME, SCHEDULE = "raft.jobs.resume", "raft.jobs.schedule"
_NO_PLACE = (
    (RESUME, "if place and place[1]", "if False and place[1]"),
    (RESUME, "self._skip_ms > 1000 * self._ahead_s", "self.done_s >= ALL_DONE_S"),
)
_OVERRUN_IS_FORGOTTEN = SCHEDULE, "if taking.is_abandoned:", "if False:"


class Mutant:
    """seed: one that shows it. says: a part of that failure. edits: see `product.mutants.edited`.

    needs: what the description of a seed's plan must contain, in parts between `&`.
    """

    def __init__(self, seed, needs, says, *edits):
        self.seed, self.needs, self.says, self.edits = seed, needs, says, edits


GENERATED_MUTANTS = {
    "borrowed-pump-stays-on": Mutant(
        1, "borrows", "outside a run",
        ("raft.jobs.job", "jobs = self.node.known_jobs.values()", "jobs = [self]"),
    ),
    "stray-task-switches-on": Mutant(
        1, "stray task", "outside a run",
        ("board.app.outputs", "if not self.job.is_scheduled:", "if True:"),
    ),
    "overrun-is-resumed": Mutant(
        1, "overrun&resume=True", "after an overrun",
        _OVERRUN_IS_FORGOTTEN, ("board.app.limited", "0 < self._max_on_ms < on_ms", "False"),
    ),
    "hang-is-resumed": Mutant(
        1, "hang&resume=True", "no further run",
        _OVERRUN_IS_FORGOTTEN, (RESUME, "self._stuck_polls > self._ahead_s", "False"),
    ),
    "place-is-a-sum-of-seconds": Mutant(
        1, "takeover", "pin",
        *_NO_PLACE,
    ),
    "trail-is-not-compared": Mutant(
        1, "zone if set&takeover", "pin", (RESUME, "trail != self._trail", "False")
    ),
    "parallel-sleeps-are-resumed": Mutant(
        1, "parallel&takeover", "pin", (RESUME, "if self._sleepers:", "if False:"), *_NO_PLACE
    ),
    "lead-time-is-skipped": Mutant(
        1, "lead'&takeover", "lead time", (RESUME, "self._leads.append(lead)", "pass")
    ),
    "moved-run-vanishes": Mutant(
        1, "moved", "results for", ("raft.jobs.daily", "self._moved(record, now, before) or ", "")
    ),
    "board-that-gives-way-starves-the-others": Mutant(
        1, "bad_spare", "no further run",
        ("raft.jobs.backoff", "bool(board) and board not in self._boards", "True"),
    ),
    "client-waits-for-old-ttl": Mutant(
        1, "repair", "no further run", ("raft.jobs.locking", "min(seconds, self.ttl_s)", "seconds")
    ),
    "any-reading-is-believed": Mutant(
        1, "wrong_times", "off by",
        (TIMEKEEPER, "if self.is_settled or source", "if False and source"),
    ),
    "bad-setting-is-used": Mutant(
        1, "is_declared=True&storm", "too long",
        ("raft.settings.setting", "fitting(row, decoded(seen))", "decoded(seen)"),
    ),
}  # fmt: skip

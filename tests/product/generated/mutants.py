REPLAY, TAKEOVER = "raft.app.schedules.replay", "raft.app.schedules.takeover"
_NO_PLACE = (
    (TAKEOVER, "if not (place and", "if not (False and"),
    (TAKEOVER, "life.slept_ms - place[4] > ttl_ms", "life.done_s >= ALL_DONE_S"),
)
_OVERRUN_IS_FORGOTTEN = "raft.app.schedules.run", "if taking.is_abandoned:", "if False:"


class Mutant:
    """says: a part of a seed's failure. edits: see `product.mutants.edited`.

    needs: what the description of a seed's plan must contain, in parts between `&`.
    """

    def __init__(self, needs, says, *edits):
        self.needs, self.says, self.edits = needs, says, edits


GENERATED_MUTANTS = {
    "borrowed-pump-stays-on": Mutant(
        "borrows", "outside a run",
        ("raft.app.locks.job", "in self.neighbours() if", "in self.outputs if"),
    ),
    "stray-task-switches-on": Mutant(
        "stray task&storm", "outside a run",
        ("board.app.outputs", "if self.job.schedule or holder in holders:", "if False:"),
    ),
    "overrun-is-resumed": Mutant(
        "overrun&resume=True", "after an overrun",
        _OVERRUN_IS_FORGOTTEN, (REPLAY, "0 < output.max_on_ms < on_ms + ms", "False"),
    ),
    "hang-is-resumed": Mutant(
        "hang&resume=True", "no further run",
        _OVERRUN_IS_FORGOTTEN, (REPLAY, "self._stuck_s += 1", "pass"),
    ),
    "place-is-a-sum-of-seconds": Mutant(
        "takeover", "pin",
        *_NO_PLACE,
    ),
    "trail-is-not-compared": Mutant(
        "steps=(Step(type='zone if set&takeover", "pin",
        (REPLAY, "life.trail != self._trail", "False"),
    ),
    "parallel-sleeps-are-resumed": Mutant(
        "parallel&takeover", "pin",
        ("raft.app.schedules.life", "if life.sleepers:", "if False:"),
        (REPLAY, "if life.sleepers > 1:", "if False:"), *_NO_PLACE,
    ),
    "lead-time-is-skipped": Mutant(
        "lead'&takeover", "lead time",
        ("raft.app.schedules.leads", "self._leads.append(new)", "pass"),
    ),
    "run-without-progress-is-resumed": Mutant(
        "resume=False&storm", "too long",
        ("raft.app.schedules.decision", " and record.booked_s:", ":"),
    ),
    "moved-run-vanishes": Mutant(
        "moved", "results for",
        ("raft.app.schedules.daily", "= moved(self, record)", "= 0"),
    ),
    "board-that-gives-way-starves-the-others": Mutant(
        "bad_spare", "no further run",
        ("raft.app.locks.backoff", "bool(board) and board not in self._boards", "True"),
    ),
    "computer-takes-the-pump": Mutant(
        "computer_first", "never got its step",
        ("spectator", "self.decline(output.job)", "pass"),
    ),
    "client-waits-for-old-ttl": Mutant(
        "repair", "no further run",
        ("raft.app.locks.locking", "min(seconds, self.ttl_s)", "seconds"),
    ),
    "any-reading-is-believed": Mutant(
        "wrong_times", "off by",
        ("raft.app.daytime.readings", "(clock.is_settled or is_outranked)", "False"),
    ),
    "bad-setting-is-used": Mutant(
        "is_declared=True&storm", "pin",
        ("raft.app.settings.setting", "fitting(row, decoded(seen))", "decoded(seen)"),
    ),
    "dead-relay-goes-unnoticed": Mutant(
        "bad_relay", "is dead",
        ("raft.node.report.job_fields", "return job.fault or", "return"),
    ),
    "repaired-relay-stays-a-problem": Mutant(
        "bad_relay", "all is well",
        ("board.app.proof", "runs and (self._is_stuck or", "self._is_stuck or (False or"),
    ),
}  # fmt: skip

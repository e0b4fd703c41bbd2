"""What a board's status says of its jobs (locks/job.py). A node loads this with its status."""

FAILED_MS = 3600000  # for which a failure shows, since no other board need ever hold the job


def job_fields(jobs: dict, now_ms: int) -> dict:
    """jobs: by key. now_ms: the board's uptime."""
    found: dict = {"jobs": {key.decode(): _entry(jobs[key], now_ms) for key in jobs}}
    troubles = [(key.decode(), _trouble(jobs[key], now_ms)) for key in jobs]
    troubles = [one for one in troubles if one[1]]
    for key, job in jobs.items():
        # These come first, since a job's last trouble is the one that counts.
        troubles = [(key.decode(), "lacks %d" % pin) for pin in _lacking(job)] + troubles
        if job.overrun_pin is not None:
            troubles.append((key.decode(), "overrun %d" % job.overrun_pin))
    if troubles:
        found["troubles"] = troubles
    changes = [
        job.changed_ms - 1000 * job.ttl_s for job in jobs.values() if job.is_unstable(now_ms)
    ]
    if changes and max(changes) > 0:
        found["calm_ms"] = now_ms - max(changes)
    active = {key.decode(): _activity(jobs[key]) for key in jobs if jobs[key].state == "running"}
    if active:
        found["active"] = active
    # An output or `node.lock` makes a job too, but no function then waits to take it over.
    locks = [key.decode() for key, job in jobs.items() if not (job.ttl_s or job.schedule)]
    if locks:
        found["locks"] = locks
    outputs = [output for job in jobs.values() for output in job.outputs]
    stops = [output.number for output in outputs if output.max_on_ms and output.stops_job]
    if stops:
        found["stops"] = stops
    return found


def _lacking(job) -> list:
    """The pins whose loads may have kept its proof away (board/app/proof.py)."""
    mask = 0
    for proof in getattr(job.node, "proofs", ()) if job.fault else ():
        mask |= proof.lacking if job in proof.jobs else 0
    return [pin for pin in range(64) if mask >> pin & 1] if mask else []


def _activity(job) -> list:
    """[whether an output is on, or None if it has none; the seconds left of its run's step]

    True follows while a schedule holds this shared lock without a run, as during an output's rest.
    """
    levels = [output.is_active for output in job.outputs]
    run = job.schedule and job.schedule.view.run
    left_s = run.life.left_ms // 1000 if run else 0
    waits = [True for one in job.sharers if one.shared.taking and not one.view.run]
    return [any(levels) if levels else None, left_s] + waits


def _entry(job, now_ms: int) -> list:
    of_schedule = _of_schedule(job.schedule) if job.schedule else []
    # A run's failure belongs to its schedule, and leaves its shared lock without a pause.
    is_of_run = job.sharers and not job.pause_s
    if job.state == "failed" and (is_of_run or now_ms - job.failed_ms > FAILED_MS):
        return ["waiting", 0, ""] + of_schedule
    return [job.state, job.pause_s, job.reason] + of_schedule


def _of_schedule(schedule) -> list:
    """[the seconds until its next run, of its pause, since its run started here or else None]"""
    run = schedule.view.run
    run_s = run.seconds() - run.done_s if run and not run.result else None
    return [schedule.due_s, schedule.record.paused_s, run_s]


def _trouble(job, now_ms: int) -> str:
    """What this board sees to be wrong with the job, as a type of raft/health/verdict.py; or ""."""
    is_late = bool(job.schedule) and job.schedule.is_late and not job.schedule.record.paused_s
    return job.fault or "late" * is_late or "unstable" * job.is_unstable(now_ms)

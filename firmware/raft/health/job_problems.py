"""What is wrong with jobs and their loads. A part of verdict.py."""

from raft.health.summaries import is_ready

PHRASES = {
    "no_holder": "has no holder",
    "overrun": "is stopped, since an output exceeded max_on_s twice within seven days",
    "failed": "has failed",
    "cut": "had its last run cut",
    "missed": "missed its last run",
    "time": "is stopped while the time is unknown",
    "setting": "is stopped by a bad setting",
    "blocked": "can't record its runs",
    "overdue": "is overdue",
    "late": "hasn't started a run that is due",
    "unstable": "keeps changing boards",
    "load_failed": "gets no proof on any board, so its load has failed",
}


def with_job_problems(
    problems: list, lacks: list, everyone: list, runs: dict, has_unseen: bool
) -> list:
    """problems, lacks: of `board_problems`. has_unseen: whether a board hasn't named its jobs."""
    stops = {
        name: trouble[8:]
        for one in everyone
        for name, trouble in one.troubles
        if trouble.startswith("overrun ")
    }
    problems = _with_failed_loads(problems, lacks, everyone, runs)
    for who, what in _job_problems(everyone, runs, has_unseen, stops):
        phrase = PHRASES[what]
        if what == "overrun":
            phrase = phrase.replace("an output", "pin " + stops[who[4:]])
            phrase += " (`raftctl jobs --unpause %s` ends that)" % who[4:]
        problems.append((who, what, phrase))
    return problems


def _with_failed_loads(problems: list, lacks: list, everyone: list, runs: dict) -> list:
    """Name each load that has failed in the place of the boards that have tried it."""
    failed: dict = {}  # by pin: its job
    for _, name, pins in lacks:
        others = [
            job
            for one in everyone
            for job in one.jobs
            if job[0] == name and (name, "no_proof") not in map(tuple, one.troubles)
        ]
        is_undone = runs.get(name, ("",))[0] in ("cut", "failed")
        if is_undone or not any([is_ready(job[1], job[2]) for job in others]):
            for pin in pins:
                if sum([one[1] == name and pin in one[2] for one in lacks]) > 1:
                    failed.setdefault(pin, name)
    cleared = [(one[0], "no_proof") for one in lacks if any([pin in failed for pin in one[2]])]
    problems = [problem for problem in problems if problem[:2] not in cleared]
    for pin in sorted(failed):
        subject = "pin %s of job %s" % (pin, failed[pin])
        problems.append((subject, "load_failed", PHRASES["load_failed"]))
    return problems


def _job_problems(everyone: list, runs: dict, has_unseen: bool, stops: dict) -> list:
    problems = []
    troubles = {
        name: trouble for one in everyone for name, trouble in one.troubles if trouble in PHRASES
    }
    for name in sorted({job[0] for one in everyone for job in one.jobs}):
        jobs = [job for one in everyone for job in one.jobs if job[0] == name]
        fault = _job_fault(jobs, has_unseen, *runs.get(name, ("", ""))) or troubles.get(name)
        if fault or name in stops:
            problems.append(("job " + name, "overrun" if name in stops else fault))
    return problems


def _job_fault(jobs: list, has_unseen: bool, result: str, problem: str) -> str:
    """jobs: this job's item of `Summary.jobs`, from each board that has one."""
    if any([job[1] == "failed" for job in jobs]):
        return "failed"
    # Boards that have only its output never take it. If one that would is ready, the job is being
    # handed over, or its holder is a board whose status is missing here.
    takers = [job for job in jobs if job[4] or job[1] == "running"] or jobs
    if not (has_unseen or any([is_ready(job[1], job[2]) for job in takers])):
        return "no_holder"
    if problem in PHRASES:
        return problem
    if any([job[1] == "running" and job[2] and job[3] for job in jobs]):
        return "blocked"
    return result if result in PHRASES else ""

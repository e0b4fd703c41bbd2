"""The rules that decide whether a cluster is healthy. raftctl, the bridge and apps share them.

The text of a verdict has no times or counters, so it changes only when the situation does.
"""

from raft.interpreter import MAY_ADD_MACHINE
from raft.limits import LAST_INDEX
from raft.values.summaries import UNREACHABLE, schedule_names, summary  # noqa: F401 - released here

# The types of problems (manual/troubleshooting.md), and what each says of its subject
PHRASES = {
    "no_majority": "has no majority",
    "no_leader": "has no leader",
    "last_index": "has used up its log indexes",
    "unreachable": "doesn't answer",
    "busy": "is too busy to send its status",
    "damaged": "can't trust its flash",
    "empty": "has an empty log, and no vote until it has caught up",
    "foreign": "has the log of another founding",
    "overfull": "is overfull",
    "lagging": "doesn't keep up",
    "disabled": "has disabled its app or a task",
    "machine": "has a faulty state machine",
    "inconsistent": "differ in their keys and values",
    "diverged": "differ in their state machines",
    "no_holder": "has no holder",
    "failed": "has failed",
    "cut": "had its last run cut",
    "missed": "missed its last run",
    "time": "is stopped while the time is unknown",
    "setting": "is stopped by a bad setting",
    "blocked": "can't record its runs",
    "overdue": "is overdue",
    "late": "hasn't started a run that is due",
    "unstable": "keeps changing boards",
    "no_proof": "has no proof that its load runs",
    "stuck": "sees its load run while no board drives it",
    "clock": "disagree",
    "misfit": "has a value that its app doesn't allow",
    "failing": "keeps failing",
    "no_value": "has no current value",
    "no_time": "is unknown",
}
START_MS = 60000  # in which a board that has started may lack an input that the others have


def member_ids(members) -> list:
    """members: as a status has them."""
    return sorted(
        list(members["voters"]) + members["standby"] + members["learners"] + members["dead"]
    )


def judge(members, leader: int, last: int, summaries, runs, clients=()) -> dict:
    """The verdict: `healthy`, `spare`, `problems` and `text`.

    leader: 0 if there is none. last: the log's last index. summaries: by id, of the boards that
    have replied. runs: (result, problem) of each schedule's record. clients: the ids of the client
    boards that should have replied.
    """
    voters, problems = members["voters"], []
    jobs: dict = {}
    able: dict = {}  # by job: how many boards could do it
    troubles: dict = {}  # by job: one that any board sees
    apps = []
    voting = fit = 0
    for board in member_ids(members) + list(clients):
        fault, follows, is_disabled, own, _, doubted, seen = summaries.get(board, UNREACHABLE)[:7]
        if leader and not follows:
            fault = fault or "lagging"
        if board in voters:
            voting += fault not in ("unreachable", "damaged", "empty", "foreign")
            fit += not fault
        subject = ("client %d" if board in clients else "node %d") % board
        if fault:
            problems.append((subject, fault))
        else:
            apps.append((subject,) + summaries[board][7])
        if is_disabled:
            problems.append((subject, "disabled"))
        if doubted:
            sources = doubted[0], subject, doubted[1]
            problems.append(("the time from %s on %s and that from %s" % sources, "clock"))
        unable = []
        for name, trouble in seen:
            if trouble in ("no_proof", "stuck"):
                problems.append(("job %s on %s" % (name, subject), trouble))
                unable.append(name)
            elif trouble in PHRASES:
                troubles[name] = trouble
        for name in own:
            is_able = own[name][0] in ("running", "waiting") and not (fault or name in unable)
            able[name] = able.get(name, 0) + is_able
            jobs.setdefault(name, []).append(own[name])
    for board in sorted(summaries):
        if summaries[board][0] == "foreign" and board not in member_ids(members):
            problems.append(("node %d" % board, "foreign"))
    problems += _replica_problems(summaries)
    needed = len(voters) // 2 + 1
    if voting < needed or not leader:
        # No job can run then, so the jobs' own problems would add nothing.
        return _verdict(
            0, [("cluster", "no_majority" if voting < needed else "no_leader")] + problems
        )
    if last + 1 >= LAST_INDEX:
        problems.append(("cluster", "last_index"))
    for name in sorted({name for found in summaries.values() for name in found[4]}):
        problems.append(("setting " + name, "misfit"))
    # A busy node doesn't list its jobs, and may hold any of them.
    unseen = [("running", 0, "") for found in summaries.values() if found[0] == "busy"]
    for name in sorted(jobs):
        fault = _job_fault(jobs[name] + unseen, *runs.get(name, ("", ""))) or troubles.get(name)
        if fault:
            problems.append(("job " + name, fault))
    problems += _app_problems(apps, "time" in [problem[1] for problem in problems])
    return _verdict(max(0, min([fit - needed] + [count - 1 for count in able.values()])), problems)


def _app_problems(apps: list, is_time_named: bool) -> list:
    """apps: of each sound board, its name and the fields failing, readings, clock and uptime_ms."""
    problems, readers, clocks = [], [], []
    for board, failing, readings, clock, uptime_ms in apps:
        problems += [("task %s on %s" % (name, board), "failing") for name in failing]
        if readings is not None:
            readers.append((board, uptime_ms, ["reading " + name for name in readings]))
        if clock != 0 and not is_time_named:
            clocks.append((board, uptime_ms, [] if clock else ["the time of day"]))
    return problems + _missing(readers, "no_value") + _missing(clocks, "no_time")


def _missing(users: list, type_: str) -> list:
    """users: (name, uptime, the inputs that it lacks) of each board that uses such inputs."""
    problems = []
    for name in sorted({name for user in users for name in user[2]}):
        lacking = [user for user in users if name in user[2]]
        if len(lacking) == len(users):
            problems.append((name, type_))
        else:
            problems += [(name + " on " + user[0], type_) for user in lacking if user[1] > START_MS]
    return problems


def _replica_problems(summaries: dict) -> list:
    """Checksums are compared at equal indexes, and those of machines only within a platform."""
    problems = []
    first: dict = {}
    for board in sorted(summaries):
        store = summaries[board][8]
        sums = [("inconsistent", store[0], store[1])] if store else []
        if MAY_ADD_MACHINE:
            for applied, has_problem, platform, checksum in summaries[board][9:]:
                if has_problem:
                    problems.append(("node %d" % board, "machine"))
                elif checksum is not None:
                    sums.append(("diverged", (applied, platform), checksum))
        for type_, point, checksum in sums:
            other, expected = first.setdefault(point, (board, checksum))
            if checksum != expected:
                problems.append(("nodes %d and %d" % (other, board), type_))
    return problems


def _job_fault(jobs: list, result: str, problem: str) -> str:
    """jobs: [state, pause, reason, ...] of each board that has this job."""
    if any([job[0] == "failed" for job in jobs]):
        return "failed"
    # A board that waits without an obstacle takes the lock as soon as it is free. So the job is
    # being handed over, or its holder is a board whose status is missing here.
    if not any([job[0] == "running" or job[0] == "waiting" and not job[2] for job in jobs]):
        return "no_holder"
    if problem in PHRASES:
        return problem
    if any([job[0] == "running" and job[2] and job[3:] for job in jobs]):
        return "blocked"
    return result if result in PHRASES else ""


def _verdict(spare: int, problems: list) -> dict:
    text = "Healthy."
    if problems:
        text = "Not healthy: %s." % "; ".join([who + " " + PHRASES[what] for who, what in problems])
    if not problems or problems[0][0] != "cluster":
        text += " The cluster survives %s more failure%s." % (spare or "no", "s" * (spare != 1))
    return {"healthy": not problems, "spare": spare, "problems": problems, "text": text}

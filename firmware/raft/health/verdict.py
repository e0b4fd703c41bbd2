"""The rules that decide whether a cluster is healthy. raftctl, the bridge and apps share them.

The text of a verdict has no times or counters, so it changes only when the situation does.

The thresholds, some of which each board applies as it makes its status:

- A board is a member, whether or not `cluster.toml` lists it, or a client board that doesn't sleep.
  A `busy` one counts towards the majority.
- `lagging` includes a full log, and a board that doesn't hear the leader. An app is `disabled`
  after it has reset its board.
- A job's exception counts as `failed` until the same board runs it again or restarts, and for an
  hour at most. A run's result counts until the next run starts.
- A job's `overrun` hides its other problems, and lasts until the owner unpauses it.
- A job has `no_holder` if on every board it has returned, has given way, or can't take its lock.
- A `load_failed` if two boards lack proof for the same pin, and either no other is ready for the
  job, or its last run wasn't done. Those boards are then not named.
- A task is `failing` after three exceptions within an hour, other than for an outage. That ends
  when it returns, or has run for 30 s more than twice the longest time between them. Rarer
  exceptions show only in `raftctl logs`, since they look like glitches of a task that works.
- A board has `rolled_back` if another board, whose trial is over, runs the update that failed on
  it. An update that fails on its first board reaches no other, and leaves the cluster healthy.
- If only some boards lack a reading or the time of day, they are named from a minute after their
  start.
- A run is `late` after 90 s; one that waits for its pump gets `late_s` more.
- A job is `unstable` if its lock was lost or has changed hands five times within a few minutes,
  other than by turns, and for up to five minutes more. A board can't tell whether a loss and the
  next change have one cause, so it may count both. Old changes expire, so rare overruns are
  reported only for a while each. The holds store each change by expiry, and a report with over a
  minute left, so both outlast restarts. Other changes aren't stored, or deployments would add up to
  a report. It names the boards that a power cut or a fault has restarted in that time, unless the
  job has gone on changing boards for over two minutes after the last of them.
- A job counts only while a board that answers has it in its app. A board is no spare for it if it
  has failed, has given way, lacks proof, has a task that has `ended`, or lacks the function or an
  output that another board has. While a board is `busy` or `incomplete`, no spare is promised.
  Unreachable, damaged, overfull and lagging voters count as failed.
- A run is `overdue` when the next is a minute late, or when it exceeds what it has declared with
  `run.expect`. Otherwise it may take twice as long as the longest finished run, plus five minutes;
  without a history, one hour. Sleeps of ten seconds or more are added to that. A repeated sleep
  with the same outputs is added only once, because it may be a polling loop.
"""

from raft.health.summaries import UNREACHABLE
from raft.interpreter import MAY_ADD_MACHINE
from raft.limits import LAST_INDEX

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.health.summaries import Summary

# The types of problems (manual/raftctl.md), and what each says of its subject
PHRASES = {
    "no_majority": "has no majority",
    "no_leader": "has no leader",
    "slow": "has a leader that hasn't replied in time",
    "last_index": "has used up its log indexes",
    "unreachable": "doesn't answer",
    "busy": "is too busy to send its status",
    "incomplete": "hasn't reported all of its state",
    "no_member": "is no member",
    "damaged": "can't trust its flash",
    "empty": "has an empty log, and no vote until it has caught up",
    "foreign": "has the log of another founding",
    "overfull": "is overfull",
    "lagging": "doesn't keep up",
    "app_failed": "has an app that has failed",
    "disabled": "has disabled its app or a task",
    "updating": "has stopped its app for an update",
    "rolled_back": "has fallen back to another version than the other boards run",
    "machine": "has a faulty state machine",
    "inconsistent": "differ in their keys and values",
    "diverged": "differ in their state machines",
    "no_holder": "has no holder",
    "overrun": "is stopped, since an output exceeded max_on_s twice in a row",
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
    "load_failed": "gets no proof on any board, so its load has failed",
    "stuck": "sees its load run while no board drives it",
    "clock": "disagree",
    "misfit": "has a value that its app doesn't allow",
    "failing": "keeps failing",
    "ended": "has ended with an exception",
    "no_value": "has no current value",
    "no_sensor": "has no sensor that has delivered a sample yet",
    "silent": "delivers no samples",
    "no_number": "gives a text, a tuple or another value in place of a number",
    "differs": "differs from the sensor in use",
    "no_time": "is unknown",
}
_RELAY_FAULTS = "no_proof", "stuck"
START_MS = 60000  # in which a board that has started may lack an input that the others have


def member_ids(members) -> list:
    """members: as a status has them."""
    return sorted(
        list(members["voters"]) + members["standby"] + members["learners"] + members["dead"]
    )


def judge(members, leader: int, last: int, summaries, runs, clients=(), listed=()) -> dict:
    """The verdict: `healthy`, `spare`, `problems` and `text`.

    leader: 0 if none has replied. last: the log's last index. summaries: by id, of the boards that
    have replied. runs: (result, problem) of each schedule's record; None if the leader hasn't
    served that read. clients: the ids of the client boards that should have replied. listed: the
    ids of the nodes that should be members.
    """
    voters, ids, problems = members["voters"], member_ids(members), []
    lacks: list = []  # (subject, job, pins) for each board's `no_proof`
    everyone, sound = [], []  # The latter has (name, summary) of each board without a fault.
    voting = fit = 0
    for board in ids + list(clients):
        one = summaries.get(board, UNREACHABLE)
        fault = one.fault or ("lagging" if leader and not one.leader else "")
        if board in voters:
            voting += fault not in ("unreachable", "damaged", "empty", "foreign")
            fit += not fault
        subject = ("client %d" if board in clients else "node %d") % board
        everyone.append(one)
        if fault:
            problems.append((subject, fault))
        else:
            sound.append((subject, one))
        problems += _board_problems(subject, one)
        lacks += _lacks(subject, one)
        if one.gone_back and any([_is_left_behind(one, other) for other in summaries.values()]):
            problems.append((subject, "rolled_back"))
    problems += _non_members(ids, listed, summaries) + _replica_problems(summaries)
    needed = len(voters) // 2 + 1
    if voting < needed or not leader or runs is None:
        # No job is known to run then, so the jobs' own problems would add nothing.
        is_led = leader or any([one.leader and one.leader not in summaries for one in everyone])
        fault = "no_majority" if voting < needed else "slow" if is_led else "no_leader"
        return _verdict(0, [("cluster", fault)] + problems, {}, lacks, "")
    if last + 1 >= LAST_INDEX:
        problems.append(("cluster", "last_index"))
    for name in sorted({name for one in summaries.values() for name in one.misfits}):
        problems.append(("setting " + name, "misfit"))
    # Such a board may hold any job, and may be the only one that has some other.
    has_unseen = any([one.fault in ("busy", "incomplete") for one in everyone])
    stops = {
        name: trouble[8:]
        for one in everyone
        for name, trouble in one.troubles
        if trouble.startswith("overrun ")
    }
    problems = _with_failed_loads(problems, lacks, everyone, runs)
    problems += _job_problems(everyone, runs, has_unseen, stops)
    problems += _app_problems(sound, "time" in [problem[1] for problem in problems])
    able, work = _fewest_able(everyone, sound)
    spare = 0 if has_unseen else min(fit - needed, able - 1)
    restarted = ""
    if "unstable" in [what for _, what in problems]:
        from raft.health.restarts import restarts

        restarted = restarts(summaries)
    verdict = _verdict(max(0, spare), problems, stops, lacks, restarted)
    if not (problems or spare > 0):
        why = "No other board can " + work if fit > needed else "A majority needs every voter"
        verdict["text"] += " %s." % why
    if MAY_ADD_MACHINE:
        verdict["text"] += _uncompared(summaries)
    return verdict


def _board_problems(board: str, one: "Summary") -> list:
    problems = [(board, one.app_fault)] if one.app_fault else []
    if one.doubted:
        sources = one.doubted[0], board, one.doubted[1]
        problems.append(("the time from %s on %s and that from %s" % sources, "clock"))
    for name, trouble in one.troubles:
        if trouble in _RELAY_FAULTS:
            problems.append(("job %s on %s" % (name, board), trouble))
    for name, state in one.sensors:
        if state in PHRASES:
            problems.append(("sensor %s on %s" % (name, board), state))
    return problems


def _lacks(board: str, one: "Summary") -> list:
    """A board of 0.8.0 names no pins."""
    return [
        (
            "job %s on %s" % (name, board),
            name,
            [text[6:] for job, text in one.troubles if job == name and text.startswith("lacks ")],
        )
        for name, trouble in one.troubles
        if trouble == "no_proof"
    ]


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
        if is_undone or not any([_is_ready(job[1], job[2]) for job in others]):
            for pin in pins:
                if sum([one[1] == name and pin in one[2] for one in lacks]) > 1:
                    failed.setdefault(pin, name)
    cleared = [(one[0], "no_proof") for one in lacks if any([pin in failed for pin in one[2]])]
    loads = [("pin %s of job %s" % (pin, failed[pin]), "load_failed") for pin in sorted(failed)]
    return [problem for problem in problems if problem not in cleared] + loads


def _is_left_behind(one: "Summary", other: "Summary") -> bool:
    """Whether the other board runs the update that this one has rolled back.

    An update that has failed on its first board has reached no other, and leaves no problem.
    """
    if not other.running or other.running[0] == one.running[0]:
        return False
    # Boards with options of their own never share a mark, so their code is compared too.
    mark, version, app, checksum = other.running
    has_other_app = app == one.running[2] and checksum != one.running[3]
    return bool(mark == one.gone_back or version != one.running[1] or has_other_app)


def _non_members(ids: list, listed, summaries: dict) -> list:
    types = {board: "no_member" for board in listed if ids}
    for one in summaries.values():
        types.update({board: "foreign" for board in one.refused if board not in summaries})
    types.update({board: "foreign" for board in summaries if summaries[board].fault == "foreign"})
    return [("node %d" % board, types[board]) for board in sorted(types) if board not in ids]


def _fewest_able(everyone: list, sound: list) -> tuple:
    """For the job or the reading that the fewest boards can serve: their number, and that work."""
    able = [one for _, one in sound if not (one.app_fault or one.ended)]
    fewest = len(able), "run the app"
    for one in everyone:
        for name in one.uses:
            if (name, "differs") in one.sensors:  # The wrong sensor may be the next to take over.
                return 0, "measure reading " + name
            count = sum([(name, "ok") in other.sensors for other in able])
            fewest = min(fewest, (count, "measure reading " + name))
        for job in one.jobs:
            count = sum([_can_take(other, job) for other in able])
            fewest = min(fewest, (count, "do job " + job[0]))
    return fewest


def _can_take(one: "Summary", job: tuple) -> bool:
    """Whether that board could do the job as another has it: with its function and its relays."""
    wanted, _, _, _, needs_function, needed_outputs = job
    broken, can = [name for name, trouble in one.troubles if trouble in _RELAY_FAULTS], False
    for name, state, has_reason, _, has_function, outputs in one.jobs:
        # Any job may need a lock that has no function, such as that of a shared pump.
        if name in broken and (name == wanted or not has_function):
            return False
        if name == wanted and _is_ready(state, has_reason):
            can = outputs >= needed_outputs and (has_function or not needs_function)
    return can


def _is_ready(state: str, has_reason: bool) -> bool:
    """A board that waits without an obstacle takes the lock as soon as it is free."""
    return state == "running" or state == "waiting" and not has_reason


def _job_problems(everyone: list, runs: dict, has_unseen: bool, stops: dict) -> list:
    problems = []
    troubles = {
        name: trouble
        for one in everyone
        for name, trouble in one.troubles
        if trouble in PHRASES and trouble not in _RELAY_FAULTS
    }
    for name in sorted({job[0] for one in everyone for job in one.jobs}):
        jobs = [job for one in everyone for job in one.jobs if job[0] == name]
        fault = _job_fault(jobs, has_unseen, *runs.get(name, ("", ""))) or troubles.get(name)
        if fault or name in stops:
            problems.append(("job " + name, "overrun" if name in stops else fault))
    return problems


def _app_problems(sound: list, is_time_named: bool) -> list:
    problems, readers, clocks = [], [], []
    has_started: dict = {}  # by reading: whether any of its sensors has
    for board, one in sound:
        problems += [("task %s on %s" % (name, board), "failing") for name in one.failing]
        problems += [("%s on %s" % (name, board), "ended") for name in one.ended]
        if one.no_values is not None:
            readers.append((board, one.uptime_ms, ["reading " + name for name in one.no_values]))
        if one.has_time is not None and not is_time_named:
            clocks.append((board, one.uptime_ms, [] if one.has_time else ["the time of day"]))
        for name, state in one.sensors:
            has_started[name] = has_started.get(name) or state != "starting"
    problems += _missing(readers, "no_value")
    for name in sorted(has_started):
        if not has_started[name] and ("reading " + name, "no_value") not in problems:
            problems.append(("reading " + name, "no_sensor"))
    return problems + _missing(clocks, "no_time")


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
        store = summaries[board].checksum
        sums = [("inconsistent", store[0], store[1])] if store else []
        if MAY_ADD_MACHINE and summaries[board].machines:
            applied, has_problem, platform, checksum = summaries[board].machines
            if has_problem:
                problems.append(("node %d" % board, "machine"))
            elif checksum is not None:
                sums.append(("diverged", (applied, platform), checksum))
        for type_, point, checksum in sums:
            other, expected = first.setdefault(point, (board, checksum))
            if checksum != expected:
                problems.append(("nodes %d and %d" % (other, board), type_))
    return problems


def _uncompared(summaries: dict) -> str:
    """A sentence about the machines in which a difference would go unnoticed, which is no fault."""
    names = {name or "the default" for one in summaries.values() for name in one.uncompared}
    if not names:
        return ""
    return " State machines that give no checksum() aren't compared: %s." % ", ".join(sorted(names))


def _job_fault(jobs: list, has_unseen: bool, result: str, problem: str) -> str:
    """jobs: this job's item of `Summary.jobs`, from each board that has one."""
    if any([job[1] == "failed" for job in jobs]):
        return "failed"
    # Boards that have only its output never take it. If one that would is ready, the job is being
    # handed over, or its holder is a board whose status is missing here.
    takers = [job for job in jobs if job[4] or job[1] == "running"] or jobs
    if not (has_unseen or any([_is_ready(job[1], job[2]) for job in takers])):
        return "no_holder"
    if problem in PHRASES:
        return problem
    if any([job[1] == "running" and job[2] and job[3] for job in jobs]):
        return "blocked"
    return result if result in PHRASES else ""


def _sentence(who: str, what: str, stops: dict, lacks: list, restarted: str) -> str:
    if what == "unstable" and restarted:
        return "%s has changed boards after restarts (%s)" % (who, restarted)
    for subject, _, pins in lacks:
        if (subject, "no_proof") == (who, what) and pins:
            return "%s %s (pin %s)" % (who, PHRASES[what], " or ".join(pins))
    if what != "overrun":
        return who + " " + PHRASES[what]
    phrase = PHRASES[what].replace("an output", "pin " + stops[who[4:]])
    return "%s %s (`raftctl jobs --unpause %s` ends that)" % (who, phrase, who[4:])


def _verdict(spare: int, problems: list, stops: dict, lacks: list, restarted: str) -> dict:
    """stops: by job, the pin whose overruns have stopped it. restarted: see restarts.py."""
    text = "Healthy."
    if problems:
        sentences = [_sentence(who, what, stops, lacks, restarted) for who, what in problems]
        text = "Not healthy: %s." % "; ".join(sentences)
    if not problems or problems[0][0] != "cluster":
        text += " The cluster survives %s more failure%s." % (spare or "no", "s" * (spare != 1))
    return {"healthy": not problems, "spare": spare, "problems": problems, "text": text}

"""The rules that decide whether a cluster is healthy. raftctl, the bridge and apps share them.

The text of a verdict has no times or counters, so it changes only when the situation does.

A board has no heap for all the rules at once, so each part is loaded by a function of its own. A
part gives each problem as (subject, type, phrase). manual/raftctl.md lists the types.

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
- The store is `full` if less than 1 KB is free, and less than an eighth of it.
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
  output that another board has. While a board is `busy` or `incomplete`, no spare is promised,
  and none is denied. Unreachable, damaged, overfull and lagging voters count as failed.
- A run is `overdue` when the next is a minute late, or when it exceeds what it has declared with
  `run.expect`. Otherwise it may take twice as long as the longest finished run, plus five minutes;
  without a history, one hour. Sleeps of ten seconds or more are added to that. A repeated sleep
  with the same outputs is added only once, because it may be a polling loop.
"""

from raft.health.summaries import Summary
from raft.interpreter import MAY_ADD_MACHINE
from raft.limits import LAST_INDEX

PHRASES = {
    "no_majority": "has no majority",
    "no_leader": "has no leader",
    "slow": "has a leader that hasn't replied in time",
    "last_index": "has used up its log indexes",
    "misfit": "has a value that its app doesn't allow",
}


def member_ids(members) -> list:
    """members: as a status has them."""
    return sorted(
        list(members["voters"]) + members["standby"] + members["learners"] + members["dead"]
    )


def judge(
    members, leader: int, last: int, summaries, runs, clients=(), listed=(), store=()
) -> dict:
    """The verdict: `healthy`, `spare`, `problems` and `text`.

    leader: 0 if none has replied. last: the log's last index. summaries: by id, of the boards that
    have replied. runs: (result, problem) of each schedule's record; None if the leader hasn't
    served that read. clients: the ids of the client boards that should have replied. listed: the
    ids of the nodes that should be members. store: its used bytes and its limit, if known.
    """
    voters, ids = members["voters"], member_ids(members)
    boards = []  # (name, fault, summary)
    voting = fit = 0
    for board in ids + list(clients):
        one = summaries.get(board) or Summary("unreachable")
        fault = one.fault or ("lagging" if leader and not one.leader else "")
        if board in voters:
            voting += fault not in ("unreachable", "damaged", "empty", "foreign")
            fit += not fault
        boards.append((("client %d" if board in clients else "node %d") % board, fault, one))
    everyone = [board[2] for board in boards]
    sound = [(name, one) for name, fault, one in boards if not fault]
    problems, lacks = _of_boards(boards, ids, listed, summaries)
    needed = len(voters) // 2 + 1
    if voting < needed or not leader or runs is None:
        # No job is known to run then, so the jobs' own problems would add nothing.
        is_led = leader or any([one.leader and one.leader not in summaries for one in everyone])
        fault = "no_majority" if voting < needed else "slow" if is_led else "no_leader"
        return _verdict(0, [("cluster", fault, PHRASES[fault])] + problems, "")
    if last + 1 >= LAST_INDEX:
        problems.append(("cluster", "last_index", PHRASES["last_index"]))
    for name in sorted({name for one in summaries.values() for name in one.misfits}):
        problems.append(("setting " + name, "misfit", PHRASES["misfit"]))
    # Such a board may hold any job, and may be the only one that has some other.
    has_unseen = any([one.fault in ("busy", "incomplete") for one in everyone])
    problems = _with_jobs(problems, lacks, everyone, runs, has_unseen)
    types = [problem[1] for problem in problems]
    problems += _of_inputs(sound, "time" in types, store)
    able, work = _fewest_able(everyone, sound)
    spare = None if has_unseen else max(0, min(fit - needed, able - 1))
    verdict = _verdict(spare, problems, _restarts(summaries) if "unstable" in types else "")
    if not (problems or spare):
        why = "No other board can " + work if fit > needed else "A majority needs every voter"
        verdict["text"] += " %s." % why
    if MAY_ADD_MACHINE:
        verdict["text"] += _uncompared(summaries)
    return verdict


def _of_boards(boards: list, ids: list, listed: "list | tuple", summaries: dict) -> tuple:
    from raft.health.board_problems import board_problems

    return board_problems(boards, ids, listed, summaries)


def _with_jobs(problems: list, lacks: list, everyone: list, runs: dict, has_unseen: bool) -> list:
    from raft.health.job_problems import with_job_problems

    return with_job_problems(problems, lacks, everyone, runs, has_unseen)


def _of_inputs(sound: list, is_time_named: bool, store: "list | tuple") -> list:
    from raft.health.input_problems import input_problems

    return input_problems(sound, is_time_named, store)


def _fewest_able(everyone: list, sound: list) -> tuple:
    from raft.health.spares import fewest_able

    return fewest_able(everyone, sound)


def _restarts(summaries: dict) -> str:
    from raft.health.restarts import restarts

    return restarts(summaries)


def _uncompared(summaries: dict) -> str:
    """A sentence about the machines in which a difference would go unnoticed, which is no fault."""
    names = {name or "the default" for one in summaries.values() for name in one.uncompared}
    if not names:
        return ""
    return " State machines that give no checksum() aren't compared: %s." % ", ".join(sorted(names))


def _verdict(spare: "int | None", problems: list, restarted: str) -> dict:
    """spare: None if it is unknown. restarted: see restarts.py."""
    sentences = []
    for who, what, phrase in problems:
        if what == "unstable" and restarted:
            phrase = "has changed boards after restarts (%s)" % restarted
        sentences.append(who + " " + phrase)
    text = "Not healthy: %s." % "; ".join(sentences) if problems else "Healthy."
    if not problems or problems[0][0] != "cluster" and spare is not None:
        text += " The cluster survives %s more failure%s." % (spare or "no", "s" * (spare != 1))
    problems = [problem[:2] for problem in problems]
    return {"healthy": not problems, "spare": spare or 0, "problems": problems, "text": text}

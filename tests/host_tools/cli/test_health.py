"""What `raftctl status` says of sick members and of jobs."""

import pytest

from host_tools.client.reports.membership import Known, Membership
from host_tools.client.reports.status import parsed
from host_tools.ops.diagnosis import health, jobs
from host_tools.raftlib import limits, messages
from tests.host_tools.cli.running import LONG, answers_status, run
from tests.support.clients.fake import Reply, fake_cluster


@pytest.mark.parametrize(
    ("fields", "start"),
    [
        ({"behind": 7}, "node 2: it lacks 7 of the committed entries"),
        ({"behind": 7, "log_full": True}, "node 2: its flash log is full, so it lacks 7"),
        ({"last": limits.LAST_INDEX // 2 - 1, "repaired": 1, "state_version": [2, 1, 3]}, ""),
        ({"last": limits.LAST_INDEX // 2}, "cluster: the log has used 50%"),
        ({"last": limits.LAST_INDEX - 1}, "cluster: the log has reached its last index"),
        ({"clock": None}, "the time of day is unknown: `raftctl time"),
        ({"clock": [86400, 0, "sntp"]}, "time of day: Fri 1970-01-02 00:00:00 UTC, from sntp"),
        ({"jobs": {"[b]\x1b\n": ["running", 0, ""]}}, "job [b]\ufffd\ufffd: node 2 runs it"),
        ({"jobs": {"a": ["running", 0, "", 5, 0]}}, "job a: node 2 keeps its schedule"),
    ],
)
def test_status_adds_a_line_and_still_succeeds(tmp_path, fields, start):
    file, sick = tmp_path / "cluster.toml", answers_status("follower", 3, 1, facts=fields)
    with fake_cluster(file, answers_status("leader", 3, 1), sick, answers_status("follower", 3, 1)):
        result = run(file, "status", *LONG)

    assert result.exit_code == 0
    assert [line[: len(start)] for line in result.stdout.splitlines()[5:]] == [start] * bool(start)


@pytest.mark.parametrize(
    ("reason", "shown"),
    [
        ("RuntimeError('no water',)", "RuntimeError: no water"),
        ('ValueError("it\'s (too) dry")', "ValueError: it's (too) dry"),
        ("RuntimeError('a text that was cu", "RuntimeError: a text that was cu"),
        ("OSError(19,)", "OSError: 19"),
        ("MemoryError()", "MemoryError"),
        ("no sensor (yet)", "no sensor (yet)"),
    ],
)
def test_a_jobs_exception_reads_like_the_end_of_a_traceback(reason, shown):
    (job,) = jobs.summaries({1: {"jobs": {"pump": ["failed", 5, reason]}}})

    assert f"node 1 failed ({shown})," in job.what


@pytest.mark.parametrize(
    ("first", "second", "reason", "remedy"),
    [
        ("running", "failed", "OSError", ""),
        ("done", "waiting", "", ""),
        ("done", "done", "", "GiveWay"),
        ("waiting", "failed", "OSError", "raftctl logs 21"),
        ("waiting", "declined", "no water", "give way"),
        ("waiting", "waiting", "the value there is not a lock", "raftctl get"),
    ],
)
def test_a_job_has_a_remedy_only_if_something_keeps_it_from_running(first, second, reason, remedy):
    client = {"role": "client", "jobs": {"pump": [second, 5, reason]}}

    (job,) = jobs.summaries({1: {"jobs": {"pump": [first, 0, ""]}}, 2: {}, 21: client})

    assert "client 21" in job.what and reason in job.what
    assert remedy in job.remedy and bool(remedy) == bool(job.remedy)


@pytest.mark.parametrize("count", [2, 3])
def test_nodes_that_are_too_busy_for_a_status_are_not_taken_for_dead(tmp_path, count):
    file = tmp_path / "cluster.toml"
    busy = [lambda request: [Reply(messages.BUSY, 1, b"")]] * count
    with fake_cluster(file, *busy, *[answers_status("follower", 3, 1)] * (3 - count)):
        result = run(file, "status", *LONG)

    assert result.exit_code == 0, result.output
    assert result.stdout.startswith("Not healthy: node 1 is too busy to send its status; node 2")
    assert "node 2: it replies, but" in result.stdout
    assert "unreachable" not in result.output and "recover" not in result.output


def test_a_member_without_a_status_is_named_if_it_runs_and_lags():
    progress = {1: (500, 0), 2: (100, 50), 3: (100, 60_000), 4: (499, 50)}
    nodes = {n: Known(n, "voter", 0, "", 0, 0, "probe", *progress[n]) for n in progress}

    found = health.unanswering(parsed({1: {}}), Membership(1, 1, nodes))
    assert [trouble.where for trouble in found] == ["node 2"]

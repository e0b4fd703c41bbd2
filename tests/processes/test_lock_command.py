"""`raftctl lock` as a process, with three nodes."""

import os
import shlex
import shutil
import signal
import subprocess
import sys
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest

from host_tools.cli.commands.lock import BUSY, LOST, NOT_FOUND, NOT_STARTED
from host_tools.cli.options import NOT_COMMITTED, NOT_POSSIBLE
from host_tools.client import Client, Refused
from host_tools.local.launcher import CPYTHON
from host_tools.local.supervisor import Processes
from tests.support.processes.clusters import free_cluster, give_key
from tests.support.processes.node_process import PROJECT, Process
from tests.support.processes.terminals import on_terminal
from tests.support.waiting import PATIENCE_S, until

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(sys.platform != "linux", reason="it reads /proc"),
]

RAFTCTL = sys.executable, "-m", "host_tools.cli"
SHORT_TTL = "--ttl", "5"
# Survives SIGTERM, as do its child and an orphan in another session. Prints the ids of all three.
STUBBORN = """
trap '' TERM
sleep 600 &
orphan=$(setsid sleep 600 >/dev/null & echo $!)
trap 'echo terminated' TERM
echo $$ $! $orphan
while :; do wait; done
"""
APP = """
import asyncio
from raft import Node
node = Node.from_config()

@node.task
async def hold():
    async with node.lock("pump", ttl_s=10) as number:
        print("holds", number)
        while not node.dict("app").local("done"):
            await asyncio.sleep(0.02)

node.run()
"""


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    return free_cluster(tmp_path_factory.mktemp("lock") / "cluster.toml", 3)


@pytest.fixture(scope="module")
def nodes(cluster):
    with Processes(cluster, CPYTHON, lambda node, line: None) as processes:
        for node in cluster.nodes:
            processes.start(node)
        yield processes


@pytest.fixture(scope="module")
def client(cluster, nodes):
    with Client(cluster.path, PATIENCE_S) as made:
        made.put("ready", "")
        yield made


@pytest.fixture
def name(tmp_path):
    """Of a lock that no other test uses."""
    return f"{tmp_path.name} lock"


@pytest.fixture
def words(client, cluster, name, tmp_path):
    """The command line. It has a copy of the cluster's files, so a test can take its key away."""
    file = shutil.copy(cluster.path, tmp_path)
    give_key(tmp_path)
    return [*RAFTCTL, "lock", name, "--cluster", file, "--timeout", str(PATIENCE_S)]


@pytest.fixture
def start(words):
    with ExitStack() as stack:

        def start(script, *options):
            # Without a terminal, and with SIGINT even if the tests run in the background
            plain = "setsid", "env", "--default-signal=INT,QUIT"
            process = Process([*plain, *words, *options, "--", "sh", "-c", script])
            stack.callback(process.end, signal.SIGKILL)
            return process

        yield start


def run(*words, **options):
    return subprocess.run(
        words, cwd=PROJECT, capture_output=True, text=True, timeout=PATIENCE_S, **options
    )


def printed_ids(process):
    process.until(lambda: process.lines)
    return [int(word) for word in process.lines[0].split()]


def running(ids):
    found = []
    for pid in ids:
        with suppress(OSError):
            if Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z":
                found.append(pid)
    return found


def test_the_command_has_the_streams_and_the_number_and_gives_its_status(words, client, name):
    script = "cat; echo $RAFTCTL_FENCING_NUMBER $0; yes | head -1 >&2; exit 7"

    first = run(*words, "--", "sh", "-c", script, "--wait", input="typed\n")
    second = run(*words, "--wait", "0", "--", "sh", "-c", "echo $RAFTCTL_FENCING_NUMBER; kill $$")

    assert (first.returncode, first.stdout, first.stderr) == (7, "typed\n1 --wait\n", "y\n")
    assert (second.returncode, second.stdout) == (128 + signal.SIGTERM, "2\n")
    assert client.get(name) == b"2"


def test_options_after_the_command_are_its_own(words):
    done = run(*words, "--wait=5", "echo", "--ttl", "30", "--", "--help")

    assert (done.returncode, done.stdout) == (0, "--ttl 30 -- --help\n")


def test_what_the_command_leaves_running_keeps_the_lock_until_it_is_done(start, client, name):
    holder = start("exec 3<&0; (read line <&3; echo whole) & exit 7")
    holder.until(lambda: "the lock is held until" in "".join(holder.lines))
    assert client.lock(name, "other", 5)[0] == 0

    holder.press("\n")

    assert holder.wait() == 7 and holder.lines[-1] == "whole" and client.get(name) == b"1"


def test_a_signal_ends_what_the_command_has_left_running(start):
    holder = start("setsid sleep 600 >/dev/null 2>&1 & echo $!")
    ids = printed_ids(holder)

    holder.end()

    assert not running(ids)


def test_each_reason_not_to_start_has_its_status(words, client, name, tmp_path):
    def refused(*more):
        done = run(*words, *more)
        assert not done.stdout and done.stderr.splitlines()[-1].startswith("Error: ")
        return done.returncode

    assert refused("--", "no-such-command") == NOT_FOUND
    assert client.get(name) is None
    assert refused("--", str(tmp_path / "cluster.toml")) == NOT_STARTED
    assert client.lock(name, "other", 600)[0] == 2
    assert refused("--wait", "0", "--", "echo") == BUSY
    assert refused("--wait", "0.2", "--", "echo") == BUSY
    client.delete(name)
    client.put(name, "no lock")
    assert refused("--", "echo") == NOT_POSSIBLE
    assert client.get(name) == b"no lock"
    give_key(tmp_path, keys=["ab" * 32])
    assert refused("--timeout", "0.2", "--", "echo") == NOT_COMMITTED


def test_the_command_outlives_the_leader_and_a_waiter_writes_nothing(start, client, nodes, name):
    # given a holder and a waiter
    holder = start("echo $$; read line", "--ttl", "8")
    ids = printed_ids(holder)
    waiter = start("echo $RAFTCTL_FENCING_NUMBER")
    waiter.until(lambda: waiter.lines)
    leader = client.leader

    # when the leader is killed, and the first deadline passes
    with client.watch(name) as changes:
        nodes.kill(leader)
        renewals = [next(changes).index for _ in range(3)]
    nodes.start(leader)

    # then the command runs on, and the log has nothing between two renewals
    assert running(ids) and waiter.lines == [f"waiting for the lock {name}"]
    assert renewals[2] - renewals[1] == 1
    holder.press("\n")
    assert (holder.wait(), waiter.wait(), waiter.lines[1:]) == (0, 0, ["2"])


def test_a_waiter_gets_the_lock_of_a_dead_holder(words, client, name):
    client.lock(name, "dead", 2)

    assert run(*words, "--", "sh", "-c", "echo $RAFTCTL_FENCING_NUMBER").stdout == "2\n"


@pytest.mark.parametrize("fault", ["cut off", "suspended", "killed"])
def test_all_processes_end_before_the_next_holder_starts(start, client, name, tmp_path, fault):
    holder = start(STUBBORN, *SHORT_TTL)
    ids = printed_ids(holder)
    assert running(ids) == ids

    if fault == "cut off":  # nodes ignore it, so its renewal blocks for all of --timeout
        give_key(tmp_path, keys=["ab" * 32])
    elif fault == "suspended":
        os.killpg(holder.pid, signal.SIGSTOP)  # with the command, as Ctrl-Z does
    else:
        holder.send(signal.SIGKILL)
    until(lambda: client.lock(name, "next", 600)[0])

    assert not running(ids)
    give_key(tmp_path)
    holder.send(signal.SIGCONT)
    assert holder.wait() == (-signal.SIGKILL if fault == "killed" else LOST)
    assert "terminated" in holder.lines
    assert client.get(name).startswith(b"2 next ")


def test_the_command_is_killed_if_the_key_is_overwritten(start, client, name):
    holder = start(STUBBORN, *SHORT_TTL)
    ids = printed_ids(holder)

    while client.get(name) != b"no lock":
        client.delete(name)
        with suppress(Refused):  # A renewal may have made it a lock again.
            client.put(name, "no lock")

    assert holder.wait() == LOST and not running(ids)
    assert holder.lines[-1].endswith("not a lock")


def test_the_command_is_killed_with_its_guard(start):
    holder = start(f"printf '%s ' $PPID; {STUBBORN}")
    guard, *ids = printed_ids(holder)

    os.kill(guard, signal.SIGKILL)

    assert holder.wait() == 128 + signal.SIGKILL and not running(ids)


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_a_signal_ends_the_command_and_frees_the_lock(start, client, name, number):
    holder = start("trap 'exit 9' TERM; sleep 600 & echo $!; wait")
    ids = printed_ids(holder)

    assert holder.end(number) == 9 and not running(ids)
    assert client.get(name) == b"1"


def test_ctrl_c_ends_a_waiter(start, client, name):
    client.lock(name, "other", 600)
    waiter = start("echo started")
    waiter.until(lambda: waiter.lines)

    assert waiter.end(signal.SIGINT) == -signal.SIGINT and len(waiter.lines) == 1


def test_the_command_has_the_terminal_and_its_keys(words, client, name):
    script = """
        read line </dev/tty; trap 'trap - INT; echo caught' INT; echo "got $line"
        while :; do read line; done
    """
    typed = shlex.join(["env", "--default-signal=INT", *words, "--", "sh", "-c", script])
    with on_terminal(["sh", "-c", f': < "$(tty)"; exec {typed}']) as (shown, process):
        shown.type(b"this\n")
        shown.until("got this")
        shown.type(b"\x03")
        shown.until("caught")
        assert client.get(name).startswith(b"1 ")
        shown.type(b"\x03")

        assert process.wait(PATIENCE_S) == -signal.SIGINT
    assert client.get(name) == b"1"


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGQUIT])
def test_a_key_that_also_reaches_the_guard_is_left_to_the_command(start, client, name, number):
    # The guard leaves the terminal's process group only after the command has started.
    holder = start("echo $PPID $$; exec sleep 600", *SHORT_TTL)
    guard, command = printed_ids(holder)

    os.kill(guard, number)
    before = client.get(name)
    until(lambda: client.get(name) != before)

    assert client.get(name).startswith(b"1 ") and running([command])


def test_it_takes_turns_with_an_app(tmp_path):
    file = str(free_cluster(tmp_path / "cluster.toml", 1).path)
    (tmp_path / "pump.py").write_text(APP)
    lock = *RAFTCTL, "lock", "pump", "--cluster", file, "--timeout", str(PATIENCE_S)
    with ExitStack() as stack:
        app = "--app", str(tmp_path / "pump.py")
        node = Process([*RAFTCTL, "node", "--id", "1", "--cluster", file, *app])
        stack.callback(node.end)
        node.until(lambda: "holds 1" in node.lines)

        waiter = Process([*lock, "--", "sh", "-c", "echo $RAFTCTL_FENCING_NUMBER"])
        stack.callback(waiter.end)
        waiter.until(lambda: waiter.lines)
        stack.enter_context(Client(file, PATIENCE_S)).put("app/done", "true")

        assert (waiter.wait(), waiter.lines) == (0, ["waiting for the lock pump", "2"])


def test_a_script_runs_without_a_shebang_once_the_advice_is_followed(words, tmp_path):
    script = tmp_path / "water it.sh"
    script.write_bytes(b"#!/bin/sh\r\n")
    assert "chmod +x" in run(*words, "--", str(script)).stderr
    script.chmod(0o755)
    assert "Windows line ending" in run(*words, "--", str(script)).stderr
    script.write_text('echo "$1"; exit 7')

    done = run(*words, "--", str(script), "$HOME; *")

    assert (done.returncode, done.stdout) == (7, "$HOME; *\n")

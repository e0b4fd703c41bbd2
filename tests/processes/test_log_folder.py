"""A node of the library opens the log that it is told of, and keeps the members in it."""

import os
import shutil
import signal
import subprocess
import sys
from contextlib import ExitStack, contextmanager
from itertools import product

import pytest

from host_tools.folders import FIRMWARE
from host_tools.local.launcher import CPYTHON, interpreter_command
from tests.processes.one_node import each_interpreter
from tests.support.portable.keys import SECRET
from tests.support.processes.node_process import Process
from tests.support.waiting import PATIENCE_S, until

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(sys.platform != "linux", reason="needs a second loopback address"),
]

SCRIPT = f"""
import sys
from raft import Node

id, count = int(sys.argv[1]), int(sys.argv[2])
addresses = {{n: "127.71.0.{2 + os.getpid() % 250}:710%d" % n for n in range(1, count + 1)}}
node = Node.from_addresses(id, addresses, "{SECRET}", sys.argv[3] or None, election_ms=[300, 400])

@node.task
async def start():
    print("starts", await node.counter("starts").add(wait=True))
    if count == 1:
        node.stop()

node.run()
"""


@pytest.fixture
def run(tmp_path, monkeypatch):
    """Returns how often the script has been started, by its cluster's count, or its error."""
    monkeypatch.setenv("PYTHONPATH", str(FIRMWARE))
    monkeypatch.setenv("MICROPYPATH", f".frozen:{FIRMWARE}")

    def run(cwd, device="", interpreter=CPYTHON, home="home", source=SCRIPT):
        for folder in cwd, home:
            (tmp_path / folder).mkdir(exist_ok=True)
        (tmp_path / "app.py").write_text(source, encoding="utf-8")
        done = subprocess.run(
            [*interpreter_command(interpreter), tmp_path / "app.py", "1", "1", device],
            cwd=tmp_path / cwd, env=os.environ | {"HOME": str(tmp_path / home)}, text=True,
            capture_output=True, timeout=PATIENCE_S,
        )  # fmt: skip
        if done.returncode:
            return done.stdout + done.stderr
        return int(done.stdout.split("starts ")[1].split()[0])

    return run


@each_interpreter
def test_a_new_node_refuses_to_start_and_prints_the_argument_to_add(tmp_path, run, interpreter):
    log = str(tmp_path / "a" / "raft-log-1")

    assert f"add device={log!r}" in run("a", "", interpreter)
    assert not os.path.exists(log)
    assert [run("b", log, interpreter), run("a", "", interpreter)] == [1, 2]


@pytest.mark.parametrize("relocate", [shutil.copytree, shutil.move], ids=lambda f: f.__name__)
def test_no_start_is_led_to_an_old_or_empty_log(tmp_path, run, relocate):
    old, new = (tmp_path / folder / "raft-log-1" for folder in ("old", "new"))
    assert [run("old", str(old)), run("old")] == [1, 2]
    relocate(old, new)
    starts = 2

    for cwd, home, device in product(("new", "."), ("home", "service"), ("", str(new))):
        if device or cwd == "new":
            assert run(cwd, device, home=home) == (starts := starts + 1)
        else:
            assert "has no log in this directory" in run(cwd, home=home)
    assert run("old", str(new)) == starts + 1
    new.rename(tmp_path / "put-aside")

    for cwd, home in product(("new", "."), ("home", "service")):
        assert "has no log in this directory" in run(cwd, home=home)


def test_further_addresses_found_no_second_cluster(tmp_path, run):
    assert run(".", "1") == 1
    lines = []

    @contextmanager
    def running(ids):
        with ExitStack() as stack:
            for id in ids:
                command = [sys.executable, "-u", "app.py", id, "3", id]
                stack.callback(Process(command, tmp_path, lines).end, signal.SIGKILL)
                until(lambda: "starts 2" in lines, lambda: lines)
            yield

    def until_said(text, count):
        until(lambda: sum(text in line for line in lines) >= count, lambda: lines)

    with running("123"):
        until_said("waits to join", 2)
        until_said("The members are [1]", 1)
    with running("23"):
        until_said("waits to join", 4)

    assert {line.split()[1] for line in lines if " leader " in line} == {"n1"}


def test_an_empty_log_of_other_founders_is_refused_with_its_remedy(tmp_path, run):
    assert "device=" in run(".")
    lines = []
    node = Process([sys.executable, "-u", "app.py", "1", "3", "log"], tmp_path, lines)
    try:
        until(lambda: any(" precandidate " in line for line in lines), lambda: lines)
    finally:
        node.end(signal.SIGKILL)

    assert "began with the nodes [1, 2, 3]: delete it" in run(".", "log")


def test_a_node_outlasts_a_shortage_of_descriptors(run):
    hoard = """
    import asyncio, os, resource
    await node.counter("starts").add(wait=True)
    resource.setrlimit(resource.RLIMIT_NOFILE, (0, 64))
    await asyncio.sleep(2.2)
    await node.counter("starts").add(wait=True)
    resource.setrlimit(resource.RLIMIT_NOFILE, (64, 64))
    print("""
    assert run("a", "log", source=SCRIPT.replace("\n    print(", hoard)) == 3

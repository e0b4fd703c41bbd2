"""A node of the library finds its log from any working directory."""

import os
import shutil
import subprocess
import sys

import pytest

from host_tools.folders import FIRMWARE
from host_tools.local.launcher import CPYTHON, interpreter_command
from tests.processes.one_node import each_interpreter
from tests.support.portable.keys import SECRET
from tests.support.waiting import PATIENCE_S

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(sys.platform != "linux", reason="needs a second loopback address"),
]

SCRIPT = """
from raft import Node

node = Node.from_addresses(1, {1: "127.71.0.%d:7101"}, "%s", election_ms=[300, 400])

@node.task
async def count():
    print("starts", await node.counter("starts").add(wait=True))
    node.stop()

node.run()
"""


@pytest.fixture
def run(tmp_path):
    """Returns how often that script has been started, by its cluster's count, or its error."""
    source = SCRIPT % (2 + os.getpid() % 250, SECRET)
    variables = {"PYTHONPATH": str(FIRMWARE), "MICROPYPATH": f".frozen:{FIRMWARE}"}
    variables |= {"HOME": str(tmp_path / "home")}

    def run(script, cwd, interpreter=CPYTHON, source=source):
        for folder in cwd, "home", os.path.dirname(script):
            (tmp_path / folder).mkdir(parents=True, exist_ok=True)
        words = ["-c", source]
        if script:
            (tmp_path / script).write_text(source, encoding="utf-8")
            words = [os.path.relpath(tmp_path / script, tmp_path / cwd)]
        done = subprocess.run(
            [*interpreter_command(interpreter), *words], cwd=tmp_path / cwd, text=True,
            env=os.environ | variables, capture_output=True, timeout=PATIENCE_S,
        )  # fmt: skip
        if done.returncode:
            return done.stdout + done.stderr
        return int(done.stdout.split("starts ")[1].split()[0])

    run.source = source
    return run


@each_interpreter
def test_a_log_beside_the_script_moves_with_it(tmp_path, run, interpreter):
    assert [run("a/app.py", cwd, interpreter) for cwd in ("a", "elsewhere")] == [1, 2]
    assert run("other/app.py", "elsewhere", interpreter) == 1

    (tmp_path / "a").rename(tmp_path / "b")

    assert run("b/app.py", "third", interpreter) == 3


@each_interpreter
@pytest.mark.parametrize("script", ["a/app.py", "bin/app.py", "site-packages/mine/app.py", ""])
def test_any_program_finds_its_log_from_elsewhere(tmp_path, run, script, interpreter):
    assert [run(script, cwd, interpreter) for cwd in ("here", "there")] == [1, 2]

    assert list(tmp_path.rglob("raft-log-1")) == [tmp_path / "here" / "raft-log-1"]


def test_the_log_outlasts_the_folder_of_its_code(tmp_path, run):
    assert run("v1/app.py", "volume") == 1
    shutil.rmtree(tmp_path / "v1")

    assert [run("v2/app.py", cwd) for cwd in ("volume", "elsewhere")] == [2, 3]


def test_installed_programs_have_separate_logs(run):
    assert [run(f"site-packages/{name}/__main__.py", name) for name in ("heat", "doors")] == [1, 1]


@each_interpreter
def test_a_log_that_is_gone_or_of_another_key_is_refused_from_elsewhere(tmp_path, run, interpreter):
    rekeyed = run.source.replace(SECRET, SECRET[::-1])
    assert run("a/app.py", "data", interpreter) == 1
    assert "another key" in run("a/app.py", "test", interpreter, rekeyed)

    (tmp_path / "data").rename(tmp_path / "moved")

    assert "is gone" in run("a/app.py", "test", interpreter)
    assert [run("a/app.py", cwd, interpreter, rekeyed) for cwd in ("moved", "test")] == [2, 3]


@each_interpreter
def test_a_copy_of_a_project_keeps_out_of_the_log_of_the_original(tmp_path, run, interpreter):
    assert run("a/app.py", "data", interpreter) == 1
    shutil.copytree(tmp_path / "a", tmp_path / "copy")

    assert "another script" in run("copy/app.py", "copy", interpreter)
    assert run("a/app.py", "a", interpreter) == 2


def test_of_two_logs_none_is_chosen_unseen(tmp_path, run):
    assert run("a/app.py", "old", source=run.source.replace("elect", "'raft-log-1', elect")) == 1
    assert [run("a/app.py", cwd) for cwd in ("mistake", "old", "mistake")] == [1, 2, 2]

    refusal = run("a/app.py", "third")

    assert all(f"{name}/raft-log-1 is one of several" in refusal for name in ("old", "mistake"))

    shutil.rmtree(tmp_path / "mistake" / "raft-log-1")

    assert run("a/app.py", "mistake") == 3


def test_two_programs_in_one_folder_have_separate_logs(run):
    rekeyed = run.source.replace(SECRET, SECRET[::-1])
    assert run("a/app.py", "one") == 1

    assert "another script" in run("a/other.py", "two")
    assert [run("a/other.py", cwd, source=rekeyed) for cwd in ("two", "third")] == [1, 2]
    assert run("a/app.py", "third") == 2


def test_a_log_beside_the_script_is_missed_and_checked_too(tmp_path, run):
    assert run("a/app.py", "a", source=run.source.replace("elect", "'raft-log-1', elect")) == 1
    assert run("a/app.py", "test") == 2
    assert "another key" in run("a/app.py", "test", source=run.source.replace(SECRET, SECRET[::-1]))

    shutil.rmtree(tmp_path / "a" / "raft-log-1")

    assert "is gone" in run("a/app.py", "test")
    assert run("a/app.py", "a") == 1


def test_a_pointer_that_cannot_be_read_stops_only_a_start_without_a_log(tmp_path, run):
    assert run("a/app.py", "data") == 1
    (tmp_path / "a" / "raft-log-1.path").write_bytes(b"?")

    assert "device=" in run("a/app.py", "elsewhere")
    assert run("a/app.py", "data") == 2


def test_a_node_outlasts_a_shortage_of_descriptors(run):
    hoard = """
    import asyncio, os, resource
    await node.counter("starts").add(wait=True)
    await asyncio.sleep(3)  # until it has imported what it needs
    resource.setrlimit(resource.RLIMIT_NOFILE, (0, 64))
    await asyncio.sleep(2.2)
    await node.counter("starts").add(wait=True)
    resource.setrlimit(resource.RLIMIT_NOFILE, (64, 64))
    print("""
    assert run("a/app.py", "a", source=run.source.replace("\n    print(", hoard)) == 3


@each_interpreter
def test_a_log_in_the_working_directory_opens_and_is_found_from_then_on(tmp_path, run, interpreter):
    assert run("a/app.py", "data", source=run.source.replace("elect", "'raft-log-1', elect")) == 1

    assert [run("a/app.py", cwd, interpreter) for cwd in ("data", "elsewhere", "a")] == [2, 3, 4]
    assert list(tmp_path.rglob("raft-log-1")) == [tmp_path / "data" / "raft-log-1"]

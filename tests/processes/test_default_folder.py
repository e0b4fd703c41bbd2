"""A node of the library finds its log from any working directory."""

import os
import subprocess
import sys

import pytest

from host_tools.folders import FIRMWARE
from host_tools.local.launcher import CPYTHON, interpreter_command
from tests.processes.one_node import each_interpreter
from tests.support.keys import SECRET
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
    """Returns how often that script has been started, by its cluster's count."""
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
            env=os.environ | variables, capture_output=True, timeout=PATIENCE_S, check=True,
        )  # fmt: skip
        return int(done.stdout.split("starts ")[1].split()[0])

    run.source = source
    return run


@each_interpreter
def test_the_log_is_beside_the_script_and_moves_with_it(tmp_path, run, interpreter):
    assert [run("a/app.py", cwd, interpreter) for cwd in ("elsewhere", "a")] == [1, 2]
    assert run("other/app.py", "elsewhere", interpreter) == 1

    (tmp_path / "a").rename(tmp_path / "b")

    assert run("b/app.py", "elsewhere", interpreter) == 3
    assert (tmp_path / "b" / "raft-log-1" / "owner.json").exists()


@each_interpreter
@pytest.mark.parametrize("script", ["venv/bin/app.py", "site-packages/mine/app.py", ""])
def test_an_installed_program_or_a_prompt_keeps_it_at_home(tmp_path, run, script, interpreter):
    assert [run(script, cwd, interpreter) for cwd in ("here", "there")] == [1, 2]

    (log,) = tmp_path.rglob("raft-log-1")
    assert log.parent.parent == tmp_path / "home" / ".local" / "state" / "raft"


@each_interpreter
def test_a_log_in_the_working_directory_opens_and_is_found_from_then_on(tmp_path, run, interpreter):
    assert run("a/app.py", "data", source=run.source.replace("elect", "'raft-log-1', elect")) == 1

    assert [run("a/app.py", cwd, interpreter) for cwd in ("data", "elsewhere", "a")] == [2, 3, 4]
    assert list(tmp_path.rglob("raft-log-1")) == [tmp_path / "data" / "raft-log-1"]

"""The library's guide on Windows."""

import shutil
from contextlib import ExitStack
from pathlib import Path

import pytest

from host_tools.folders import FIRMWARE
from tests.host_tools.windows.wine import PYTHON_EXE, Program, run
from tests.support.portable.keys import SECRET

pytestmark = pytest.mark.slow

OWN_LOOP = """
import asyncio, sys
from raft import Node

async def main():
    places = [{1: "127.0.0.1:711%d" % n} for n in (1, 2)]
    node, other = [Node.from_addresses(1, one, "ab" * 32, "log") for one in places]
    serving = asyncio.create_task(node.serve())
    print("sum", await node.counter("n").add(wait=True))
    print(ascii(await asyncio.gather(other.serve(), return_exceptions=True)))
    node.stop()
    await serving

for loop in asyncio.ProactorEventLoop, asyncio.SelectorEventLoop:
    with asyncio.Runner(loop_factory=loop) as runner:
        runner.run(main())
"""


def test_two_of_the_guides_three_nodes_count_visits(folder: Path) -> None:
    shutil.copy(FIRMWARE / "examples" / "three_nodes.py", folder)
    (folder / "raft.key").write_text(SECRET, "utf-8")
    with ExitStack() as stack:
        nodes = [
            stack.enter_context(Program(PYTHON_EXE, "-u", "three_nodes.py", id, id, folder=folder))
            for id in "12"
        ]
        for node in nodes:
            node.until_printed("\nvisit ")
            assert "Traceback" not in node.out + node.err


def test_a_node_runs_in_either_event_loop_and_locks_its_folder(folder: Path) -> None:
    (folder / "app.py").write_text(OWN_LOOP, "utf-8")

    output = run(PYTHON_EXE, "app.py", folder=folder)

    assert "sum 2" in output and output.count("another node uses the log") == 2

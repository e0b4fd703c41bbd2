"""The client's page of the manual does what it says: its programs run, one after the other."""

import ast
import textwrap
import threading
import time
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest

from host_tools import manual
from host_tools.client import Client
from host_tools.local.launcher import CPYTHON
from host_tools.local.supervisor import Processes
from tests.support.processes.clusters import free_cluster, write
from tests.support.waiting import PATIENCE_S, until

ELECTION_MS = (2000, 4000)  # a busy machine must not cause an election, or end a transfer
PAGE = manual.markdown("raftctl", "the-python-client")


class Seen(Exception):
    """What a program prints of a watch, which would go on for ever."""


def show(*values: object) -> None:
    raise Seen(values)


def programs() -> list[str]:
    """All that is code there, in the order of the page; what is indented more goes on."""
    lines = [line for line in PAGE.split("\n") if line.startswith("    ")]
    blocks = textwrap.dedent("\n".join(lines)).split("\nimport asyncio\n")
    return [blocks[0], "import asyncio\n" + blocks[1]]


def checked(program: str) -> str:
    """The same, with what a comment says of an expression as an assertion."""
    lines = []
    program = program.replace("timeout=5.0", f"timeout={PATIENCE_S}")
    for line in program.split("\n"):
        code, _, comment = line.partition("  #")
        told = comment.strip().partition(":")[0]
        try:
            ast.literal_eval(told)
        except (SyntaxError, ValueError):
            lines.append(line)
            continue
        indent = line[: len(line) - len(line.lstrip())]
        lines.append(f"{indent}assert is_as_shown({code.strip()}, {told}), {told!r}")
    return "\n".join(lines)


def all_have_a_leader(client: Client) -> bool:
    statuses = client.statuses().values()
    return len(statuses) == 3 and all(status["leader"] for status in statuses)


def is_as_shown(result: object, shown: object, began: float) -> bool:
    """The seconds left of another owner's lock may be fewer by the time that has passed."""
    match result, shown:
        case (0, int(left_s)), (0, int(ttl_s)):
            return ttl_s - (time.monotonic() - began) <= left_s <= ttl_s
    return result == shown


def change_a_lamp(file: Path, is_over: threading.Event) -> None:
    """Changes of a key that the watches are for, and nothing else is."""
    with Client(file, PATIENCE_S) as client:
        while not is_over.wait(0.1):
            client.put("lamp/2", b"on")


@pytest.mark.slow
def test_the_programs_of_the_clients_page_do_what_is_said_there(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster = replace(free_cluster(tmp_path / "cluster.toml", 3), election_ms=ELECTION_MS)
    write(cluster)
    monkeypatch.chdir(tmp_path)
    blocking, awaited = map(checked, programs())
    assert blocking.count("assert ") >= 7
    with Processes(cluster, CPYTHON, lambda node, line: None) as processes:
        for node in cluster.nodes:
            processes.start(node)
        with Client(cluster.path, PATIENCE_S) as client:
            until(lambda: all_have_a_leader(client))
        is_over = threading.Event()
        writer = threading.Thread(target=change_a_lamp, args=(cluster.path, is_over))
        writer.start()
        try:
            for program in blocking, awaited:
                names = {"print": show, "is_as_shown": partial(is_as_shown, began=time.monotonic())}
                with pytest.raises(Seen, match="lamp/2"):
                    exec(compile(program, "<manual>", "exec"), names)
        finally:
            is_over.set()
            writer.join()

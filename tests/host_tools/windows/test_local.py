"""Nodes and clients on one Windows computer."""

import json
import shutil
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from urllib.request import ProxyHandler, build_opener

import pytest
from websockets.sync.client import ClientConnection

from host_tools.cli.commands.lock import LOST
from host_tools.cli.options import NOT_POSSIBLE
from host_tools.client import Client
from tests.host_tools.installation.trial import try_starter, with_free_ports
from tests.host_tools.web.viewed import heard, refusal, speaking
from tests.host_tools.windows.wine import (
    CTRL_C,
    PATIENCE_S,
    PATIENT,
    PROGRAMS,
    PYTHON_EXE,
    RAFTCTL,
    Program,
    on_console,
    run,
    until,
    until_ended,
    until_shown,
)
from tests.support.processes.founded import until_founded

pytestmark = pytest.mark.slow


KEY, VALUE = "światło", "* ~ %PATH% 日本"
HOLDING = "import time; print('holds'); time.sleep(3600)"


def init(folder: Path, nodes: int) -> Path:
    run(RAFTCTL, "init", "--desk", "--nodes", str(nodes), folder=folder)
    file = folder / "cluster.toml"
    file.write_text(with_free_ports(file.read_text("utf-8"), file, nodes), "utf-8", newline="\r\n")
    (folder / "secrets.toml").chmod(0o600)  # for clients on Linux
    return file


def until_role(page: ClientConnection, roles: str, nodes: set[int]) -> int:
    """The first of these nodes that the view shows in one of the roles."""
    end = time.monotonic() + PATIENCE_S

    def is_wanted(record: list) -> bool:
        assert time.monotonic() < end, (roles, nodes)
        return record[0] == "s" and record[2] in nodes and record[3].get("role") in roles.split()

    return heard(page, is_wanted)[2]


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as made:
        yield made


def test_the_demo_loses_no_write(folder: Path) -> None:
    said = run(RAFTCTL, "demo", "--nodes", "3", "--seconds", "1", folder=folder)

    assert "killed node" in said and said.endswith("\nlost: 0\n"), said
    assert "Traceback" not in said, said


def test_three_nodes_serve_commands_and_clients_and_outlive_a_killed_one(
    folder: Path, stack: ExitStack
) -> None:
    def start(*words: str | Path) -> Program:
        return stack.enter_context(Program(RAFTCTL, *words, folder=folder))

    # given three nodes, and a watch
    file = init(folder, 3)
    nodes = {node: start("node", "--id", str(node)) for node in (1, 2, 3)}
    for node in nodes.values():
        node.until_printed(" boot ")
    watch = start("watch", "--after", "0", *PATIENT)

    # when a value is stored, it comes back as it was typed
    run(RAFTCTL, "put", KEY, VALUE, *PATIENT, folder=folder)
    assert run(RAFTCTL, "get", KEY, *PATIENT, folder=folder) == f"{VALUE}\n"
    watch.until_printed(f" {KEY} {VALUE}\n")

    # and a node's folder takes no second node
    said = run(RAFTCTL, "node", "--id", "1", folder=folder, status=NOT_POSSIBLE)
    assert "another node runs in" in said and folder.name in said

    # when the leader is killed
    until_founded(file)
    client = stack.enter_context(Client(file, float(PATIENT[1])))
    client.get(KEY)
    leader = client.leader
    nodes[leader].kill()

    # then the others go on, for commands and for both clients
    run(RAFTCTL, "put", "lamp", "*", *PATIENT, folder=folder)
    watch.until_printed(" lamp *\n")
    said = run(PYTHON_EXE, PROGRAMS / "clients.py", folder=folder)
    assert said == "ProactorEventLoop\n_WindowsSelectorEventLoop\n21 21\n"

    # when it is started again, none of its old processes holds the folder, and it catches up
    again = start("node", "--id", str(leader))
    again.until_printed(" boot ")
    again.until(lambda: client.local("lamp", leader).value == b"*")
    assert not any("Traceback" in node.out + node.err for node in (again, *nodes.values()))

    # and a command runs under a lock, until the cluster is gone
    lock = "lock", "pump", *PATIENT, "--"
    script = "cmd", "/c", "echo %RAFTCTL_FENCING_NUMBER%& exit 7"
    assert run(RAFTCTL, *lock, *script, folder=folder, status=7) == "1\n"
    holder = start(*lock[:2], "--timeout", "15", "--", PYTHON_EXE, "-uc", HOLDING)
    holder.until_printed("holds")
    for node in (again, *nodes.values()):
        node.kill()
    assert holder.wait() == LOST, str(holder)


def test_a_node_with_an_app_survives_a_reset_and_stops_at_ctrl_c(folder: Path) -> None:
    init(folder, 1)
    app = folder / "app"
    app.mkdir()
    shutil.copy(PROGRAMS / "resetting.py", app)
    (app / "gruß.txt").write_text("Łódź", "utf-8")
    words = ("node", "--id", "1", "--app", "app\\resetting.py")

    with on_console(RAFTCTL, *words, folder=folder) as (shown, process):
        until_shown(shown, "afterthereset:Łódź.*leader")
        shown.type(CTRL_C)

        assert until_ended(shown, process) == 0
        until_shown(shown, "stopped")


def test_the_view_serves_its_page_and_pauses_kills_and_starts_nodes(folder: Path) -> None:
    words = ("view", "--nodes", "3", "--slow", "1", "--no-browser", "--record", "run.html")
    with on_console(RAFTCTL, *words, folder=folder) as (shown, process):
        address = until_shown(shown, r"(http://127\.0\.0\.1:\d+/[\w-]+/)Ctrl-C")[1]
        with build_opener(ProxyHandler({})).open(address) as response:
            assert b"<html" in response.read()

        with speaking(address) as page:
            first = until_role(page, "leader", {1, 2, 3})
            page.send(json.dumps({"do": "pause", "with": {"node": first}}))
            until_role(page, "leader", {1, 2, 3} - {first})
            page.send(json.dumps({"do": "resume", "with": {"node": first}}))
            until_role(page, "follower leader", {first})
            assert not refusal(page, {"do": "kill", "with": {"node": first}})
            # A reply from before the kill may make it seem to run elsewhere for a moment.
            until(lambda: not refusal(page, {"do": "start", "with": {"node": first}}))
            until_role(page, "follower leader", {first})

        shown.type(CTRL_C)
        assert until_ended(shown, process) == 0
    assert "<html" in (folder / "run.html").read_text("utf-8")


def test_the_starter_project_is_tested_simulated_and_viewed(folder):
    def call(program, *words, status=0):
        programs = {"raftctl": RAFTCTL, "python": PYTHON_EXE}
        return run(programs[program], *words, folder=folder, status=status)

    try_starter(call, folder)

    def pumps(record):
        return record[0] == "h" and record[3].get("outputs") == {"26": 1}

    with on_console(RAFTCTL, "view", "--desk", "--no-browser", folder=folder) as (shown, process):
        with speaking(until_shown(shown, r"(http://127\.0\.0\.1:\d+/[\w-]+/)Ctrl-C")[1]) as page:
            first = heard(page, pumps)[2]
            page.send(json.dumps({"do": "plug", "with": {"board": first, "on": False}}))
            heard(page, lambda record: pumps(record) and record[2] != first)
        shown.type(CTRL_C)
        assert until_ended(shown, process) == 0

"""The library by itself, as manual/library.md shows it: no raftctl, and no board/."""

import re
import shutil
import signal
import subprocess
import sys
import textwrap
from importlib.util import find_spec
from pathlib import Path

import pytest
from click.testing import CliRunner

from host_tools import manual, micropython
from host_tools.cli import main
from host_tools.folders import FIRMWARE, MANUAL_FOLDER
from tests.support.packages import served
from tests.support.portable.keys import SECRET
from tests.support.processes.clusters import give_key
from tests.support.processes.node_process import PATIENCE_S, Process
from tests.support.waiting import until

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="needs a second loopback address")

GUIDE = (MANUAL_FOLDER / "library.md").read_text(encoding="utf-8")
SCRIPT = (FIRMWARE / "examples" / "three_nodes.py").read_text(encoding="utf-8")
HOST = "127.71.0.1"  # no other test binds it, so the guide's ports are free
MICROPYTHONS = micropython.interpreters()[:1]
CPYTHON = [sys.executable, "-S", "-u"]  # without site-packages, apart from CIPHER
CIPHER = ("cryptography", "_cffi_backend")
HEAD = f"""
import asyncio, sys
from raft import Node
ADDRESSES, KEY = {{1: "{HOST}:7101"}}, "{SECRET}"
"""


def command_in(folder, interpreter):
    """Install the library there, and return the command that runs a script."""
    if interpreter is None:
        shutil.copytree(FIRMWARE / "raft", folder / "raft")
        for name in CIPHER:
            spec = find_spec(name)
            source = Path(spec.origin).parent if spec.parent else Path(spec.origin)
            (folder / source.name).symlink_to(source)
        return CPYTHON
    with served(folder, FIRMWARE / "package.json") as address:
        install = f"import mip; mip.install('{address}', target='.')"
        subprocess.run([*interpreter.argv, "-c", install], cwd=folder, check=True)
    return list(interpreter.argv)


def output_of(folder, program, interpreter=None):
    command = command_in(folder, interpreter)
    (folder / "app.py").write_text(HEAD + textwrap.dedent(program), encoding="utf-8")
    done = subprocess.run(
        [*command, "app.py"], cwd=folder, capture_output=True, text=True, timeout=PATIENCE_S
    )
    return done.stdout + done.stderr


class Nodes:
    """The guide's three processes. lines: of all of them."""

    def __init__(self, folder, command, script=SCRIPT):
        self.lines = []
        self.running = {}
        self._folder, self._command = folder, command
        (folder / "three_nodes.py").write_text(script.replace("127.0.0.1", HOST), "utf-8")
        (folder / "raft.key").write_text(SECRET + "\n", encoding="utf-8")
        described = re.search(r"```toml\n(.*?)```", GUIDE, re.S)[1]
        first = described[described.index("[[node]]") :]
        described += "".join(first.replace("1\n", f"{id}\n") for id in (2, 3))
        (folder / "cluster.toml").write_text(described.replace("127.0.0.1", HOST), "utf-8")
        give_key(folder)

    def start(self, *ids):
        for id in ids:
            command = [*self._command, "three_nodes.py", str(id), f"raft-log-{id}"]
            self.running[id] = Process(command, self._folder, self.lines)

    def kill(self, *ids):
        for id in ids:
            self.running.pop(id).end(signal.SIGKILL)

    def numbers(self, pattern):
        return [int(match[1]) for line in self.lines if (match := re.search(pattern, line))]

    def wait_for_more(self, *patterns):
        before = [len(self.numbers(pattern)) for pattern in patterns]
        until(lambda: all(len(self.numbers(p)) > count for p, count in zip(patterns, before)))

    def raftctl(self, *words):
        options = ["--cluster", str(self._folder / "cluster.toml"), "--timeout", "30"]
        return CliRunner().invoke(main, [*words, *options])


VISIT, GATEWAY, REPORT = r"^visit (\d+)", r"fencing number (\d+)", r"^report (\d+)"
LEADER = r"n(\d) \d+ leader "


def test_the_guide_shows_the_example():
    assert SCRIPT.split("\n", 2)[2] in GUIDE


@pytest.mark.slow
@pytest.mark.parametrize("interpreter", [None, *MICROPYTHONS], ids=str)
def test_the_guides_nodes_elect_run_their_jobs_and_lose_nothing(tmp_path, interpreter):
    nodes = Nodes(tmp_path, command_in(tmp_path, interpreter))
    try:
        nodes.start(1, 2, 3)
        until(lambda: all(map(nodes.numbers, (LEADER, VISIT, GATEWAY, REPORT))))
        until(lambda: "Healthy" in nodes.raftctl("status").output)

        leader = nodes.numbers(LEADER)[-1]
        nodes.kill(leader)
        nodes.wait_for_more(VISIT, REPORT)
        nodes.kill(*nodes.running)
        nodes.start(1, 2, 3)
        nodes.wait_for_more(VISIT, GATEWAY, REPORT)

        acknowledged = max(nodes.numbers(VISIT))
        assert int(nodes.raftctl("get", "visits").output) >= acknowledged
    finally:
        nodes.kill(*nodes.running)
    # A lost write would repeat a number. Each kill may hide one visit that was counted.
    visits = nodes.numbers(VISIT)
    assert len(set(visits)) == len(visits) >= max(visits) - 6
    for pattern in GATEWAY, REPORT:
        assert nodes.numbers(pattern) == sorted(set(nodes.numbers(pattern)))
    assert not [line for line in nodes.lines if "Traceback" in line]


@pytest.mark.slow
@pytest.mark.parametrize("interpreter", [None, *MICROPYTHONS], ids=str)
def test_the_manuals_state_machine_runs_as_printed(tmp_path, interpreter):
    page = manual.markdown("library", "state-machines")
    script = re.search(r"```python\n(.*?)```", page, re.S)[1]
    nodes = Nodes(tmp_path, command_in(tmp_path, interpreter), script)
    try:
        nodes.start(1, 2, 3)
        until(lambda: 3 in nodes.numbers(r"^tomatoes: (\d+)"))
    finally:
        nodes.kill(*nodes.running)
    assert "machine_fault" not in str(nodes.lines)


@pytest.mark.slow
@pytest.mark.parametrize("interpreter", [None, *MICROPYTHONS], ids=str)
def test_every_callback_runs_and_a_failing_task_is_restarted(tmp_path, interpreter):
    program = """
    node = Node.from_addresses(1, ADDRESSES, KEY, "log")
    settings, ran = node.dict("settings"), set()
    node.on_role(ran.add)
    settings.on_change(lambda key, value: ran.add(key))

    @node.leader_only
    async def lead():
        async with node.lock("door"):
            await settings.set("lamp", True, wait=True)

    @node.task
    async def fail_once():
        if "failed" not in ran:
            ran.add("failed")
            raise OSError("no sensor")
        while not {"leader", "lamp"} <= ran:
            await asyncio.sleep(0.05)
        print("healthy", (await node.health())["healthy"])
        node.stop()

    node.run()
    print("returned")
    """
    output = output_of(tmp_path, program, interpreter)

    assert "no sensor" in output and "healthy True" in output and output.endswith("returned\n")


def test_a_node_that_is_served_in_a_programs_own_loop_ends_with_its_task(tmp_path):
    program = """
    import json

    nodes = {"1": {"host": ADDRESSES[1][:-5], "port": 7101, "client_port": 7201}}
    with open("raft-node.json", "w") as file:
        json.dump({"id": 1, "cluster": "c", "keys": [KEY], "nodes": nodes}, file)

    async def main():
        node = Node.from_config()
        assert node is Node.from_config()

        @node.task
        async def wait():
            try:
                await asyncio.Event().wait()
            finally:
                print("task ended")

        serving = asyncio.create_task(node.serve())
        print("had", node.counter("starts").value)  # before the node's task has had its turn
        print("sum", await node.counter("starts").add(wait=True))
        await asyncio.sleep(0.2)  # The task starts once the node has caught up.
        serving.cancel()
        await asyncio.wait([serving])
        try:
            await node.counter("starts").add()
        except RuntimeError as e:
            print(e)

    asyncio.run(main())
    asyncio.run(main())
    """
    printed = [line for line in output_of(tmp_path, program).splitlines() if line[0] != "["]

    ended = "task ended", "this node has stopped: make a new one"
    assert printed == ["had 0", "sum 1", *ended, "had 1", "sum 2", *ended]


@pytest.mark.slow
@pytest.mark.parametrize("waits", [True, False])
def test_a_new_node_that_is_alone_shows_no_empty_store(tmp_path: Path, waits: bool) -> None:
    program = f"""
    from raft.requests import NotCommitted

    node = Node.from_addresses(1, {{**ADDRESSES, 2: ADDRESSES[1][:-1] + "2"}}, KEY, "log")
    visits = node.counter("visits")

    async def main():
        serving = asyncio.create_task(node.serve(wait_for_values={waits}))
        for _ in range(2):
            try:
                print("result:", visits.value)
            except NotCommitted:
                print("result: none")
            await asyncio.sleep(0.2)
        serving.cancel()

    asyncio.run(main())
    """
    results = re.findall("^result: (.*)", output_of(tmp_path, program), re.M)

    assert results == ["none" if waits else "0"] * 2


@pytest.mark.slow
@pytest.mark.parametrize("interpreter", [None, *MICROPYTHONS], ids=str)
def test_a_job_that_ignores_the_loss_of_its_lock_ends_the_program(tmp_path, interpreter):
    program = """
    node = Node.from_addresses(1, ADDRESSES, KEY, "log")

    @node.exclusive("job", ttl_s=5)
    async def stubborn(number):
        await node.client().delete(b"job")
        await node.client().lock(b"job", b"another", 60)
        while True:
            try:
                await asyncio.sleep(0.1)
            except BaseException:
                pass

    node.run()
    """

    assert "so the program ends" in output_of(tmp_path, program, interpreter)


@pytest.mark.slow
def test_a_log_that_is_anothers_or_emptied_is_not_trusted(tmp_path):
    program = """
    import os, pathlib

    async def start(id, addresses, **options):
        node = Node.from_addresses(id, addresses, KEY, "log", **options)

        @node.task
        async def tell():
            os.chdir("raft")
            if not node.core.doubt:
                await node.counter("starts").add(wait=True)
            os.chdir("..")
            print("result: votes", not node.core.doubt)
            node.stop()

        try:
            await node.serve()
        except Exception as e:
            print("result:", e)

    more = {**ADDRESSES, 2: ADDRESSES[1][:-1] + "2"}
    asyncio.run(start(1, ADDRESSES))
    asyncio.run(start(1, more))
    asyncio.run(start(1, more, founders=[1]))
    asyncio.run(start(2, more, founders=[1]))
    asyncio.run(start(1, ADDRESSES, cluster="other"))
    for file in pathlib.Path("log").glob("*/*"):
        file.write_bytes(bytes(file.stat().st_size))
    asyncio.run(start(1, ADDRESSES))
    pathlib.Path("log/owner.json").write_text("")
    asyncio.run(start(1, ADDRESSES))
    """
    expected = (
        "votes True", "votes True", "votes True", "the log of node 1",
        "of the cluster demo", "votes False", "is damaged",
    )  # fmt: skip

    results = re.findall("^result: (.*)", output_of(tmp_path, program), re.M)

    assert [text for text, found in zip(expected, results, strict=True) if text not in found] == []


@pytest.mark.slow
def test_no_call_waits_for_a_node_that_has_ended(tmp_path):
    program = """
    async def main(log):
        node = Node.from_addresses(1, {**ADDRESSES, 2: ADDRESSES[1][:-1] + "2"}, KEY, log)
        node.timeout_ms = 200
        serving = asyncio.create_task(node.serve())
        calls = node.counter("n").add(wait=True), node.dict("d").update("k", abs, 0, wait=True)
        ends = asyncio.gather(serving, *calls, return_exceptions=True)
        await asyncio.sleep(0.3)
        serving.cancel()
        print("result:", *[type(error).__name__ for error in await ends])

    asyncio.run(main("log"))
    asyncio.run(main("no/such/log"))
    """
    assert re.findall("^result: (.*)", output_of(tmp_path, program), re.M) == [
        "CancelledError NotCommitted NotCommitted",
        "StoreError NotCommitted NotCommitted",
    ]


@pytest.mark.slow
@pytest.mark.parametrize("interpreter", [None, *MICROPYTHONS], ids=str)
def test_every_type_of_call_ends_with_its_node(tmp_path, interpreter):
    program = """
    from raft.wire.udp import with_port

    node = Node.from_addresses(1, {1: ADDRESSES[1], 2: ADDRESSES[1][:-1] + "2"}, KEY, "log")
    node.timeout_ms = 600_000

    async def follow(changes):
        async for change in changes:
            pass

    async def hold():
        async with node.lock("door"):
            pass

    async def main():
        serving, d = asyncio.create_task(node.serve()), node.dict("d")
        while not node.core:
            await asyncio.sleep(0.01)
        node.clients[2] = with_port(node.clients[1], 7202)  # as if it had died after a handshake
        calls = [
            d.get("k"), d.set("k", 1), d.set("k", 2, wait=True), node.job_control("j").stop(),
            follow(d.changes()), follow(node.client().watch()), hold(), node.health(),
        ]
        tasks = [asyncio.create_task(call) for call in calls]
        await asyncio.sleep(0.3)
        node.stop()
        ends = await asyncio.gather(*tasks, return_exceptions=True)
        print("result:", *[type(error).__name__ for error in ends])

    asyncio.run(main())
    """
    expected = "result:" + " NotCommitted" * 4 + " RuntimeError" * 4

    assert expected in output_of(tmp_path, program, interpreter)


@pytest.mark.slow
@pytest.mark.parametrize("interpreter", [None, *MICROPYTHONS], ids=str)
@pytest.mark.parametrize("options", ["", ", secrecy=False"])
def test_no_datagram_shows_an_apps_text_by_default(tmp_path, interpreter, options):
    program = f"""
    from raft.wire.udp import Endpoint

    ADDRESSES[2] = "{HOST}:7102"
    nodes = [Node.from_addresses(id, ADDRESSES, KEY, str(id){options}) for id in (1, 2)]
    sent, send = [], Endpoint.send

    def record(self, data, *more):
        sent.append(bytes(data))
        return send(self, data, *more)

    async def main():
        tasks = [asyncio.create_task(node.serve()) for node in nodes]
        for node in nodes:
            await node.dict("MARK_dict").set("MARK_key", "MARK_value%d" % node.id, wait=True)
            assert await node.client().get(b"MARK_dict/MARK_key")
        for node in nodes:
            node.stop()
        await asyncio.gather(*tasks)
        print("shown:", any(b"MARK" in data for data in sent))

    Endpoint.send = record
    asyncio.run(main())
    """

    assert f"shown: {bool(options)}" in output_of(tmp_path, program, interpreter)


@pytest.mark.slow
def test_an_update_that_always_conflicts_ends_and_a_logger_gets_all_output(tmp_path):
    program = """
    import logging, pathlib
    from raft.requests import put

    logging.basicConfig(filename="events", level=logging.INFO)
    pathlib.Path("real").mkdir()
    pathlib.Path("link").symlink_to("real")
    node = Node.from_addresses(1, ADDRESSES, KEY, "link", logger=logging.getLogger("raft"))
    node.timeout_ms, d = 300, node.dict("d")

    def disturb(value):
        node.sessions.machine.apply(put(b"d/k", b"%d" % (value + 1)), 0)

    @node.task
    async def update():
        await d.set("k", 0, wait=True)
        try:
            await d.update("k", disturb)
        finally:
            node.stop()

    node.run()
    """
    assert output_of(tmp_path, program) == ""

    logged = (tmp_path / "events").read_text("utf-8")
    assert re.search(r"INFO:raft:.* log_created path=/.*/link", logged)
    assert "ERROR:raft:The task update" in logged and "raft.requests." in logged


@pytest.mark.slow
@pytest.mark.parametrize("interpreter", [None, *MICROPYTHONS], ids=str)
def test_sigterm_gives_the_locks_back(tmp_path, interpreter):
    program = """
    node = Node.from_addresses(1, ADDRESSES, KEY, "log")

    @node.exclusive("job", ttl_s=3600)
    async def job(number):
        print("holds")
        await asyncio.Event().wait()

    node.run()
    """
    command = command_in(tmp_path, interpreter)
    (tmp_path / "app.py").write_text(HEAD + textwrap.dedent(program), encoding="utf-8")
    for _ in range(2):
        process = Process([*command, "app.py"], tmp_path)
        try:
            process.until(lambda lines=process.lines: "holds" in lines)
        finally:
            status = process.end(signal.SIGTERM)
        assert status == 0 and "Traceback" not in str(process.lines)


@pytest.mark.slow
def test_a_lost_majority_is_salvaged_and_recovered_as_advised(tmp_path):
    nodes = Nodes(tmp_path, command_in(tmp_path, None))
    try:
        nodes.start(1, 2, 3)
        until(lambda: len(nodes.numbers(VISIT)) > 6)
        nodes.kill(2, 3)
        (tmp_path / "raft-log-2" / "1" / "5").unlink()
        assert "visits" in CliRunner().invoke(main, ["salvage", f"{tmp_path}/raft-log-2"]).stdout

        recover = ["recover", "--yes", "--cluster", f"{tmp_path}/cluster.toml", "--timeout", "3"]
        advice = "raft.key. Also pass `founders=[]`"
        until(lambda: advice in CliRunner().invoke(main, recover).output)
        nodes.kill(1)
        key = re.search("[0-9a-f]{64}", (tmp_path / "secrets.toml").read_text("utf-8"))[0]
        (tmp_path / "raft.key").write_text(key, "utf-8")
        nodes.start(1)

        assert int(nodes.raftctl("get", "visits").output) >= 3
    finally:
        nodes.kill(*nodes.running)


def test_sigterm_ends_a_forked_worker_however_soon(tmp_path):
    program = """
    import multiprocessing, time
    node = Node.from_addresses(1, ADDRESSES, KEY, "log")

    @node.task
    async def job():
        worker = multiprocessing.get_context("fork").Process(target=time.sleep, args=(5,))
        worker.start()
        worker.terminate()
        worker.join()
        print("ended with", worker.exitcode)
        node.stop()

    node.run()
    """
    assert "ended with -15" in output_of(tmp_path, program)


MISTAKES = {
    "Node.from_addresses(1, ['pi:7000'], KEY)": "a dict by id",
    "Node.from_addresses(1, {1: '[::1]:7000'}, KEY)": "no IPv4 address",
    "Node.from_addresses(1, {1: 'udp://pi:7000'}, KEY)": "no IPv4 address",
    "Node.from_addresses(1, ADDRESSES, KEY, logger='raft')": "logging.getLogger",
    "Node.from_addresses(1, ADDRESSES, KEY, clock={'zone': [3600]})": "in minutes",
    "Node(config).task(None)": "give a function",
    "Node(config).exclusive(print)": "a name is a str",
    "Node(config).exclusive('job', 2.5)": "whole seconds",
    "Node(config).lock('x' * 65)": "use 1 to 64",
    "Node(config).members()": "hasn't started",
    "Node.from_addresses(1, ADDRESSES, KEY).output(4, 'pump')": "needs board/",
    "Node.from_addresses('1', ADDRESSES, KEY)": "ids are whole numbers",
    "Node.from_addresses(2, ADDRESSES, KEY)": "use one of [1]",
    "Node.from_addresses(1, ADDRESSES, 'secret')": "64 hexadecimal digits",
    "Node.from_addresses(1, {1: 'pi.local'}, KEY)": "HOST:PORT",
    "Node.from_addresses(1, {1: 'pi:7000', 2: 'pi:7100'}, KEY)": "two nodes need port 7100",
    "Node.from_addresses(1, ADDRESSES, KEY, wifi={})": "there is no option wifi",
    "Node.from_addresses(1, ADDRESSES, KEY, clock={'timezone': 'CET'})": "a value like",
    "Node.from_addresses(1, ADDRESSES, KEY, clock={'server': 'pi'})": "a value like",
    "Node.from_addresses(1, ADDRESSES, KEY, election_ms=1000)": "like [1000, 2000]",
    "Node.from_addresses(1, ADDRESSES, KEY, heartbeat_ms=0)": "like 100",
    "Node.from_addresses(1, ADDRESSES, KEY, founders=[2])": "needs an address",
    "Node(dict(config, wifi={})).run()": "'wifi' of the configuration needs board/",
    "Node(config).dict('d').local('k')": "isn't loaded before node.run()",
    "Node(config, device=5).run()": "a folder's path, or a block device",
    "Node(config, device='app.py').run()": "must be a folder",
    "open('raft.flash', 'w').close(), Node(config).run()": "run it with `raftctl node`",
    "(first := Node(config)).open(FileDevice('log', 64)), Node(config).run()": "run already?",
}


def test_a_mistake_gets_an_error_that_says_what_to_do(tmp_path):
    program = f"""
    from raft.storage.files import FileDevice

    nodes = {{"1": {{"host": "{HOST}", "port": 7101, "client_port": 7201}}}}
    config = {{"id": 1, "cluster": "c", "keys": [KEY], "nodes": nodes}}
    for mistake in {list(MISTAKES)!r}:
        try:
            eval(mistake)
        except Exception as e:
            print("error:", e)
    """
    errors = re.findall("^error: (.*)", output_of(tmp_path, program), re.M)

    assert len(errors) == len(MISTAKES)
    assert [text for text, error in zip(MISTAKES.values(), errors) if text not in error] == []

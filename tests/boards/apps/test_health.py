"""`node.health()` on simulated boards, and the shipped webhook on local MicroPython nodes."""

import json
import re
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from host_tools.client import Client
from host_tools.config.free_ports import free_port
from host_tools.device.messages.app_failures import LONG_MS
from host_tools.folders import FIRMWARE
from host_tools.local.launcher import MICROPYTHON
from host_tools.local.supervisor import Processes
from host_tools.raftlib import messages
from host_tools.testing import Project
from host_tools.virtual.library import requests
from tests.boards.apps.broker import HOST
from tests.boards.board import RELEASED_HEAP
from tests.support.processes.clusters import free_cluster
from tests.support.processes.founded import until_founded
from tests.support.project import projects
from tests.support.runner.needs import need_micropython
from tests.support.waiting import PATIENCE_S, until

APP = FIRMWARE / "apps" / "health_webhook.py"
SERVER = "10.0.0.100"  # for virtual boards, whose TCP always goes to loopback
ASKING = """
from raft.requests import ClusterError

@node.task
async def ask():
    while True:
        await asyncio.sleep(3)
        try:
            print((await node.health())["text"])
        except ClusterError as e:
            print(e)
"""
SCHEDULE = """
settings = node.dict("settings")

@node.schedule("pump", every_s=lambda: settings.local("every_s"))
async def water(run):
    await run.sleep(50)
"""
HEALTHY = "Healthy. The cluster survives 1 more failure."


def until_all_say(project, text, boards=None):
    boards = boards or [board for board in project.boards.values() if board.has_power]
    for board in boards:
        board.lines.clear()
    project.wait_for(lambda: all(any(text in line for line in board.lines) for board in boards))


def test_leader_followers_and_a_client_board_agree(tmp_path):
    with Project(projects.make(tmp_path, ASKING, more=projects.CLIENT)) as project:
        until_all_say(project, HEALTHY)
        project.boards[1].cut_power()
        until_all_say(project, "healthy: node 1 doesn't answer. The cluster survives no more")
        project.boards[2].cut_power()
        until_all_say(project, "no majority; node 1 doesn't answer; node 2 doesn't answer.")
        project.boards[1].restore_power()
        project.boards[2].restore_power()
        until_all_say(project, HEALTHY)


@pytest.mark.slow
@pytest.mark.parametrize("leads", [False, True])
def test_a_node_without_heap_for_its_status_is_busy_and_not_dead(tmp_path, leads):
    with Project(projects.make(tmp_path, ASKING, more=projects.CLIENT)) as project:
        until_all_say(project, HEALTHY)
        nodes = [project.boards[id] for id in (1, 2, 3)]
        short = next(board for board in nodes if (board is project.leader) == leads)
        service = project._simulation.boards[short.id].node.service
        service.report = lambda request, *_: service.reply(request, messages.BUSY) or ()

        others = [board for board in project.boards.values() if board is not short]
        until_all_say(project, f"Not healthy: node {short.id} is too busy to send its", others)


@pytest.mark.slow
def test_a_node_that_takes_long_for_its_status_is_not_dead(tmp_path):
    with Project(projects.make(tmp_path, ASKING, more=projects.CLIENT)) as project:
        until_all_say(project, HEALTHY)
        node = project._simulation.boards[2].node
        report = node.service.report

        def report_slowly(*arguments):
            due_ms = node.events.uptime() + 600
            while node.events.uptime() < due_ms:
                yield
            yield from report(*arguments)

        node.service.report = report_slowly
        project.run(10)

        until_all_say(project, HEALTHY)


@pytest.mark.slow
def test_boards_know_of_a_stopped_schedule_and_of_a_cut_run(tmp_path):
    with Project(projects.make(tmp_path, ASKING + SCHEDULE, more=projects.CLIENT)) as project:
        until_all_say(project, "job pump is stopped by a bad setting")
        project.set("settings/every_s", 100)
        until_all_say(project, HEALTHY)
        for board in project.boards.values():
            board.restart()
        until_all_say(project, "Not healthy: job pump had its last run cut.")
        until_all_say(project, HEALTHY)


@pytest.mark.slow
def test_without_statuses_the_leader_knows_who_votes_but_not_whose_app_runs(tmp_path):
    file = projects.make(tmp_path, ASKING) / "cluster.toml"
    file.write_text(file.read_text().replace("[cluster]", '[cluster]\nlink = "both"'))
    with Project(tmp_path) as project:
        until_all_say(project, HEALTHY)
        project.cut_router()
        for board in project._simulation.boards.values():  # The simulator has only one link.
            board.node.service.report = lambda *_: ()
        project.run(30)
        until_all_say(project, "hasn't reported all of its state.", [project.leader])


@contextmanager
def webhook(port, posts):
    """A server that refuses its first request."""
    statuses = iter([503])

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            message = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            self.send_response(status := next(statuses, 200))
            self.end_headers()
            posts.extend([message] * (status == 200))

    with HTTPServer((HOST, port), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()


@pytest.mark.parametrize(
    "host, path, posts", [(HOST, "/hook/", 1), (HOST, "/login", 0), ("localhost", "/hook/", 0)]
)
def test_a_redirect_is_no_delivery(host, path, posts):
    port, posted = free_port(), []

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.end_headers()

        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            posted.append(self.path)
            self.send_response(302 if self.path == "/hook" else 201)
            self.send_header("Location", f"http://{host}:{port}{path}")
            self.end_headers()

    app = {"url": f"http://{HOST}:{port}/hook", "json": json, "TIMEOUT_S": PATIENCE_S}
    app["requests"] = requests.module(requests.over_http)
    exec(re.search(r"def post\(.*(?=node.run)", APP.read_text(), re.S)[0], app)
    with HTTPServer((HOST, port), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        for _ in range(2 - posts):
            with pytest.raises(OSError, match="redirected to"):
                app["post"]({})
        for _ in range(posts):
            app["post"]({})
        server.shutdown()

    assert posted.count(path) == posts


@pytest.mark.slow
def test_a_real_server_hears_of_killed_nodes_even_if_it_was_down(tmp_path):
    need_micropython()
    port, posts, lines = free_port(), [], []
    cluster = free_cluster(tmp_path / "cluster.toml", 3)
    app = f'[app]\nname = "health_webhook"\nurl = "http://{HOST}:{port}/hook"\nsettle_s = 3\n'
    cluster.path.write_text(cluster.path.read_text() + app)
    with (
        Processes(cluster, MICROPYTHON, lambda node, line: lines.append(line)) as nodes,
        Client(cluster.path, PATIENCE_S) as client,
    ):
        for node in cluster.nodes:
            nodes.start(node, options=["--app", str(APP)])
        until_founded(cluster.path)
        client.put("started", "1")
        assert len(client.statuses()) == 3
        nodes.kill(first := client.members().leader)
        client.put("started", "2")
        lines.clear()
        until(lambda: any("webhook error=OSError" in line for line in lines))
        with webhook(port, posts):
            until(lambda: client.get("webhook/reported"))
            assert [post["problems"] for post in posts] == [[[f"node {first}", "unreachable"]]]

            nodes.kill(second := min(nodes.nodes))
            until(lambda: len(posts) == 2)
            assert "no majority" in posts[1]["text"] and {posts[1]["node"]} == nodes.nodes

            nodes.start(first, options=["--app", str(APP)])
            nodes.start(second, options=["--app", str(APP)])
            until(lambda: posts[-1]["text"] == HEALTHY)
    assert not [line for line in lines if " failure " in line]


@pytest.mark.slow
def test_the_webhook_is_called_once_per_lasting_change(tmp_path):
    fake = """
    class post:
        status_code = 200
        def __init__(self, url, data, **options):
            print(data.decode())
        def close(self):
            pass
    """
    file = projects.make(tmp_path, "", apps__fake=fake) / "cluster.toml"
    file.write_text(file.read_text().replace('"mine"', '"mine"\nurl = ""\nsettle_s = 30'))
    source = APP.read_text().replace("import requests", "import fake as requests")
    (tmp_path / "apps" / "mine.py").write_text(source)
    with Project(tmp_path) as project:
        boards = project.boards.values()

        def posts(seconds):
            project.run(seconds)
            found = [line for board in boards for line in projects.printed(board.lines)]
            for board in boards:
                board.lines.clear()
            return [json.loads(line)["problems"][:1] for line in found]

        project.wait_for(lambda: project.leader)
        for board in boards:  # as in a rolling deployment
            board.cut_power()
            assert posts(20) == []
            board.restore_power()
        assert posts(20) == []

        (dead := project.leader).cut_power()
        assert posts(80) == [[[f"node {dead.id}", "unreachable"]]]
        for board in set(boards) - {dead}:
            board.restart()
        assert posts(80) == []

        (second := project.leader).cut_power()
        assert posts(150) == [[["cluster", "no_majority"]]]
        dead.restore_power()
        second.restore_power()
        assert posts(100) == [[]]


@pytest.mark.slow
def test_the_linked_webhook_runs_in_a_plain_esp32s_heap_and_ignores_a_deployment(build):
    port, posts = free_port(), []
    house = build(
        "", "health_webhook", heap=RELEASED_HEAP, url=f"http://{SERVER}:{port}/", settle_s=60
    )
    house.change(app=house.described.app | {"note": "new"})
    before = house.versions()
    house.deploy()
    assert not set(before) & set(house.versions())
    house.pass_time(80)
    assert not house.events("webhook")

    used, room = house.status()["state"]
    for number in range((room - used - 400) // 112):  # a nearly full store
        house.ask("put", f"key/{number:02}", bytes(60))
    house.boards[0].power_off()
    house.until(lambda: house.events("webhook"), 150)  # the server's machine is off
    with webhook(port, posts):
        house.pass_time(120)

    problems = [["node 1", "unreachable"], ["the store", "full"]]
    assert [post["problems"] for post in posts] == [problems], house.said()
    assert not house.events("failure") and not house.events("crash")
    assert all(int(fields["ms"]) < LONG_MS for fields in house.events("blocked"))

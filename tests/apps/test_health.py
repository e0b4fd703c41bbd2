"""`node.health()` on simulated boards, and the shipped webhook on local MicroPython nodes."""

import json
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from host_tools.client import Client
from host_tools.local.launcher import MICROPYTHON
from host_tools.local.supervisor import Processes
from host_tools.testing import Project
from host_tools.toolchain import building
from tests.apps.broker import HOST, free_port
from tests.apps.running import BOARD
from tests.support import projects
from tests.support.clusters import free_cluster
from tests.support.waiting import PATIENCE_S, until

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


@pytest.mark.slow
def test_a_real_server_hears_of_killed_nodes_even_if_it_was_down(tmp_path):
    port, posts, lines = free_port(), [], []
    cluster = free_cluster(tmp_path / "cluster.toml", 3)
    app = f'[app]\nname = "health_webhook"\nurl = "http://{HOST}:{port}/hook"\nsettle_s = 3\n'
    cluster.path.write_text(cluster.path.read_text() + app)
    with (
        Processes(cluster, MICROPYTHON, lambda node, line: lines.append(line)) as nodes,
        Client(cluster.path, PATIENCE_S) as client,
    ):
        for node in cluster.nodes:
            nodes.start(node)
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

            nodes.start(first)
            nodes.start(second)
            until(lambda: posts[-1]["text"] == HEALTHY)
    assert not [line for line in lines if " failure " in line]


def test_the_webhook_is_called_once_per_lasting_change(tmp_path):
    fake = """
    class post:
        status_code = 200
        def __init__(self, url, data, **options):
            print(data.decode())
        def close(self):
            pass
    """
    source = building.main_file("health_webhook", tmp_path).read_text()
    projects.make(tmp_path, "", more='url = "http://127.0.0.1/"\nsettle_s = 30\n', apps__fake=fake)
    (tmp_path / "apps/mine.py").write_text(
        source.replace("import requests", "import fake as requests")
    )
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
def test_the_webhook_fits_an_esp32_with_a_stock_image():
    plan = building.build("health_webhook", BOARD).budget
    print(plan.rows(), plan.loan, plan.is_tight, BOARD)
    assert not plan.missing

"""`raftctl status` with a leader that is slow to send the later pages of its status."""

import json

import pytest

from host_tools.raftlib import messages
from tests.host_tools.cli.running import answers_status, run
from tests.support.clients.client_time import client_time  # noqa: F401
from tests.support.clients.fake import Reply, fake_cluster

pytestmark = pytest.mark.slow

FOLLOWER = answers_status("follower", 3, 1, facts={"checksum": [5, 7]})
FIRST_PAGE = answers_status("leader", 3, 1, facts={"more": 1})


def last_page(checksum):
    page = {"uptime_ms": 65_000, "checksum": checksum}
    return [Reply(messages.OK, 1, json.dumps(page).encode())]


def first_line(tmp_path, leader, *options):
    file = tmp_path / "cluster.toml"
    with fake_cluster(file, leader, FOLLOWER, FOLLOWER):
        return run(file, "status", *options).stdout.splitlines()[0]


def test_a_node_that_has_replied_gets_longer_than_a_silent_one(tmp_path, client_time):  # noqa: F811
    requested = []

    def leader(request):
        if not request.payload:
            requested[:] = [client_time.monotonic()]
            return FIRST_PAGE(request)
        return last_page([5, 7]) if client_time.monotonic() > requested[0] + 1.2 else []

    assert first_line(tmp_path, leader).startswith("Healthy.")
    assert "node 1 hasn't reported all" in first_line(tmp_path, leader, "--timeout", "1")


def test_a_repeated_round_that_loses_a_page_keeps_the_whole_status(tmp_path):
    pages = [last_page([4, 6])]  # Its checksum is of another index, so the round is repeated.

    def leader(request):
        if not request.payload:
            return FIRST_PAGE(request)
        return pages.pop() if pages else []

    assert first_line(tmp_path, leader).startswith("Healthy.")

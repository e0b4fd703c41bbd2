"""`deploy` sees a `leader_only` job run on one board before others get it, also on bad Wi-Fi."""

import pytest

from host_tools.client import Client
from host_tools.toolchain import building
from tests.boards.apps import running
from tests.boards.greenhouse import Greenhouse

pytestmark = pytest.mark.slow

APP = """
@node.leader_only
async def lead():
    node.settings["for_leaders"]
"""
DEAF_MS = 3000  # longer than `deploy` waits for one transfer


@pytest.fixture
def house(tmp_path):
    made = Greenhouse(tmp_path, 3, {})
    running.write(tmp_path, APP, before=running.NODE, after="node.run()\n")
    made.change(app={"name": "mine"})
    yield made
    made.end()
    building.forget()


def test_a_failing_job_reaches_one_board_although_that_misses_the_transfer(house, monkeypatch):
    transfer, deafened = Client.transfer, []

    def deafen_the_first_successor(client, node=0):
        if node and not deafened:
            deafened.append(node)
            house.boards[node - 1].deaf_until = house.world.timeline.now + DEAF_MS
        return transfer(client, node)

    monkeypatch.setattr(Client, "transfer", deafen_the_first_successor)
    before = house.versions()

    jobs = house.deploy()

    after = house.statuses()
    assert [node for node in after if after[node]["deployed"] not in before] == deafened
    assert "KeyError: for_leaders" in jobs[deafened[0] - 1].problem
    assert after[deafened[0]]["role"] != "leader"

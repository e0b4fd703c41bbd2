"""The jobs that the page lists on a board without an app."""

import pytest

from tests.product.scenes import running, until

APP = """
from raft import Node

node = Node.from_config()

if node.id == 3:
    node.catalog = node.page_catalog(%r)
else:

    @node.schedule("pump", every_s=600)
    async def pump(run):
        await node.client().put(b"_jobs/former", b"", wait=True)
"""


@pytest.mark.parametrize("with_app, jobs", [([1, 2], {"pump"}), ([1, 2, 11], {"pump", "former"})])
def test_a_job_is_dropped_once_no_board_can_have_it(tmp_path, with_app, jobs):
    with running(tmp_path, APP % with_app) as scene:
        with scene.simulation.computer().client() as client:
            until(scene, lambda: scene.boards[2].node and client.keys("_jobs/former"))
        catalog = scene.boards[2].node.catalog
        for _ in range(4):
            catalog.peer_rows()  # as an open page does
            scene.simulation.run(5)

        assert set(catalog.is_schedule) == jobs

"""A node restarts if its heap has no piece left that is large enough to read a request."""

import pytest

from host_tools.client import Client
from host_tools.local.launcher import CPYTHON
from raft.wire.messages import MAX_REQUEST
from tests.support.processes.clusters import INTERPRETERS, free_cluster
from tests.support.processes.life import QUICK, Life, environment_of

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("interpreter", [name for name in INTERPRETERS if name != CPYTHON])
def test_a_node_that_cannot_read_requests_restarts_and_answers_again(interpreter, tmp_path):
    # Without its peers it writes nothing, so only the read can run out of memory.
    cluster = free_cluster(tmp_path / "cluster.toml", 3, state_kb=4)
    life = Life(cluster, 1, interpreter, {"state_kb": 4}, environment_of(QUICK))
    with life, Client(cluster.path, 0.5) as client:
        life.until(client.statuses)

        def has_restarted():
            status = client.statuses().get(1)
            if status and not status["restarts"]:  # a large piece may have become free since
                life.order("fragment", str(MAX_REQUEST))
            return status and status["restarts"]

        life.until(has_restarted)

        assert any(" crash error=MemoryError" in line for line in life.lines)

"""A lock whose owner dies in a cluster without other writes."""

import pytest

from tests.support.processes.versions import cluster_of

pytestmark = pytest.mark.slow

TTL_S = 3  # longer than a restart takes: a revived lock would still be held


def test_a_lock_that_has_expired_stays_free_when_the_leader_restarts(tmp_path):
    with cluster_of(1, tmp_path) as nodes:
        nodes.run(1)
        assert nodes.client.lock("backup", "dead", TTL_S) == (1, TTL_S)
        nodes.let_run(1, 1000 * (TTL_S + 1) + 500)

        nodes.run(1)

        assert nodes.client.lock("backup", "next", TTL_S) == (2, TTL_S)

"""A mistake that is made on purpose is made by real processes, too."""

import time
from pathlib import Path

from host_tools.client import Client, NotCommitted
from host_tools.local.launcher import state_folder
from host_tools.raftlib import NOTE_FILE
from tests.cluster.mutants.persistence import WritesStayInACache
from tests.cluster.mutants.process import MutantProcesses
from tests.support.processes.clusters import free_cluster

PATIENCE_S = 60.0
WRITES = 20  # more than stay in the cache


def when_led(client: Client, key: str) -> bytes | None:
    deadline = time.monotonic() + PATIENCE_S
    while True:
        try:
            return client.get(key)
        except NotCommitted:
            assert time.monotonic() < deadline


def test_what_was_acknowledged_and_stayed_in_a_cache_is_lost_by_kill_9(tmp_path: Path) -> None:
    cluster = free_cluster(tmp_path / "cluster.toml", 1)
    mistake = WritesStayInACache.__name__
    with (
        MutantProcesses(cluster, mistake, lambda node, line: None) as processes,
        Client(cluster.path) as client,
    ):
        processes.start(1)
        assert when_led(client, "key") is None
        for number in range(WRITES):
            client.put("key", b"%d" % number)
        assert when_led(client, "key") == b"%d" % (WRITES - 1)

        processes.kill(1)
        (state_folder(cluster, 1) / NOTE_FILE).unlink()  # which would reveal the loss
        processes.start(1)

        assert when_led(client, "key") != b"%d" % (WRITES - 1)

"""An error of a computer's disk stops a local node, and costs its ring nothing."""

import os
import sys

import pytest

from host_tools.client import Client, ClusterError
from tests.support.clients.backups import values_of
from tests.support.processes.versions import Nodes, cluster_of
from tests.support.waiting import until

pytestmark = pytest.mark.slow

FAILING_DISK = """
import errno, os

def fsync(file, real=os.fsync):
    if os.path.exists({flag!r}):
        raise OSError(errno.EIO, "Input/output error")
    real(file)

os.fsync = fsync
"""


def test_the_node_goes_on_after_its_disk_has_failed(tmp_path, monkeypatch):
    flag, disk, environment = tmp_path / "failing", tmp_path / "disk", Nodes.environment
    disk.mkdir()
    (disk / "sitecustomize.py").write_text(FAILING_DISK.format(flag=str(flag)), encoding="utf-8")

    def with_failing_disk(nodes, source):
        variables = environment(nodes, source)
        return variables | {"PYTHONPATH": os.pathsep.join((variables["PYTHONPATH"], str(disk)))}

    monkeypatch.setattr(Nodes, "environment", with_failing_disk)
    with cluster_of(1, folder=tmp_path) as nodes:
        nodes.run(1)
        nodes.client.put("before", "kept")
        flag.touch()
        with Client(nodes.cluster.path, 1) as client, pytest.raises(ClusterError):
            client.put("before", "kept")
        until(lambda: nodes.printed("start the node again"))
        assert "Input/output error" in nodes.printed("start the node again")[0]
        nodes.kill(1)
        flag.unlink()

        nodes.run(1)
        nodes.client.put("after", "written")

        assert values_of(nodes.client) == {b"before": b"kept", b"after": b"written"}
        nodes.lines.clear()  # `cluster_of` allows no traceback.


@pytest.mark.skipif(sys.platform != "linux", reason="it needs prlimit")
def test_a_node_that_can_write_no_file_ends_with_the_cause(tmp_path):
    import resource

    with cluster_of(1, folder=tmp_path) as nodes:
        nodes.run(1)
        nodes.client.put("before", "kept")
        resource.prlimit(nodes._running[1].pid, resource.RLIMIT_FSIZE, (0, 0))
        with Client(nodes.cluster.path, 1) as client, pytest.raises(ClusterError):
            client.put("before", "kept")

        until(lambda: nodes.printed("start the node again"))

        assert "File too large" in nodes.printed("start the node again")[0]
        until(lambda: nodes.ended() == {1: 1})
        nodes.kill(1)
        nodes.lines.clear()

"""Lines that a board has cut, on their way to the monitor's table."""

import itertools
import threading
from unittest.mock import MagicMock

import pytest

from host_tools.client.status import Status, parsed
from host_tools.config.cluster import on_desk
from host_tools.ops import remote_logs
from host_tools.ui.monitor import Glance

END = b" blamed=pump cause=memory leader=1 left_out=task retry_s=60 role=leader rssi=-55 term=12"


@pytest.mark.parametrize("limit", remote_logs.CUT_BYTES)
def test_a_stat_line_fills_the_table_wherever_it_is_cut(limit, tmp_path, monkeypatch):
    cluster, updater, page = on_desk(tmp_path / "cluster.toml", 1), MagicMock(), MagicMock()
    statuses = updater().__enter__().statuses
    statuses.return_value = {1: Status({"role": "leader", "term": 12})}
    monkeypatch.setattr(remote_logs, "Updater", updater)
    monkeypatch.setattr(remote_logs, "page", page)
    for kept in range(len(END) + 1):
        line = b"[raft] n1 0002000 stat applied=".ljust(limit - kept, b"1") + END[:kept]
        page.return_value = remote_logs.Page(0, 0, 2, 2000, "", [line, line])
        items = remote_logs.Reader(cluster, cluster.nodes[1]).items(threading.Event())
        glance = Glance()

        for item in itertools.islice(items, 1, 3):
            glance.take(item)

            assert item.what == "stat"
            assert parsed(glance.statuses()) == statuses.return_value
            assert "in 6 s" not in str(glance.troubles())
        assert statuses.call_count == kept + 1


def test_a_cut_text_is_kept():
    line = b"[raft] n1 0002000 failure error=".ljust(180, b"x")

    assert remote_logs.trimmed(line) == line + "…".encode()
    assert remote_logs.trimmed(b"word " * 36) == b"word " * 36

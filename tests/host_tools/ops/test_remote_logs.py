"""Lines that a board has cut, and a board that has no heap for its log."""

import itertools
import threading
from contextlib import nullcontext
from unittest.mock import MagicMock

import pytest

from host_tools.client.reports.status import Status, parsed
from host_tools.config.cluster import on_desk
from host_tools.ops import remote_logs
from host_tools.ops.deploy.judging import observed
from host_tools.ops.deploy.judging.regressions import RAISED, Problem
from host_tools.raftlib import loader, messages
from host_tools.ui.monitor import Glance

END = b" blamed=pump cause=memory leader=1 left_out=task retry_s=60 role=leader rssi=-55 term=12"


def test_a_stat_line_fills_the_table_wherever_it_is_cut(tmp_path, monkeypatch):
    cluster, updater, page = on_desk(tmp_path / "cluster.toml", 1), MagicMock(), MagicMock()
    statuses = updater().__enter__().statuses
    statuses.return_value = {1: Status({"role": "leader", "term": 12})}
    monkeypatch.setattr(remote_logs, "Updater", updater)
    monkeypatch.setattr(remote_logs, "page", page)
    for kept in range(len(END) + 1):
        line = (
            b"[raft] n1 0002000 stat applied=".ljust(remote_logs.CUT_BYTES - kept, b"1")
            + END[:kept]
        )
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
    line = b"[raft] n1 0002000 failure error=".ljust(200, b"x")

    assert remote_logs.trimmed(line) == line + "…".encode()
    assert remote_logs.trimmed(b"word " * 40) == b"word " * 40


class ShortOfHeap:
    """An `Updater` whose board is busy for `busy_s`, and then sends the file of its failure."""

    def __init__(self, busy_s):
        self._busy_s, self._now = busy_s, 0.0
        self._pieces = [b"+lead\tKeyError('a',)\n  in lead\nKeyError: a\n", b"+"]

    def now(self):
        return self._now

    def pause(self, seconds):
        self._now += seconds

    def ask(self, node, what, data):
        return messages.OK, remote_logs.BUSY if self._now < self._busy_s else self._pieces.pop(0)


@pytest.mark.parametrize(
    ("busy_s", "expected"), [(loader.KEEP_MS / 1000 + 1, "  in lead\nKeyError: a"), (3600, "")]
)
def test_deploy_waits_for_a_traceback_until_the_code_of_the_status_is_unloaded(
    busy_s, expected, monkeypatch
):
    asks, failure = ShortOfHeap(busy_s), ["lead", "KeyError('a',)"]
    monkeypatch.setattr(observed, "Updater", lambda *_: nullcontext(asks))
    monkeypatch.setattr(observed.plan, "built", lambda *_: MagicMock(symbols=None))
    board = observed.ObservedBoard(MagicMock(), (None,))

    told = board.traceback(Status({"last_failure": failure}), Problem(RAISED, *failure))

    assert told == expected
    assert asks.now() < 10

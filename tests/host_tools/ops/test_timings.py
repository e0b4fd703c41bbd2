"""Which records of a backup a new cluster may rely on."""

from types import SimpleNamespace

import pytest

from host_tools.ops.backup import timings
from host_tools.raftlib import ledger

KEY, UTC = b"_jobs/a", 1_800_000_000
INTERVAL, DAILY = {"every_s": 9000, "wait_s": 600}, {"next_due": UTC + 600}


def encoded(**fields):
    record = ledger.Record(None)
    vars(record).update({"epoch": 7, "number": 5, "result": "done"} | fields)
    return record.encoded()


def imported(fields, exported_at=UTC, later_s=0, live=None):
    client = SimpleNamespace(get=lambda key: live, _utc=lambda: UTC + later_s)
    value = timings.planned(client, timings.saved({KEY: encoded(**fields)}, exported_at)).get(KEY)
    return value and ledger.Record(value)


@pytest.mark.parametrize(
    "fields, exported_at, later_s, is_trusted, wait_s",
    [
        (INTERVAL, UTC, 100, True, 500),
        (INTERVAL, UTC, 500, False, 9000),
        (INTERVAL, None, 0, False, 9000),
        (DAILY, None, 580, True, 0),
        (DAILY, UTC, 600, False, 0),
    ],
)
def test_only_a_run_that_is_ahead_keeps_its_time(fields, exported_at, later_s, is_trusted, wait_s):
    record = imported(fields, exported_at, later_s)

    assert (record.epoch != ledger.FOREIGN, record.wait_s) == (is_trusted, wait_s)


def test_no_run_is_resumed_or_requested():
    record = imported(DAILY | {"result": "running", "booked_s": 20, "is_requested": True})

    assert (record.result, record.booked_s, record.is_requested) == ("cut", 0, False)


@pytest.mark.parametrize(
    "epoch, number, is_replaced", [(9, 1, False), (1, 5, False), (1, 4, True), (0, 4, True)]
)
def test_only_an_earlier_import_is_replaced(epoch, number, is_replaced):
    assert bool(imported(DAILY, live=encoded(epoch=epoch, number=number))) == is_replaced

"""What a backup keeps of a job's holds and its record."""

import json

import pytest

from host_tools.config.export_file import Entry
from host_tools.ops.backup.internal_keys import for_backup
from host_tools.raftlib import hold_format, ledger, padded

OTHERS = len(hold_format.NO_HOLDS[hold_format.APP_S + 1 :])  # the fields after the pauses


@pytest.mark.parametrize(
    "held, recorded_s, saved",
    [
        (None, 0, None),
        ((0, 0), 0, None),
        (None, 50, (50, 0)),
        ((0, 0), 50, (50, 0)),
        ((0, 600), 660, (0, 600)),
        ((0, 600), 9000, (9000, 600)),
        ((10**8, 600), 0, (10**8, 600)),
        ((10**8 + 27, 0), 10**8 + 27, (10**8 + 27, 0)),
    ],
)
def test_of_the_holds_only_the_pauses_are_kept(held, recorded_s, saved):
    record = ledger.Record(None)
    record.paused_s = recorded_s
    entries = {b"_jobs/a": Entry(record.encoded())}
    if held:
        entries[b"_hold/a"] = Entry(padded.padded([1, 7, *held, *[1] * OTHERS], hold_format.SIZE))

    kept = {key: json.loads(entry.value) for key, entry in for_backup(entries).items()}

    assert not ledger.Record(json.dumps(kept.pop(b"_jobs/a")).encode()).paused_s
    assert kept == ({b"_hold/a": [1, 0, *saved, *[0] * OTHERS]} if saved else {})
    assert [*for_backup(entries, b"_jobs/")] == [b"_jobs/a"]


@pytest.mark.parametrize("stored, saved", [(750, 750), (60, 868)], ids=["today's", "of 0.9.0"])
def test_a_first_overrun_is_kept_without_its_rest(stored, saved):
    holds = hold_format.encoded_holds([1, 3007, 0, 0, 70, 0, stored, 1, 1, 1, 1])

    kept = for_backup({b"_hold/a": Entry(holds)})

    assert json.loads(kept[b"_hold/a"].value) == [1, 1000, 0, 0, 0, 0, saved, 0, 0, 0, 0]

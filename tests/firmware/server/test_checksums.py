"""Equal states have equal checksums, and others don't."""

from raft.health.summaries import are_compared, summary
from raft.health.verdict import judge
from raft.node.report.store_fields import store_fields
from raft.state.blobs import of_extent
from raft.state.kv import KeyValue

PORTABLE = True


class Replica:
    applied, restored = 9, True

    def __init__(self, records, capacity=1024):
        self.sessions = self.machine = self.compaction = self
        self.default = KeyValue(capacity)
        for record in records:
            self.default.restore(record)

    def checksum(self):
        return store_fields(self)["checksum"]


def test_a_store_has_one_checksum_however_it_is_kept():
    in_ram = Replica([b"\1a1", b"\1b2", b"\1c" + b"x" * 61])
    in_flash = Replica([of_extent(b"\1c", b"x" * 61, 0), b"\1b2", b"\0table", b"\1a1"], 9000)
    swapped = Replica([b"\1a2", b"\1b1", b"\1c" + b"x" * 61])

    assert in_flash.checksum() == in_ram.checksum() != swapped.checksum()
    in_ram.restored = False
    assert store_fields(in_ram) == {}


def test_all_interpreters_agree():
    assert Replica([b"\1%c" % n + b"x" * 9 * n for n in range(99)]).checksum() == [9, 723860877]


def test_only_checksums_of_one_index_are_compared():
    members = {"voters": [1, 2], "standby": [], "learners": [], "dead": []}
    usual = {"leader": 1, "app": "none"}
    for fields, is_compared, is_healthy in (
        ({"checksum": [9, 1]}, True, True),
        ({"checksum": [9, 2]}, True, False),
        ({"checksum": [8, 2]}, False, True),
        ({"checksum": []}, False, True),
        ({}, True, True),  # a node without a key-value store
    ):
        one, other = dict(usual, checksum=[9, 1]), dict(usual, **fields)
        assert are_compared([one, other, None]) == is_compared
        verdict = judge(members, 1, 9, {1: summary(one), 2: summary(other)}, {})
        assert verdict["healthy"] == is_healthy

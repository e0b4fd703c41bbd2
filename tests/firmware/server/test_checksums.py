"""Equal states have equal checksums, and others don't."""

import json
import struct

from raft.fsm.checksum import Checksum
from raft.interpreter import IS_CPYTHON, SMALL_HEAP
from raft.kv import KeyValue
from raft.report.store_fields import KEYS_PER_STATUS, store_fields
from raft.values.blobs import of_extent
from raft.values.summaries import are_compared, summary
from raft.verdict import judge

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


def test_a_write_does_not_disturb_the_pass_over_a_large_store():
    if not SMALL_HEAP:
        records = [b"\5%05d" % number for number in range(KEYS_PER_STATUS + 50)]
        quiet, busy = Replica(records, 500000), Replica(records, 400000)
        assert quiet.checksum() == busy.checksum() == []
        busy.applied += 1
        busy.default.reset()

        assert quiet.checksum() == busy.checksum() != []
        assert busy.checksum() == [10, 0]


def test_only_checksums_of_one_index_are_compared():
    members = {"voters": [1, 2], "standby": [], "learners": [], "dead": []}
    for fields, is_compared, is_healthy in (
        ({"checksum": [9, 1]}, True, True),
        ({"checksum": [9, 2]}, True, False),
        ({"checksum": [8, 2]}, False, True),
        ({"checksum": []}, False, True),
        ({}, True, True),  # an earlier version
    ):
        one, other = {"leader": 1, "checksum": [9, 1]}, dict(fields, leader=1)
        assert are_compared([one, other, None]) == is_compared
        verdict = judge(members, 1, 9, {1: summary(one), 2: summary(other)}, {})
        assert verdict["healthy"] == is_healthy


def checksum(*chunks):
    total = Checksum()
    for chunk in chunks:
        total.add_chunk(chunk)
    return total.sum_of_chunks()


def parts(whole, size):
    return [whole[at : at + size] for at in range(0, len(whole), size)]


def test_no_format_makes_the_order_of_a_dict_a_difference():
    items = [(number * 7, number * number) for number in range(40)]
    changed = items[:]
    changed[2:4] = (14, 5), (21, 8)  # with the same sum of bytes
    for encode in (
        lambda pairs: b"".join([struct.pack("<HI", *pair) for pair in pairs]),
        lambda pairs: b" ".join([b"%d=%d" % pair for pair in pairs]),
        lambda pairs: b"|".join([b"%d,%d" % pair for pair in pairs]),
        lambda pairs: b"".join([b"%d:%d\n" % pair for pair in pairs]),
        lambda pairs: json.dumps(pairs).encode(),
        lambda pairs: json.dumps({"counts": {str(k): v for k, v in pairs}}).encode(),
    ):
        sums = [
            (
                checksum(encode(pairs)),
                checksum(*parts(encode(pairs), 100)),
                checksum(*map(encode, parts(pairs, 16))),
                checksum(*map(encode, parts(pairs, 1))),
            )
            for pairs in (items, items[1::2] + items[::2], changed)
        ]
        for one, reordered, other in zip(*sums):
            assert reordered == one != other


def test_values_that_have_changed_places_between_short_chunks_are_a_difference():
    assert checksum(b"1 beans", b"2 peas") != checksum(b"2 beans", b"1 peas")


def test_a_chunk_may_list_its_items_in_any_order():
    for chunk, equal, other in (
        (b'{"a": [1, 3], "b": [2]}', b'{"b": [2], "a": [3, 1]}', b'{"a": [2], "b": [1, 3]}'),
        (b"{'a': 1, 'b': 2}", b"{'b': 2, 'a': 1}", b"{'a': 2, 'b': 1}"),
        (b"a=1\nb=2", b"b=2\na=1", b"a=2\nb=1"),
        (b"12", b"12", b"21"),
        (b"a=12|b=1.5", b"b=1.5|a=12", b"a=21|b=1.5"),
        (b"a=1b=2", b"b=2a=1", b"a=1b=3"),
        (b"04a112f7", b"12f704a1", b"04a112f8"),
        (b"00120345", b"03450012", b"00120346"),
        (b'["a b"]', b'["b a"]', b'["a c"]'),
        (b"\x80\1\3.", b"\x80\3\1.", b"\x80\2\2."),
    ):
        assert checksum(equal) == checksum(chunk) != checksum(other)


if IS_CPYTHON:

    def test_pickles_are_compared_by_value_and_run_no_code():
        import pickle
        from collections import Counter, OrderedDict
        from types import SimpleNamespace

        for make in dict, Counter, OrderedDict, SimpleNamespace:
            values = "on", b"on".decode(), "no"
            shared, copied, other = [pickle.dumps(make(a="on", b=value)) for value in values]
            assert shared != copied
            assert checksum(shared) == checksum(copied) != checksum(other)
        assert checksum(b"\x80\2csys\nexit\n)R.")

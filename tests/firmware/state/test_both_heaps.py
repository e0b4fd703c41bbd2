"""Listings and checksums work differently in a small heap, which no portable test has."""

import random
from binascii import crc32
from types import SimpleNamespace

import pytest

from raft import requests
from raft.app.data import local_keys
from raft.app.data.shared import Dict
from raft.node.report import store_fields
from raft.state import counters, kv, listing
from raft.state.machines import Machines


@pytest.fixture(params=[False, True], ids=["large", "small"])
def node(request, monkeypatch):
    for module in kv, counters, listing, local_keys, store_fields:
        monkeypatch.setattr(module, "SMALL_HEAP", request.param)
    machine = Machines(kv.KeyValue(20000))
    return SimpleNamespace(
        sessions=SimpleNamespace(machine=machine),
        compaction=SimpleNamespace(restored=True),
        applied=9,
        local=machine.query,
        apply=lambda command: machine.apply(command, 0),
        _is_behind=lambda: False,
    )


@pytest.mark.parametrize("free_bytes", [0, 12000, 100000])
def test_listings_follow_writes_and_restores_with_any_free_heap(node, monkeypatch, free_bytes):
    monkeypatch.setattr(local_keys, "free_heap", lambda: free_bytes)
    rng, shared, machine = random.Random(1), Dict(node, "d/"), node.sessions.machine
    names, locks = set(), set()
    for key in b"d", b"d/\xff", b"e/1":
        node.apply(requests.put(key, b"/"))
    for step in range(1500):
        name = str(rng.randrange(500))
        key = b"d/" + name.encode()
        locks.discard(key)
        if step % 4 == 0:
            node.apply(requests.delete(key))
            names.discard(name)
        elif step % 7 == 0 and name not in names:
            node.apply(requests.lock(key, b"owner", 10))
            names.add(name)
            locks.add(key)
        else:
            node.apply(requests.put(key, b"1"))
            names.add(name)
        if step % 400 == 0:
            chunks = list(machine.snapshot())
            node.apply(requests.lock(b"d/lost", b"owner", 10))
            machine.reset()
            for chunk in chunks:
                machine.restore(chunk)
        if step % 100 == 0:
            assert shared.keys() == sorted(names) and len(shared) == len(names)
            page = node.local(listing.keys_query(b"", b"", kv.LOCKS))
            assert listing.keys_answer(page) == (sorted(locks), False)


def test_a_large_store_is_read_in_steps_and_no_checksum_mixes_two_indexes(node, monkeypatch):
    def checksum():
        return store_fields.store_fields(node)["checksum"]

    monkeypatch.setattr(store_fields, "KEYS_PER_STATUS", 200)
    store, records = node.sessions.machine.default, [b"\3%03d" % number for number in range(300)]
    for record in records:
        store.restore(record)
    whole = [9, sum(crc32(record) ** 2 for record in records) % store_fields.PRIME]
    assert [checksum() for _ in range(3)] == [[], whole, whole]

    node.applied += 1  # This write comes in the middle of the second pass.
    store.reset()

    # A large heap ends the pass on its copy, and a small one starts again.
    assert checksum() == ([10, 0] if kv.SMALL_HEAP else whole)
    assert checksum() == [10, 0]


@pytest.mark.parametrize("keys, reply", [
    (b"\1a\1x\1b", b"\3\0\1a1\0\0\2\0\1b"),
    (b"\1a\2b", b"\3\0\1a1"),  # The second key is cut off.
    (b"\1x" * 600, bytes(2 * listing.BATCH_KEYS)),
    (b"\0\1a", None),  # The empty key is the cluster's table.
    (b"\5a", None),
])  # fmt: skip
def test_a_batch_ends_before_a_malformed_key_or_at_its_bound(node, keys, reply):
    node.apply(requests.put(b"a", b"1"))
    node.apply(requests.put(b"b", b""))

    assert node.local(bytes((0, kv.BATCH)) + keys) == reply

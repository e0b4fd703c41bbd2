"""Keys that expire, as a state machine: deadlines, room, snapshots and old members."""

import struct

from raft import requests
from raft.state import sessions
from raft.state.expiry import CODE_BYTES, DEADLINE_RAM_BYTES, growth
from raft.state.kv import MAX_EXPIRY_S, KeyValue
from raft.state.machines import BROKEN, EXPIRING, Machines
from raft.state.sessions import BY_LEADER, Sessions
from tests.support.portable.asserts import raises

PORTABLE = True

NOW = 1000


def store(room=10_000):
    return Machines(KeyValue(room))


def value(machines, key=b"k"):
    return requests.get_answer(machines.query(requests.get_query(key)))


def removal(key=b"k"):
    return EXPIRING + bytes(4) + requests.delete(key)[1:]


def test_the_stored_bytes_are_as_documented():
    machines = store()
    command = requests.put(b"k", b"v", 30)
    machines.apply(command, NOW)

    assert command == b"\4\xffttl\x1e\0\0\0\1\1kv"
    assert set(machines.snapshot()) == {b"\0\1kv", b"\4\xffttl\1k" + struct.pack("<II", 1031, 30)}


def test_a_key_ends_only_by_a_removal_after_its_last_second():
    machines, changes = store(), []
    machines.default.on_change = lambda head, record: changes.append((head, record))
    machines.apply(requests.put(b"k", b"v", 30), NOW)

    machines.apply(removal(), NOW + 30)
    machines.apply(requests.put(b"other", b""), NOW + 31)
    assert value(machines) == b"v"
    machines.apply(removal(), NOW + 31)
    machines.apply(removal(), NOW + 32)

    assert value(machines) is None
    assert changes == [(b"\1k", b"\1kv"), (b"\5other", b"\5other"), (b"\1k", None)]


def test_a_renewal_overtakes_a_removal():
    machines = store()
    machines.apply(requests.put(b"k", b"1", 5), NOW)

    machines.apply(requests.put(b"k", b"2", 5), NOW + 6)
    machines.apply(removal(), NOW + 6)

    assert value(machines) == b"2"


def test_any_other_change_ends_the_deadline_and_frees_its_room():
    for command in (
        requests.put(b"k", b"2"), requests.cas(b"k", b"1", b"2"), requests.add(b"k", 1),
    ):  # fmt: skip
        machines, plain = store(), store()
        plain.apply(requests.put(b"k", b"2"), NOW)
        machines.apply(requests.put(b"k", b"1", 5), NOW)

        machines.apply(command, NOW)
        machines.apply(removal(), NOW + 100)

        assert list(machines.snapshot()) == list(plain.snapshot())
        assert machines.default.used == plain.default.used


def test_a_command_that_changes_nothing_keeps_the_deadline():
    machines = store()
    machines.apply(requests.put(b"k", b"1", 5), NOW)

    machines.apply(requests.cas(b"k", b"other", b"2"), NOW)
    machines.apply(removal(), NOW + 6)

    assert value(machines) is None and machines.default.used == 0


def test_a_full_store_takes_renewals_but_no_new_deadline():
    machines = store(4000)
    count = 0
    while machines.room_for(requests.put(b"%02d" % count, b"v", 5)):
        command, used = requests.put(b"%02d" % count, b"v", 5), machines.default.used
        expected = growth(machines.default, command[len(EXPIRING) :])
        machines.apply(command, NOW)
        assert 0 <= used + expected - machines.default.used <= 1
        count += 1

    assert count == (4000 - CODE_BYTES) // (40 + 4 + DEADLINE_RAM_BYTES + 3)
    machines.default.max_bytes = machines.default.used
    assert machines.room_for(requests.put(b"00", b"w", 500))
    assert not machines.room_for(requests.put(b"00", b"longer", 5))
    assert not store(CODE_BYTES).room_for(requests.put(b"k", b"", 5))


def test_a_snapshot_has_the_deadlines_of_its_moment_in_any_order():
    machines = store()
    machines.apply(requests.put(b"k", b"v", 5), NOW)
    used, snapshot = machines.default.used, machines.snapshot()
    machines.apply(requests.put(b"k", b"later", 500), NOW)
    chunks = sorted(snapshot)

    for ordered in chunks, reversed(chunks):
        machines.reset()
        for chunk in ordered:
            machines.restore(chunk)
        assert value(machines) == b"v" and machines.default.used == used
        machines.apply(removal(), NOW + 6)
        assert value(machines) is None and machines.default.used == 0


def test_malformed_commands_and_removals_by_clients_are_refused():
    machines, good = store(), requests.put(b"k", b"", 5)
    too_long = EXPIRING + struct.pack("<I", MAX_EXPIRY_S + 1) + good[9:]
    for command in [good[:size] for size in range(len(EXPIRING), len(good))] + [too_long]:
        assert not machines.is_valid(command)
        assert machines.apply(command, NOW) == BROKEN
    assert not machines.is_valid(removal())
    assert not Sessions(machines).is_valid(BY_LEADER + good)
    assert Sessions(machines).is_valid(sessions.command(1, 1, good))
    assert machines.default.used == 0
    for ttl_s in 0, -1, 1.5, "5", MAX_EXPIRY_S + 1:
        raises(ValueError, requests.put, b"k", b"", ttl_s)


def test_a_query_does_not_load_the_machine():
    machines = store()

    assert machines.query(EXPIRING) is None
    assert machines.default.expiry is None

"""Assertions on the store that freeze.py has filled, through a client of today's nodes."""

from host_tools.client import locks
from tests.stored.contents import COUNT, OWNER, PREFIXES, TTL_S, VALUES
from tests.stored.formats import has

AGE_S = 900  # more than freezing and a test take together


def assert_whole(client, release, seen):
    """It changes the store, so call it once."""
    for prefix, session in zip(PREFIXES, seen["sessions"], strict=True):
        assert_values(client, release, prefix, seen)
        if has(release, "state 3", "state 4"):  # A cluster's first epoch ends all sessions.
            assert_session(client, prefix, *session)
        assert_locks(client, release, prefix)


def assert_values(client, release, prefix, seen):
    expiring = {} if has(release, "state 1") else {b"expiring": b"yes"}
    held = seen["values"][prefix + b"held"]
    expected = VALUES | expiring | {b"counter": b"%d" % COUNT, b"free": b"1", b"held": held}

    assert {key.removeprefix(prefix): client.get(key) for key in client.keys(prefix)} == expected
    ttls = client.ttls(prefix)
    assert list(ttls) == [prefix + key for key in expiring]
    assert all(TTL_S - AGE_S < left_s <= TTL_S + 1 for left_s in ttls.values())


def assert_session(client, prefix, id, number):
    """The release's client sends its last command again, as if the reply had been lost."""
    client.delete("opens a session")  # An old store may fill a small board of today.
    session = client._session
    own = session.id, session._number
    session.id, session._number = id, number - 1

    assert client.add(prefix + b"counter", COUNT) == COUNT
    assert session.id == id and client.add(prefix + b"counter") == COUNT + 1

    session.id, session._number = own


def assert_locks(client, release, prefix):
    if has(release, "state 3", "state 4"):
        assert locks.marked(client, prefix) == {prefix + b"free", prefix + b"held"}
    number, left_s = client.lock(prefix + b"held", "other", 10)
    assert number == 0 and TTL_S - AGE_S < left_s <= TTL_S + 1
    assert client.lock(prefix + b"held", OWNER, 10)[0] == 1
    assert client.lock(prefix + b"free", "other", 10)[0] == 2

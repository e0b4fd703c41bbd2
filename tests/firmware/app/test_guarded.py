"""data/guarded.py: what an app's state machine gets, and what follows from its mistakes."""

# mypy: allow-untyped-defs

from raft.app.data.guarded import Guarded
from raft.node.report.machine_fields import machine_fields
from raft.refusals import Busy
from raft.standalone.logged import LoggedEvents
from raft.state.machines import Machines
from raft.state.records import FAILED
from tests.support.portable.asserts import raises

PORTABLE = True


class Notes:
    max_bytes = 1000

    def __init__(self):
        self.notes = []

    def apply(self, payload, now):
        self.notes.append(payload)

    def is_valid(self, payload):
        return payload.startswith(b"a")

    room_for = is_valid

    def snapshot(self):
        yield from self.notes

    def reset(self):
        self.notes = []

    def restore(self, chunk):
        self.notes.append(chunk)


class Host:
    """The parts of a node that the guard uses."""

    restored, sectors, own_flash_bytes = True, 64, 0
    applied, overfull_sectors, heartbeat_ms = 0, 0, 60000

    election_high, leading = 300, None

    def __init__(self, notes):
        self.compaction = self.store = self.sessions = self.core = self
        self.about, self.reports = {}, 0
        self.guard = Guarded(self, "notes", notes)
        self.machine = Machines(self.guard)

    def events(self, what, **fields):
        self.reports += 1

    def reserve(self, size):
        pass


def test_a_kept_payload_and_a_snapshot_do_not_change_later() -> None:
    guard, buffer = Host(Notes()).guard, bytearray(b"a")
    assert guard.is_valid(memoryview(buffer)) and guard.room_for(memoryview(buffer))
    assert guard.apply(memoryview(buffer), 0) == b""
    buffer[0] = 0
    chunks = guard.snapshot()
    guard.apply(b"later", 0)

    assert list(chunks) == [b"a"]


def test_a_missing_member_is_refused_unless_it_is_query() -> None:
    raises(TypeError, Host, object())
    assert Host(Notes()).guard.query(b"") is None


def test_a_method_that_only_returns_a_generator_fails() -> None:
    class Lazy(Notes):
        def is_valid(self, payload):
            yield

        def apply(self, payload, now):
            yield

        restore = is_valid

    host = Host(Lazy())
    assert not host.guard.is_valid(b"a") and host.guard.apply(b"a", 0) == FAILED
    host.guard.restore(b"a")
    raises(Busy, host.guard.snapshot)
    host.guard.reset()
    assert host.guard.room_for(b"a")
    host.about["trial"] = True
    raises(TypeError, host.guard.restore, b"a")


def test_a_state_stops_growing_while_its_snapshot_still_fits() -> None:
    host = Host(Notes())
    while host.guard.room_for(b"a"):
        host.guard.apply(b"a" * 500, 0)

    assert host.reports == 1 and 2 < len(list(host.guard.snapshot())) < 120


def test_a_snapshot_that_does_not_come_back_is_reported() -> None:
    class Forgetful(Notes):
        def restore(self, chunk):
            self.notes = [chunk]

    for notes, reports in (Notes(), 0), (Forgetful(), 1):
        host = Host(notes)
        host.guard.restore(b"a")
        host.guard.restore(b"b")
        host.guard.apply(b"c", 0)
        assert host.reports == reports


def test_a_text_is_no_snapshot() -> None:
    class Textual(Notes):
        def snapshot(self):
            return "state"

    host = Host(Textual())
    raises(Busy, host.guard.snapshot)
    assert host.reports == 1 and "list of bytes" in host.guard.problem


def test_a_traceback_goes_to_the_nodes_logger() -> None:
    errors = []

    class Logger:
        def log(self, *arguments):
            pass

        def exception(self, *arguments, exc_info):
            errors.append(type(exc_info))

    class Faulty(Notes):
        def is_valid(self, payload):
            raise KeyError

    class LoggedHost(Host):
        events = LoggedEvents(1, Logger())

    assert not LoggedHost(Faulty()).guard.is_valid(b"a") and errors == [KeyError]


def test_a_snapshot_copies_the_chunks_that_the_app_may_change() -> None:
    notes = Notes()
    notes.notes.append(bytearray(b"a"))
    chunks = Host(notes).guard.snapshot()

    notes.notes[0][0] = 0

    assert list(chunks) == [b"a"]


def status_with(checksum=None):
    """The status field of a machine with that member, and the number of reports."""

    class Custom(Notes):
        pass

    if checksum:
        Custom.checksum = checksum
    host = Host(Custom())
    host.guard.apply(b"a", 0)
    machine_fields(host)
    return machine_fields(host)["machines"], host.reports


def test_a_machines_own_checksum_is_compared_exactly() -> None:
    def field(value):
        return status_with(lambda self: value)[0]

    for one, other in (0, 1 << 64), (12, 21), (-1, 1), ("ab", "ba"), (b"", b"\0"):
        assert field(one) == field(one) != field(other)
        assert field(one)[:2] == field(other)[:2] and field(one)[2] is not None


def test_snapshots_are_not_compared_and_another_use_of_the_name_is_no_fault() -> None:
    plain = status_with()
    assert plain[0][2] is None and not plain[1]
    for member in 7, property(lambda self: 7), lambda self, data: 7, lambda self: None:
        assert status_with(member) == plain


def test_a_checksum_that_fails_is_reported_once_and_stops_nothing() -> None:
    for method in lambda self: self.typo, lambda self: len(1), lambda self: {1}, Notes.snapshot:
        assert status_with(method) == (status_with()[0], 1)


def test_checksums_of_other_machines_or_releases_have_another_scope() -> None:
    class Summed(Notes):
        def checksum(self):
            return 1

    scopes = []
    for second in Notes(), Summed():
        host = Host(Summed())
        host.machine.add_machine(b"second", Guarded(host, "second", second))
        scopes.append(machine_fields(host)["machines"][1])
    assert scopes[0] != scopes[1] and scopes[0].partition("/")[2] not in ("", "2")


def test_a_status_takes_a_large_snapshot_only_once_and_on_trial() -> None:
    class Large(Notes):
        max_bytes, taken = 100000, 0

        def snapshot(self):
            self.taken += 1
            return [b"state"]

    large = Large()
    host = Host(large)
    for expected in 0, 1, 1:
        machine_fields(host)
        assert large.taken == expected
        host.about["trial"] = True


def test_statuses_give_up_on_a_checksum_that_is_always_slow() -> None:
    class Slow(Notes):
        max_bytes, calls = 100000, 0

        def checksum(self):
            self.calls += 1
            return 1

    slow = Slow()
    host, known = Host(slow), []
    for index, is_slow in (1, 1), (1, 1), (2, 0), (3, 1), (4, 1), (5, 1), (6, 1):
        host.applied, host.heartbeat_ms = index, -1 if is_slow else 60000
        known.append(machine_fields(host)["machines"][2] is not None)
    assert known == [True] * 6 + [False] and slow.calls == 5 and host.reports == 1

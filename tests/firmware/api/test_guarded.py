"""raft/guarded.py: what an app's state machine gets, and what follows from its mistakes."""

# mypy: allow-untyped-defs

from raft.api.logged import LoggedEvents
from raft.fsm.machines import Machines
from raft.guarded import Guarded
from raft.refusals import Busy
from raft.values.records import FAILED
from tests.support.asserts import raises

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

    def __init__(self, notes):
        self.compaction = self.store = self.sessions = self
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

"""Export, import and the commands for prefixes, against real processes."""

import itertools
import json
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from host_tools.client import Client, Unknown, expiring, snapshot
from host_tools.client.transport.protocol import Exchange
from host_tools.config import export_file
from host_tools.raftlib import expiry, kv
from tests.processes.store import STATE_KB, Store, after_reading
from tests.support.clients.backups import AWKWARD, Sequence, raftctl, values_in, values_of
from tests.support.processes.clusters import free_cluster
from tests.support.waiting import PATIENCE_S, until

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def shared_desk(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Store]:
    cluster = free_cluster(tmp_path_factory.mktemp("desk") / "cluster.toml", 3, STATE_KB)
    with Store(cluster) as desk:
        desk.start_all()
        yield desk


@pytest.fixture
def desk(shared_desk: Store) -> Store:
    """With an empty store."""
    shared_desk.clear()
    until(shared_desk.is_announced)
    return shared_desk


@contextmanager
def writing(desk: Store, sequence: Sequence) -> Iterator[None]:
    stop = threading.Event()

    def write() -> None:
        with Client(desk.cluster.path, PATIENCE_S) as client:
            while not stop.is_set():
                sequence.write(client)

    thread = threading.Thread(target=write)
    thread.start()
    try:
        until(lambda: len(sequence.states) > 100)
        yield
    finally:
        stop.set()
        thread.join()


def test_export_under_writes_wipe_and_import_give_the_same_keys(
    desk: Store, tmp_path: Path
) -> None:
    file, sequence = tmp_path / "keys.json", Sequence(40)
    for key, value in AWKWARD.items():
        desk.client.put(key, value)
    with writing(desk, sequence):
        # Reading key by key isn't enough, and this test can tell.
        until(lambda: not sequence.has_been(values_of(desk.client)))
        for _ in range(10):
            since = len(sequence.states) - 2
            desk.run("export", "--output", file)
            assert sequence.has_been(values_in(file.read_bytes()), since)

    desk.wipe()
    assert desk.client.keys() == []
    desk.run("import", file)

    restored = values_of(desk.client)
    assert restored == values_in(file.read_bytes()) and AWKWARD.items() <= restored.items()
    assert desk.export() == file.read_bytes()


@pytest.mark.parametrize("trouble", ["leader dies", "history is lost"])
def test_a_state_is_consistent_whatever_happens_between_two_reads(
    trouble: str, desk: Store, monkeypatch: pytest.MonkeyPatch
) -> None:
    sequence, killed, troubles = Sequence(10), [], [trouble]
    for _ in range(30):
        sequence.write(desk.client)
    middle = sorted(sequence.states[-1])[3]

    def disturb(key: bytes) -> None:
        if key == middle and troubles:
            if troubles.pop() == "leader dies":
                killed.append(desk.client.leader)
                desk.processes.kill(killed[0])
            for _ in range(20 if killed else 200):  # a node remembers about 70
                sequence.write(desk.client)

    after_reading(monkeypatch, disturb)
    try:
        assert values_in(desk.export()) == sequence.states[-1] and not troubles
    finally:
        for node in killed:
            desk.processes.start(node)


def test_without_a_consistent_state_an_earlier_file_stays(
    desk: Store, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    file = tmp_path / "keys.json"
    file.write_text("earlier")
    desk.client.put("a", "1")

    def flood(key: bytes) -> None:
        for _ in range(6 * (key == b"a")):
            desk.client.put("long", bytes(kv.MAX_VALUE))

    after_reading(monkeypatch, flood)
    monkeypatch.setattr(snapshot, "ATTEMPTS", 2)
    until(
        lambda: "no consistent" in desk.run("export", "-o", file, "--timeout", "1", status=3).stderr
    )
    assert list(tmp_path.iterdir()) == [file] and file.read_text() == "earlier"


def test_a_credential_exports_more_keys_than_it_may_ask_for_at_once(
    desk: Store, monkeypatch: pytest.MonkeyPatch
) -> None:
    raftctl(desk.cluster.path, "credential", "backup", "--role", "read")
    file = desk.cluster.path.parent / "credentials" / "backup" / "cluster.toml"
    desk.load({f"k{i}": "v" for i in range(110)})
    sequence = Sequence(10)
    after_reading(monkeypatch, lambda key: key[:1] == b"k" and sequence.write(desk.client))

    export = raftctl(file, "export", "--timeout", str(PATIENCE_S)).stdout_bytes
    assert sequence.has_been(values_in(export), since=110) and len(values_in(export)) > 110
    said = raftctl(file, "import", "-", "--timeout", str(PATIENCE_S), stdin=b'{"a": 1}', status=2)
    assert "role is read" in said.stderr


def test_ten_times_the_keys_take_ten_times_the_requests(
    desk: Store, monkeypatch: pytest.MonkeyPatch
) -> None:
    requests, ask = [], Exchange.ask

    def counting(asks, question):
        requests.append(question)
        ask(asks, question)

    monkeypatch.setattr(Exchange, "ask", counting)
    for keys in (40, 400):
        desk.clear()
        requests.clear()
        desk.load({f"sensor/{i:04}": "value" for i in range(keys)})
        assert 2 * keys <= len(requests) <= 2 * keys + 10
        requests.clear()
        assert len(values_in(desk.export())) == keys
        assert len(requests) <= keys / 10 + 20  # It reads them in batches.


def test_import_lists_its_changes_and_prunes_only_the_exported_prefix(desk: Store) -> None:
    desk.load({"s/gone": "x", "s/same": "x", "s/edited": "x", "other": "x"})
    export = desk.export("s/")
    desk.load({"s/edited": "y", "s/extra": "y"})
    desk.client.delete("s/gone")
    before = values_of(desk.client)
    changes = ["delete s/extra", "change s/edited", "add    s/gone"]

    *listed, summary = desk.load(export, "--prune", "--dry-run").stdout.splitlines()
    assert sorted(listed) == sorted(changes) and values_of(desk.client) == before
    assert summary == "Dry run, nothing was written: 1 added, 1 changed, 1 deleted, 1 unchanged."

    assert "0 deleted" in desk.load(export).stdout and desk.client.get("s/extra") == b"y"
    assert "delete s/extra" in desk.load(export, "--prune").stdout
    assert values_of(desk.client) == values_in(export) | {b"other": b"x"}
    assert "would delete all" in desk.load({}, "--prune", status=2).stderr


def test_an_export_of_nothing_fails_and_replaces_no_backup(desk, tmp_path):
    file = tmp_path / "keys.json"
    for _ in range(2):
        desk.run("export", "--output", file)
    desk.client.put("lamp", "on")
    desk.run("export", "--output", file)

    assert "--output" in desk.run("export", "keys.json", status=1).stderr
    desk.run("export", "Lamp", "--output", file, status=1)
    desk.clear()
    desk.run("export", "--output", file, status=1)

    assert values_in(file.read_bytes()) == {b"lamp": b"on"}


def test_far_too_many_keys_are_refused_before_one_is_read(desk, monkeypatch):
    read = []
    after_reading(monkeypatch, read.append)

    said = desk.load({f"key-{i}": "x" for i in range(5000)}, status=2).stderr

    assert "nothing was changed" in said and not read


def test_count_refuses_a_key_that_expires(desk):
    desk.client.put("tries", "0", ttl_s=600)

    assert "--ttl 600" in desk.run("count", "tries", status=2).stderr
    assert desk.client.ttls("tries") == {"tries": 600}


def test_a_client_outlives_its_working_directory(desk, monkeypatch, tmp_path):
    monkeypatch.chdir(desk.cluster.path.parent)
    with Client("cluster.toml", PATIENCE_S) as client:
        monkeypatch.chdir(tmp_path)
        with client.watch("lamp") as changes:
            client.put("lamp", "on")
            assert next(changes).value == b"on"


def test_a_bad_file_writes_nothing(desk: Store, tmp_path: Path) -> None:
    assert 'stdin: "": a key has' in desk.load(b'{"a": 1,\n"": 2}', status=2).stderr
    assert "can't be read" in desk.run("import", tmp_path / "none", status=2).stderr
    assert desk.client.keys() == []


def test_an_interrupted_import_can_be_repeated(
    desk: Store, monkeypatch: pytest.MonkeyPatch
) -> None:
    values, put = dict.fromkeys("abcd", "x"), Client.put

    def failing(client, key, *arguments, **options):
        put(client, key, *arguments, **options)
        if key == b"c":
            raise Unknown("no reply")

    with monkeypatch.context() as patch:
        patch.setattr(Client, "put", failing)
        assert "after 2 of 4 changes" in desk.load(values, status=4).stderr
    assert "1 added, 0 changed, 0 deleted, 3 unchanged" in desk.load(values).stdout


def test_room_is_checked_first_and_exactly_and_is_freed_before_it_is_needed(desk: Store) -> None:
    used, limit = desk.client.statuses()[desk.client.leader]["state"]
    count, rest = divmod(limit - used - 1, 1000)

    def filling(letter: str, more: int = 0) -> dict[str, str]:
        sizes = [1000] * count + [rest + more]
        return {f"{letter}{i:02}": "x" * (n - kv.KEY_RAM_BYTES - 4) for i, n in enumerate(sizes)}

    assert "nothing was changed" in desk.load(filling("z", 1), status=2).stderr
    assert desk.client.keys() == []
    desk.load(filling("z"))
    assert "room for 32,768" in desk.load(filling("a"), status=2).stderr
    desk.load(filling("a"), "--prune")
    assert desk.client.keys() == list(filling("a"))

    # The first key that expires also needs room for the code.
    def expiring_key(more: int) -> dict[str, object]:
        deadline = {"value": "x" * (size + more), "ttl_s": 600}
        return {"raftctl_export": 1, "keys": {"t": deadline}}

    overhead = expiry.CODE_BYTES + expiry.DEADLINE_RAM_BYTES + kv.KEY_RAM_BYTES + 8
    freed = overhead // 1000 + 1
    for key in list(filling("a"))[:freed]:
        desk.client.delete(key)
    size = 1000 * freed - overhead
    desk.load(expiring_key(0))
    desk.client.delete("t")
    desk.load(expiring_key(1))  # An export goes beyond the capacity, if the plan has foreseen that.


def test_the_export_of_a_store_that_settings_have_overfilled_fits(desk: Store) -> None:
    used, limit = desk.client.statuses()[desk.client.leader]["state"]
    count, rest = divmod(limit - used - 1, 1000)
    sizes = [1000] * count + [rest]
    values = {f"z{i:02}": "x" * (n - kv.KEY_RAM_BYTES - 4) for i, n in enumerate(sizes)}
    most = "x" * (kv.SETTINGS_BYTES - kv.KEY_RAM_BYTES - 1 - len("settings/a"))

    assert "nothing was changed" in desk.load(values | {"settings/a": most + "x"}, status=2).stderr
    desk.load(values | {"settings/a": most})


def ttls_in(export: bytes) -> dict[bytes, int | None]:
    return {key: entry.ttl_s for key, entry in export_file.loads("-", export).entries.items()}


def test_put_with_a_ttl_stores_a_key_that_expires(desk: Store) -> None:
    desk.run("put", "long", "x", "--ttl", "600")
    desk.run("put", "--ttl=1", "short", "x")
    desk.run("put", "never", "x", "--ttl", "0", status=2)
    until(lambda: desk.client.keys() == ["long"])
    assert desk.client.ttls() == {"long": 600}


def test_keys_that_expire_are_imported_with_their_ttl(desk: Store) -> None:
    desk.client.put("alive", "7", ttl_s=600)
    desk.client.put("lamp", "on")
    export = desk.export()
    assert ttls_in(export) == {b"alive": 600, b"lamp": None}

    desk.client.put("alive", "9", ttl_s=900)  # no lock, so it may go down
    desk.client.put("lamp", "on", ttl_s=900)
    assert "2 changed" in desk.load(export).stdout and desk.export() == export
    desk.clear()
    assert "2 added" in desk.load(export).stdout and desk.export() == export
    assert "2 unchanged" in desk.load(export).stdout


def put(key: str, ttl_s: int | None) -> Callable[[Client], object]:
    return lambda client: client.put(key, "y", ttl_s)


# A write after the first listing of TTLs, one before the second, and the TTLs that they lead to
RACES = {
    "gains a ttl": (put("k", 700), put("other", None), {b"k": 700}),
    "loses its ttl": (put("e", None), put("other", None), {b"e": None}),
    "is renewed, then lasts": (put("e", 600), put("e", None), {}),
    "gains a ttl afterwards": (put("e", 600), put("k", 700), {}),
    "both listings miss it": (put("brief", 600), lambda client: client.delete("brief"), {}),
}


@pytest.mark.parametrize("race", RACES)
def test_a_ttl_that_changes_during_the_export_is_not_lost(
    race: str, desk: Store, monkeypatch: pytest.MonkeyPatch
) -> None:
    desk.client.put("k", "x")
    desk.client.put("e", "x", ttl_s=600)
    *writes, expected = RACES[race]
    ttls, calls = expiring.ttls, itertools.count()

    def racing(asks, prefix):
        call = next(calls)
        if call == 1:
            writes[1](desk.client)
        listed = yield from ttls(asks, prefix)
        if call == 0:
            writes[0](desk.client)
        return listed

    monkeypatch.setattr(expiring, "ttls", racing)
    assert ttls_in(desk.export()) == {b"k": None, b"e": 600} | expected


def test_get_prints_raw_bytes_and_prefixes(desk: Store) -> None:
    desk.load({"s/a": "1", "s/b": "two", "t": "3"})
    desk.client.put("s/c", b"\xff\n")
    assert desk.run("get", "s/c", "--raw").stdout_bytes == b"\xff\n"
    assert desk.run("get", "none", "--raw", status=1).stdout_bytes == b""
    assert desk.run("get", "--prefix", "s/").stdout_bytes == b"s/a 1\ns/b two\ns/c \xff\n\n"
    rows = json.loads(desk.run("get", "s/", "--prefix", "--json").stdout)
    assert rows == [json.loads(desk.run("get", f"s/{x}", "--json").stdout) for x in "abc"]
    assert desk.run("get", "u", "--prefix", "--json", status=1).stdout == "[]\n"
    for options in ("--raw --json", "--raw --prefix", "--prefix --stale"):
        desk.run("get", "t", *options.split(), status=2)
    assert "at most 64 bytes" in desk.run("get", "x" * 65, "--prefix", status=2).stderr


def test_delete_removes_a_prefix_but_not_the_empty_one(desk: Store) -> None:
    desk.load({"s/a": "1", "s/b": "2", "t": "3"})
    assert "every key" in desk.run("delete", "--prefix", "", status=2).stderr
    assert desk.run("delete", "--prefix", "s/").stdout == "s/a\ns/b\n"
    desk.run("delete", "--prefix", "s/", status=1)
    assert desk.client.keys() == ["t"]


def test_an_export_of_consul_says_how_to_remove_the_keys_of_sessions(desk):
    export = b'[{"key": "service/leader", "flags": 0, "value": "cGkx"}]'

    assert "`raftctl delete KEY`" in desk.run("import", "-", stdin=export).stderr
    assert desk.client.get("service/leader") == b"pi1"
    desk.run("delete", "service/leader")

    assert desk.client.get("service/leader") is None
    assert "consul" not in desk.run("import", "-", stdin=b'{"flags": 1}').stderr

"""Export, import and the commands for prefixes, against real processes."""

import itertools
import json
import shutil
import subprocess
import sys
import threading
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from click.testing import Result

from host_tools.client import Client, Refused, Unknown, expiring, locks, operations, snapshot
from host_tools.client.protocol import Exchange
from host_tools.config import export_file
from host_tools.local import launcher
from host_tools.local.supervisor import Processes
from host_tools.ops.fencing import GAP
from host_tools.ops.locked_command import LockedCommand
from host_tools.ops.restore import Import
from host_tools.raftlib import expiry, kv
from tests.support.backups import AWKWARD, Sequence, raftctl, values_in, values_of
from tests.support.clusters import free_cluster
from tests.support.local_cluster import LocalCluster
from tests.support.release import checked_out
from tests.support.waiting import PATIENCE_S, until

pytestmark = pytest.mark.slow

STATE_KB = 32
WITHOUT_MARKS = "546fdb9"  # the last release that writes export file 1
APP, OTHER_APP = "1-234567890", "2-345678901"  # owners as apps generate them
LOOKALIKES = {
    b"plan": b"1 6-22 30",
    b"date": b"26 Dec 2026",
    b"month": b"1 2026-12 31",
    b"count": b"41",
    b"padded": b"007",
    b"zero": b"0",
}


class Store(LocalCluster):
    """A cluster whose keys are exported, imported and wiped."""

    def run(self, *words: str | Path, status: int = 0, stdin: bytes | None = None) -> Result:
        timeout = () if "--timeout" in words else ("--timeout", str(PATIENCE_S))
        return raftctl(self.cluster.path, *words, *timeout, status=status, stdin=stdin)

    def load(self, values: object, *options: str, status: int = 0) -> Result:
        data = values if isinstance(values, bytes) else json.dumps(values).encode()
        return self.run("import", "-", *options, status=status, stdin=data)

    def export(self, *words: str) -> bytes:
        return self.run("export", *words).stdout_bytes

    def is_announced(self) -> bool:
        """Whether all nodes have announced their room, and that they know keys that expire."""
        try:
            self.client.put("probe", "", ttl_s=600)
        except Refused:
            return False
        return self.client.delete("probe")

    def clear(self) -> None:
        for key in self.client.keys(b""):
            self.client.delete(key)

    def wipe(self) -> None:
        for node in self.cluster.nodes:
            self.processes.kill(node)
            shutil.rmtree(launcher.state_folder(self.cluster, node))
        self.start_all()
        self.close_client()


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


def after_reading(monkeypatch: pytest.MonkeyPatch, call: Callable[[bytes], object]) -> None:
    """Call it with each key that any client has read."""
    get = operations.get

    def hooked(asks, key, node, deadline=0.0):
        value = yield from get(asks, key, node, deadline)
        call(key)
        return value

    monkeypatch.setattr(operations, "get", hooked)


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
        kinds = Counter(request.kind for request in requests)
        assert keys <= max(kinds.values()) <= 1.05 * keys + 10 and kinds.total() <= 1.2 * keys + 20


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


def test_count_says_that_a_key_no_longer_expires(desk):
    desk.client.put("tries", "0", ttl_s=600)

    assert "no longer expires" in desk.run("count", "tries").stderr
    assert desk.run("count", "tries").stderr == ""


def test_a_client_outlives_its_working_directory(desk, monkeypatch, tmp_path):
    monkeypatch.chdir(desk.cluster.path.parent)
    with Client("cluster.toml", PATIENCE_S) as client:
        monkeypatch.chdir(tmp_path)
        with client.watch("lamp") as changes:
            client.put("lamp", "on")
            assert next(changes).value == b"on"


def test_a_bad_file_writes_nothing(desk: Store, tmp_path: Path) -> None:
    assert "stdin: line 2" in desk.load(b'{"a": 1,\n"": 2}', status=2).stderr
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
    assert "would take 32,769" in desk.load(expiring_key(1), status=2).stderr
    desk.load(expiring_key(0))


def test_a_lock_that_an_app_holds_comes_back_free_and_with_a_higher_number(desk: Store) -> None:
    assert desk.client.lock("pump", APP, 60_000)[0] == 1
    export = desk.export()
    assert "1 unchanged" in desk.load(export).stdout  # its holder isn't disturbed

    desk.clear()
    assert f"raised to {GAP + 1}" in desk.load(export).stdout
    assert desk.client.lock("pump", OTHER_APP, 600)[0] == GAP + 2
    assert "1 unchanged" in desk.load(export, "--force").stdout
    assert "0 deleted" in desk.load({}, "--prune", "--force").stdout

    # After a wipe, an app may be quicker than the import. Then it must not be joined by another.
    desk.clear()
    desk.client.lock("pump", OTHER_APP, 600)
    desk.load(export)
    assert desk.client.lock("pump", "3-456", 600)[0] == 0
    assert desk.client.lock("pump", OTHER_APP, 600)[0] == GAP + 1


def test_a_lock_of_a_script_is_recognized_and_that_of_the_bridge_is_left_alone(desk):
    desk.client.lock("raftctl/bridge", "0123abcd", 60_000)
    script = LockedCommand(desk.client, "job", 3600, print)
    script._request()
    export = desk.export()

    desk.client.delete("job")

    assert "1 added, 0 changed, 0 deleted, 0 unchanged" in desk.load(export, "--prune").stdout
    assert desk.client.get("job") == b"%d" % (GAP + 1)
    assert desk.client.keys() == ["job", "raftctl/bridge"]


def put_all(client: Client, values: dict[bytes, bytes]) -> None:
    for key, value in values.items():
        client.put(key, value)


def use_lock(client: Client, key: str | bytes, times: int = 1) -> int:
    """Take and release it. Returns its last number."""
    for _ in range(times):
        number, _ = client.lock(key, "user", 600)
        assert client.unlock(key, "user")
    return number


def format_1(values: dict[str, str]) -> dict[str, object]:
    return {"raftctl_export": 1, "keys": values}


@pytest.mark.parametrize("options", [(), ("--force",), ("--prune",)])
def test_what_only_looks_like_a_lock_is_written_as_it_is(
    options: tuple[str, ...], desk: Store
) -> None:
    values = LOOKALIKES | {b"copy": f"3 {APP} 90".encode()}
    put_all(desk.client, values)
    export = desk.export()

    for live in (None, b"9", b"%d" % GAP, b"1000001 6-22 30", f"9 {APP} 90".encode()):
        desk.clear()
        put_all(desk.client, dict.fromkeys(values, live) if live else {})
        assert desk.load(export, *options).stderr == ""
        assert values_of(desk.client) == values and desk.export() == export


def test_a_plain_object_lowers_and_prunes_numbers_but_keeps_locks(desk: Store) -> None:
    put_all(desk.client, LOOKALIKES)
    desk.client.add("target", 21)
    use_lock(desk.client, "pump")

    assert desk.load({"target": 18, "copy": f"3 {APP} 90"}, "--prune").stderr == ""

    assert values_of(desk.client) == {
        b"copy": f"3 {APP} 90".encode(),
        b"pump": b"1",
        b"target": b"18",
    }


def test_free_and_held_locks_of_any_owner_survive_a_wipe(desk: Store) -> None:
    names = {b"free", b"held", b"\xff"}
    use_lock(desk.client, "free", 2)
    use_lock(desk.client, b"\xff")
    desk.client.lock("held", "my script", 60_000)
    export = desk.export()
    assert export_file.loads("-", export).locks == names and desk.export() == export
    desk.client.unlock("held", "my script")
    issued = {name: use_lock(desk.client, name, 3) for name in names}

    desk.wipe()
    assert desk.load(export).stderr == ""

    assert locks.marked(desk.client, b"") == names
    assert all(desk.client.lock(name, "next", 600)[0] > issued[name] for name in names)


def test_a_chosen_owner_that_has_the_same_number_again_does_not_keep_it(desk: Store) -> None:
    desk.client.lock("pump", "script", 600)
    export = desk.export()
    desk.clear()
    desk.client.lock("pump", "script", 600)

    desk.load(export)

    assert desk.client.lock("pump", "script", 600)[0] == GAP + 1


def test_an_export_marks_all_locks_of_its_prefix_and_no_former_ones(
    desk: Store, monkeypatch: pytest.MonkeyPatch
) -> None:
    names = {b"a/%060d" % i for i in range(40)}  # three pages
    for name in (*names, b"a/former", b"b"):
        desk.client.lock(name, "script", 600)

    def change(key: bytes) -> None:
        if key == min(names):
            desk.client.unlock("a/former", "script")
            desk.client.put("a/former", "text")
            desk.client.lock("a/late", "script", 600)

    after_reading(monkeypatch, change)
    assert export_file.loads("-", desk.export("a/")).locks == names | {b"a/late"}
    assert "at most 64 bytes" in desk.run("export", "x" * 300, status=2).stderr


def test_a_key_that_is_named_as_a_lock_is_raised_kept_and_marked(desk: Store) -> None:
    desk.load({"old": 7, "kept": 3})
    assert "names no key" in desk.load({"old": 7}, "--lock=odd", status=2).stderr
    assert "omit --lock" in desk.load({"old": "on"}, "--lock=old", status=2).stderr

    listed = desk.load({"old": 7}, "--lock=old", "--lock=kept", "--prune").stdout

    assert "mark   kept (as a lock)" in listed and "1 changed, 0 deleted, 1 unchanged" in listed
    assert values_of(desk.client) == {b"kept": b"3", b"old": b"%d" % (GAP + 7)}
    assert locks.marked(desk.client, b"") == {b"kept", b"old"}


@pytest.mark.parametrize("text", ["on", "", "1 6-22 30"])
def test_text_and_a_lock_do_not_replace_each_other(text: str, desk: Store) -> None:
    desk.load({"a": "first", "pump": text})
    with_text = desk.export()
    desk.clear()
    use_lock(desk.client, "pump")
    with_lock = desk.export()

    for file in (with_text, {"a": "first", "pump": text}):
        refusal = desk.load(file, "--force", status=2).stderr
        assert "pump is a lock in the cluster" in refusal and "raftctl delete" in refusal
    assert desk.export() == with_lock

    desk.run("delete", "pump")
    desk.load(with_text)
    assert desk.export() == with_text
    if not text[:1].isdigit():
        assert "`raftctl delete` the key first" in desk.load(with_lock, status=2).stderr


@pytest.mark.parametrize("is_held", [False, True])
@pytest.mark.parametrize("form", ["format 2", "format 1", "plain"])
def test_an_import_that_ends_between_raising_and_marking_a_lock_can_be_repeated(
    form: str, is_held: bool, desk: Store, monkeypatch: pytest.MonkeyPatch
) -> None:
    use_lock(desk.client, "pump")
    files = {"format 2": desk.export(), "format 1": format_1({"pump": "1"}), "plain": {"pump": 1}}
    use_lock(desk.client, "pump", 3)
    if is_held:
        desk.client.lock("pump", "script", 600)

    def failing(*arguments: object) -> bool:
        raise Unknown("no reply")

    with monkeypatch.context() as patch:
        patch.setattr(Client, "unlock", failing)
        desk.load(files[form], status=4)
    assert locks.marked(desk.client, b"") == set()
    desk.load(files[form])

    assert locks.marked(desk.client, b"") == {b"pump"}
    if is_held:
        assert desk.client.lock("pump", "next", 600)[0] == 0
        assert desk.client.unlock("pump", "script")
    assert desk.client.get("pump") == b"%d" % (GAP + 1)


def test_keys_that_change_after_they_were_read(desk: Store) -> None:
    data = json.dumps({"count": 5, "named": 5, "taken": 5}).encode()
    plan = Import(desk.client, export_file.loads("-", data), False, [b"named"], False)
    desk.client.add("count", 9)
    for key in ("named", "taken"):
        desk.client.lock(key, APP, 600)

    for step in plan.steps:
        plan.apply(step)

    assert desk.client.get("count") == b"5"
    assert locks.marked(desk.client, b"") == {b"named", b"taken"}
    for key in ("named", "taken"):
        assert desk.client.lock(key, OTHER_APP, 600)[0] == 0
        assert desk.client.lock(key, APP, 600)[0] == GAP + 5


def test_in_format_1_only_a_generated_owner_makes_a_lock(desk: Store) -> None:
    generated = [APP, "254-100000", "pi-0123456789ab", "a-rather-long-hostna0123456789ab"]
    chosen = ["6-22", "1-99999", "255-234567", "0-234567", "1-023456", "1-2000000000", "ab" * 16]
    file = format_1({owner: f"1 {owner} 30" for owner in generated + chosen})

    assert "--lock KEY" in desk.load(file).stderr
    assert locks.marked(desk.client, b"") == {owner.encode() for owner in generated}
    assert all(desk.client.get(owner) == f"1 {owner} 30".encode() for owner in chosen)

    desk.clear()
    desk.load(file, "--force")
    assert values_of(desk.client) == values_in(json.dumps(file).encode())


def release_command(release: Path) -> list[str]:
    start = f"import os; os.chdir({str(release)!r}); import host_tools.cli as c; c.main()"
    return [sys.executable, "-c", start]


@pytest.fixture(scope="module")
def release(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder: Path = checked_out(tmp_path_factory.mktemp("release"), WITHOUT_MARKS)
    return folder


@pytest.fixture
def old_desk(release: Path, tmp_path: Path) -> Iterator[Store]:
    """One node of the release, with a held lock, a free one, and values that look like locks."""

    class OldProcesses(Processes):
        def command(self, node: int) -> list[str]:
            return release_command(release) + super().command(node)[3:]

    cluster = free_cluster(tmp_path / "cluster.toml", 1, STATE_KB)
    with Store(cluster, supervisor=OldProcesses) as desk:
        desk.start_all()
        put_all(desk.client, LOOKALIKES)
        use_lock(desk.client, "free")
        desk.client.lock("held", APP, 60_000)
        yield desk


def test_an_export_of_the_release_imports(release: Path, old_desk: Store, desk: Store) -> None:
    command = [*release_command(release), "export", "--cluster", str(old_desk.cluster.path)]
    export = subprocess.run(command, capture_output=True, check=True).stdout
    assert json.loads(export)["raftctl_export"] == 1 and old_desk.export() == export

    assert "--lock KEY" in desk.load(export).stderr
    raised = b"%d" % (GAP + 1)
    assert values_of(desk.client) == LOOKALIKES | {b"free": b"1", b"held": raised}

    desk.load(export, "--lock=free")
    assert values_of(desk.client) == LOOKALIKES | {b"free": raised, b"held": raised}
    assert locks.marked(desk.client, b"") == {b"free", b"held"}


def test_a_leader_of_the_release_keeps_its_held_locks(old_desk: Store) -> None:
    client = old_desk.client
    assert "0 changed" in old_desk.load(old_desk.export()).stdout
    assert "held is a lock" in old_desk.load({"held": "on"}, status=2).stderr

    old_desk.load({"raftctl_export": 2, "locks": ["free"], "keys": {"free": "1"}}, "--prune")
    assert client.keys() == ["free", "held"] and use_lock(client, "free") == GAP + 2

    old_desk.load({"held": 0})
    assert client.lock("held", OTHER_APP, 600)[0] == 0
    assert client.lock("held", APP, 600)[0] == GAP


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

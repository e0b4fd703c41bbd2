"""Export and import of locks, whose numbers must never repeat, against real processes."""

import json
from collections.abc import Iterator

import pytest

from host_tools.client import Client, Unknown, locks
from host_tools.config import export_file
from host_tools.ops.backup.fencing import GAP
from host_tools.ops.backup.restore import Import
from host_tools.ops.locked_command import LockedCommand
from tests.processes.store import STATE_KB, Store, after_reading
from tests.support.clients.backups import values_in, values_of
from tests.support.processes.clusters import free_cluster
from tests.support.waiting import until

pytestmark = pytest.mark.slow

APP, OTHER_APP = "1-234567890", "2-345678901"  # owners as apps generate them
LOOKALIKES = {
    b"plan": b"1 6-22 30",
    b"date": b"26 Dec 2026",
    b"month": b"1 2026-12 31",
    b"count": b"41",
    b"padded": b"007",
    b"zero": b"0",
}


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
            desk.client.delete("a/former")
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


def test_in_format_1_a_free_lock_is_raised_only_if_it_is_named(desk: Store) -> None:
    values = {key.decode(): value.decode() for key, value in LOOKALIKES.items()}
    export = format_1(values | {"free": "1", "held": f"1 {APP} 60000"})

    assert "--lock KEY" in desk.load(export).stderr
    raised = b"%d" % (GAP + 1)
    assert values_of(desk.client) == LOOKALIKES | {b"free": b"1", b"held": raised}

    desk.load(export, "--lock=free")
    assert values_of(desk.client) == LOOKALIKES | {b"free": raised, b"held": raised}
    assert locks.marked(desk.client, b"") == {b"free", b"held"}

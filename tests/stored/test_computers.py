"""The folders of `raftctl node` and of the library, and the files of raftctl, of each release."""

import json
import subprocess
import sys
import tomllib
from contextlib import contextmanager

import pytest

from host_tools.client import Client, Refused, locks
from host_tools.config import cluster, export_file, secrets_file
from host_tools.config.secrets_file import Wifi
from raft.storage.sector import JOURNAL_MAGIC, SECTOR_BYTES
from tests.stored.checks import AGE_S, assert_whole
from tests.stored.contents import COUNT, PREFIXES, TTL_S, VALUES
from tests.stored.formats import has, opens, span
from tests.stored.images import RELEASES, ports_of, seen_in, unpack
from tests.support.clients.backups import raftctl
from tests.support.processes.clusters import free_cluster
from tests.support.processes.local_cluster import LocalCluster
from tests.support.waiting import PATIENCE_S, until

pytestmark = pytest.mark.slow

NODE = "-m", "host_tools.cli", "node", "--id", "1"
STATE = "state/node-1"


@contextmanager
def running(release, folder, *arguments):
    """Today's node in that folder. Yields its client."""
    with (
        ports_of(release),
        subprocess.Popen([sys.executable, *arguments], cwd=folder) as process,
        Client(folder / "cluster.toml", PATIENCE_S) as client,
    ):
        try:
            until(lambda: process.poll() is not None or replies(folder))
            assert process.poll() is None
            yield client
        finally:
            process.kill()


def replies(folder):
    with Client(folder / "cluster.toml", 0.1) as client:
        return client.statuses()


def assert_whole_after_a_restart(release, folder, *arguments):
    """The first start may convert the folder, and the second has to open what that has left."""
    with running(release, folder, *arguments) as client:
        client.put("first", "start")
    with running(release, folder, *arguments) as client:
        assert client.get("first") == b"start"
        assert_whole(client, release, seen_in(folder))


@opens("flash log 4", "state 1", "state 2", "state 3", "state 4")
def test_the_folder_of_a_node_opens_whole(release, tmp_path):
    folder = unpack(release, "node", tmp_path)

    with running(release, folder, *NODE) as client:
        assert_whole(client, release, seen_in(folder))
        with Client(folder / "credentials/dashboard/cluster.toml", PATIENCE_S) as reader:
            assert reader.get("log/text") == VALUES[b"text"]
            with pytest.raises(Refused):
                reader.put("log/text", "off")

    assert not (folder / STATE / "config.json").exists(), "it has the cluster key"


@opens("journal 1")
def test_a_repair_that_a_power_cut_has_interrupted_is_finished(release, tmp_path):
    folder = unpack(release, "node", tmp_path)
    log = (folder / "mending.flash").replace(folder / STATE / "raft.flash")

    def has_journal():
        data = log.read_bytes()
        return any(data.startswith(JOURNAL_MAGIC, at) for at in range(0, len(data), SECTOR_BYTES))

    assert has_journal()
    assert_whole_after_a_restart(release, folder, *NODE)
    assert not has_journal()


@opens("log size 1")
def test_a_log_that_is_shorter_than_its_stored_size_is_refused(release, tmp_path):
    folder = unpack(release, "node", tmp_path)
    log = folder / STATE / "raft.flash"
    log.write_bytes(log.read_bytes()[:-SECTOR_BYTES])

    command = sys.executable, *NODE
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=PATIENCE_S)

    assert done.returncode == 2 and "its size has changed" in done.stderr


@opens("log folder 1", "log folder 2", "newest sector 1", "newest sector 2")
def test_the_folder_of_the_library_opens_whole(release, tmp_path):
    folder = unpack(release, "library", tmp_path)
    newest = folder / "log" / "raft.newest"

    def is_whole_sectors():
        return {file.stat().st_size for file in folder.glob("log/*/*")} == {SECTOR_BYTES}

    assert is_whole_sectors() == has(release, "log folder 2")
    assert newest.exists() == has(release, "newest sector 1", "newest sector 2")

    assert_whole_after_a_restart(release, folder, "script.py")

    assert is_whole_sectors()


@opens("log pointer 1")
def test_a_log_without_a_name_opens_only_where_its_pointer_says(release, tmp_path):
    folder = unpack(release, "program", tmp_path)
    (elsewhere := folder / "elsewhere").mkdir()

    command = sys.executable, "../script.py"
    done = subprocess.run(command, cwd=elsewhere, capture_output=True, timeout=PATIENCE_S)
    assert done.returncode and b"add device=" in done.stderr and not [*elsewhere.iterdir()]

    ((path, _, _),) = json.loads((folder / "raft-log-1.path").read_text())
    assert_whole_after_a_restart(release, folder / path, "script.py")


@opens("note 1")
@pytest.mark.parametrize("part", ["node", "library"])
def test_the_note_shows_that_a_log_has_lost_its_last_write(release, part, tmp_path):
    folder = unpack(release, part, tmp_path)
    files = *folder.glob("log/*/*"), *folder.glob(f"{STATE}/raft.flash")
    (file,) = (one for one in files if b"log/counter" in one.read_bytes())
    data = bytearray(file.read_bytes())
    at = data.index(b"log/counter")
    data[at : at + 8] = bytes(8)  # Without a note, this is a torn write.
    file.write_bytes(data)

    with running(release, folder, *(NODE if part == "node" else ["script.py"])) as client:
        assert client.statuses()[1]["doubt"]


@opens("export file 1", "export file 2")
def test_an_export_is_imported_whole(release, tmp_path):
    file = unpack(release, "boards", tmp_path) / "export.json"
    assert json.loads(file.read_bytes())[export_file.MARK] == 1 + has(release, "export file 2")
    # Export file 1 doesn't say which keys are locks.
    names = [prefix.decode() + name for prefix in PREFIXES for name in ("held", "free")]
    named = [f"--lock={name}" for name in names if has(release, "export file 1")]

    with LocalCluster(free_cluster(tmp_path / "cluster.toml", 1)) as local:
        local.start_all()
        client = local.client
        client.get("started")
        raftctl(local.file, "import", file, *named)

        for prefix in PREFIXES:
            expected = VALUES | {b"counter": b"%d" % COUNT, b"expiring": b"yes"}
            assert {key: client.get(prefix + key) for key in expected} == expected
            assert len(client.keys(prefix)) == len(expected) + 2
            assert TTL_S - AGE_S < client.ttls(prefix)[prefix + b"expiring"] <= TTL_S + 1
            assert locks.marked(client, prefix) == {prefix + b"held", prefix + b"free"}
            assert client.lock(prefix + b"held", "other", 10)[0] > 1
        assert client.get("settings/water_s") == b"45"
        pauses = [b"_hold/fan", b"_hold/feed"] if has(release, "holds 1") else []
        has_timings = release in span("0.9.0")
        timings = [b"_jobs/feed", b"_jobs/water", b"_last/feed"] if has_timings else []
        assert client.keys(b"_") == pauses + timings


@pytest.mark.quick
@pytest.mark.slow_variants
@pytest.mark.parametrize("release", RELEASES)
def test_the_files_that_describe_a_cluster_are_read(release, tmp_path):
    folder = unpack(release, "boards", tmp_path)
    written = tomllib.loads((folder / "cluster.toml").read_text("utf-8"))
    keys = tomllib.loads((folder / "secrets.toml").read_text("utf-8"))["cluster"]["keys"]

    described = cluster.load(folder / "cluster.toml")
    secrets = secrets_file.load(folder / "secrets.toml")

    assert (described.name, described.heartbeat_ms) == ("stored", 100)
    assert list(described.election_ms) == written["cluster"]["election_ms"]
    for member, node in zip(described.nodes.values(), written["node"], strict=True):
        assert {name: getattr(member, name) for name in node} == node
        assert described.app_of(member) == {"name": "garden"} and not member.join
    assert (list(secrets.keys), secrets.wifi) == (keys, Wifi("home", "correct horse"))

"""A node on a computer acknowledges nothing that it can't keep, and says when it can't."""

import os
import shutil
import stat
import sys

import pytest

from host_tools.client import Client, ClusterError
from host_tools.raftlib import NOTE_FILE
from tests.processes.one_node import LIBRARY, LOCAL, each_interpreter, each_node, one_node
from tests.support.waiting import until

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform == "win32", reason="it locks")]


def delete_folder(node, old):
    shutil.rmtree(node.log, ignore_errors=True)  # The node may write its failure there meanwhile.


def delete_file(node, old):
    node.file.unlink()


def replace_folder(node, old):
    node.log.rename(node.log.with_name("away"))
    old.rename(node.log)


def overwrite_file(node, old):
    """As `cp` does, which keeps the inode."""
    shutil.copyfile(old / node.file.relative_to(node.log), node.file)


def replace_file_by_its_copy(node, old):
    os.replace(shutil.copy(node.file, old / "copy"), node.file)


def started_with_an_old_copy(node, old):
    node.start()
    node.client.put("lamp", "old")
    shutil.copytree(node.log, old)
    node.client.put("lamp", "new")


LOSSES = [delete_folder, delete_file, replace_folder, overwrite_file]


@each_node
@each_interpreter
@pytest.mark.parametrize("lose", [*LOSSES, replace_file_by_its_copy])
def test_a_node_that_has_lost_its_log_acknowledges_no_write(tmp_path, kind, interpreter, lose):
    with one_node(tmp_path, kind, interpreter) as node:
        started_with_an_old_copy(node, tmp_path / "old")

        lose(node, tmp_path / "old")

        node.client.timeout = 1
        with pytest.raises(ClusterError):
            node.client.put("lamp", "lost")
        assert node.exit_status() == 1
        assert "was deleted or replaced" in node.printed()


@each_node
@pytest.mark.parametrize("lose", LOSSES)
def test_an_idle_node_that_has_lost_its_log_ends(tmp_path, kind, lose):
    with one_node(tmp_path, kind) as node:
        started_with_an_old_copy(node, tmp_path / "old")

        lose(node, tmp_path / "old")

        assert node.exit_status() == 1
        assert node.printed().count(" boot ") == 1


@each_interpreter
def test_a_library_node_ends_without_a_file_that_it_has_not_reached_yet(tmp_path, interpreter):
    with one_node(tmp_path, LIBRARY, interpreter) as node:
        node.start()
        node.client.put("lamp", "on")

        (node.log / "5" / "3").unlink()

        assert node.exit_status() == 1
        assert "5/3 was deleted" in node.printed()


@each_node
@each_interpreter
def test_a_note_that_fails_is_reported_once_and_made_anew(tmp_path, kind, interpreter):
    with one_node(tmp_path, kind, interpreter) as node:
        node.start()
        node.client.put("lamp", "on")
        note = node.log / NOTE_FILE

        def after_a_write(condition):
            node.client.add("writes")
            return condition()

        (tmp_path / "link").symlink_to(tmp_path / "no" / "folder")
        os.replace(tmp_path / "link", note)
        until(lambda: after_a_write(lambda: "+note can't be written" in node.printed()))
        node.client.add("writes")
        note.unlink()
        until(lambda: after_a_write(note.exists))

        assert node.printed().count("+note can't be written") == 1


@each_node
def test_a_log_that_falls_short_of_its_note_names_the_way_out(tmp_path, kind):
    with one_node(tmp_path, kind) as node:
        started_with_an_old_copy(node, tmp_path / "old")
        node.kill()
        overwrite_file(node, tmp_path / "old")

        node.start()

        until(lambda: f"`raftctl salvage {node.log} --output" in node.printed(), node.printed)


@each_interpreter
def test_a_local_node_does_not_take_an_unreadable_nvs_for_an_empty_one(tmp_path, interpreter):
    with one_node(tmp_path, LOCAL, interpreter) as node:
        (node.log / "nvs.json").mkdir(parents=True)

        node.start()

        assert node.exit_status() == 1
        assert "nvs.json can't be read" in node.printed().splitlines()[-1]


@each_node
@each_interpreter
def test_a_nodes_files_are_private_whatever_the_umask(tmp_path, kind, interpreter):
    with one_node(tmp_path, kind, interpreter) as node:
        node.start()
        node.client.put("d/chatter", "true")
        until(lambda: " failure " in node.printed() and (node.log / NOTE_FILE).exists())
        node.client.put("lamp", "on")
        node.kill()

        made = [node.log, *node.log.rglob("*"), *[node.log.parent] * (kind == LOCAL)]
        shared = [path.name for path in made if stat.S_IMODE(path.stat().st_mode) & 0o077]
        assert len(made) > 5 and shared == []
        assert (tmp_path / "the-apps").stat().st_mode & stat.S_IROTH


LINUX_CACHE = """
import errno, os

dirty, disk, flag = [], {disk!r}, {flag!r}

def pwrite(number, data, at, real=os.pwrite):
    dirty.append((at, bytes(data)))
    return real(number, data, at)

def fsync(number, real=os.fsync):
    written, dirty[:] = dirty[:], []  # After a failure, the pages count as clean.
    if written and os.path.exists(flag):
        raise OSError(errno.EIO, "Input/output error")
    for at, data in written:
        with open(disk, "r+b") as file:
            file.seek(at)
            file.write(data)

os.pwrite, os.fsync = pwrite, fsync
"""


def test_a_record_whose_sync_has_failed_is_on_the_disk_before_it_is_served(tmp_path):
    disk, flag, cache = tmp_path / "disk", tmp_path / "failing", tmp_path / "cache"
    cache.mkdir()
    (cache / "sitecustomize.py").write_text(LINUX_CACHE.format(disk=str(disk), flag=str(flag)))
    with one_node(tmp_path, LOCAL) as node:
        disk.write_bytes(b"\xff" * 1024 * node.cluster.flash_kb)
        node.start(cache)
        node.client.put("lamp", "synced")
        flag.touch()
        node.client.timeout, patience_s = 1, node.client.timeout
        with pytest.raises(ClusterError):
            node.client.put("lamp", "only in the cache")
        assert node.exit_status() == 1
        flag.unlink()

        node.start(cache)

        with Client(node.cluster.path, patience_s) as client:
            assert client.get("lamp") == b"only in the cache"
        assert b"only in the cache" in disk.read_bytes()

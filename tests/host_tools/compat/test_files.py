"""A file is replaced whole and durably, or not at all."""

import errno
import os
import stat
from pathlib import Path

import pytest

from host_tools.files import append, make_folder, write_whole


@pytest.fixture
def file(tmp_path: Path) -> Path:
    file = tmp_path / "file"
    file.write_bytes(b"old")
    file.chmod(0o640)
    return file


@pytest.mark.parametrize(("private", "mode"), [(False, 0o640), (True, 0o600)])
def test_the_data_are_synced_with_their_mode_before_the_name_is(
    file: Path, monkeypatch: pytest.MonkeyPatch, private: bool, mode: int
) -> None:
    synced = []
    monkeypatch.setattr(os, "fsync", lambda fd: synced.append((os.fstat(fd), file.read_bytes())))

    write_whole(file, b"newer", private)

    (data, before), (folder, after) = synced
    assert (stat.S_IMODE(data.st_mode), data.st_size, before) == (mode, 5, b"old")
    assert stat.S_ISDIR(folder.st_mode) and after == b"newer"


def test_a_full_disk_leaves_the_old_file_and_no_other(
    file: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fsync(fd: int) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(os, "fsync", fsync)

    with pytest.raises(OSError, match="No space"):
        write_whole(file, b"new")

    assert [one.read_bytes() for one in file.parent.iterdir()] == [b"old"]


def test_a_folder_that_cannot_be_synced_is_no_error(
    file: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fsync(fd: int) -> None:
        if stat.S_ISDIR(os.fstat(fd).st_mode):
            raise OSError(errno.EINVAL, "Invalid argument")

    monkeypatch.setattr(os, "fsync", fsync)

    write_whole(file, b"new")

    assert file.read_bytes() == b"new"


def test_a_file_that_others_could_read_is_private_once_it_is_added_to(file: Path) -> None:
    append(file, b" and new")

    assert (stat.S_IMODE(file.stat().st_mode), file.read_bytes()) == (0o600, b"old and new")


def test_new_folders_are_private_and_old_ones_keep_their_mode(tmp_path: Path) -> None:
    tmp_path.chmod(0o755)

    make_folder(tmp_path / "a" / "b")

    folders = tmp_path, tmp_path / "a", tmp_path / "a" / "b"
    assert [stat.S_IMODE(one.stat().st_mode) for one in folders] == [0o755, 0o700, 0o700]


def test_a_name_of_the_greatest_length_can_be_written(tmp_path: Path) -> None:
    write_whole(tmp_path / ("n" * 255), b"new")

    assert [one.read_bytes() for one in tmp_path.iterdir()] == [b"new"]

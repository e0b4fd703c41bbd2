"""A file is replaced whole and durably, or not at all."""

import errno
import os
import stat
from pathlib import Path

import pytest

from host_tools.files import write_whole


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

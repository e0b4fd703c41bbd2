"""Which version a start takes, where its file system doesn't do as it should."""

import os
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from board import versions
from board.versions import BACK, FOLDERS, NEW, NOW, TRIED
from tests.support.portable.board_folder import stand_in

NEWER, OLDER = FOLDERS

for name in "esp32", "machine":  # which `enter` imports
    stand_in(name)


@pytest.fixture(autouse=True)
def root(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """The working directory, as a board's root is its one."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", [*sys.path])
    modules = dict(sys.modules)
    os.mkdir(versions.FOLDER)
    yield tmp_path
    sys.modules.update(modules)


def test_a_new_one_is_taken_once() -> None:
    versions.note(NEWER, NEW, OLDER, "mark")

    assert versions.enter() == (NEWER, NEW, OLDER, "mark")
    assert versions.now() == (NEWER, TRIED, OLDER, "mark")


def test_a_new_one_is_left_where_nothing_can_be_noted() -> None:
    versions.note(NEWER, NEW, OLDER, "mark")
    os.mkdir(NOW + ".new")  # so nobody can write there

    assert versions.enter() == versions.enter() == (OLDER, BACK, NEWER, "mark")


def test_what_cannot_be_read_counts_as_nothing() -> None:
    Path(NOW).write_text("a\nb")

    assert versions.enter() == ("", versions.GOOD, "", "")

"""Installed, the project does without its checkout."""

from pathlib import Path
from zipfile import ZipFile

import pytest

from tests.host_tools.installation import manual_path, trial, ways

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def raftctl(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return ways.install("wheel", tmp_path_factory.mktemp("installed"), is_offline=True)


def files(raftctl: Path) -> set[Path]:
    return {file for file in raftctl.parents[1].rglob("*") if "__pycache__" not in file.parts}


def test_a_wheel_follows_the_manual_from_the_demo_to_a_replaced_board(raftctl, tmp_path):
    before = files(raftctl)
    trial.try_manual(raftctl, tmp_path)
    manual_path.install(raftctl, tmp_path)
    assert list(tmp_path.iterdir()) == []
    for step in trial.try_cluster, manual_path.first_app:
        folder = tmp_path / step.__name__
        folder.mkdir()
        step(raftctl, folder)
    manual_path.on_boards(raftctl, folder)
    assert files(raftctl) == before  # nothing is written there


def test_a_wheel_follows_the_manual_to_the_starters_page(raftctl, tmp_path):
    manual_path.owners_page(raftctl, tmp_path)


def test_a_wheel_follows_the_librarys_guide(raftctl, tmp_path):
    trial.try_library(raftctl, tmp_path)


def test_a_wheel_tests_and_simulates_the_starter_project(raftctl, tmp_path):
    def call(program, *words, status=0):
        return ways.run(raftctl.with_name(program), *words, cwd=tmp_path, status=status)

    trial.try_starter(call, tmp_path)


def test_a_second_build_in_a_checkout_leaves_out_the_files_that_have_gone(tmp_path):
    sources = ways.copied(tmp_path)
    former = sources / "host_tools" / "gone.py", sources / "firmware" / "raft" / "gone.py"

    def built_copies():
        with ZipFile(ways.wheel_of(sources, tmp_path, "--no-build-isolation")) as wheel:
            return [name for name in wheel.namelist() if name.endswith("/gone.py")]

    for file in former:
        file.touch()
    assert len(built_copies()) == 3  # The library is in the wheel twice.
    for file in former:
        file.unlink()
    assert built_copies() == []

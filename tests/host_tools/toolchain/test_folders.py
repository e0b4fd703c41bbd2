"""Where a user's own apps and kinds of boards are looked for."""

import shutil
from pathlib import Path

import pytest

from host_tools import folders
from host_tools.config import boards, cluster
from host_tools.config.cluster import ClusterFileError
from host_tools.toolchain import building
from tests.boards.apps.running import BOARD

APP = "from raft import Node\nnode = Node.from_config()\nnode.run()\n"


@pytest.fixture
def work(tmp_path: Path) -> Path:
    """The folder of somebody's cluster.toml, which has the app `lock`."""
    described = cluster.on_desk(tmp_path / "cluster.toml", 1)
    described.path.write_text(described.to_toml() + '\n[app]\nname = "lock"\n')
    (tmp_path / "apps").mkdir()
    return tmp_path


@pytest.mark.usefixtures("unlinked")
def test_own_apps_go_before_the_shipped_ones(work: Path) -> None:
    shipped = building.build("lock", BOARD, work).files
    (work / "apps" / "lock.py").write_text(APP)
    (work / "apps" / "mine.py").write_text(APP)
    (work / "machine.py").write_text("raise ValueError")  # for an editor; no part of any app
    building.forget()

    assert building.build("lock", BOARD, work).files["apps/lock.mpy"] != shipped["apps/lock.mpy"]
    assert "apps/mine.mpy" in building.build("mine", BOARD, work).files


def test_an_app_that_is_nowhere_is_told_with_all_that_there_are(work: Path) -> None:
    file = work / "cluster.toml"
    cluster.load(file)
    (work / "apps" / "mine.py").write_text(APP)
    file.write_text(file.read_text().replace('"lock"', '"nothing"'))

    with pytest.raises(ClusterFileError, match=r"leader_led, lock, mine, .* put nothing.py into"):
        cluster.load(file)


def test_own_kinds_of_boards_are_found_beside_the_shipped_ones(work: Path) -> None:
    shutil.copytree(folders.BOARDS / "esp32_generic", work / "boards" / "mine")

    assert {"mine", "esp32_generic"} <= set(boards.names(work))
    assert boards.load("mine", project=work).chip == boards.load("esp32_generic").chip == "esp32"

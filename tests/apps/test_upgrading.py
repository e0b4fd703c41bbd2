"""Boards with the files of the last release get an app's folder over the network."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from host_tools import folders
from tests.apps import running
from tests.apps.running import NODE, SHOWING
from tests.boards import callers, deployed
from tests.boards.greenhouse import Greenhouse
from tests.support.release import checked_out

pytestmark = pytest.mark.slow

BUILD = """
import json
from host_tools import boards, building
built = building.build("shared_settings", frozenset(boards.load("esp32_generic").config()))
print(json.dumps({path: data.hex() for path, data in built.files.items()}))
"""


@pytest.fixture(scope="module")
def released(tmp_path_factory):
    """The files that the release deploys."""
    folder = checked_out(tmp_path_factory.mktemp("release"))
    environment = os.environ | {"PYTHONPATH": str(folder)}
    printed = subprocess.check_output([sys.executable, "-c", BUILD], cwd=folder, env=environment)
    return {path: bytes.fromhex(text) for path, text in json.loads(printed).items()}


@pytest.fixture
def house(tmp_path: Path, released, monkeypatch):
    monkeypatch.setattr(folders, "work", tmp_path)
    with monkeypatch.context() as patch:
        patch.setattr(deployed, "files", lambda config: released)
        patch.setattr(deployed, "CONFIG", "config.json")
        made = Greenhouse(tmp_path, 3, {"starts": b"from before "})
    yield made
    made.end()
    callers.give_back()


def deploy(house, program):
    running.write(house.described.path.parent, program, before=NODE, after="node.run()\n")
    house.change(app={"name": "mine"})
    return house.deploy()


def shown(board):
    lines = [line for line in board.log.read_text().splitlines() if line.startswith("app: ")]
    return json.loads(lines[-1][5:])


def test_files_go_along_and_stay_and_a_version_that_fails_goes_back(house):
    before = house.versions()
    page = "--- www/index.html\n{}\n".format

    # given an app that fails after it has overwritten config.json
    jobs = deploy(house, SHOWING + "raise OSError('no pump')\n" + page("one"))

    # then the release runs again, with its own configuration
    assert "no pump" in jobs[0].problem and 'File "apps/mine.py", line 17' in jobs[0].failure
    assert shown(house.boards[0]) == ["one", None, None, None, "from before"]
    assert house.versions() == before

    # and when it is corrected, and changes its directory, all boards get it while clients write
    house.write()
    for text in "two", "three":
        jobs = deploy(house, SHOWING + "os.chdir('www')\n" + page(text))
        assert [job.problem for job in jobs] == [""] * 3, house.said()
    assert shown(house.boards[0]) == ["three", None, "changed by the app", None, "from before++"]
    assert shown(house.boards[1]) == ["three", None, "changed by the app", None, "from before+"]
    assert set(jobs[0].written) == {"apps/www/index.html", "raft-app.txt", "raft-node.json"}
    assert all(job.heap.free < 40_000 and not job.heap.warning for job in jobs)
    assert house.written > 0 and not house.refused

"""Boards with the files of an early release get an app's folder over the network."""

import json
from pathlib import Path

import pytest

from host_tools.toolchain import building
from tests.boards import callers, deployed
from tests.boards.apps import running
from tests.boards.apps.running import NODE, SHOWING
from tests.boards.greenhouse import Greenhouse
from tests.boards.one_board import PLAN_TOLERANCE
from tests.support.release import released_files

pytestmark = pytest.mark.slow


@pytest.fixture
def house(tmp_path: Path, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(deployed, "files", lambda *args: released_files())
        patch.setattr(deployed, "CONFIG", "config.json")
        made = Greenhouse(tmp_path, 3, {"starts": b"from before "})
    yield made
    made.end()
    callers.give_back()


def deploy(house, program):
    running.write(house.described.path.parent, program, before=NODE, after="node.run()\n")
    house.change(app={"name": "mine"})
    return house.deploy()


def until_written(house, count):
    while house.written < count:
        callers.sleep(100)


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

    # and when it is corrected, and changes its directory, all boards get it while a client writes
    house.write(clients=1)
    # The release takes long over each status, and still has repeated requests to work off.
    house.do(lambda: until_written(house, 30))
    for text in "two", "three":
        jobs = deploy(house, SHOWING + "os.chdir('www')\n" + page(text))
        assert [job.problem for job in jobs] == [""] * 3, house.said()
    assert shown(house.boards[0]) == ["three", None, "changed by the app", None, "from before++"]
    assert shown(house.boards[1]) == ["three", None, "changed by the app", None, "from before+"]
    assert set(jobs[0].written) == {"apps/www/index.html", "raft-app.txt", "raft-node.json"}
    plan = building.build("mine", running.BOARD, house.described.folder).memory
    assert all(
        job.heap.free < plan.free + plan.loan + PLAN_TOLERANCE and not job.heap.warning
        for job in jobs
    )
    assert house.written > 0 and not house.refused

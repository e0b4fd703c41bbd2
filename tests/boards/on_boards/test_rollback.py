"""A board whose update may still be rolled back to a release that knows no keys that expire."""

import pytest

from host_tools.client import Client, ClusterError
from host_tools.ops.deploy.rollout import Rollout
from tests.boards import deployed
from tests.boards.callers import Caller
from tests.boards.greenhouse import LONGEST_MS, STEP_MS, Greenhouse
from tests.support.release import released_files

pytestmark = pytest.mark.slow

OLD = 3  # the node that runs the release
REFUSAL = f"node {OLD} has not announced"


@pytest.fixture
def house(tmp_path, monkeypatch):
    flash = deployed.flash

    def flash_one_with_the_release(described, node, more):
        with monkeypatch.context() as patch:
            if node == OLD:
                patch.setattr(deployed, "files", lambda *args: released_files())
                patch.setattr(deployed, "CONFIG", "config.json")
            return flash(described, node, more)

    monkeypatch.setattr(deployed, "flash", flash_one_with_the_release)
    made = Greenhouse(tmp_path, 3, {})
    yield made
    made.end()


def pass_time(house, ms):
    assert house.world.timeline.now < LONGEST_MS, house.said()
    house.world.timeline.run_until(house.world.timeline.now + ms)


def update_until_trial(house):
    """Returns in the middle of the trial, with a list that gets the job when that has ended."""
    jobs = []
    rollout = Rollout(house.described, deployed.SECRETS, None, False, False, lambda *step: None)
    Caller(house.world, lambda: jobs.extend(rollout.run([OLD], [])))
    while house.boards[OLD - 1].log.read_text().count(" start ") < 2:
        pass_time(house, STEP_MS)
    pass_time(house, 8000)
    status = house.statuses()[OLD]
    assert "trial" in status and "room" in status and status["leader"]
    return jobs


def end_of(house, jobs):
    while not jobs:
        pass_time(house, STEP_MS)
    return jobs[0]


def put_with_ttl(house):
    """Returns "accepted", or why it is refused."""
    outcomes = []

    def put():
        with Client(house.described.path, 3.0) as client:
            try:
                client.put("alive", "yes", ttl_s=10)
                outcomes.append("accepted")
            except ClusterError as e:  # Unknown, if a slow board made it send a copy
                outcomes.append(str(e))
                assert client.get("alive") is None

    house.do(put)
    return outcomes[0]


def test_keys_that_expire_are_refused_after_a_rollback(house):
    board, jobs = house.boards[OLD - 1], update_until_trial(house)

    board.power_off()
    pass_time(house, 1000)
    board.power_on()

    assert "lost its power" in end_of(house, jobs).problem
    assert REFUSAL in put_with_ttl(house)
    status = house.statuses()[OLD]
    assert "room" not in status and status["leader"], "the release runs again"
    assert "Traceback" not in house.said()


def test_keys_that_expire_are_accepted_only_when_the_trial_has_ended_well(house):
    jobs = update_until_trial(house)
    assert REFUSAL in put_with_ttl(house)

    assert end_of(house, jobs).problem == "", house.said()

    assert put_with_ttl(house) == "accepted"
    pass_time(house, 2000)
    assert len({tuple(status["state"]) for status in house.statuses().values()}) == 1
    assert "Traceback" not in house.said()

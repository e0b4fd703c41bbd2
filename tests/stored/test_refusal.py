"""`deploy` leaves boards before OLDEST as they are, and names the command that upgrades them."""

import re

import pytest

from host_tools.client import Client
from host_tools.ops.deploy.checks.old_boards import OLDEST
from tests.stored.images import RELEASES, boards_of
from tests.support.waiting import PATIENCE_S, until

pytestmark = pytest.mark.slow

LAST_REFUSED = RELEASES[RELEASES.index(OLDEST) - 1]


def marks(desk):
    return [{event.facts["deployed"] for event in board.events("start")} for board in desk.boards]


def assert_refused(done):
    assert done.returncode == 2, done.stdout + done.stderr
    assert f"older than {OLDEST}" in done.stderr and "`raftctl deploy --at-once`" in done.stderr


def await_leader(desk):
    with Client(desk.file, PATIENCE_S) as client:
        until(lambda: client.members().leader)


def hide_from_network(desk):
    """raftctl can't reach boards that have another key."""
    secrets = desk.file.with_name("secrets.toml")
    secrets.write_text(re.sub("[0-9a-f]{64}", "ab" * 32, secrets.read_text()))


@pytest.mark.parametrize("release", ["0.1.0-546fdb9", "0.5.0", LAST_REFUSED])
def test_running_boards_are_not_even_restarted(release, tmp_path):
    with boards_of(release, tmp_path) as desk:
        await_leader(desk)

        assert_refused(desk.run("deploy"))
        assert_refused(desk.run("deploy", "--at-once"))  # They aren't plugged in.
        assert_refused(desk.run("deploy", "--force", *desk.ports))

        assert [len(board.events("start")) for board in desk.boards] == [1] * len(desk.boards)


@pytest.mark.parametrize("command", ["deploy", "up"])
@pytest.mark.parametrize("release", ["0.7.0", LAST_REFUSED], ids=["checkpoint", "code"])
def test_a_board_without_a_status_is_recognized_by_its_flash(release, command, tmp_path):
    with boards_of(release, tmp_path) as desk:
        (board,), before = desk.boards, marks(desk)
        hide_from_network(desk)
        firmware = ["--firmware", desk.firmware] if command == "up" else []

        assert_refused(desk.run(command, *desk.ports, *firmware))

        board.until(lambda: len(board.events("start")) > 1)
        assert marks(desk) == before


def test_boards_with_the_same_mark_are_as_old_as_the_one_that_was_stopped(tmp_path):
    with boards_of("0.5.0", tmp_path) as desk:
        await_leader(desk)
        before = marks(desk)
        hide_from_network(desk)

        one_by_one = desk.run("deploy", *desk.ports)
        alone = desk.run("deploy", "1", "--at-once", *desk.ports)

        assert_refused(one_by_one)
        assert_refused(alone)
        assert "nodes 1, 2 and 3" in one_by_one.stderr and "nodes 2 and 3" in alone.stderr
        assert marks(desk) == before


def test_an_old_board_that_was_another_node_is_to_be_erased(tmp_path):
    with boards_of("0.7.0", tmp_path) as desk:
        hide_from_network(desk)
        text = desk.file.read_text().replace("\nid = 1\n", "\nid = 4\n")
        desk.file.write_text(text.replace("founders = [1]", "founders = []"))

        done = desk.run("deploy", *desk.ports)

        assert done.returncode == 2 and "erase" in done.stderr and "older" not in done.stderr


def test_a_board_of_the_oldest_version_without_a_status_is_deployed_to(tmp_path):
    with boards_of(OLDEST, tmp_path) as desk:
        before = marks(desk)
        hide_from_network(desk)

        done = desk.run("deploy", *desk.ports)

        assert marks(desk) != before, done.stderr

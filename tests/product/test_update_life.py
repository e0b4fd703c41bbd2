"""A board takes an update without its app, and so without the app's state machines."""

import pytest

from host_tools.testing import Project
from tests.support.project import projects

VOTES = """
class Votes:
    max_bytes = 64
    count = 0

    def apply(self, payload, now):
        self.count += 1
        return self.query(payload)

    def is_valid(self, payload):
        return True

    room_for = is_valid

    def query(self, payload):
        return b"%d" % self.count

    def snapshot(self):
        return iter([b"%d" % self.count])

    def reset(self):
        self.count = 0

    def restore(self, chunk):
        self.count = int(bytes(chunk))

votes = node.machine("votes", Votes())

@node.task
async def vote():
    await votes.command(b"x", wait=True)
"""


@pytest.mark.slow
def test_it_keeps_voting_and_loses_nothing_of_them(tmp_path):
    folder = projects.make(tmp_path, VOTES)
    file = tmp_path / "cluster.toml"
    file.write_text(file.read_text().replace("id = 1\n", "id = 1\npriority = 9\n"))
    with Project(folder) as project:
        boards = project._simulation.boards
        board = boards[1]

        def counts():
            nodes = [one.node for one in boards.values()]
            return [node and node.sessions.machine.query(b"\5votes") for node in nodes]

        project.wait_for(lambda: counts() == [b"3"] * 3)
        board.node.compaction.wanted = board.node.applied
        project.wait_for(lambda: board.node.store.snapshot.index)
        before = board.boot
        reboot, lives, machine = map(
            before.importer.module,
            ("board.supervision.reboot", "board.supervision.safe_mode", "machine"),
        )
        before.loop.call_soon(reboot.restart, before._tasks, machine.reset, lives.UPDATING)
        project.wait_for(lambda: board.boot is not before and board.node and board.node.applied)
        project.boards[2].cut_power()
        project.boards[3].restart()  # which votes again, and needs the first board for that
        project.wait_for(lambda: boards[3].node and boards[3].node.core and board.node.core.leader)
        project.run(seconds=10)
        project.set("lamp", "on")
        board.node.compaction.wanted = board.node.applied
        assert project._client.statuses()[1]["left_out"] == "app"
        project.boards[2].restore_power()
        project.wait_for(lambda: counts()[1:] == [b"5"] * 2)
        project.wait_for(lambda: board.node.core.leading, seconds=15)
        project.wait_for(lambda: not board.node.core.leading, seconds=2)

        project.wait_for(lambda: counts() == [b"6"] * 3)
        assert board.node.status()["restarts"] == 0

"""An owner edits an app and deploys it over the network: a bad edit stops, a good one is quick."""

import pytest

from host_tools.client import Client
from host_tools.ops.deploy.network import network
from host_tools.ops.deploy.network.transfer import Transfer
from host_tools.ops.deploy.rollout import Rollout
from host_tools.ops.deploy.route import Options
from host_tools.ops.ota import Updater
from host_tools.toolchain import building
from tests.boards.board import RELEASED_HEAP
from tests.boards.deployed import SECRETS
from tests.boards.greenhouse import Greenhouse

pytestmark = pytest.mark.slow

APP = """# "app": {{"name": "mine"}}
import asyncio
from raft import Node

node = Node.from_config()
heater = node.output(26, lock="heat")
{head}

@node.task
async def measure():
    {task}

@node.exclusive("heat")
async def heat(number):
    heater.value({is_on})
    {job}
    await asyncio.Event().wait()

@node.schedule("water", every_s=3600)
async def water(run):
    {run}

node.run()
"""
GOOD, SLIP = "print('edited')", "print('for ' + node.id)"
LOOSE = "if node.id == 1: raise OSError(19)"


def edit(folder, task="pass", job="pass", run="pass", is_on=False, head=""):
    (folder / "apps" / "mine.py").write_text(
        APP.format(task=task, job=job, run=run, is_on=is_on, head=head)
    )
    building.forget()


@pytest.fixture
def house(request, tmp_path):
    (tmp_path / "apps").mkdir()
    edit(tmp_path, **getattr(request, "param", {}))
    made = Greenhouse(tmp_path, 3, {}, RELEASED_HEAP, "mine")
    pass_time(made, 8)
    made.old = made.versions()[0]
    yield made
    made.end()


def pass_time(house, seconds):
    house.world.timeline.run_until(house.world.timeline.now + 1000 * seconds)


def deploy(house, **edits):
    edit(house.described.folder, **edits)
    return house.deploy()


def restarts(house):
    return [board.log.read_text().count(" start ") - 1 for board in house.boards]


def ask(house, method, *arguments):
    def call():
        with Client(house.described.path, 30) as client:
            getattr(client, method)(*arguments)

    house.do(call)


def test_a_good_edit_takes_one_restart_and_one_trial_and_the_next_may_follow_at_once(house):
    house.write(clients=1)
    began = house.world.timeline.now

    jobs = deploy(house, run=GOOD)

    assert [job.problem for job in jobs] == [""] * 3 and restarts(house) == [1, 1, 1]
    assert house.world.timeline.now - began < 50_000
    assert sum(job.is_on_trial for job in jobs) == 2
    assert [job.heap.during_trial for job in jobs] == [job.is_on_trial for job in jobs]
    (note,) = [note for job in jobs for note in job.notes]
    assert note.startswith("job water") and "`raftctl jobs --run water`" in note

    assert [job.problem for job in deploy(house, task=GOOD)] == [""] * 3
    assert restarts(house) == [2, 2, 2] and house.written and not house.refused


@pytest.mark.parametrize("house", [{"is_on": True}], indirect=True)
def test_a_board_writes_no_file_while_its_output_is_on(house):
    holder = next(i for i, s in house.statuses().items() if s["jobs"]["heat"][0] == "running")

    assert [job.problem for job in deploy(house, run=GOOD, is_on=True)] == [""] * 3

    assert " updating" in house.boards[holder - 1].log.read_text()


def test_a_slip_in_a_job_leaves_a_board_that_does_the_job_even_if_it_is_deployed_twice(house):
    jobs = deploy(house, job=SLIP)

    assert any("TypeError" in job.problem and "in heat" in job.failure for job in jobs)
    versions = house.versions()
    assert versions.count(house.old) == 2

    assert any("TypeError" in job.problem for job in house.deploy())
    assert house.versions() == versions
    assert [job.problem for job in deploy(house, job=GOOD)] == [""] * 3


@pytest.mark.parametrize("house", [{"task": LOOSE}], indirect=True)
def test_a_loose_sensor_neither_stops_a_good_edit_nor_hides_a_bad_one(house):
    assert any("TypeError" in job.problem for job in deploy(house, task=SLIP))
    assert house.versions() == [house.old] * 3

    jobs = deploy(house, task=LOOSE, run=GOOD)

    assert [job.problem for job in jobs] == [""] * 3
    assert any("as before, task measure keeps failing" in note for note in jobs[0].notes)
    pass_time(house, 25)
    assert house.old not in house.versions()


def sensing(value):
    task = f"while True: air.report({value}); await asyncio.sleep(1)"
    return {"head": "air = node.reading('air', max_age_s=30)", "task": task}


@pytest.mark.parametrize("house", [sensing(5)], indirect=True)
def test_an_edit_that_silences_the_sensors_stops_at_one_board(house):
    jobs = deploy(house, **sensing(None))

    assert any("sensor air delivers no samples" in job.problem for job in jobs)
    assert house.versions().count(house.old) == 2


@pytest.mark.parametrize("house", [sensing(5)], indirect=True)
def test_an_edit_that_adds_an_unwired_sensor_stops_at_one_board_unless_it_is_forced(house):
    unwired = sensing(5)
    unwired["head"] += "\nnode.reading('soil', max_age_s=70, measure=lambda: None)"

    jobs = deploy(house, **unwired)

    assert any("sensor soil delivers no samples" in job.problem for job in jobs)
    assert house.versions().count(house.old) == 2
    assert [job.problem for job in house.deploy(force=True)] == [""] * 3


def test_a_new_reading_that_no_task_reports_is_named(house):
    jobs = deploy(house, **sensing(None))

    assert [job.problem for job in jobs] == [""] * 3
    assert any("no sample of air" in note for note in jobs[0].notes)


@pytest.mark.parametrize("house", [sensing("5 if node.id == 1 else None")], indirect=True)
def test_an_edit_may_move_the_only_sensor_to_a_later_board(house):
    ask(house, "transfer", 3)

    jobs = deploy(house, **sensing("5 if node.id == 3 else None"))

    assert [job.problem for job in jobs] == [""] * 3


# With `sleep` in both versions, the edit needs no new link, and so only one restart.
@pytest.mark.parametrize("house", [{"task": "await asyncio.sleep(28)"}], indirect=True)
def test_what_a_version_has_caused_on_one_board_keeps_it_from_the_others(house):
    edit(house.described.folder, task=f"await asyncio.sleep(28); {SLIP}")
    rollout = Rollout(house.described, SECRETS, Options(), lambda *step: None)
    house.do(lambda: rollout.run([1], []))
    pass_time(house, 10)

    rollout = Rollout(house.described, SECRETS, Options(), lambda *step: None)
    house.do(lambda: rollout.run([2], []))
    assert "TypeError" in house.deploy()[0].problem
    assert restarts(house) == [1, 0, 0]


def test_a_board_that_was_left_on_trial_rolls_back_by_itself(house):
    ask(house, "transfer", 3)

    jobs = deploy(house, task="await asyncio.sleep(12); assert node.id != 3")
    pass_time(house, 20)

    assert jobs[2].is_on_trial
    assert [mark == house.old for mark in house.versions()] == [False, False, True]


def test_a_hang_after_the_deployment_still_rolls_a_board_back(house):
    ask(house, "transfer", 3)

    deploy(
        house, task="await asyncio.sleep(12)\n    while node.id == 3: __import__('time').sleep(1)"
    )
    pass_time(house, 60)

    assert [mark == house.old for mark in house.versions()] == [False, False, True]


@pytest.mark.parametrize("cut, off_s", [((0, 1, 2), 1), ((0, 1), 150)])
def test_no_power_cut_undoes_a_deployment_that_has_ended(house, cut, off_s):
    ask(house, "transfer", 3)
    jobs = deploy(house, run=GOOD)
    assert [job.problem for job in jobs] == [""] * 3 and jobs[2].is_on_trial

    for _ in range(2):
        for board in cut:
            house.boards[board].power_off()
        pass_time(house, off_s)
        for board in cut:
            house.boards[board].power_on()
        pass_time(house, 5)
    pass_time(house, 30)

    assert house.versions() == [jobs[0].mark] * 3
    assert not any("trial" in status for status in house.statuses().values())


@pytest.mark.parametrize("deaf_s", [15, 200])
def test_no_outage_undoes_a_deployment_that_has_ended(house, deaf_s):
    write = "await asyncio.wait_for(node.dict('seen').set('n', 1), 4); await asyncio.sleep(5)"
    jobs = deploy(house, task=f"while True: {write}")
    assert [job.problem for job in jobs] == [""] * 3

    for board in house.boards:
        board.deaf_until = house.world.timeline.now + 1000 * deaf_s
    pass_time(house, deaf_s + 40)

    assert house.versions() == [jobs[0].mark] * 3


def test_a_timeout_during_the_trial_may_be_the_fault_of_the_network(house):
    jobs = deploy(
        house, task="await asyncio.sleep(9); await asyncio.wait_for(asyncio.Event().wait(), 1)"
    )

    assert "if the network or a board was down" in " ".join(job.problem for job in jobs)


COUNTER = """class Count:
    max_bytes, total = 20, 0
    def is_valid(self, payload): return True
    def room_for(self, payload): return True
    def apply(self, payload, now): self.total += 1; return b""
    def query(self, payload): return b""
    def snapshot(self): return []
    def reset(self): self.total = 0
    def restore(self, chunk): pass
node.machine("count", Count())"""


def snapshots(house):
    return [status["flash"]["snapshot"] for status in house.statuses().values()]


def lengthen_logs(house):
    """Just too little for the snapshot that a board takes by itself."""

    def write():
        with Client(house.described.path, 30) as client:
            for number in range(120):
                client.put("count", b"%d" % number)

    house.do(write)
    assert snapshots(house) == [0] * 3


@pytest.mark.parametrize("house", [{"head": COUNTER}], indirect=True)
def test_an_update_takes_no_snapshot_by_the_apps_old_code(house, monkeypatch):
    ordered = []
    monkeypatch.setattr(network.capacity, "compact", lambda described, node: ordered.append(node))
    lengthen_logs(house)

    jobs = deploy(house, head=COUNTER, run=GOOD)

    assert [job.problem for job in jobs] == [""] * 3 and not ordered


def test_idle_followers_get_their_files_during_the_first_trial(house):
    ask(house, "transfer", 3)
    edit(house.described.folder, run=GOOD)
    steps = []
    rollout = Rollout(house.described, SECRETS, Options(), lambda *step: steps.append(step[:2]))

    house.do(lambda: rollout.run([1, 2, 3], []))

    steps = [*dict.fromkeys(steps)]
    first, second = [who for who, step in steps if step == "trying the new version"][:2]
    at = steps.index((second, "sending files"))
    assert steps.index((first, "trying the new version")) < at
    assert steps[at + 1] == (second, "waiting for its turn") and restarts(house) == [1, 1, 1]


def test_boards_restart_from_a_snapshot_in_place_of_a_long_log(house):
    lengthen_logs(house)

    jobs = deploy(house, run=GOOD)

    assert [job.problem for job in jobs] == [""] * 3 and restarts(house) == [1, 1, 1]
    assert 120 < min(snapshots(house)) < 200  # before a board would take one by itself


def test_a_power_cut_during_the_trial_is_not_blamed_on_the_app(house):
    ask(house, "transfer", 3)
    clock = house.world.timeline
    clock.at(clock.now + 12_000, house.boards[0].power_off)
    clock.at(clock.now + 13_000, house.boards[0].power_on)

    jobs = deploy(house, run=GOOD)

    assert "lost its power" in jobs[0].problem and house.versions() == [house.old] * 3
    assert not any("app" in job.problem for job in jobs)


def test_an_abandoned_small_update_restarts_no_board_and_frees_its_heap(house, monkeypatch):
    def measure():
        """A run or a write takes heap for a moment, so each node's best sample counts."""
        samples = []
        with Updater(house.described) as asks:
            for _ in range(10):
                samples.append([network._facts(asks, node)["heap"] for node in (1, 2, 3)])
                asks.pause(1)
        heaps.append([max(of_node) for of_node in zip(*samples, strict=True)])

    def interrupt(*arguments):
        raise KeyboardInterrupt

    heaps = []
    house.do(measure)
    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
        patch.setattr(Transfer, "_send", interrupt)
        deploy(house, run=GOOD)
    pass_time(house, 5)
    house.do(measure)

    assert restarts(house) == [0, 0, 0]
    # Up to 2.1 KB stay in use after the first attempt. The update's code would add 4 KB to that.
    assert max(before - after for before, after in zip(*heaps, strict=True)) < 3000, heaps

"""`host_tools.testing`, as a user's test calls it."""

import pytest

from host_tools.client import ClusterError
from host_tools.config.cluster import ClusterFileError
from host_tools.testing import Project
from tests.support.project import projects, worked_example
from tests.support.project.projects import CLIENT, printed

PUMP = """
relay = node.output(26, lock="pump")

@node.exclusive("pump")
async def pump(number):
    relay.on()
    await asyncio.sleep(1e5)
"""


@pytest.mark.slow
def test_a_relay_moves_whatever_cuts_its_board_off(tmp_path):
    with Project(projects.make(tmp_path, PUMP)) as project:
        faults = (
            (lambda board: board.cut_power(), lambda board: board.restore_power()),
            (lambda board: board.cut_link(), lambda board: board.restore_link()),
            (project.partition, lambda board: project.partition()),
        )
        for begin, end in faults:
            (first,) = project.wait_for(lambda: project.driving(26))
            begin(first)
            project.run(seconds=25)

            assert project.driving(26) not in ([], [first])
            end(first)
            project.run(seconds=20)
        assert project.overlap(26) is None and project.leader


@pytest.mark.slow
def test_without_the_router_nothing_is_driven_or_read(tmp_path):
    with Project(projects.make(tmp_path, PUMP) / "cluster.toml") as project:
        project.set("settings/limits", {"low": 1.5})
        project.wait_for(lambda: project.driving(26))
        project.cut_router()
        project.run(seconds=10)

        assert not project.driving(26) and not project.leader
        with pytest.raises(ClusterError):
            project.get("settings/limits")
        project.restore_router()
        project.wait_for(lambda: project.driving(26))
        assert project.get("settings/limits") == {"low": 1.5}
        assert project.delete("settings/limits") and project.get("settings/limits", 7) == 7


@pytest.mark.slow
def test_the_greenhouse_waters_by_its_sensor_and_without_its_router(tmp_path):
    with Project(worked_example.save_for_boards(tmp_path, every_s=20)) as project:
        project.boards[21].set_input(34, 0)
        project.wait_for(lambda: project.get("soil/state"))
        project.jump(hours=1)
        project.set("settings/enabled", True)
        project.set("settings/every_min", 1)
        project.run(minutes=2)
        assert project.get("soil/state") == "wet" and not project._observer.periods(26, 1)

        project.cut_router()

        (first,) = project.wait_for(lambda: project.driving(26), seconds=180)
        first.cut_power()
        (second,) = project.wait_for(lambda: project.driving(26), seconds=20)
        assert project.runs()[-1].boards == [first.id, second.id]


def test_an_exception_fails_the_test_and_shows_the_apps_own_lines(tmp_path):
    app = "import helper\n@node.task\nasync def work():\n    print('so far')\n    helper.divide(0)"
    projects.make(tmp_path, app, 1, apps__helper="def divide(by):\n    return 1 / by\n")

    with pytest.raises(AssertionError) as caught, Project(tmp_path) as project:
        project.run(seconds=5)

    text = str(caught.value)
    assert text.count("traceback at") == 1 and "ZeroDivisionError" in text
    assert 'File "apps/helper.py", line 2, in divide\n    return 1 / by' in text
    assert "prints: so far" in text and "firmware" not in text


def test_a_failed_assertion_comes_with_the_apps_exception(tmp_path):
    projects.make(tmp_path, "node.counter('hours/1')", 1)

    with pytest.raises(AssertionError) as caught, Project(tmp_path) as project:
        project.run(seconds=5)
        assert project.driving(26)

    assert "ValueError" in caught.value.__notes__[0]


def test_a_wait_that_fails_says_what_has_happened(tmp_path):
    projects.make(tmp_path, "def broken(:", 1)

    with Project(tmp_path, check=False) as project, pytest.raises(AssertionError) as caught:
        project.wait_for(lambda: project.driving(26), seconds=3)

    assert "still false after 3 s" in str(caught.value)
    assert 'File "apps/mine.py", line 5' in str(caught.value)


@pytest.mark.parametrize("body", ["while True: pass", "time.sleep(30)"])
def test_a_task_that_blocks_is_found_by_its_reset(tmp_path, body):
    projects.make(tmp_path, f"@node.task\nasync def work():\n    {body}", 1)

    with Project(tmp_path, check=False) as project:
        (finding,) = project.wait_for(lambda: project.findings, seconds=15)

    assert finding.type == "reset" and "watchdog" in finding.message


def test_an_unfinished_line_does_not_hide_an_event(tmp_path):
    app = """
    @node.task
    async def show_progress():
        while True:
            print(".", end="")
            await asyncio.sleep(0.02)
    """
    projects.make(tmp_path, app)

    with Project(tmp_path) as project, pytest.raises(AssertionError) as caught:
        project.wait_for(lambda: False, seconds=8)

    assert "becomes the leader" in str(caught.value) and "[raft]" not in str(caught.value)


def test_a_pin_has_its_level_of_now_while_a_task_sleeps_with_it(tmp_path):
    app = """
    @node.task
    async def pulse():
        pin = machine.Pin(5, machine.Pin.OUT, value=1)
        time.sleep(2)
        pin.off()
    """
    with Project(projects.make(tmp_path, app, 1)) as project:
        project.wait_for(lambda: project.driving(5))
        began = project.now
        project.wait_for(lambda: project.driving(5, level=0))

        assert project.now - began == pytest.approx(2, abs=0.02)


@pytest.mark.slow
def test_a_pin_wakes_a_client_that_sleeps(tmp_path):
    door = f"""{projects.HEAD}import esp32
@node.task
async def report():
    await node.counter("opened").add(machine.wake_reason() == machine.PIN_WAKE)
    esp32.wake_on_ext0(machine.Pin(4, machine.Pin.IN), esp32.WAKEUP_ALL_LOW)
    await node.deep_sleep(3_600_000)
node.run()
"""
    projects.make(tmp_path, "", more=f'{CLIENT}sleeps = true\napp = "door"\n', apps__door=door)
    with Project(tmp_path) as project:
        project.run(seconds=20)
        assert project.get("opened") == 0

        project.boards[21].set_input(4, 0)
        project.run(seconds=0.1)
        project.boards[21].set_input(4, 1)
        project.run(seconds=10)

        assert project.get("opened") == 1


@pytest.mark.slow
@pytest.mark.parametrize("offset", [5, 10, 29])  # a length, the last command's number, an address
def test_a_bit_that_flips_during_a_deep_sleep_loses_no_write(tmp_path, offset):
    app = f"""{projects.HEAD}
@node.task
async def report():
    await node.counter("woken").add()
    await node.deep_sleep(60_000)
node.run()
"""
    projects.make(tmp_path, "", more=f'{CLIENT}sleeps = true\napp = "door"\n', apps__door=app)
    with Project(tmp_path) as project:
        project.run(seconds=30)
        board = project._simulation.boards[21]
        board.rtc = bytes(byte ^ (at == offset) for at, byte in enumerate(board.rtc))
        project.run(seconds=60)

        assert project.get("woken") == 2


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_apps_get_their_data_files_and_leave_the_folder_alone(tmp_path, encoding):
    app = "with open('table.txt') as f: print(f.read(), 'ä')\nopen('log.txt', 'w').close()"
    projects.make(tmp_path, app, 1, **{"apps__table.txt": "1 2"})
    file = tmp_path / "apps" / "mine.py"
    file.write_text(file.read_text("utf-8"), encoding, newline="\r\n")
    before = sorted(tmp_path.rglob("*"))

    with Project(tmp_path) as project:
        project.run(seconds=2)

    assert printed(project.boards[1].lines) == ["1 2 ä"]
    assert sorted(tmp_path.rglob("*")) == before


def test_a_folder_without_a_cluster_is_refused(tmp_path):
    with pytest.raises(ClusterFileError, match="raftctl init"):
        Project(tmp_path)


def test_microseconds_pass_between_two_reads(tmp_path):
    app = """
import time
reads = [time.ticks_us() for _ in range(300)]
print("shortest", min(map(time.ticks_diff, reads[1:], reads)))
"""
    with Project(projects.make(tmp_path, app)) as project:
        project.run(3)

        assert "shortest 10" in project.boards[1].lines


def test_time_ns_and_sleep_us_use_the_clock_of_ticks_us(tmp_path):
    app = """
import time
reads = [time.time_ns() for _ in range(300)]
print("rises", reads == sorted(set(reads)))
for us in 1, 70, 1500:
    start = time.ticks_us()
    for _ in range(50):
        time.sleep_us(us)
    print("took", time.ticks_diff(time.ticks_us(), start) // 50)
"""
    with Project(projects.make(tmp_path, app)) as project:
        project.run(3)

        assert {"rises True", "took 1", "took 70", "took 1500"} <= set(project.boards[1].lines)


@pytest.mark.parametrize("text, is_refused", [("false", True), ("no", True), ("true", False)])
def test_a_text_never_inverts_a_relay_against_its_meaning(tmp_path, text, is_refused):
    app = f"""
try:
    node.output(26, lock="pump", active_low="{text}")
except ValueError as e:
    assert "without quotes" in str(e)
"""
    with Project(projects.make(tmp_path, app, 1)) as project:
        project.run(seconds=5)

        assert bool(project.driving(26, level=1)) != is_refused


LISTING = """
rooms = node.dict("rooms")

@node.task
async def show():
    await rooms.set("hall", 21, wait=True)
    await asyncio.sleep(1)
    print(rooms.items(), rooms.values())
"""


def test_an_app_lists_its_dict(tmp_path):
    with Project(projects.make(tmp_path, LISTING)) as project:
        project.run(seconds=5)

        assert "[('hall', 21)] [21]" in project.boards[1].lines


@pytest.mark.slow
def test_a_board_keeps_its_log_short_and_loses_nothing_in_a_blackout(tmp_path):
    with Project(projects.make(tmp_path, PUMP)) as project:
        for number in range(700):
            project.set("count", number)
        stores = [board.node.store for board in project._simulation.boards.values()]
        assert all(store.last - store.snapshot.index < 250 for store in stores)

        for board in project.boards.values():
            board.cut_power()
        for board in project.boards.values():
            board.restore_power()
        project.wait_for(lambda: project.driving(26))

        assert project.get("count") == 699 and project.overlap(26) is None

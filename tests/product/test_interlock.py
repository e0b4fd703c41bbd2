"""Outputs of an interlock's group, judged by the pins of all boards."""

from itertools import pairwise
from random import Random

import pytest

from host_tools.testing import Project
from tests.support.project import projects

pytestmark = pytest.mark.slow

UP, DOWN, PAUSE_S = 26, 27, 2
MOTOR = f"""
up, down = [
    node.output(pin, lock="a", max_on_s=600, interlock="motor", interlock_s=%s, %s)
    for pin in ({UP}, {DOWN})
]
"""
EXCLUSIVE = """
@node.exclusive("a")
async def move(number):
    %s
    await asyncio.sleep(3600)
"""
REVERSING = """
@node.exclusive("a")
async def move(number):
    while True:
        for output in (up, down) if number % 2 else (down, up):
            output.on()
            await asyncio.sleep(5)
"""
RESUMED = """
@node.schedule("%s", every_s=90, resume=True, %s)
async def move(run):
    for output in up, down, up, down:
        output.on()
        await run.sleep(15)
"""
JOBS = {
    "exclusive": REVERSING,
    "resumed": RESUMED % ("a", ""),
    "shared": RESUMED % ("b", "lock='a'"),
}


def project_of(folder, job, nodes=1, pause_s=PAUSE_S, options="", seed=1):
    projects.make(folder, MOTOR % (pause_s, options) + job, nodes)
    return Project(folder, check=False, seed=seed)


def moves(project):
    """Return (start, end, pin) of each on-time on any board, in seconds and by start."""
    return sorted(
        (period.start / 1000, min(period.end / 1000, project.now), pin)
        for pin in (UP, DOWN)
        for period in project._observer.periods(pin, 1)
    )


def reversals_s(project):
    """Return the time between each two on-times of different pins. An overlap is negative."""
    return [new[0] - old[1] for old, new in pairwise(moves(project)) if old[2] != new[2]]


@pytest.mark.parametrize(
    "program, pins, gaps_s",
    [
        ("down.on()", [UP, DOWN], [2]),
        ("up.off(); await asyncio.sleep(1.5); down.on()", [UP, DOWN], [2]),
        ("up.off(); await asyncio.sleep(3); down.on()", [UP, DOWN], [3]),
        ("up.off(); await asyncio.sleep(0.5); up.on()", [UP, UP], [0.5]),
        ("down.on(); await asyncio.sleep(1); down.off()", [UP], []),
        ("down.on(); await asyncio.sleep(1); up.on()", [UP, UP], [1]),
        ("down.off(); down.value()", [UP], []),
        ("down.switch_on(); await asyncio.sleep(1); up.off()", [UP, DOWN], [2]),
        ("assert not down.activate(); up.off(); assert not down.activate()", [UP], []),
    ],
)
def test_the_other_output_goes_on_only_after_the_pause(tmp_path, program, pins, gaps_s):
    with project_of(tmp_path, EXCLUSIVE % f"up.on(); await asyncio.sleep(5); {program}") as project:
        project.run(30)

        found = moves(project)
        assert [pin for _, _, pin in found] == pins
        assert [new[0] - old[1] for old, new in pairwise(found)] == pytest.approx(gaps_s, abs=0.15)
        assert all(gap_s >= PAUSE_S for gap_s in reversals_s(project))
        assert project.health()["healthy"]


@pytest.mark.parametrize("min_off_s, gaps_s", [(1, [1, 2, 2]), (5, [5, 2, 2])])
def test_min_off_s_and_the_pause_each_keep_their_length(tmp_path, min_off_s, gaps_s):
    program = """for output in up, up, down, up:
        output.on(); await output.rested(); await asyncio.sleep(2); output.off()"""
    with project_of(tmp_path, EXCLUSIVE % program, options=f"min_off_s={min_off_s}") as project:
        project.run(40)

        found = [new[0] - old[1] for old, new in pairwise(moves(project))]
        assert found == pytest.approx(gaps_s, abs=0.2)


@pytest.mark.parametrize("job", ["resumed", "shared"])
def test_a_run_that_reverses_gets_its_whole_steps(tmp_path, job):
    with project_of(tmp_path, JOBS[job]) as project:
        project.wait_for(lambda: project.driving(UP), 200)
        project.run(75)

        assert [end - start for start, end, _ in moves(project)] == pytest.approx([15] * 4, abs=0.3)
        assert [run.result for run in project.runs()] == ["done"]


def test_a_resumed_run_goes_on_in_its_direction(tmp_path):
    job = JOBS["resumed"].replace("(15)", "(30)").replace("90", "200")
    with project_of(tmp_path, job, 3) as project:
        (holder,) = project.wait_for(lambda: project.driving(DOWN), 300)
        project.run(3)
        holder.cut_power()
        project.run(120)

        assert [pin for _, _, pin in moves(project)] == [UP, DOWN, DOWN, UP, DOWN]
        assert [run.result for run in project.runs()] == ["done"]


def test_the_pause_holds_between_boards_that_have_one_direction_each(tmp_path):
    app = f"""
    motor = node.output({UP} + node.id % 2, lock="a", interlock="motor", interlock_s=6)

    @node.exclusive("a", rotate=True)
    async def move(number):
        motor.on()
        await asyncio.sleep(8)
    """
    with Project(projects.make(tmp_path, app, 3), check=False) as project:
        project.run(60)

        assert min(reversals_s(project)) >= 6


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize("job", JOBS)
def test_no_takeover_shortens_the_pause(tmp_path, job, seed):
    random = Random(f"{job} {seed}")
    with project_of(tmp_path, JOBS[job], 3, pause_s=4, seed=seed) as project:
        for _ in range(6):
            (holder,) = project.wait_for(lambda: project.driving(UP) + project.driving(DOWN), 300)
            project.run(random.uniform(0, 16))
            fault = random.choice(("restart", "restart", "stall", "cut_power", "cut_link"))
            getattr(holder, fault)(*[random.uniform(3, 14)] * (fault == "stall"))
            project.run(random.uniform(1, 15))
            if fault.startswith("cut"):
                getattr(holder, fault.replace("cut", "restore"))()

        assert len(reversals_s(project)) >= 3 and min(reversals_s(project)) >= 4
        assert not (project.overlap(UP) or project.overlap(DOWN))


@pytest.mark.parametrize("option, on", [("active_low=True", 1), ("safe=1", 0)])
def test_outputs_that_are_on_at_a_low_level_exclude_each_other(tmp_path, option, on):
    program = f"up({on}); down({1 - on}); await asyncio.sleep(6); down({on})"
    with project_of(tmp_path, EXCLUSIVE % program, options=option) as project:
        project.run(20)

        (up,), (down,) = (project._observer.periods(pin, 0) for pin in (UP, DOWN))
        assert (up.end - up.start, down.start - up.end) == pytest.approx((4000, 2000), abs=150)


def test_fast_forward_jumps_while_one_output_is_on_and_keeps_the_pause(tmp_path):
    job = EXCLUSIVE % "up.on(); await asyncio.sleep(500); down.on()"
    with project_of(tmp_path, job, pause_s=60) as project:
        for seconds, levels in (400, [1, 0]), (130, [0, 0]), (60, [0, 1]):
            project.fast_forward(seconds)

            assert [project.boards[1].pin(pin) for pin in (UP, DOWN)] == levels
        assert project.now < 300

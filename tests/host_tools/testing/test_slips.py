"""Ordinary mistakes of an app around its runs leave the pump off, and are named."""

import pytest

from host_tools.testing import Project
from tests.support.project import projects

RENEWED_PAUSE = """
pump = node.output(26, lock="dose", max_on_s=60)
job = node.job_control("dose")

@node.schedule("dose", every_s=8)
async def dose(run):
    pump.on()
    await run.sleep(5)

@node.task
async def rain():
    await asyncio.sleep(12)
    while node.id == 1:
        await job.pause(20)
        await asyncio.sleep(8)
"""
CAUGHT_SKIP = """
pump = node.output(26, lock="%s", max_on_s=60)

@node.schedule("dose", every_s=600, lock="%s")
async def dose(run):
    try:
        run.skip("wet soil")
    except Exception:
        print("caught")
    pump.on()
    await asyncio.sleep(15)
"""
TYPO = """
@node.schedule("dose", every_s=600)
async def dose(run):
    pass

pritn("ready")
"""


def stays_off(project, seconds):
    end = project.now + seconds
    project.wait_for(lambda: project.driving(26) or project.now >= end)
    return not project.driving(26)


def test_a_pause_that_is_renewed_with_the_same_length_goes_on(tmp_path):
    with Project(projects.make(tmp_path, RENEWED_PAUSE)) as project:
        assert not stays_off(project, 10)
        project.run(16)

        assert stays_off(project, 45)


@pytest.mark.slow_variants
@pytest.mark.parametrize("lock", ["dose", "pump"])
def test_a_skipped_run_that_goes_on_switches_nothing_on(tmp_path, lock):
    with Project(projects.make(tmp_path, CAUGHT_SKIP % (lock, lock)), check=False) as project:
        assert stays_off(project, 10)
        assert any("caught" in line for board in project.boards.values() for line in board.lines)


def test_an_error_after_a_schedule_was_declared_is_a_finding(tmp_path):
    with Project(projects.make(tmp_path, TYPO), check=False) as project:
        project.run(5)

        assert any("pritn" in str(finding) for finding in project.findings)

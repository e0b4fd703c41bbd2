"""The warnings about functions that can't be resumed, and the forms that they recommend."""

from textwrap import indent

import pytest

from host_tools.testing import Project
from host_tools.testing.simulate.schedule import Options, Run
from tests.support.project import dry_runs, manual_apps, projects

HEAD = """
a, b, c = [node.output(pin, "water") for pin in (25, 26, 27)]
long_s = node.setting("long_s", 35)
wet = flow = machine.Pin(4, machine.Pin.IN)
async def hold(run, output, seconds=3):
    output.on()
    await run.sleep(seconds)
@node.schedule("water", every_s=3600, resume=True)
async def water(run):
"""
UNMARKED, CHANGED = "pin 27 on may be a lead time", "pin 26 off"
# In a body, `~` stands for `await run.sleep`.
RUNNABLE = [
    ("a.on(); ~(5); await hold(run, c)", ""),
    ("a.on(); ~(15); await hold(run, c)", UNMARKED),
    ("a.on(); ~(long_s.value); c.on(); ~(3)", UNMARKED),
    ("a.on(); ~(35, repeat=False); c.on(); ~(3)", ""),
    ("a.on(); b.on(); ~(5); c.on(); ~(3)", UNMARKED),
    ("a.on(); b.on(); ~(5, True); c.on(); ~(3)", ""),
    ("for one in a, b, c: await hold(run, one)", UNMARKED),
    ("for one in a, b, c: await hold(run, one, 12); one.off()", ""),
    ("b.on(); c.on(); ~(1, False); a.on(); ~(3, True); b.off(); ~(3)", CHANGED),
    ("~(1, True); a.on(); ~(3)", "has no output on"),
    ("await asyncio.gather(hold(run, a), hold(run, b))", "overlap"),
    ("n = 0\nwhile n < long_s(): a.on(); ~(1); n += 1", ""),
]
OTHERS = [
    ("if wet(): a.on()\n~(40)\nif not wet(): c.on()\n~(3)", ""),
    ("if wet(): return\na.on(); ~(40); c.on(); ~(3)", UNMARKED),
    ("a.on(); await asyncio.sleep(60)", "wait with run.sleep"),
    ("a.on()\nwhile not flow(): await asyncio.sleep(1)", "wait with run.sleep"),
]


def app_with(body):
    return HEAD + indent(body.replace("~", "await run.sleep"), "    ")


@pytest.mark.slow
def test_the_check_shows_what_cannot_be_resumed(tmp_path):
    apps = {app_with(body): words for body, words in RUNNABLE + OTHERS}
    apps |= {app.replace("resume=True", "resume=False"): "" for app in apps}

    for app, outcome in dry_runs.outcomes(tmp_path, apps).items():
        found = [*outcome.mistakes, *outcome.warnings]
        assert [apps[app] in text for text in found] == [True] * bool(apps[app]), (app, found)


@pytest.mark.slow
@pytest.mark.parametrize("body, words", RUNNABLE)
def test_simulate_says_the_same(tmp_path, body, words):
    outcome = Run(Options(projects.make(tmp_path, app_with(body), 1), 1), 1, False).complete()
    found = [text for text in outcome.warnings.values() if "takeover" in text]

    assert [words in text for text in found] == [True] * bool(words), found


@pytest.mark.slow
@pytest.mark.parametrize(
    "outage_at, result", [(999, "done"), (20, "done"), (50, "cut"), (57, "cut")]
)
def test_a_count_in_the_store_outlasts_a_takeover(tmp_path, outage_at, result):
    app = manual_apps.recipe("a-meter")
    app = app.replace("node.run()", "").replace("node = Node.from_config()", "")
    with Project(projects.make(tmp_path, app), date="2026-06-01 05:59:40") as project:
        run, litres = project.jump_to_run(), 0
        faults = {outage_at: project.cut_router, outage_at + 8: project.restore_router}
        for second in range(140):
            if second in faults:
                faults[second]()
            is_open = int(bool(project.driving(26)))
            litres += is_open
            for level in is_open, 0:
                for board in project.boards.values():
                    board.set_input(33, level)
                project.run(0.5)

        assert 50 <= litres <= 65 and run.result == result
        assert len(run.boards) == 1 + (outage_at < 60)

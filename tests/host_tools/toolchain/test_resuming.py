"""The warnings about functions that can't be resumed, and the forms that they recommend."""

import re
from textwrap import indent

import pytest

from host_tools.folders import FIRMWARE, MANUAL_FOLDER
from host_tools.testing import Project
from host_tools.testing.simulate.schedule import Options, Run
from host_tools.toolchain.analysis import measuring
from host_tools.toolchain.analysis.estimate import describe
from tests.support.project import dry_runs, projects

HEAD = """
a, b, c = [node.output(pin, "water") for pin in (25, 26, 27)]
long_s = node.setting("long_s", 35)
litres, pulses = 0, []
wet = flow = machine.Pin(4, machine.Pin.IN)
def count(pin):
    global litres, is_full
    litres += 1
    is_full = litres >= 60
    pulses.append(1)
async def hold(run, output, seconds=3):
    output.on()
    await run.sleep(seconds)
@node.schedule("water", every_s=3600, resume=True)
async def water(run):
"""
UNMARKED, CHANGED, MEASURES = "pin 27 on may be a lead time", "pin 26 off", "loop measures"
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
    ("await asyncio.gather(hold(run, a), hold(run, b))", "overlap"),
    ("a.on(); start = litres\nwhile litres - start < 60: ~(1)", MEASURES),
    ("n = 0\nwhile n < long_s(): a.on(); ~(1); n += 1", ""),
]
OTHERS = [
    ("if wet(): a.on()\n~(40)\nif not wet(): c.on()\n~(3)", ""),
    ("if wet(): return\na.on(); ~(40); c.on(); ~(3)", UNMARKED),
    ("a.on(); await asyncio.sleep(60)", "wait with run.sleep"),
    ("a.on()\nwhile not flow(): await asyncio.sleep(1)", "wait with run.sleep"),
]
LOOPS = [
    ("while not end.value(): ~(1)", ""),
    ("level = tank.read()\nwhile level < 9: ~(1); level = tank.read()", ""),
    ("left = soil.read()\nwhile left > 0: ~(1); left -= 1", ""),
    ("goal = scale.read() + 9\nwhile scale.read() < goal: ~(1)", MEASURES),
    ("n = 0\nwhile n < 3:\n ~(1)\n if full.value(): n += 1\n else: n = 0", ""),
    ("x = 0\nwhile x < 9: ~(1); x += (tank.read() - x) / 4", ""),
    ("for _ in range(9):\n old = litres; ~(5)\n if litres - old > 50: break", ""),
    ("end = node.utc() + 60\nwhile wet() and node.utc() < end: ~(1)", ""),
    ("end = node.utc() + 60\nwhile litres < 60 and node.utc() < end: ~(1)", MEASURES),
    ("while not is_full: ~(1)", MEASURES),
    ("while len(pulses) < 60: ~(1)", MEASURES),
    ("global litres\nfor _ in range(9):\n litres = 0; ~(5)\n if litres < 3: break", ""),
    ("while sum(pulses) / len(pulses) < 9: ~(1)", ""),
    ("low = tank.read() < 9\ngoal = 40 if low else 30\nwhile tank.read() < goal: ~(1)", ""),
    ("scale.tare()\nwhile scale.read() < 9: ~(1)", MEASURES),
    ("n = 0\nwhile n < 9: ~(1); rate = flow.read(); n += rate", MEASURES),
    ("n = 0\nwhile n < 9:\n ~(1)\n if flow.value(): n += 1", MEASURES),
    ("for _ in range(600):\n ~(1)\n if litres > 60: break", MEASURES),
    ("end = time.time() + 60\nwhile time.time() < end: ~(1)", MEASURES),
    ("while litres < 60: ~(1); await shown.set('litres', litres)", MEASURES),
    ("while litres < shown['goal']: ~(1); await shown.set('litres', litres)", MEASURES),
    ("while shown['litres'] + litres < 60: ~(1); await shown.set('litres', litres)", ""),
]


def app_with(body):
    return HEAD + indent(body.replace("~", "await run.sleep"), "    ")


def warnings(folder, source):
    (folder / "app.py").write_text(source, "utf-8")
    return measuring.mistakes(describe(folder / "app.py", {}, 1))


def apps_in(page):
    return re.findall(r"```python\n(.*?)```", page.read_text("utf-8"), re.S)


@pytest.mark.parametrize("body, words", LOOPS)
def test_the_source_shows_a_loop_that_measures(tmp_path, body, words):
    app = app_with(f"a.on()\n{body}")
    found = warnings(tmp_path, app)

    assert [words in text for text in found] == [True] * bool(words), found
    assert not warnings(tmp_path, app.replace("resume=True", "resume=False"))


@pytest.mark.parametrize(
    "body, is_refused",
    [
        ("while litres < 3: ~(1)\na.on(); ~(60)", False),
        ("n = 0\nwhile n < 9: ~(1); n += soil.read_u16()\nawait hold(run, a, n)", False),
        ("while litres < 60: a.on(); ~(1)", True),
        ("while litres < 60: await hold(run, a)", True),
        ("expander.writeto(32, b'1')\nwhile litres < 60: ~(1)", True),
    ],
)
def test_such_a_loop_is_harmless_while_nothing_is_switched(tmp_path, body, is_refused):
    assert len(warnings(tmp_path, app_with(body))) == is_refused


@pytest.mark.slow
def test_the_check_shows_what_cannot_be_resumed(tmp_path):
    apps = {app_with(body): words for body, words in RUNNABLE + OTHERS}
    apps |= {app.replace("resume=True", "resume=False"): "" for app in apps}

    for app, outcome in dry_runs.outcomes(tmp_path, apps).items():
        found = [*outcome.mistakes, *outcome.warnings, *warnings(tmp_path, app)]
        assert [apps[app] in text for text in found] == [True] * bool(apps[app]), (app, found)


@pytest.mark.slow
@pytest.mark.parametrize("body, words", RUNNABLE)
def test_simulate_says_the_same(tmp_path, body, words):
    outcome = Run(Options(projects.make(tmp_path, app_with(body), 1), 1), 1, False).complete()
    found = [text for text in outcome.warnings.values() if "takeover" in text]

    assert [words in text for text in found] == [True] * bool(words), found


def test_no_app_of_the_project_gets_a_warning(tmp_path):
    files = [*FIRMWARE.glob("**/apps/*.py"), *MANUAL_FOLDER.parent.glob("starter/*.py.txt")]
    pages = [*MANUAL_FOLDER.glob("*.md"), FIRMWARE.parent / "README.md"]
    sources = [file.read_text("utf-8") for file in files] + [a for p in pages for a in apps_in(p)]
    resumed = [source for source in sources if "resume=True" in source]

    assert len(resumed) >= 5
    assert not [text for source in resumed for text in warnings(tmp_path, source)]


@pytest.mark.slow
@pytest.mark.parametrize(
    "outage_at, result", [(999, "done"), (20, "done"), (50, "cut"), (57, "cut")]
)
def test_a_count_in_the_store_outlasts_a_takeover(tmp_path, outage_at, result):
    app = apps_in(MANUAL_FOLDER / "outputs.md")[-1]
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

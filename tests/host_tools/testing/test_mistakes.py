"""Typical mistakes in apps are found, and sound apps that resemble them are not."""

import json
import re
from textwrap import dedent, indent

import pytest

from host_tools.folders import FIRMWARE, MANUAL_FOLDER
from host_tools.testing import Project
from host_tools.testing.simulate import jobs, report, seeds
from host_tools.testing.simulate.schedule import Options, Run
from host_tools.testing.simulate.summary import Summary
from tests.boards.deployed import settings_of
from tests.support.project import projects

HELPERS = """
import sys, dht, ds18x20, onewire
from raft.lock import GiveWay
state = node.dict("state")
async def typo():
    await asyncio.sleep(secnds)
"""
REST = "\nawait asyncio.sleep(3600)"


def task(body, decorator="task"):
    return f"{HELPERS}@node.{decorator}\nasync def work(*_):\n{indent(dedent(body), '    ')}"


def job(body, options=""):
    return f"relay = node.output(26, 'pump', {options})" + task(body, "exclusive('pump')")


def simulate(folder, app, seconds=30, nodes=1, faults=False, **files):
    projects.make(folder, app, nodes, **files)
    summary = Summary(faults)
    summary.add(Run(Options(folder, seconds / 60), 1, faults).complete())
    return summary


def types(summary):
    return [finding.type for finding, _ in summary.findings.values()]


@pytest.mark.parametrize(
    "body, expected",
    [
        ("kept = asyncio.create_task(typo())", "traceback"),
        ("asyncio.create_task(typo())", "traceback"),
        ("t = asyncio.create_task(typo())\nawait asyncio.sleep(1)\nt.cancel()", "traceback"),
        ("t = asyncio.create_task(typo())\nawait asyncio.sleep(1)\ntry: await t\nexcept: 0", ""),
        ("await asyncio.gather(typo(), return_exceptions=True)", ""),
        ("try: await asyncio.wait_for(typo(), 1)\nexcept NameError: pass", ""),
        ("try: 1 / 0\nexcept Exception as e: sys.print_exception(e)", ""),
        ("asyncio.sleep(1)", "unawaited"),
        ("asyncio.sleep_ms(1)", "unawaited"),
        ("state.set('a', 1)", "unawaited"),
        ("state.set('a', 1)\nmachine.deepsleep(9000)", "unawaited"),
        ("if state.get('a'): pass", "unawaited"),
        ("later = state.get('a')\nawait asyncio.sleep(1)\nawait later", ""),
        ("asyncio.create_task(typo()).cancel()", ""),
        ("print('7'.zfill(2))", "cpython"),
        ("print(2461041.5 + 0.3)", "float"),
        ("if node.id == 9:\n    print('7'.zfill(2))", ""),
    ],
)
def test_findings_of_a_task(tmp_path, body, expected):
    with Project(projects.make(tmp_path, task(body + REST), 1), check=False) as project:
        project.run(seconds=4)

        assert [finding.type for finding in project.findings] == expected.split()
        assert all('"apps/mine.py", line' in str(finding) for finding in project.findings)


@pytest.mark.slow
@pytest.mark.parametrize("wait", ["await asyncio.sleep(1)", "time.sleep(1)", "time.ticks_ms()"])
def test_a_bare_except_does_not_outlive_its_boot(tmp_path, wait):
    app = task(f"while True:\n    try: {wait}\n    except: pass")

    assert types(simulate(tmp_path, app, 12)) == ["reset"] * wait.startswith("time")


def test_a_typo_that_an_except_hides_gets_a_warning(tmp_path):
    summary = simulate(tmp_path, task("try: await typo()\nexcept: pass"), 3)

    assert not summary.findings and "hides NameError" in summary.warnings()[0]


@pytest.mark.slow_variants
@pytest.mark.parametrize("catches", [True, False])
def test_the_manuals_heartbeat_survives_an_outage(tmp_path, catches):
    page = (MANUAL_FOLDER / "apps.md").read_text("utf-8")
    app = re.search(r"who is alive:\n(.*?)\n\n(?=\S)", page, re.DOTALL)[1]
    app = app if catches else app.replace("except ClusterError", "except KeyError")
    with Project(projects.make(tmp_path, app)) as project:
        project.run(seconds=5)
        project.cut_router()
        project.boards[1].restart()
        project.run(seconds=20)

        assert bool(project._observer.warnings) != catches


@pytest.mark.slow
@pytest.mark.parametrize("name", sorted(file.stem for file in FIRMWARE.glob("apps/[a-z]*.py")))
def test_a_shipped_app_has_no_finding(tmp_path, name):
    settings = (f"{key} = {json.dumps(value)}" for key, value in settings_of(name).items())
    file = projects.make(tmp_path, "") / "cluster.toml"
    text = file.read_text()
    if name == "sleeping_sensor":
        file.write_text(f"{text}{projects.CLIENT}sleeps = true\napp = {{{', '.join(settings)}}}\n")
    else:
        file.write_text(text.replace('name = "mine"', "\n".join(settings)))
    assert name in file.read_text()
    summary = Summary(True)

    summary.add(Run(Options(tmp_path, 1), 1, True).complete())

    assert not summary.findings


@pytest.mark.slow
def test_polling_is_slowed_and_starves_nothing(tmp_path):
    body = """
    switch, turns = machine.Pin(33, machine.Pin.IN), 0
    while switch.value():
        turns += 1
        await asyncio.sleep(0)
    await state.set("turns", turns)
    """
    with Project(projects.make(tmp_path, task(body))) as project:
        project.run(seconds=5)
        project.boards[1].set_input(33, 0)
        project.run(seconds=0.5)

        assert 1000 < project.get("state/turns") < 20_000


def test_a_relay_that_stays_on_gets_a_warning_and_an_overrun_is_found(tmp_path):
    assert "stuck on" in simulate(tmp_path, job("relay.on()" + REST), 10).warnings()[0]
    assert types(simulate(tmp_path, job("relay.on()" + REST, "max_on_s=2"), 10)) == ["stuck"]


def test_a_named_pin_that_outlasts_its_job_is_stuck(tmp_path):
    app = task("machine.Pin(26, machine.Pin.OUT).on()" + REST, "leader_only")
    run = Run(Options(projects.make(tmp_path, app), 0.4, ((26, 1),)), 1, False)
    run.project.wait_for(lambda: run.project.driving(26))
    run.project.cut_router()

    assert [finding.type for finding in run.complete().findings] == ["stuck"]


def test_a_job_that_lacks_its_loop_has_ended(tmp_path):
    app = job("relay.on()\nawait asyncio.sleep(1)\nrelay.off()")

    assert types(simulate(tmp_path, app, 12, nodes=3)) == ["ended"]


def test_the_pause_of_a_job_that_gives_way_is_not_idleness(tmp_path, monkeypatch):
    monkeypatch.setattr(jobs, "IDLE_S", 5)

    assert not simulate(tmp_path, job("await asyncio.sleep(15)\nraise GiveWay('dry')"), 60).findings


@pytest.mark.parametrize(
    "condition", ["machine.Pin(33, machine.Pin.IN).value()", "machine.ADC(34).read() < 2000"]
)
def test_code_behind_an_input_runs_unless_the_wiring_sets_it(tmp_path, condition):
    app = task(f"while {condition}:\n    await asyncio.sleep(0.1)\nawait typo()")
    wiring = "def wire(c):\n    c.set_input(33, 1)\n    c.set_reading(34, 'volts', 0)"

    assert types(simulate(tmp_path, app)) == ["traceback"]
    lines = [*report.lines(simulate(tmp_path, app, desk__wiring=wiring))]
    assert lines[0] == "Lines that never ran in apps/mine.py: 10, 15"
    assert lines[-1] == "Nothing found, but no output of the app ever moved."


@pytest.mark.slow_variants
@pytest.mark.parametrize(
    "read",
    [
        "dht.DHT22(machine.Pin(4)).measure()",
        "ds18x20.DS18X20(onewire.OneWire(machine.Pin(4))).convert_temp()",
        "machine.I2C(0).readfrom_mem(0x76, 0, 1)",
    ],
)
def test_a_sensor_fails(tmp_path, read):
    app = task(f"while True:\n    {read}\n    await asyncio.sleep(2)")
    wiring = "def wire(circuit):\n    circuit.attach_i2c(0x76)"

    summary = simulate(tmp_path, app, 60, faults=True, desk__wiring=wiring)

    ((finding, _),) = summary.findings.values()
    assert "its sensors fail" in str(finding) and read in str(finding)


def test_an_output_is_measured(tmp_path):
    body = "for s in 1, 3:\n relay.on()\n await asyncio.sleep(s)\n relay.off()"
    summary = simulate(tmp_path, job(body + REST, "active_low=True"), 10)

    (output,) = json.loads(json.dumps(report.as_json(summary, [])))["outputs"]
    assert (output["pin"], output["level"]) == (26, 0)
    figures = {name: round(low) for name, (low, _) in output["no_faults"].items()}
    assert figures == {"on_s": 4, "starts": 2, "longest_s": 3}


@pytest.mark.slow
@pytest.mark.parametrize("line", ["for _ in range(10**15): pass", "lock.acquire(); lock.acquire()"])
def test_a_seed_without_progress_ends_with_its_stack(tmp_path, line):
    projects.make(tmp_path, "import _thread\nlock = _thread.allocate_lock()" + task(line), 1)

    (outcome,) = seeds.outcomes(Options(tmp_path, 1, hang_s=2), [1])

    assert [(one.type, one.detail[-1].strip()) for one in outcome.findings] == [("hang", line)]


@pytest.mark.slow
def test_a_seed_replays_whatever_the_hash_seed(tmp_path, monkeypatch):
    options = Options(projects.make(tmp_path, "print(set('abcdefgh'))", 1), 0.05)
    traces = {"1": [], "2": []}
    for hash_seed, lines in traces.items():
        monkeypatch.setenv("PYTHONHASHSEED", hash_seed)
        outcomes = [*seeds.outcomes(options, [1], lines.append)]

    assert traces["1"] == traces["2"] and "prints: {" in str(traces["1"])
    assert [outcome.has_faults for outcome in outcomes] == [True, False]


@pytest.mark.slow
def test_a_pull_resistor_that_the_chip_lacks_does_not_hold_its_input(tmp_path):
    app = """
    from machine import Pin
    for pull in Pin.PULL_UP, Pin.PULL_DOWN:
        print([Pin(number, Pin.IN, pull).value() for number in (33, 34, 39)])
    """
    with Project(projects.make(tmp_path, app, 1)) as project:
        project.run(5)

        assert projects.printed(project.boards[1].lines) == ["[1, 0, 0]", "[0, 1, 1]"]


LAMP = """
relay = node.output(26, "lamp", max_on_s=600)
@node.schedule("lamp", every_s=20)
async def light(run):
    %s
"""
LOOP = "while True:\n    %s\n    await asyncio.sleep(1)"


@pytest.mark.slow
@pytest.mark.parametrize(
    "app, first",
    [
        (LAMP % "await run.sleep(2); relay.on()", "pin 26 was never on (at 1): it goes off"),
        (LAMP % "relay.off()", "pin 26 was never on (at 1): turn the app on"),
        ("machine.Pin(5, machine.Pin.OUT, value=0)", "pin 5 was never on"),
        (
            task(LOOP % "if state.local('on'):\n        await state.set('a', 1)", "leader_only"),
            "the main branch of work() never ran (apps/mine.py:15)",
        ),
    ],
    ids=["last step", "never", "plain pin", "branch"],
)
def test_what_was_not_tried_is_said_first(tmp_path, app, first):
    lines = [*report.lines(simulate(tmp_path, app))]

    assert lines[0].startswith(f"warning: {first}") and "not everything was tried" in lines[-1]


@pytest.mark.slow
def test_a_job_was_tried_even_if_its_exceptional_branches_were_not(tmp_path):
    body = """if not node.id:
        print("no id")
        run.skip("no id")
    try:
        relay.on()
        await run.sleep(2)
    except OSError:
        relay.off()"""

    assert [*report.lines(simulate(tmp_path, LAMP % body))][-1] == "Nothing found."

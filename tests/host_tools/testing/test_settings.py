"""Declared settings on simulated boards."""

import ast
import json

import pytest
from click.testing import CliRunner

from host_tools.cli import main
from host_tools.client import NotCommitted, settings
from host_tools.ops.diagnosis import verdict
from host_tools.testing import Project
from host_tools.toolchain.analysis import estimate
from tests.support.project import projects

PUMP = """
enabled = node.setting("enabled", True)
seconds = node.setting("seconds", 3, min=1, max=5 if node.id == 3 else 9)
relay = node.output(26, lock="pump", max_on_s=20)

@node.schedule("pump", every_s=node.setting("every_s", 15, min=12, max=30))
async def water(run):
    duration = seconds.value
    if enabled.value:
        relay.on()
        await run.sleep(duration)
"""
MANY = """
for number in range(30):
    node.setting("limit_%d" % number, 5, min=0, max=100, unit="cm")
"""


def declared(project):
    return project._client.perform(settings.in_force)


def health(project):
    return verdict.judge(project._client.statuses(), {}, [], {})


def is_on_within(project, seconds):
    end = project.now + seconds
    project.wait_for(lambda: project.driving(26) or project.now >= end)
    return bool(project.driving(26))


def test_a_write_must_suit_every_board_and_a_stored_misfit_keeps_the_pump_off(tmp_path):
    with Project(projects.make(tmp_path, PUMP), check=False) as project:
        project.wait_for(lambda: project.driving(26))
        client = project._client
        client.put("settings/seconds", "02")
        with pytest.raises(ValueError, match=r"from 1 to 5, not '7' \(as board 3"):
            client.put("settings/seconds", "7")
        with pytest.raises(ValueError, match="put or cas"):
            client.add("settings/seconds", 100)
        assert client.cas("settings/seconds", "+2", "04") and project.get("settings/seconds") == 4

        client.put("settings/enabled", "off")
        project.run(5)
        assert not is_on_within(project, 20) and health(project).healthy

        project.set("settings/enabled", "off")
        assert not is_on_within(project, 30)
        assert ("setting enabled", "misfit") in health(project).problems
        assert "settings/enabled has a bad value" in project.findings[0].message

        assert client.cas("settings/enabled", '"off"', "on")
        assert is_on_within(project, 120)


def test_many_declarations_take_pages_that_follow_the_app(tmp_path):
    with Project(projects.make(tmp_path, MANY, nodes=1)) as project:
        client, board = project._client, project._simulation.boards[1]
        project.run(10)
        assert len(declared(project)) == 30 and len(client.keys("_settings/")) == 3

        def deploy(app):
            file = tmp_path / "apps" / "mine.py"
            file.write_text(f"{projects.HEAD}{app}\nnode.run()\n")
            project.boards[1].cut_power()
            board.deploy(project._simulation.config(1), file)
            project.boards[1].restore_power()
            project.run(10)

        client.put("settings/limit_0", "50")
        deploy('node.setting("limit_0", 5, max=10)')
        assert client.keys("_settings/") == ["_settings/1/0"]
        assert health(project).problems == [("setting limit_0", "misfit")]

        deploy("")
        client.put("settings/limit_0", "any")
        assert not declared(project) and health(project).healthy


def test_the_memory_plan_counts_each_setting(tmp_path):
    file = projects.make(tmp_path, MANY) / "apps" / "mine.py"

    assert estimate.describe(file, {}, 1).counts["setting"] == 30


@pytest.mark.parametrize(
    "source, count",
    [
        ("for name in 'abc': room(name)\nroom('d')", 4),
        ("def main():\n for name in 'abc': rooms.room(name)\nmain()", 3),
        ("def floor(names):\n for name in names: room(name)\nfloor('ab')\nfloor('cde')", 5),
        ("for floor in 'ab':\n for name in 'cde': room(floor + name)", 6),
        ("tuple(room(name) for name in 'abc')", 3),
        ("for name in 'abc': room(name, is_heated=name == 'a')", 1),
        ("def again():\n room('a')\n again()\nagain()", 1),
        ("register(room)", 1),
    ],
)
def test_the_memory_plan_follows_the_calls_of_functions(source, count):
    rooms = "def room(name, is_heated=True):\n if is_heated: node.setting(name, 1)"
    trees = {"mine.py": ast.parse(source), "rooms.py": ast.parse(rooms)}

    assert len(estimate.calls_in(trees, {})) == count


def test_declarations_return_to_a_store_that_was_full(tmp_path):
    with Project(projects.make(tmp_path, PUMP, nodes=1)) as project:
        client = project._client
        project.run(10)
        client.delete("_settings/1/0")
        with pytest.raises(NotCommitted, match="full"):
            for number in range(999):
                client.put(f"fill/{number}", "x" * 50)
        project.run(60)
        assert client.statuses()[1]["settings"] == [False] and is_on_within(project, 20)

        for number in range(5):
            client.delete(f"fill/{number}")
        project.run(10)
        assert len(declared(project)) == 3


@pytest.mark.parametrize("sleeps", ["true", "false"])
def test_a_client_board_declares_too(tmp_path, sleeps):
    app = """
    limit = node.setting("limit", 5, min=0, max=9)

    @node.task
    async def report():
        print("limit", await limit.get())
        await (node.deep_sleep(5000) if node.sleeps else asyncio.sleep(5))
        raise SystemExit
    """
    client_board = f'{projects.CLIENT}sleeps = {sleeps}\napp = {{ name = "own" }}\n'
    own = projects.HEAD + projects.dedent(app) + "node.run()"
    with Project(
        projects.make(tmp_path, "", 1, client_board, apps__own=own), check=False
    ) as project:
        client, lines = project._client, project.boards[21].lines
        project.wait_for(lambda: "limit 5" in lines)
        project.run(2)
        client.put("settings/limit", "07")
        project.wait_for(lambda: "limit 7" in lines)

        project.set("settings/limit", 10)
        assert client.perform(settings.misfits, [21]) == ["limit"]


@pytest.mark.slow
def test_simulate_tries_the_extremes_and_checks_given_values(tmp_path):
    app = """
    zones = node.setting("zones", 2, min=0, max=4)

    @node.task
    async def share():
        while True:
            await asyncio.sleep(8 / zones.value)
    """
    file = projects.make(tmp_path, app, nodes=1) / "cluster.toml"
    words = f"simulate --seeds 2 --minutes 1 --no-faults --json --cluster {file}".split()

    found, refused = (
        CliRunner().invoke(main, words + more) for more in ([], ["--set=settings/zones=5"])
    )

    assert found.exit_code == 1, found.output
    (finding,) = json.loads(found.stdout)["findings"]
    assert finding["message"].endswith("by zero (with settings/zones = 0)")
    assert refused.exit_code == 2 and "from 0 to 4" in refused.output


@pytest.mark.slow
def test_a_setting_without_its_value_is_tested_and_compared_by_that(tmp_path):
    app = PUMP.replace("enabled.value", "enabled and seconds == 3")
    with Project(projects.make(tmp_path, app)) as project:
        assert is_on_within(project, 20)
        project.set("settings/enabled", False)
        project.run(5)

        assert not is_on_within(project, 20)

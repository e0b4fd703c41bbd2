"""`raftctl simulate` and `raftctl init --starter`."""

import ast
import json
import re
import runpy
import shlex
import textwrap
from pathlib import Path

import pytest
from click.testing import CliRunner

from host_tools.cli.group import main
from host_tools.config import cluster
from host_tools.folders import FIRMWARE, MANUAL_FOLDER
from host_tools.testing import Project
from tests.boards import deployed
from tests.support.project import projects
from tests.support.project.projects import NAIVE_PUMP

SHORT = "simulate", "--seeds", "1", "--minutes"


@pytest.fixture(autouse=True)
def in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def raftctl(*words, status=0):
    result = CliRunner().invoke(main, words, catch_exceptions=False)
    assert result.exit_code == status, result.output
    return result.output


@pytest.mark.slow
def test_the_starter_passes_and_a_pump_without_a_lock_is_caught_and_replays(tmp_path):
    raftctl("init", "--desk", "--starter")
    said = raftctl("simulate", "--seeds", "2", "--minutes", "2")
    assert said.endswith("checked pump(), pin 26.\nNothing found.\n") and "2 of 2 seeds" in said
    (tmp_path / "apps" / "pump.py").write_text(NAIVE_PUMP)

    report = json.loads(
        raftctl(*SHORT, "2", "--pin", "26", "--date", "2030-06-01", "--json", status=1)
    )

    (finding,) = report["findings"]
    assert finding["type"] == "overlap" and "drives pin 26 to 1" in finding["timeline"][-1]
    assert "--date 2030-06-01" in finding["replay"]
    replayed = raftctl(*shlex.split(finding["replay"])[1:], status=1)
    assert finding["message"] in replayed and "\n  ".join(finding["timeline"]) in replayed


def run_the_starters_test() -> None:
    variables = runpy.run_path("test_pump.py")
    (test,) = [variables[name] for name in variables if name.startswith("test_")]
    test()


@pytest.mark.parametrize("nodes", ["1", "2", "3"])
def test_the_starters_test_passes_with_any_number_of_boards(nodes: str) -> None:
    raftctl("init", "--desk", "--starter", "--nodes", nodes)

    run_the_starters_test()


def test_the_starters_test_fails_if_no_board_finishes_the_run(tmp_path: Path) -> None:
    raftctl("init", "--desk", "--starter")
    app = tmp_path / "apps" / "pump.py"
    app.write_text(app.read_text("utf-8").replace("resume=True", "resume=False"), "utf-8")

    with pytest.raises(AssertionError):
        run_the_starters_test()


def test_the_starter_keeps_its_secrets_out_of_git_and_adds_to_a_gitignore(tmp_path):
    (tmp_path / ".gitignore").write_text("/state/\nnotes.txt")

    raftctl("init", "--desk", "--starter")
    raftctl("init", "--desk", "--starter", "--force")

    lines = (tmp_path / ".gitignore").read_text().splitlines()
    assert lines[:3] == ["/state/", "notes.txt", "secrets.toml"] and len(set(lines)) == len(lines)


def test_the_starters_file_has_no_advanced_sections(tmp_path):
    raftctl("init", "--desk", "--starter")
    text = (tmp_path / "cluster.toml").read_text()

    assert "[dead]" not in text and "habits" not in text


def test_the_readme_shows_the_starters_app_and_its_section(tmp_path):
    raftctl("init", "--desk", "--starter")
    page = (FIRMWARE.parent / "README.md").read_text("utf-8")
    (app,) = re.findall(r"^    from raft.*\n(?:    .*\n|\n)+", page, re.M)
    (section,) = re.findall(r"^    \[app\]\n(?:    .*\n)+", page, re.M)

    written = ast.parse((tmp_path / "apps" / "pump.py").read_bytes())
    assert ast.unparse(written).endswith(ast.unparse(ast.parse(textwrap.dedent(app))))
    assert textwrap.dedent(section) in (tmp_path / "cluster.toml").read_text("utf-8")


def test_the_starter_replaces_no_file(tmp_path):
    (tmp_path / "test_pump.py").write_text("mine")

    assert "test_pump.py exists" in raftctl("init", "--desk", "--starter", "--force", status=2)
    assert [file.name for file in tmp_path.iterdir()] == ["test_pump.py"]


@pytest.mark.slow
def test_a_write_that_an_app_leaves_unguarded_is_a_traceback(tmp_path):
    app = """
    @node.task
    async def count():
        while True:
            print("\\x1b[2J[red]")
            await node.counter("ticks").add()
            await asyncio.sleep(1)
    """
    projects.make(tmp_path, app)

    said = raftctl(*SHORT, "2", status=1)

    assert 'await node.counter("ticks").add()' in said and "Replay: raftctl simulate" in said
    assert "\x1b" not in said and "[2J[red]" in said


@pytest.mark.slow
def test_a_job_that_the_leader_lacks_is_idle_and_one_that_has_returned_is_not(tmp_path):
    app = """
    @node.leader_only
    async def watch():
        await asyncio.sleep(1e5)

    @node.exclusive("once")
    async def prepare(number):
        pass
    """
    projects.make(tmp_path, app, more="app = false\npriority = 9\n")

    report = json.loads(raftctl("simulate", "--seeds", "2", "--json", status=1))

    assert [(one["type"], one["subject"]) for one in report["findings"]] == [("idle", "watch()")]


@pytest.mark.slow
def test_a_pin_that_is_never_driven_proves_nothing(tmp_path):
    app = """
    @node.dict("settings").on_change
    def follow(key, value):
        machine.Pin(node.id, machine.Pin.OUT, value=value)
    """
    projects.make(tmp_path, app)

    assert "pin 1 was never on (at 0)" in raftctl(*SHORT, "1", "--pin", "1=0", status=1)
    raftctl(*SHORT, "1", "--pin", "1=0", "--set", "settings/on=0")


@pytest.mark.slow
@pytest.mark.parametrize("app", ["leader_led", "lock", "shared_settings", "traffic_light"])
def test_shipped_apps_pass(tmp_path, app):
    cluster.save(deployed.cluster(tmp_path, 3, {}), deployed.settings_of(app))

    raftctl(*SHORT, "3")


@pytest.mark.parametrize(
    "words, message",
    [
        (["--pin", "26=high"], "26=0 if 0 means on"),
        (["--pin", "99"], "must be a pin"),
        (["--set", "lamp"], "KEY=VALUE"),
        (["--set", "lamp=" + "x" * 2000], "at most 64 bytes, and a value 1024"),
        (["--date", "tomorrow"], "such as 2026-03-29"),
        (["--date", "1999-12-31"], "from 2025 to 2099"),
        ([], "has no app to simulate"),
    ],
)
def test_bad_input_is_refused(words, message):
    raftctl("init", "--desk")

    assert message in raftctl("simulate", *words, status=2)


@pytest.mark.slow
def test_the_manuals_test_passes_for_the_starter_with_the_manuals_wiring(tmp_path):
    page = (MANUAL_FOLDER / "desk.md").read_text("utf-8")
    *tests, wiring, _ = re.findall(r"```python\n(.*?)```", page, re.DOTALL)
    raftctl("init", "--desk", "--starter")
    (tmp_path / "desk").mkdir()
    (tmp_path / "desk" / "wiring.py").write_text(wiring)
    names = {}
    exec("".join(tests), names)

    first, second = [names[name] for name in names if name.startswith("test_")]
    first()
    second()


@pytest.mark.slow
def test_the_manuals_test_feeds_a_uart(tmp_path):
    page = (MANUAL_FOLDER / "desk.md").read_text("utf-8")
    app = """
    @node.task
    async def acknowledge():
        uart = machine.UART(2)
        while await asyncio.StreamReader(uart).readline() == b"1234 Wh\\n":
            uart.write("OK\\n")
    """
    projects.make(tmp_path, app)
    names = {"Project": Project}
    exec(re.findall(r"```python\n(.*?)```", page, re.DOTALL)[-1], names)

    names["test_a_reading_of_the_meter_is_acknowledged"]()

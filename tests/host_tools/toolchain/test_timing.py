"""What is found out about schedules before an app is deployed."""

from dataclasses import replace

import pytest

from host_tools.config import cluster, new_clock
from host_tools.config.secrets_file import Wifi
from host_tools.toolchain import building
from host_tools.toolchain.analysis import timing
from host_tools.toolchain.apps.app import compile_app
from host_tools.toolchain.firmware import features
from tests.support.clients.backups import raftctl
from tests.support.processes.clusters import give_key

TOML = """
[cluster]
name = "garden"
broadcast = "127.0.0.1"

[[node]]
id = 1
mac = "02:00:00:00:00:01"
board = "esp32_generic"
port = 7100
client_port = 7200

[app]
name = "mine"
start = 06:00:00
hour = 6
"""
ZONE = '[clock]\ntimezone = "Europe/Berlin"\n'
SERVED = ZONE + 'server = "127.0.0.1"\n'


@pytest.fixture
def project(tmp_path):
    (tmp_path / "apps").mkdir()
    give_key(tmp_path, Wifi("home", "password"))

    def write(text, toml=ZONE):
        building.forget()
        (tmp_path / "apps" / "mine.py").write_text(
            f"import raft; node = raft.Node.from_config()\n{text}\n"
        )
        (tmp_path / "cluster.toml").write_text(TOML + toml)
        loaded = cluster.load(tmp_path / "cluster.toml")
        return loaded, building.declared(loaded.app, 1, tmp_path)

    yield write
    building.forget()


@pytest.mark.slow
@pytest.mark.parametrize("command", ["deploy", "deploy --check"])
@pytest.mark.parametrize(
    "arguments, toml, message",
    [
        ("at=node.settings['hour']", SERVED, "2: ValueError: at=6"),
        ("at=lambda: f()", "", "2: at= needs a time zone: add "),
        ("at='6:00'", "timezone = 'UTC'", "2: at= needs a time zone: move"),
        ("at='6:00'", ZONE, "2: at= needs the time of day, which the boards lose"),
    ],
)
def test_a_bad_schedule_is_refused_with_its_line(project, command, arguments, toml, message):
    loaded, _ = project(f"@node.schedule('pump', {arguments})\nasync def water(run): pass", toml)

    output = raftctl(loaded.path, *command.split(), status=2).output

    assert f"apps/mine.py, line {message}" in output


@pytest.mark.parametrize(
    "text, toml",
    [
        ("node.schedule('a', at=[node.settings['start'], '18:00'], days='mon-fri')", SERVED),
        ("node.local_time()", ZONE + "server = false"),
        ("node.utc(); Chip(node).board.set_time(1)", ""),
        ("node.schedule('a', at=node.settings.get('at'), every_s=10 * 60)", ""),
        ("node.schedule('a', **options)", ""),
        ("micropython.schedule(f, 1)\nplanner.schedule('a', at='noon')", ""),
    ],
)
def test_what_may_be_right_is_accepted(project, text, toml):
    loaded, app = project(text, toml)

    assert list(timing.errors(loaded, {1: app})) == []


def test_only_a_cluster_without_any_source_is_refused(project):
    def errors(loaded, *apps):
        return "\n".join(timing.errors(loaded, dict(enumerate(apps, 1))))

    loaded, app = project("node.utc()")
    served = project("node.utc()", SERVED)[0]

    assert 'add `server = "time.cloudflare.com"` under [clock]' in errors(loaded, app)
    assert "reach no server" in errors(replace(served, link="espnow"), app)
    assert not errors(served, app)
    assert not errors(cluster.on_desk(loaded.path, 1), app)
    assert not errors(loaded, app, project("node.set_time(chip.read())")[1])
    assert not errors(*project("node.schedule('a', every_s=5)", ""))


def test_local_time_needs_a_zone_and_the_line_has_this_computers(project, monkeypatch):
    monkeypatch.setattr(new_clock, "local_zone", lambda: "Asia/Tokyo")
    loaded, app = project("node.local_time()", "[clock]\nserver = false")

    (error,) = timing.errors(loaded, {1: app})

    assert 'needs a time zone: add `timezone = "Asia/Tokyo"` under [clock]' in error


@pytest.mark.parametrize(
    "text, is_started",
    [
        ("async def job(number): node.local_time()", True),
        ("now = node.utc", True),
        ("def show(cluster): print(cluster.utc())", True),
        ("def utc(): return node.utc() or 0", True),
        ("if node.settings.get('lamp'): node.utc()", True),
        ("if node.settings.get('timer', False): node.utc()", False),
        ("if node.id == 2: node.utc()", False),
        ("print(timezone.utc)", False),
        ("class Chip:\n    def utc(self): pass\nChip().utc()", False),
        ("node.schedule('a', every_s=5)", False),
    ],
)
def test_the_clock_starts_only_for_an_app_that_reads_it(project, tmp_path, text, is_started):
    project(text)
    config = {"id": 1, "app": {"lamp": True}, "clock": {"zone": [60]}}

    added = timing.started_clock(config, tmp_path / "apps" / "mine.py")

    assert added == ({"clock": {"zone": [60], "start": True}} if is_started else {})


def test_a_schedule_is_a_job_with_a_lock(project, tmp_path):
    _, app = project("@node.schedule('pump', every_s=5)\nasync def water(run): pass")

    assert app.locks() == {"pump"}
    assert not project("micropython.schedule(print, 'pump')")[1].locks()


def test_a_lock_that_a_schedule_shares_gets_a_warning(project):
    loaded, app = project("node.schedule('tank', every_s=5)\nnode.exclusive('tank')")

    assert "block each other" in next(timing.notes(loaded, loaded.nodes[1], {1: app}))


@pytest.mark.slow
@pytest.mark.parametrize(
    "other, status",
    [
        ("node.exclusive('tank')(fill)", 2),
        ("@node.task\nasync def by_hand():\n    async with node.lock('tank'): pass", 2),
        ("if node.settings['hour'] > 6: node.exclusive('tank')(fill)", 0),
        ("import machine\nif machine.Pin(4).value(): node.exclusive('tank')(fill)", 0),
    ],
)
def test_a_certain_use_of_a_schedules_own_lock_is_refused(project, other, status):
    text = "async def fill(run): pass\nnode.schedule('tank', every_s=60)(fill)\n"
    loaded, _ = project(f"{text}{other}\nnode.run()")

    output = raftctl(loaded.path, "deploy", "--check", status=status).output

    assert not status or 'rename the schedule, and give it `lock="tank"`' in output


@pytest.mark.parametrize(
    "text, linked",
    [
        ("node.schedule('a', every_s=s.local('at'))", "every_s"),
        ("node.schedule('a', at=lambda: 1, resume=True); micropython.schedule(f, 1)", "at resume"),
        ("node.schedule('a', **options)", "at every_s resume"),
        ("plan = node.schedule; plan('a', every_s=1)", "every_s"),
        ("micropython.schedule(f, 1); print('at', s['every_s'])", ""),
        ("app.schedule = node.dict('schedule'); app.schedule['at']", ""),
    ],
)
def test_only_what_a_schedule_uses_is_linked(project, tmp_path, text, linked):
    project(text)
    app = compile_app(building.main_file("mine", tmp_path), True, "")

    used = features.of(app.usage, app.firmware, everything=False)

    assert list(used.timing) == linked.split() and ("schedule" in used.attributes) == bool(linked)


@pytest.mark.parametrize(
    "late_s, has_chip, has_server, count",
    [(300, 1, 1, 1), (301, 1, 1, 0), (60, 0, 1, 0), (60, 1, 0, 0)],
)
def test_late_s_must_outlast_the_wait_for_the_server(project, late_s, has_chip, has_server, count):
    text = f"node.schedule('a', at='6:00', late_s={late_s})" + "\nnode.set_time(utc)" * has_chip
    loaded, app = project(text, ZONE + 'server = "127.0.0.1"' * has_server)

    notes = timing.notes(loaded, loaded.nodes[1], {1: app})

    assert ["above 300" in note for note in notes] == [True] * count


@pytest.mark.parametrize(
    "step, is_marked",
    [
        ("await run.sleep(5)", False),
        ("await run.sleep(max(1, 2))", False),
        ("await run.sleep(5, repeat=True)", True),
        ("await run.sleep(5, True)", True),
        ("await run.sleep(*step)", True),
        ("nap = run.sleep; await nap(5, True)", True),
    ],
)
def test_marks_are_linked_if_a_step_may_have_one(project, tmp_path, step, is_marked):
    project(f"@node.schedule('a', every_s=9, resume=True)\nasync def water(run):\n    {step}")
    app = compile_app(building.main_file("mine", tmp_path), True, "")

    assert features.of(app.usage, app.firmware, everything=False).marks_steps == is_marked

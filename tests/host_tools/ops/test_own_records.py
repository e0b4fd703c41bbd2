"""The store has room for an app's own records, and `status` knows them from the owner's keys."""

from dataclasses import replace

import pytest

from host_tools.config import cluster
from host_tools.config.target import Target
from host_tools.ops.backup import internal_keys
from host_tools.ops.deploy.outcome import Heap
from host_tools.ops.diagnosis import health, survey
from host_tools.ops.memory import board_plan, memory_advice
from host_tools.raftlib import kv
from host_tools.testing import Project
from host_tools.toolchain.memory.plan import HEAP, Plan
from tests.support.project import projects
from tests.support.project.dry_runs import CLOCK

GARDEN = """
soil = node.reading("soil", unit="%", min=0, max=100, max_age_s=60, measure=lambda: 30.5)
pump = node.output(26, lock="water", max_on_s=900)
fan = node.output(27, lock="airing", max_on_s=900)
for name in "tomatoes", "herbs":
    run_s = node.setting(name + "_s", 15, min=1, max=600, unit="s")
    @node.schedule(name, at=node.setting(name + "_at", "06:00"), lock="water", resume=True)
    async def water(run):
        pump.on()
        await run.sleep(3)
@node.exclusive("airing")
async def airing(number):
    fan.on()
    await asyncio.sleep(3600)
"""
LONG_BYTES, IN_RAM_BYTES = 60, 21  # A longer value stays in a board's flash, and leaves so much.


def garden(folder, nodes=3):
    return cluster.load(projects.make(folder, GARDEN, nodes, CLOCK) / "cluster.toml")


def stored_bytes(project):
    """What the store takes of a board's RAM, and with its long values."""
    stored = {key: len(project._client.get(key)) for key in project._client.keys(b"")}
    heads = sum(kv.KEY_RAM_BYTES + len(key) for key in stored)
    in_ram = heads + sum(IN_RAM_BYTES if n > LONG_BYTES else n for n in stored.values())
    return in_ram, heads + sum(stored.values())


@pytest.mark.slow
@pytest.mark.parametrize("nodes", [1, 5])
def test_the_plan_covers_all_records_of_a_garden_in_use(tmp_path, nodes):
    described = garden(tmp_path, nodes)
    with Project(tmp_path) as project:
        project.run(20)
        for name in "tomatoes", "herbs":
            project.set(f"settings/{name}_s", 600)
            project.set(f"settings/{name}_at", "07:30")
        project.jump_to_run("herbs")
        project.run(70)
        in_ram, whole = stored_bytes(project)

    assert in_ram <= board_plan.own_records(described) <= in_ram + 1024
    assert whole <= board_plan.own_records(replace(described, room_kb=8)) <= whole + 1536


ROOMS = """
MODES = "off", "frost_protection", "economy", "comfort", "boost", "follow_schedule"
for room in "living", "kitchen", "bath", "bed", "kids", "office":
    node.setting(room + "_mode_while_nobody_is_in", "comfort", options=MODES)
    node.setting(room + "_target", 21.5, min=5, max=30, unit="°C")
    node.setting(room + "_label", "", max=40)
"""


@pytest.mark.slow
def test_the_plan_covers_long_names_options_and_texts(tmp_path):
    described = cluster.load(projects.make(tmp_path, ROOMS, 5) / "cluster.toml")
    with Project(tmp_path) as project:
        project.run(20)
        for room in "living", "kitchen", "bath", "bed", "kids", "office":
            project.set(f"settings/{room}_mode_while_nobody_is_in", "frost_protection")
            project.set(f"settings/{room}_target", 21.25)
            project.set(f"settings/{room}_label", "x" * 40)
        in_ram, whole = stored_bytes(project)

    assert in_ram <= board_plan.own_records(described) <= in_ram + 1024
    assert whole <= board_plan.own_records(replace(described, room_kb=8)) <= 1.2 * whole


FANS = """
fan = node.output(26, lock="fan%d" % node.id, max_on_s=900)
@node.schedule("fan%d" % node.id, at="06:00", resume=True)
async def blow(run):
    fan.on()
    await run.sleep(3)
"""


@pytest.mark.slow
def test_the_plan_covers_jobs_that_each_board_names_differently(tmp_path):
    described = cluster.load(projects.make(tmp_path, FANS, 5, CLOCK) / "cluster.toml")
    with Project(tmp_path) as project:
        project.jump_to_run("fan1")
        project.run(20)
        in_ram, whole = stored_bytes(project)

    assert in_ram <= board_plan.own_records(described) <= in_ram + 1024
    assert whole <= board_plan.own_records(replace(described, room_kb=8)) <= whole + 1536


def test_a_name_that_cannot_be_known_counts_for_each_board(tmp_path):
    def records(name):
        source = f"import machine\nme = {name}\n" + FANS.replace('"fan%d" % node.id', "me")
        folder = projects.make(tmp_path, source, 5, CLOCK)
        return board_plan.own_records(cluster.load(folder / "cluster.toml"))

    assert records("machine.unique_id().hex()") >= records('"fan%d" % node.id')


@pytest.mark.slow
def test_the_records_of_a_silent_board_still_count(tmp_path):
    projects.make(tmp_path, FANS, 3, CLOCK)
    with Project(tmp_path) as project:
        project.jump_to_run("fan1")
        project.run(20)
        boards = survey.take(project._client, 2).boards
        whole = internal_keys.total_bytes(project._client, boards)
        del boards[3]

        assert abs(internal_keys.total_bytes(project._client, boards) - whole) < 16


@pytest.mark.slow
def test_what_no_board_declares_is_no_record_of_the_app(tmp_path):
    def records():
        return internal_keys.total_bytes(client, survey.take(client, 2).boards)

    garden(tmp_path)
    with Project(tmp_path) as project:
        project.jump_to_run("herbs")
        project.run(20)
        client = project._client
        before, record = records(), client.get("_jobs/herbs")
        assert abs(before - stored_bytes(project)[1]) < 16  # A lock's value may change meanwhile.
        for key in "settings/old_zone", "_jobs/former", "readings/former", "_on/0/former":
            client.put(key, record)

        assert abs(records() - before) < 16


@pytest.mark.slow
def test_status_says_whose_keys_fill_the_store(tmp_path):
    def advice():
        found = survey.take(project._client, 2)
        survey.measure_records(project._client, found)
        return "".join(one.line for one in health.troubles(found) if "take" in one.what)

    file = garden(tmp_path).path
    text = file.read_text()
    cases = (4, 0, True, False), (6, 16, True, True), (12, 70, False, True), (6, 4, False, False)
    for room_kb, notes, names_records, says_delete in cases:
        file.write_text(text.replace("[cluster]\n", f"[cluster]\nroom_kb = {room_kb}\n"))
        with Project(tmp_path) as project:
            project.jump_to_run("herbs")
            project.run(20)
            for number in range(notes):
                project.set(f"notes/{number}", "." * 50)

            said = advice()
            assert ("are the records of the app" in said) == names_records, room_kb
            assert ("delete some" in said) == says_delete, room_kb


@pytest.mark.parametrize(
    "counts, modules, first",
    [
        ({"schedule": 4, "output": 5, "setting": 8}, {"apps/a.py": 900}, "let one schedule switch"),
        ({"schedule": 2}, {"apps/a.py": 900, "apps/microdot.py": 20_000}, "of apps/microdot.py"),
        ({"schedule": 1, "reading": 9}, {"apps/a.py": 900}, "of its 9 readings"),
    ],
)
def test_a_refusal_names_the_largest_cost_first(counts, modules, first):
    plan = Plan(HEAP, modules, counts)
    plan = replace(plan, node=plan.node - plan.missing + 3000)

    refusal = memory_advice.refusal(plan, Target(has_small_heap=True))

    assert first in refusal.partition("To make it fit, ")[2].split(";")[0]


def test_a_low_heap_is_reported_unless_a_trial_has_taken_it():
    assert not Heap.of({"heap": "8200", "room": "2000", "loading": "1"}).warning(7000)
    assert "the heap is low: 8,200 bytes" in Heap(8200, 2000).warning(7000)
    assert not Heap(8200, 2000, during_trial=True).warning(7000)


def test_the_capacity_that_deploy_has_granted_gets_no_warning():
    # as measured on an emulated ESP32 whose plan leaves 8,258 bytes beside a full store
    assert not Heap(8258 + 1949, 1949).warning(7000)
    assert not Heap(8432, 1949, at_trial_end=True).warning(7000)
    assert Heap(8432, 4096, at_trial_end=True).warning(7000)

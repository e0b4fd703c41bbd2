"""The logs and NVS of each release's boards, under today's firmware in the simulation."""

import json
import re
import struct
import time
from dataclasses import replace

import pytest

from host_tools.client import Refused, settings
from host_tools.config import cluster
from host_tools.ops.backup.internal_keys import is_internal
from host_tools.raftlib import (
    capacity,
    ledger,
    padded,
    read_note,
    reading_form,
    sensors,
    setting_rules,
)
from host_tools.simulation import Simulation
from raft.app.settings.reading import sample_in
from raft.node.founding.claims import UNMARKED, WRITTEN, own_claim
from tests.product.harness.sites import Site, site_of
from tests.stored.checks import AGE_S, assert_whole
from tests.stored.contents import LAMP, PAUSE_S, VALVE
from tests.stored.formats import has, opens
from tests.stored.images import nvs_in, nvs_of, partition_of, seen_in, unpack

pytestmark = pytest.mark.slow

TAKEOVER_S = 20
FOUNDING_RECORD = re.compile(rb"[\x03\x83]\x04[\x0a-\x10]\0{9}(....)", re.DOTALL)  # with its id


class Garden(Site):
    """The release's boards, without power. seen: by its own tools."""

    def __init__(self, simulation, client, folder):
        super().__init__(simulation, client)
        self.folder, self.seen, self.first = folder, seen_in(folder), self.boards[1]
        self.values, self.app = self.seen["values"], folder / "apps" / "garden.py"
        for board, flash in zip(self.boards.values(), sorted(folder.glob("*.flash")), strict=True):
            board.flash.data = bytearray(partition_of(flash, "raft"))
            board.nvs["raft"] = nvs_of(flash)
            board.has_small_heap = board.member.board == "esp32_generic"

    def power_on(self, *ids, has_app=False):
        for id in ids or self.boards:
            board, config = self.boards[id], self.simulation.config(id)
            config |= {"room_kb": 8, "flash_kb": 32} if board.has_small_heap else {"state_kb": 128}
            del config["app"]
            board.deploy(config, self.app if has_app else None)
            board.restore_power()
        self.until(lambda: all(self.boards[id].node for id in ids or self.boards))
        if not ids:
            self.until(lambda: all(map(self.votes, self.boards)))

    def start_without_a_leader(self):
        self.simulation.cluster = replace(self.simulation.cluster, election_ms=(20000, 30000))
        self.power_on(1)
        self.simulation.run(2)
        assert not self.first.node.core.leader

    def edit_app(self, old, new):
        self.app.write_text(self.app.read_text("utf-8").replace(old, new), "utf-8")

    def job(self, name):
        return next(job for job in self.client.jobs() if job.name == name)

    def fields(self, key, blank):
        return padded.fields_in(self.client.get(key), blank)

    def levels(self, pin):
        return [board.pins.get(pin) for board in self.boards.values()]


@pytest.fixture
def garden(release, tmp_path):
    folder = unpack(release, "boards", tmp_path)
    described = cluster.load(folder / "cluster.toml")
    with Simulation(described, 1) as simulation, simulation.computer().client(10) as client:
        garden = Garden(simulation, client, folder)
        yield garden
    alarms = " damage ", " wiped ", " swapped ", " foreign ", " crash ", " failure "
    assert not [line for line in garden.lines if any(alarm in line for alarm in alarms)]


@pytest.mark.quick
@pytest.mark.slow_variants
@opens("flash log 4", "state 1", "state 2", "state 3", "state 4")
def test_the_store_of_boards_opens_whole(garden, release):
    garden.power_on()

    for id, board in garden.boards.items():
        status, store = garden.seen["statuses"][str(id)], board.node.store
        assert 0 < status["flash"]["snapshot"] == store.snapshot.index < status["last"]
        assert store.term > status["term"] and store.last > status["last"]
    assert garden.client.keys(b"") == list(garden.values)
    assert all(is_internal(key, garden.client.get(key)) for key in garden.client.keys(b"_"))
    assert_whole(garden.client, release, garden.seen)


@opens("checkpoint 1", "checkpoint 2")
def test_a_board_has_its_copy_before_it_knows_a_leader(garden, release):
    stored = garden.first.nvs["raft"]
    commit, note = struct.unpack_from("<I", stored["commit"], 4)[0], stored["commit"][12:]

    garden.start_without_a_leader()

    assert garden.first.node.core.commit == commit
    assert garden.client.local("log/counter", 1).value == b"41"
    assert bool(note) == has(release, "checkpoint 2")
    if note:
        assert read_note(note, stored["identity"])[0] == garden.seen["statuses"]["1"]["term"]


@opens("founding 1")
def test_the_founding_is_kept(garden):
    *_, stored = FOUNDING_RECORD.findall(garden.first.flash.data)

    garden.power_on()

    (id,) = {own_claim(board.node).id for board in garden.boards.values()}
    assert id == int.from_bytes(stored, "little") != UNMARKED


@opens("founding 2")
def test_a_board_that_has_joined_but_got_no_entry_knows_its_founding(release, tmp_path):
    folder = unpack(release, "joining", tmp_path)
    with site_of() as site:
        for id, board in site.boards.items():
            board.flash.data[:] = (folder / f"{id}.flash").read_bytes()
            board.nvs["raft"] = nvs_in((folder / f"{id}.json").read_bytes())

        site.start(3)
        site.until(lambda: site.boards[3].node)

        claim = own_claim(site.boards[3].node)
        assert site.boards[3].node.store.last == 0
        assert (claim.id, claim.stage) == (seen_in(folder)["founding"], WRITTEN)
        site.join(1)  # It needs the vote of board 3.
        assert site.client.get("mode") == b"kept"


@opens("state 3", "state 4")
def test_a_board_knows_the_table_before_any_member_announces_itself(garden, release):
    garden.start_without_a_leader()

    table, statuses = capacity.table_of(garden.first.node.own_kv), garden.seen["statuses"]
    rooms = {id: room for id, (_, room) in capacity.announced(table).items()}
    assert rooms == {int(id): status["room"] for id, status in statuses.items()}
    assert capacity.epoch_in(table)
    assert {capacity.logged_version(table, id) for id in rooms} == {3 + has(release, "state 4")}


@opens("outputs 1")
def test_a_start_without_the_app_drives_the_safe_levels(garden):
    garden.power_on()

    assert set(garden.levels(LAMP)) == {0} and set(garden.levels(VALVE)) == {1}


@opens("lock names 1")
def test_an_output_with_a_new_lock_also_takes_its_former_one(garden):
    garden.edit_app('"light"', '"lamp"')

    garden.power_on(has_app=True)
    garden.until(lambda: 1 in garden.levels(LAMP))

    garden.simulation.run(TAKEOVER_S)
    assert garden.client.lock("light", "other", 10)[0] == 0


@opens("schedule record 1")
def test_an_interval_and_the_progress_of_its_run_are_known(garden):
    garden.power_on()

    water = ledger.Record(garden.client.get("_jobs/water"))
    before = garden.seen["jobs"]["water"]
    assert (water.number, water.result, water.board) == (1, "running", before["last_board"])
    assert water.every_s == 86400 and water.wait_s == pytest.approx(before["next_in_s"], abs=70)
    assert water.booked_s == pytest.approx(before["done_s"], abs=10)


@opens("run place 1")
def test_a_run_is_resumed_where_it_was(garden):
    before = garden.seen["jobs"]["water"]
    assert before["result"] == "running" and before["done_s"] > 60

    garden.power_on(has_app=True)
    garden.until(lambda: 0 in garden.levels(VALVE))

    water = garden.job("water")
    assert (water.runs, water.result, water.cut) == (1, "running", 0)
    assert before["done_s"] <= water.done_s < before["done_s"] + 60
    assert before["next_in_s"] - 120 < water.next_in_s < before["next_in_s"] + 120


@opens("schedule record 1", "history 1")
def test_the_last_run_of_a_schedule_is_known(garden, release):
    garden.power_on()

    feed, before = garden.job("feed"), garden.seen["jobs"]["feed"]
    assert (feed.runs, feed.result, feed.missed, feed.cut) == (1, "done", 0, 0)
    assert (feed.last_board, feed.last_utc) == (before["last_board"], before["last_utc"])
    if has(release, "history 1"):
        (run,) = garden.client.job_history("feed")
        assert (run.number, run.result, run.seconds) == (1, "done", 2)
        assert (run.board, run.utc) == (before["last_board"], before["last_start_utc"])


@opens("schedule record 1, extended", "holds 1")
def test_pauses_hold(garden, release):
    garden.power_on(has_app=True)
    garden.simulation.run(TAKEOVER_S)

    assert PAUSE_S - AGE_S < garden.job("feed").paused_s <= PAUSE_S
    with pytest.raises(Refused, match="paused"):
        garden.client.run_job("feed")
    fan = garden.job("fan")
    assert (fan.paused_s is None and not fan.holder) == has(release, "holds 1")


@opens("last run 1", "last run 2")
def test_a_time_that_is_moved_to_just_after_the_last_run_is_skipped(garden):
    due, client = garden.seen["jobs"]["feed"]["last_utc"], garden.client
    garden.power_on(has_app=True)
    memory = garden.fields("_last/feed", ledger.NO_MEMORY)
    assert memory[ledger.LAST] == memory[ledger.HANDLED] == due

    client.unpause_job("feed")
    client.put("settings/feed_at", time.strftime("%H:%M", time.gmtime(due + 1200)))
    for utc in range(due + 1140, due + 1210, 5):
        garden.first.node.set_time(utc)
        garden.simulation.run(5)

    skipped, done = client.job_history("feed")
    assert (skipped.result, done.result) == ("skipped", "done") and "too soon" in skipped.reason


@opens("time on 1")
def test_the_time_on_is_counted_on(garden):
    stored_s = json.loads(garden.values[b"_on/0/light"])[1]
    assert stored_s > 30

    garden.power_on(has_app=True)
    garden.until(lambda: 1 in garden.levels(LAMP))
    on_at = garden.simulation.now

    assert garden.simulation.run(600, lambda: 1 not in garden.levels(LAMP))
    assert (garden.simulation.now - on_at) / 1000 == pytest.approx(600 - stored_s, abs=5)


@opens("takeover 1")
@pytest.mark.parametrize(("is_kept", "result"), [(True, "cut"), (False, "done")])
def test_an_earlier_takeover_counts_against_the_step(garden, is_kept, result):
    garden.edit_app("3000", "30")  # One takeover may cost a third of that, and two cost most.
    if not is_kept:
        garden.power_on()
        assert garden.client.delete("_again/water")

    garden.power_on(has_app=True)
    garden.simulation.run(TAKEOVER_S)

    assert garden.job("water").result == result


@opens("takeover 2")
def test_the_tally_of_a_run_counts_on(garden):
    _, number, _, lost_ms, *_ = stored = json.loads(garden.values[b"_again/water"])
    assert number == 1 and lost_ms > 0

    garden.power_on(has_app=True)
    garden.until(lambda: garden.fields("_again/water", ledger.NO_TALLY) != stored)

    _, same, _, more_ms, *_ = garden.fields("_again/water", ledger.NO_TALLY)
    assert same == number and more_ms > lost_ms


@opens("declarations 1", "declarations 2")
def test_settings_and_their_declarations_are_read(garden, release):
    garden.power_on()

    client, boards = garden.client, tuple(garden.boards)
    feed_at, water_s = client.perform(settings.read)
    assert (water_s.name, water_s.boards) == ("water_s", boards)
    assert water_s.allowed == "a whole number from 1 to 3600 s"
    assert (water_s.value_of(None), water_s.value_of(client.get(water_s.key))) == (30, 45)
    assert feed_at.row[setting_rules.TYPE] == "text" + ":at" * has(release, "declarations 2")
    assert feed_at.value_of(client.get(feed_at.key)) == json.loads(garden.values[feed_at.key])


@opens("readings 1", "readings 2", "sensors 1")
def test_a_reading_and_its_declaration_are_read(garden, release):
    garden.power_on()

    client = garden.client
    pages = {key: client.get(key) for key in client.keys(b"_readings/")}
    rows = settings.rows_by_board(pages, b"_readings/", reading_form.checked_row)
    row = "air", "C", -40, 60, 60
    assert rows == {id: [row] for id in garden.boards}
    value, source, _ = sample_in(row, client.get("readings/air"))
    assert value == 21.5 and source in garden.boards
    if has(release, "sensors 1"):
        fields = sensors.sensor_fields(client.get("_sensors/air"))
        assert fields[sensors.REQUESTS] and not fields[sensors.HAS_FAILED]


@opens("kept time 1")
def test_the_time_of_day_outlasts_the_restart_of_an_upgrade(garden):
    board, kept = garden.first, (garden.folder / "kept-time.json").read_bytes()
    calendar_s, utc, *_ = json.loads(kept)
    garden.power_on(1, has_app=True)
    assert board.node.utc() is None

    board.nvs["raft"]["time"] = kept
    board.circuit.clock_s += calendar_s + 100
    board.restart()
    garden.until(lambda: board.node and board.node.utc())

    assert board.node.utc() == pytest.approx(utc + 100, abs=5)

"""New versions over the network, for boards that no cable leads to: whole, or not at all."""

import subprocess
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from host_tools.config import keys, secrets_file
from host_tools.config.boards import load
from host_tools.config.cluster import CLIENT_PORT, PORT
from host_tools.config.partitions import VFS
from host_tools.config.secrets_file import Secrets, Wifi
from host_tools.ops import ota
from host_tools.ops.deploy import plan
from host_tools.ops.deploy.network.network import NO_REASON
from host_tools.ops.deploy.network.transfer import Transfer
from host_tools.ops.membership import key_rotation, quorum
from host_tools.ops.ota import UpdateError, Updater
from host_tools.raftlib import board_requests
from host_tools.toolchain import archive
from host_tools.toolchain.mpy.compiler import compiled
from tests.boards import callers, deployed
from tests.boards.deployed import KIND, SECRETS
from tests.boards.fill import fill_up
from tests.boards.greenhouse import START_MS, Greenhouse
from tests.boards.world import SCARCE_HEAP
from tests.support.runner.needs import need_micropython

pytestmark = pytest.mark.slow

APP = "apps/shared_settings.mpy"
CUTS = Path(__file__).parents[1] / "micropython" / "cuts.py"
SONG_BYTES = 5 * 4000


Built = Callable[..., Greenhouse]


@pytest.fixture
def built(tmp_path: Path) -> Iterator[Built]:
    houses = []

    def build(
        nodes: int = 3, more: Mapping[str, bytes] = deployed.NOTHING, **options: str
    ) -> Greenhouse:
        houses.append(Greenhouse(tmp_path, nodes, more, **options))
        return houses[-1]

    yield build
    for house in houses:
        house.end()


@pytest.fixture
def broken(monkeypatch: pytest.MonkeyPatch) -> Callable[[str], None]:
    """Let what is deployed from now on have that in the place of its app."""
    made = plan.files

    def break_it(source: str) -> None:
        new = compiled("apps.shared_settings", source)
        monkeypatch.setattr(plan, "files", lambda *args: {**made(*args), APP: new})

    return break_it


def test_five_boards_get_another_app_and_setting_while_clients_write(built: Built) -> None:
    house = built(5)
    sent: list[bytes] = []
    send = house.world.send
    house.world.send = lambda data, *way: (sent.append(data), send(data, *way))  # type: ignore
    house.write()
    house.change(app=deployed.settings_of("leader_led"), session_s=1800)

    jobs = house.deploy()

    assert [job.problem for job in jobs] == [""] * 5, house.said()
    assert all({"raft-node.json", "apps/leader_led.mpy"} <= set(job.written) for job in jobs)
    assert len(set(house.versions())) == 1
    assert house.written > 0 and not house.refused
    assert SECRETS.wifi and not any(SECRETS.wifi.password.encode() in data for data in sent)
    # and a second time there is nothing to do
    assert all(job.was_up and not job.written for job in house.deploy())


HOARDER = """
# "app": {"name": "hoarder"}
import asyncio, gc
from raft import Node
from raft.interpreter import free_heap
node = Node.from_config()

@node.task
async def hoard():
    await asyncio.sleep(40)
    kept = None
    while free_heap() > 6000:
        kept = kept, bytes(10)
        gc.collect()
    await asyncio.sleep(3600)

node.run()
"""


def test_a_board_without_heap_for_its_status_gets_a_smaller_app(built, tmp_path):
    (tmp_path / "apps").mkdir()
    (tmp_path / "apps" / "hoarder.py").write_text(HOARDER)
    house = built(1, app="hoarder", heap=SCARCE_HEAP)
    house.world.timeline.run_until(house.world.timeline.now + 45_000)
    assert not house.statuses()
    house.change(app=deployed.settings_of("leader_led"))

    (job,) = house.deploy()

    assert job.problem == "" and "apps/leader_led.mpy" in job.written, house.said()
    assert " crash " not in house.boards[0].log.read_text()


def test_a_busy_board_keeps_its_safe_level_and_gets_its_priority(built, tmp_path):
    job = """
pump = node.output(26, lock="pump", safe=node.settings["safe"])

@node.exclusive("pump")
async def work(number):
    pump.on()
    await asyncio.Event().wait()

node.run()
"""
    source = HOARDER.replace('"hoarder"', '"hoarder", "safe": 0').replace("node.run()", job)
    (tmp_path / "apps").mkdir()
    (tmp_path / "apps" / "hoarder.py").write_text(source)
    house = built(1, app="hoarder")
    house.change(nodes={1: replace(house.described.nodes[1], priority=7)})

    def problem_with(safe):
        house.world.timeline.run_until(house.world.timeline.now + 50_000)
        assert not house.statuses()
        house.change(app={**house.described.app, "safe": safe})
        return house.deploy()[0].problem

    assert "safe level of pin 26 changes" in problem_with(1)
    assert problem_with(0) == ""
    told = []
    house.do(lambda: told.append(quorum.members(house.described.path)))
    assert told[0].nodes[1].priority == 7


def test_a_board_that_was_busy_only_at_first_is_updated(built, monkeypatch):
    house = built(1)
    house.change(session_s=1800)
    monkeypatch.setattr(ota, "reach", lambda described, nodes: {})

    (job,) = house.deploy()

    assert job.problem == "" and "raft-node.json" in job.written


def test_a_deployment_applies_a_changed_priority(built):
    house = built(1)
    house.change(nodes={1: replace(house.described.nodes[1], priority=7)})

    house.deploy()

    told = []
    house.do(lambda: told.append(quorum.members(house.described.path)))
    assert told[0].nodes[1].priority == 7


def seconds_of_update(house, session_s):
    house.change(session_s=session_s)
    began = house.world.timeline.now
    (job,) = house.deploy()
    assert job.problem == "" and job.written == ("raft-node.json",), house.said()
    return (house.world.timeline.now - began) / 1000


@pytest.mark.quick
def test_a_changed_setting_takes_seconds_beside_the_start_and_the_trial(built):
    house = built(1)

    seconds = [seconds_of_update(house, 1000 + number) for number in range(3)]

    assert 20 < min(seconds) <= max(seconds) < 30, seconds
    assert house.boards[0].log.read_text().count(" start ") == 1 + 3, "each takes one restart"


def test_a_board_that_restarts_while_files_are_sent_gets_the_rest(built):
    house = built(1)
    house.change(app=deployed.settings_of("leader_led"))
    board, send, pieces = house.boards[0], house.world.send, []

    def cut_at_a_piece(data, sender, to):
        if sender[0] == callers.HOST and len(data) > 500:
            pieces.append(data)
            if len(pieces) == 30:
                for step in board.power_off, board.power_on:
                    house.world.timeline.at(house.world.timeline.now + 1, step)
        send(data, sender, to)

    house.world.send = cut_at_a_piece
    before = house.versions()

    (job,) = house.deploy()

    assert job.problem == "" and house.versions() != before
    assert board.log.read_text().count(" updating") == 2


def test_only_the_modules_that_differ_are_sent(built, monkeypatch):
    house = built(1)
    made, switch, sent = deployed.build(house.described, 1), Transfer.switch, []
    monkeypatch.setattr(
        Transfer, "switch", lambda self, mark: sent.append(self.bytes) or switch(self, mark)
    )

    for size in 100, 1024, 700:  # so both folders get an archive, and the first one another
        changed = replace(made, files={**made.files, "board/added.mpy": bytes(size)})
        monkeypatch.setattr(plan, "built", lambda *args, changed=changed: changed)
        (job,) = house.deploy()
        assert job.written == (archive.PATH, "raft-node.json"), job.problem

    assert max(sent) < 6000


@pytest.mark.parametrize(("longest", "arrives"), [(300, True), (150, False)])
def test_a_board_that_drops_long_datagrams_gets_shorter_ones(built, longest, arrives):
    house = built(1)
    house.change(app=deployed.settings_of("leader_led"))
    before, send, sent = house.versions(), house.world.send, []

    def drop_long_ones(data, sender, to):  # as a heap does that fragments during the update
        sent.append(len(data) > 500)
        if sender[0] != callers.HOST or len(data) <= longest or sum(sent) < 30:
            send(data, sender, to)

    house.world.send = drop_long_ones

    (job,) = house.deploy()

    assert ("deploy again" not in job.problem) == arrives, job.problem
    assert (house.versions() != before) == arrives


RAISES = "raise RuntimeError('the pump is missing')"
HANGS = "import time\nwhile True:\n    time.sleep(1)"


@pytest.mark.parametrize(
    ("source", "why"), [(RAISES, "the pump is missing"), (HANGS, "something stood still")]
)
def test_a_board_goes_back_from_an_app_that_fails_and_no_other_gets_it(
    built: Built, broken: Callable[[str], None], source: str, why: str
) -> None:
    house = built()
    before = house.versions()
    broken(source)

    jobs = house.deploy()

    failed = next(job for job in jobs if job.was_tried)
    assert why in failed.failure and why in failed.problem, house.said()
    assert sum(job.was_tried for job in jobs) == 1
    assert house.versions() == before


def test_a_board_goes_back_from_a_password_that_is_wrong(built: Built) -> None:
    assert SECRETS.wifi
    house = built(more={"wifi.password": SECRETS.wifi.password.encode()})
    before = house.versions()

    jobs = house.deploy(replace(SECRETS, wifi=Wifi(SECRETS.wifi.ssid, "correct house")))

    failed = next(job for job in jobs if job.was_tried)
    assert "doesn't join its network: wrong_password" in failed.failure, house.said()
    assert house.versions() == before


def test_a_full_file_system_is_told_before_anything_is_sent(built: Built) -> None:
    many = (load(KIND).partition(VFS).size - 300_000) // (5 * 4096)
    house = built(more={f"{i}.wav": bytes(SONG_BYTES) for i in range(many)})
    assert any(len(house.statuses()) == 3 for _ in range(30))  # so many files slow the start down
    before = house.versions()
    house.change(app=deployed.settings_of("leader_led"))

    jobs = house.deploy()

    assert all("KB left for files" in job.problem for job in jobs), [job.problem for job in jobs]
    assert house.versions() == before


LARGE = '''"""Wants much of the heap: "app": {"name": "large"}."""
from raft import Node

node = Node.from_config()
node.room = []

@node.task
async def take():
    while len(node.room) < 5:
        node.room.append(bytearray(1000))
    node.events("large", pieces=len(node.room))

node.run()
'''


def test_boards_without_heap_to_spare_leave_their_app_out_meanwhile(
    built: Built, tmp_path: Path
) -> None:
    (tmp_path / "apps").mkdir()
    (tmp_path / "apps" / "large.py").write_text(LARGE)
    house = built(5, heap=SCARCE_HEAP, app="large")
    house.do(lambda: fill_up(house.described.path))
    before = house.versions()
    house.change(session_s=1800)

    jobs = house.deploy()

    assert [job.problem for job in jobs] == [""] * 5, house.said()
    assert not set(before) & set(house.versions())
    for board in house.boards:
        said = board.log.read_text()
        assert "updating" in said and "restarted after" not in said, said[-3000:]
        assert " large pieces=" in said[said.rindex(" start ") :]


def test_through_a_bad_network_and_a_power_cut(built: Built) -> None:
    house = built()
    house.world.air.lost = 200  # per mille
    before = house.versions()
    house.change(app=deployed.settings_of("leader_led"))
    first = house.boards[0]
    house.world.timeline.at(house.world.timeline.now + 8000, first.power_off)

    jobs = house.deploy()
    assert "doesn't answer any more" in jobs[0].problem

    first.power_on()
    house.world.timeline.run_until(house.world.timeline.now + START_MS)
    assert house.versions()[0] == before[0]
    assert [job.problem for job in house.deploy()] == [""] * 3, house.said()
    assert not set(before) & set(house.versions())


@pytest.mark.parametrize("deaf_ms", [1500, 15_000])
def test_a_board_that_starts_anew_before_its_last_answer_is_heard(
    built: Built, monkeypatch: pytest.MonkeyPatch, deaf_ms: int
) -> None:
    house = built(1)
    before = house.versions()
    house.change(session_s=1800)
    lose_at_the_switch(house, monkeypatch, house.boards[0].host, deaf_ms)

    assert [job.problem for job in house.deploy()] == [""], house.said()
    assert house.versions() != before


def test_a_board_that_never_hears_the_last_order_keeps_its_version(
    built: Built, monkeypatch: pytest.MonkeyPatch
) -> None:
    house = built(1)
    before = house.versions()
    house.change(session_s=1800)
    lose_at_the_switch(house, monkeypatch, callers.HOST, 15_000)

    (job,) = house.deploy()

    assert "has not started the new version" in job.problem, house.said()
    assert house.versions() == before


def lose_at_the_switch(
    house: Greenhouse, monkeypatch: pytest.MonkeyPatch, host: str, ms: int
) -> None:
    """From the order to switch on, all that this host sends is lost for so long."""
    world, send, switch = house.world, house.world.send, Transfer.switch

    def switch_unheard(transfer: Transfer, mark: str) -> float:
        end = world.timeline.now + ms

        def send_some(data: bytes, sender: Any, to: Any) -> None:
            if sender[0] != host or world.timeline.now > end:
                send(data, sender, to)

        monkeypatch.setattr(world, "send", send_some)
        return switch(transfer, mark)

    monkeypatch.setattr(Transfer, "switch", switch_unheard)


def test_only_the_owner_may_bring_one(built: Built) -> None:
    house = built(1)
    own = house.described.path.with_name(secrets_file.FILE)
    issued = keys.issued(house.described, "gardener", "admin")
    own.unlink()
    secrets_file.save(own, Secrets(credential=issued))
    refused: list[str] = []

    def ask() -> None:
        with Updater(house.described) as asks:
            try:
                asks.order(1, board_requests.BEGIN)
            except UpdateError as e:
                refused.append(str(e))

    house.do(ask)

    assert "only from who has the cluster's key" in refused[0]


def test_changed_and_recorded_orders_do_nothing(built: Built) -> None:
    house = built(1)
    before = house.versions()
    recorded: list[Any] = []
    send = house.world.send

    def with_a_changed_copy(data: bytes, sender: Any, to: Any) -> None:
        if to[1] == CLIENT_PORT:
            recorded.append((data, sender, to))
            at = len(recorded) % len(data)
            send(data[:at] + bytes([data[at] ^ 1]) + data[at + 1 :], sender, to)
        send(data, sender, to)

    house.world.send = with_a_changed_copy  # type: ignore[method-assign]
    house.change(session_s=1800)
    assert [job.problem for job in house.deploy()] == [""], house.said()
    house.world.send = send  # type: ignore[method-assign]
    after = house.status()
    assert after["deployed"] != before[0]
    assert after["udp"]["forged"] > 20 < len(recorded)

    for datagram in recorded:
        send(*datagram)
        house.world.timeline.run_until(house.world.timeline.now + 5)
    house.world.timeline.run_until(house.world.timeline.now + START_MS)

    later = house.status()
    assert later["uptime_ms"] > after["uptime_ms"] and later["deployed"] == after["deployed"]
    assert later["last"] == after["last"]


def test_a_new_key_and_new_ports_reach_boards_by_the_network(built: Built) -> None:
    house = built()
    own = house.described.path.with_name(secrets_file.FILE)
    old = house.status()["keys"]
    key_rotation.begin(house.described)
    moved = {i: replace(node, port=PORT + 1) for i, node in house.described.nodes.items()}
    house.change(nodes=moved)
    jobs = house.deploy(secrets_file.load(own), is_old_key_secret=True)
    assert [job.problem for job in jobs] == [""] * 3, house.said()

    key_rotation.finish(house.described)
    assert [job.problem for job in house.deploy(secrets_file.load(own))] == [""] * 3, house.said()

    assert house.status()["keys"] != old and len(house.status()["keys"]) == 1


@pytest.mark.parametrize("way, min_writes", [("long", 100), ("small", 50)])
def test_whenever_the_power_is_cut_there_is_a_version_that_is_whole(way, min_writes) -> None:
    command = [*need_micropython(), "-X", "heapsize=4m", str(CUTS)]

    done = subprocess.run([*command, way], capture_output=True, text=True)

    assert done.returncode == 0, done.stdout + done.stderr
    writes, olds, news, _ = map(int, done.stdout.split())
    assert writes > min_writes and olds > news > 0 and olds + news == 3 * writes


def test_a_rollback_is_a_failure_even_if_its_reason_was_not_written(built, broken):
    house = built(2)
    before = house.versions()
    broken("import machine\nopen('/versions/a/failure', 'w').close()\nmachine.reset()")

    jobs = house.deploy()

    assert [job.failure for job in jobs if job.was_tried] == [NO_REASON]
    assert all(job.problem for job in jobs) and house.versions() == before

"""Boards and a computer in one cluster: the boards' limits hold, and raftctl knows both."""

import json
import shutil
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from host_tools.cli.options import NEGATIVE, NOT_POSSIBLE
from host_tools.client import Client, ClusterError
from host_tools.config import boards, cluster
from host_tools.config.cluster import on_free_ports
from host_tools.local.supervisor import PROJECT
from tests.boards.mixed import CHIP, COMPUTER, PATIENCE_S, ROOM_KB, Mixed, running
from tests.support.waiting import until

pytestmark = pytest.mark.slow

ROOM = ROOM_KB * 1024
WRITERS = 24


@pytest.fixture
def mixed(tmp_path):
    with running(tmp_path) as made:
        yield made


@pytest.fixture
def heedless(tmp_path: Path) -> Path:
    """A copy of the source whose leaders know no limit but their own."""
    copy = tmp_path / "heedless"
    for name in "firmware", "host_tools":
        shutil.copytree(PROJECT / name, copy / name)
    file, check = copy / "firmware/raft/node/capacity/review.py", "if room < kv.max_bytes:"
    assert check in file.read_text()
    file.write_text(file.read_text().replace(check, "if False:"))
    return copy


def fill(file: Path, name: int) -> None:
    with Client(file, 2.0) as client:
        for count in range(ROOM // 100):
            try:
                client.put(f"{name}/{count}", b"x" * 60)  # the longest that stays in RAM
            except ClusterError as e:
                if "no memory left" in str(e):
                    return


def have_kept_their_radios(mixed: Mixed) -> bool:
    return all(
        board.memory.heap < boards.CHIP_HEAP_BYTES[CHIP] + 1000 and not board.events("reset")
        for board in mixed.boards
    )


def test_a_computer_keeps_to_the_limits_of_boards_and_raftctl_knows_both(mixed: Mixed) -> None:
    mixed.lead(COMPUTER)
    mixed.until(lambda told: told[COMPUTER]["state"][1] == ROOM)

    # when many clients write at once, until they are refused
    with ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(fill, [mixed.file] * WRITERS, range(WRITERS)))

    # then not even those that were under way have led beyond the boards' room
    mixed.until(lambda told: ROOM - 200 < told[1]["state"][0] <= ROOM)
    assert "of 8.0 KB, the room of node " in mixed.done("status")
    key = mixed.done("keys").split()[0]
    mixed.done("put", key, "y" * 60)
    assert mixed.done("get", key, "--stale", "--node", str(COMPUTER)) == "y" * 60 + "\n"

    # and a full board that was off catches up with many short commands
    mixed.done("delete", key)
    mixed.boards[1].unplug()
    with Client(mixed.file, PATIENCE_S) as client:
        for _ in range(300):
            client.add("n")
        mixed.boards[1].plug_in()
        assert client.get("n", 2) == b"300"
    assert have_kept_their_radios(mixed)

    # and commands for boards know what the computer is
    assert "as all nodes do" in mixed.done("key show")
    assert mixed.done("deploy", *mixed.ports).count("nothing: it was up") == 2
    refused = mixed.run("deploy", str(COMPUTER), *mixed.ports)
    assert refused.exit_code == NOT_POSSIBLE and "`raftctl node --id 3`" in refused.stderr

    mixed.done("credential", "display", "--role", "read")
    with Client(mixed.file.parent / "credentials" / "display" / "cluster.toml") as client:
        assert [client.get("n", node) for node in (1, COMPUTER)] == [b"300"] * 2

    # and doctor misses a computer as a computer
    mixed.stop_computer()
    found = json.loads(mixed.run("doctor", "--json", *mixed.ports).stdout)["findings"]
    (missed,) = [finding for finding in found if finding["where"] == "node 3"]
    assert missed["what"] == "its computer, 127.0.0.1, doesn't answer"

    # and another computer takes its place
    new = on_free_ports(mixed.file, 1).nodes[1]
    place = "--host", new.host, "--port", str(new.port), "--client-port", str(new.client_port)
    with ThreadPoolExecutor(1) as pool:
        replaced = pool.submit(mixed.done, "replace", "3", "4", *place, "--timeout", "60")
        until(lambda: replaced.done() or 4 in cluster.load(mixed.file).nodes)
        mixed.start_computer(node=4)
        replaced.result()
    mixed.lead(4)
    mixed.until(lambda told: told[4]["members"]["voters"] == [1, 2, 4])
    assert mixed.statuses()[4]["state"][1] == ROOM and mixed.done("get", "n") == "300\n"


def test_boards_that_a_leader_overfills_stay_up_and_recover(mixed: Mixed, heedless: Path) -> None:
    # given a leader that takes five times what the boards have room for
    mixed.start_computer(heedless)
    mixed.lead(COMPUTER)
    values = {f"reading/{count:03}": b"%03d" % count * 20 for count in range(360)}
    with Client(mixed.file, PATIENCE_S) as client:
        for key, value in values.items():
            client.put(key, value)

    # then they say so, also after a restart, and nobody blames the network
    mixed.boards[0].plug_in()
    mixed.until(lambda told: told[1].get("overfull") and told[2].get("overfull"))
    assert all(board.events("overfull") for board in mixed.boards)
    mixed.start_computer()
    mixed.until(lambda told: told[COMPUTER]["role"] == "leader" and told[COMPUTER]["state"][0])
    assert mixed.done("status").count("is overfull: ") == 2
    examined = mixed.run("doctor", *mixed.ports)
    assert examined.exit_code == NEGATIVE
    assert examined.stdout.count("overfull: ") == 2 and "isolation" not in examined.stdout

    # when keys are deleted, which takes the answers of an overfull board
    wanted = dict(list(values.items())[-15:])
    with Client(mixed.file, PATIENCE_S) as client:
        for key in values.keys() - wanted.keys():
            assert client.delete(key)

        # then the boards have the others, and can lead
        mixed.until(lambda told: all(0 < s.get("state", [0])[0] < ROOM for s in told.values()))
        mixed.lead(1)
        mixed.stop_computer()
        for node in 1, 2:
            assert {key: client.get(key, node) for key in client.keys("")} == wanted
    assert have_kept_their_radios(mixed)

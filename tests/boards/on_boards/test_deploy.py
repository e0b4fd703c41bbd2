"""`raftctl deploy` and `up` on one board: what is copied, and what is said when it can't be."""

# ruff: noqa: F811

import json
import re
import threading
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from click.testing import CliRunner

from host_tools.cli import main
from host_tools.cli.options import NOT_POSSIBLE
from host_tools.config.cluster import on_free_ports
from host_tools.config.partitions import RAFT, VFS
from host_tools.device import ports
from host_tools.local.supervisor import PROJECT
from host_tools.ops.deploy import plan
from host_tools.toolchain import archive
from host_tools.toolchain.firmware.linked_firmware import MAIN
from tests.boards.board import MAC, PROMPT, flashed
from tests.boards.bridge import bridged
from tests.boards.images import STOCK_TABLE, firmware
from tests.boards.one_board import (  # noqa: F401
    CHIP,
    CONFIG,
    KIND,
    PORT,
    OneBoard,
    deployed,
    described,
    done_before,
)

pytestmark = pytest.mark.slow

# With a file system for the firmware and little more
SMALL_TABLE = [
    replace(part, size=384 << 10) if part.name == "vfs" else part for part in KIND.partitions
]


@pytest.fixture
def desk(tmp_path: Path) -> Iterator[OneBoard]:
    """With MicroPython on its board, and nothing else."""
    described(tmp_path)
    with flashed(tmp_path / PORT, CHIP) as board:
        board.until_printed(PROMPT)
        yield OneBoard(tmp_path, board)


def test_a_node_that_is_as_it_should_be_is_left_alone(deployed: OneBoard) -> None:
    port = str(deployed.board.port)
    deployed.board.until(lambda: deployed.board.events("leader"))

    assert deployed.done("deploy")["was_up"]
    (listed,) = json.loads(CliRunner().invoke(main, ["boards", "--port", port, "--json"]).stdout)

    assert listed["node"] == 1 and listed["mac"] == MAC and listed["runs"] == "leader"
    assert not deployed.board.events("stopped")
    assert deployed.board.text.count("recovered") == 1


def test_what_is_deployed_does_not_tell_where_it_was_made() -> None:
    for path, data in {**plan.built(CONFIG).files, **plan.files(CONFIG)}.items():
        assert str(PROJECT).encode() not in data
        assert path == MAIN or Path(path).stem.encode() + b".py" not in data


def test_what_differs_on_the_board_is_replaced_and_nothing_else(deployed: OneBoard) -> None:
    # given a board that somebody has changed by hand
    changed = [archive.PATH, "raft/node.py", "raft/old.mpy", "notes.txt", "apps/own.py"]
    deployed.told("exec", f"for path in {changed}: open(path, 'w').close()")

    done = deployed.done("deploy", "--force")

    assert sorted(done["written"]) == [archive.PATH, "main.py"]
    assert sorted(done["removed"]) == ["raft/node.py", "raft/old.mpy"]
    assert deployed.done("deploy", "--force")["written"] == []
    assert "notes.txt" in deployed.told("fs", "ls") and "own.py" in deployed.told(
        "fs", "ls", "apps"
    )


def test_a_change_of_the_configuration_is_all_that_is_written(deployed: OneBoard) -> None:
    file = deployed.folder / "cluster.toml"
    text = file.read_text() + '\n[app]\nname = "leader_led"\n'
    file.write_text(text + "pin = 4\n")
    assert "apps/leader_led.mpy" in deployed.done("deploy")["written"]

    file.write_text(text + "pin = 5\n")

    assert deployed.done("deploy")["written"] == ["raft-node.json"]
    deployed.board.until(lambda: deployed.board.events("leader_led"))


@pytest.mark.filterwarnings("ignore:set:DeprecationWarning")  # of threads, in pyserial 3.5
@pytest.mark.parametrize("scheme", ["socket", "rfc2217"])
def test_a_board_at_a_url_is_like_any_other(deployed: OneBoard, scheme: str) -> None:
    file = deployed.folder / "cluster.toml"
    file.write_text(file.read_text().replace("127.0.0.1", "localhost"))
    with bridged(deployed.board.port, scheme) as deployed.port:
        assert deployed.done("deploy")["written"] == ["raft-node.json"]
        assert deployed.done("deploy")["was_up"]


def test_the_raft_log_survives_a_renewal_of_micropython(deployed: OneBoard) -> None:
    with deployed.client() as client:
        client.put("lamp", b"on")
    newer = deployed.folder / "newer.bin"
    newer.write_bytes(firmware(CHIP, KIND.firmware_offset, seed=2))

    done = deployed.done("up", "--firmware", str(newer))

    assert done["flashed"] == ["boot loader", "application"] and not done["wiped"]
    assert done["written"] == ["raft-node.json"]  # which MicroPython it has
    with deployed.client() as client:
        assert client.get("lamp") == b"on"
    assert deployed.done("up", "--firmware", str(newer))["was_up"]
    assert deployed.done("deploy")["was_up"]


def test_a_board_with_another_program_becomes_a_node(tmp_path: Path) -> None:
    described(tmp_path)
    file = tmp_path / "firmware.bin"
    file.write_bytes(firmware(CHIP, KIND.firmware_offset))
    with flashed(tmp_path / PORT, CHIP, partitions=STOCK_TABLE) as board:
        desk = OneBoard(tmp_path, board)
        board.until_printed(PROMPT)
        # what lies where its log and its files will be
        board.flash.program(KIND.partition(RAFT).offset, b"anything")
        board.flash.program(KIND.partition(VFS).offset, b"anything")

        assert "no partition for the raft log" in desk.refusal("deploy")
        assert "raftctl firmware esp32c3_generic" in desk.refusal("up")
        done = desk.done("up", "--firmware", str(file))

        assert done["wiped"] and "partition table" in done["flashed"]
        assert done["written"]


def test_a_program_with_a_watchdog_makes_way(desk: OneBoard) -> None:
    (desk.folder / "main.py").write_text(
        "import machine, time\ndog = machine.WDT(timeout=1500)\n"
        "while True:\n    time.sleep(0.1)\n    dog.feed()\n"
    )
    desk.told("fs", "cp", str(desk.folder / "main.py"), ":main.py")
    desk.board.press_reset()
    desk.board.until(lambda: desk.board.text.count("rst:") == 2)

    assert "main.py" in desk.done("deploy", "--yes")["written"]

    assert desk.board.text.count("rst:") == 2  # it never bit


def test_a_full_file_system_is_told_before_anything_is_written(tmp_path: Path) -> None:
    described(tmp_path)
    with flashed(tmp_path / PORT, CHIP, partitions=SMALL_TABLE) as board:
        desk = OneBoard(tmp_path, board)
        board.until_printed(PROMPT)
        fill = "f = open('big', 'wb'); [f.write(bytes(4096)) for _ in range(80)]; f.close()"
        desk.told("exec", fill)

        problem = desk.refusal("deploy", "--yes")

        assert "is full" in problem and "fs rm" in problem
        assert desk.told("exec", "import os; print(os.listdir())") == "['big', 'boot.py']\n"
        desk.told("fs", "rm", ":big")
        assert "main.py" in desk.done("deploy")["written"]


def test_a_board_that_goes_away_in_the_middle_starts_no_half_node(desk: OneBoard) -> None:
    flash = desk.board.flash.path

    def pull() -> None:
        desk.board.until(lambda: b"modules.bin" in flash.read_bytes())
        desk.board.unplug()

    hand = threading.Thread(target=pull)
    hand.start()
    problem = desk.refusal("deploy")
    hand.join()

    assert "has gone away" in problem and "plug" in problem
    desk.board.plug_in()
    desk.board.until(lambda: desk.board.text.endswith(PROMPT))
    assert not desk.board.events("boot")
    assert archive.PATH in desk.done("deploy")["written"]


def test_a_board_whose_port_is_in_use_is_reached_by_the_network(deployed: OneBoard) -> None:
    file = deployed.folder / "cluster.toml"
    file.write_text(file.read_text() + '[app]\nname = "leader_led"\npin = 4\n')
    port = ports.open_port(str(deployed.board.port))
    try:
        done = deployed.done("deploy")
        again = deployed.done("deploy")
    finally:
        ports.close(port)

    assert {"raft-node.json", "apps/leader_led.mpy"} <= set(done["written"])
    assert again["was_up"] and not again["written"]


def out_of_reach(desk: OneBoard) -> None:
    """Let nobody find its node by the network."""
    file = desk.folder / "cluster.toml"
    free = on_free_ports(file, 1).nodes[1].client_port
    file.write_text(re.sub("client_port = .*", f"client_port = {free}", file.read_text()))


def test_a_port_in_use_is_told(deployed: OneBoard) -> None:
    out_of_reach(deployed)
    port = ports.open_port(str(deployed.board.port))
    try:
        result = deployed.run("deploy")
    finally:
        ports.close(port)

    assert result.exit_code == NOT_POSSIBLE
    assert "in use by another program" in result.stderr


def test_a_board_that_does_not_answer_is_told_and_stops_no_other(deployed: OneBoard) -> None:
    out_of_reach(deployed)
    deployed.board.silent = True

    result = deployed.run("deploy")

    assert result.exit_code == NOT_POSSIBLE
    assert "was not found: plug it in" in result.stderr
    assert "doesn't answer: press RESET on the board" in result.stderr


def test_a_wrong_chip_is_told(desk: OneBoard) -> None:
    file = desk.folder / "cluster.toml"
    file.write_text(file.read_text().replace("esp32c3_generic", "esp32_generic"))

    assert "has an esp32c3, and esp32_generic has an esp32: correct" in desk.refusal("deploy")


def test_a_network_that_is_not_there_is_told(deployed: OneBoard) -> None:
    deployed.told("exec", "f = open('wifi.off', 'w'); f.write('201'); f.close()")

    problem = deployed.refusal("deploy", "--force")

    assert "Wi-Fi (no_ap_found)" in problem and "raftctl monitor" in problem


def test_an_address_that_has_changed_is_told(deployed: OneBoard) -> None:
    file = deployed.folder / "cluster.toml"
    text = file.read_text()
    file.write_text(text.replace("127.0.0.1", "localhost"))
    assert deployed.done("deploy")["written"] == ["raft-node.json"]  # a name may be any address

    file.write_text(text.replace("127.0.0.1", "127.0.0.2"))

    assert "its address is 127.0.0.1, and node 1 has the host 127.0.0.2" in deployed.refusal(
        "deploy"
    )

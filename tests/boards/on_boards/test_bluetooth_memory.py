"""`up` and `flash` release Bluetooth's memory on a plain ESP32, and undo that."""

import json
from contextlib import contextmanager

import pytest
from click.testing import CliRunner

from host_tools.cli import main
from host_tools.device.repl import Repl
from host_tools.toolchain.memory import plan as memory
from tests.boards import images
from tests.boards.board import several
from tests.boards.several_boards import Desk

pytestmark = pytest.mark.slow

KEEP = "keep_bluetooth = true\n"
APP = """
from raft import Node
node = Node.from_config()
try:
    import bluetooth
    bluetooth.BLE().active(True)
except ImportError:
    print("as on a stock board")
node.run()
"""


@contextmanager
def desk_with(folder, count):
    with several(folder, count, "esp32") as boards:
        desk = Desk(folder, boards)
        desk.firmware.write_bytes(images.firmware("esp32", 0x1000, text=images.BLUETOOTH_TABLES))
        desk.init()
        yield desk


def edit(desk, old, new):
    desk.file.write_text(desk.file.read_text().replace(old, new))


def gained(board):
    return board.memory.heap - memory.HEAP


def test_up_converts_one_installed_board_and_converts_it_back(tmp_path):
    with desk_with(tmp_path, 3) as desk:
        one, other, _ = desk.boards
        image, up = desk.firmware.read_bytes(), ("1", *desk.ports, "--firmware", desk.firmware)
        with Repl(str(one.port)) as repl:
            repl.write("own.txt", b"mine", lambda size: None)
        desk.told("deploy", *desk.ports, "--yes")
        desk.told("put", "lamp", "on", "--timeout", "120")

        assert "node 1: Bluetooth's 39 KB of RAM were released" in desk.told("up", *up)

        assert gained(one) == pytest.approx(memory.GAIN, abs=256) and gained(other) < 100
        # The heap's second area takes eight more steps of ESP-IDF's heap.
        gains = memory.RELEASED_BYTES - 8 * memory.BLOCK_STEP
        assert one.memory.left - other.memory.left == gains, "the radio gains too"
        assert int(one.events("recovered")[-1].facts["last"]) and not one.events("learner")
        assert desk.firmware.read_bytes() == image
        assert "nothing: it was up" in desk.told("up", *up)
        listed = CliRunner().invoke(main, ["boards", *desk.ports]).stdout
        forms = [line.split()[-1] for line in listed.splitlines()[1:]]
        assert forms == ["released", "kept", "kept"]
        examined = desk.run("doctor").stdout  # over the network
        assert (examined.count(" released"), examined.count(" kept")) == (1, 2)
        checked = json.loads(desk.told("deploy", "--check", "--json"))
        assert {(row["released"], row["room_kb"]) for row in checked} == {(True, 8), (False, 8)}
        for record in (tmp_path / "symbols").glob("heap-*"):
            record.unlink()  # as on another computer, which learns the forms over the network
        assert desk.told("deploy").count("nothing: it was up") == 3

        edit(desk, "id = 1\n", f"id = 1\n{KEEP}")
        assert "released" not in desk.told("up", *up)

        assert gained(one) < 100 and desk.told("get", "lamp", "--timeout", "120") == "on\n"
        with Repl(str(one.port)) as repl:
            assert repl.read("own.txt") == b"mine"


def test_an_app_that_uses_bluetooth_gets_a_clear_error_and_up_gives_it_back(tmp_path):
    with desk_with(tmp_path, 1) as desk:
        assert desk.up()[0]["released"]
        (tmp_path / "apps").mkdir()
        (tmp_path / "apps" / "beacon.py").write_text(APP)
        desk.file.write_text(desk.file.read_text() + '\n[app]\nname = "beacon"\n')

        refused = desk.run("deploy", *desk.ports)

        assert refused.returncode == 2 and "Bluetooth's memory was released" in refused.stderr
        assert not desk.up()[0]["released"] and "as on a stock board" in desk.boards[0].text


def test_a_node_whose_boot_file_uses_bluetooth_is_not_converted(tmp_path):
    with desk_with(tmp_path, 1) as desk:
        desk.told("deploy", *desk.ports)
        with Repl(str(desk.boards[0].port)) as repl:
            repl.write("boot.py", b"def pair():\n    import bluetooth\n", lambda size: None)

        refused = desk.run("up", *desk.ports, "--firmware", desk.firmware, "--yes")

        assert refused.returncode == 2 and KEEP.strip() in refused.stderr


def test_flash_releases_it_when_it_is_asked_to_or_knows_the_board(tmp_path, monkeypatch):
    with desk_with(tmp_path, 1) as desk:
        (board,) = desk.boards

        def is_released(*options):
            words = ["flash", *desk.ports, "--firmware", str(desk.firmware), "--json", *options]
            return json.loads(CliRunner().invoke(main, words).stdout)["released"]

        assert not is_released() and is_released("--release-bluetooth")
        monkeypatch.chdir(tmp_path)
        assert is_released()
        desk.told("deploy", *desk.ports)
        assert gained(board) == pytest.approx(memory.GAIN, abs=256)

        assert not is_released("--keep-bluetooth")

        board.until(lambda: board.events("no_loan") and len(board.events("leader")) == 2)
        assert gained(board) < 100, "the plan for a released board doesn't starve a stock radio"


def test_a_kind_can_run_at_240_mhz(tmp_path):
    with desk_with(tmp_path, 1) as desk:
        (tmp_path / "boards" / "fast").mkdir(parents=True)
        kind = tmp_path / "boards" / "fast" / "board.toml"
        kind.write_text('like = "esp32c3_generic"\ncpu_mhz = 240\n')
        edit(desk, '"esp32_generic"', '"fast"')
        assert "set it to one of 160" in desk.run("deploy", "--check").stderr
        kind.write_text('like = "esp32_generic"\ncpu_mhz = 240\n')

        desk.told("deploy", *desk.ports)

        with Repl(str(desk.boards[0].port), fresh=False) as repl:
            assert repl.value("import machine; print(machine.freq())") == 240_000_000

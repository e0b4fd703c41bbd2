"""A board becomes a node whatever it ran before, and other devices at the computer go on."""

import json
import sys
from contextlib import ExitStack

import pytest

from host_tools.cli import prompts
from host_tools.config import boards, cluster
from host_tools.device import detect
from host_tools.device.repl import Repl
from host_tools.toolchain import symbols
from tests.boards import images
from tests.boards.board import PROMPT
from tests.boards.several_boards import PASSWORD, Desk
from tests.boards.tools import mpremote
from tests.boards.wired import AUTO_RESET, NO_LINES, WiredBoard, virtual_usb
from tests.host_tools.installation.ways import run
from tests.support.processes.terminals import PATIENCE_S, on_terminal

pytestmark = pytest.mark.slow

CHIP = "esp32c3"
OUR_TABLE = boards.load(f"{CHIP}_generic").partitions
RAFTCTL = sys.executable, "-m", "host_tools.cli"
LOOP = "import time\nwhile True:\n    print('tick')\n    time.sleep(0.1)\n"
SLOW = LOOP.replace("while True", "for _ in range(20)")
DEAF = "import micropython\nmicropython.kbd_intr(-1)\n" + LOOP
WITHOUT_ESP32 = "import sys\ndel sys.modules['esp32']\n" + LOOP


@pytest.fixture
def plug_in(tmp_path, monkeypatch):
    """Adds a blank board to a virtual USB, or one with MicroPython and the given programs."""
    monkeypatch.setenv("RAFTCTL_WIFI_PASSWORD", PASSWORD)
    with virtual_usb(tmp_path / "usb") as bus, ExitStack() as stack:

        def plug_in(table=images.STOCK_TABLE, **programs):
            board = WiredBoard(bus, CHIP, AUTO_RESET)
            if programs:
                images.install(board.flash, CHIP, table)
            stack.enter_context(board).until_printed(PROMPT if programs else "invalid header")
            if programs:
                install(board, **programs)
            return board

        yield plug_in


def install(board, **programs):
    with Repl(str(board.port)) as repl:
        for name, text in programs.items():
            repl.write(f"{name}.py", text.encode(), lambda size: None)
    board.press_reset()
    until_it_runs(board)


def file_names(board):
    with Repl(str(board.port), fresh=False) as repl:
        return repl.value("import os\nprint(os.listdir())")


def until_it_runs(board):
    board.until_printed("tick", board.text.count("tick") + 3)


@pytest.mark.parametrize(
    "table, boot",
    [
        pytest.param(images.STOCK_TABLE, LOOP, id="waits"),
        pytest.param(images.STOCK_TABLE, DEAF, id="deaf"),
        pytest.param(images.STOCK_TABLE, WITHOUT_ESP32, id="old"),
        pytest.param(OUR_TABLE, LOOP, id="flashed"),
    ],
)
def test_a_board_whose_boot_file_never_ends_is_saved_and_becomes_a_node(
    plug_in, tmp_path, table, boot
):
    desk = Desk(tmp_path, [plug_in(table, boot=boot)])
    desk.init()

    desk.told("up", "--firmware", desk.firmware, "--backup", tmp_path / "saved")

    assert [file.read_text() for file in tmp_path.glob("saved/*/boot.py")] == [boot]
    assert ("boot.py.old" in desk.said[-1]) == (table == OUR_TABLE)
    assert "wiped" not in desk.said[-1]
    desk.told("put", "a", "1", "--timeout", "60")


@pytest.mark.parametrize("boot", [LOOP, SLOW], ids=["endless", "slow"])
def test_a_boot_file_that_is_too_slow_for_the_guard_is_set_aside(plug_in, tmp_path, boot):
    desk = Desk(tmp_path, [plug_in()])
    desk.init()
    desk.up()
    install(desk.boards[0], boot=boot)
    without_app = desk.file.read_text()
    (tmp_path / "apps").mkdir()
    (tmp_path / "apps/needy.py").write_text("import absent_driver\n")
    desk.file.write_text(without_app + '[app]\nname = "needy"\n')

    assert "absent_driver" in desk.run("deploy").stderr
    assert "boot.py" in file_names(desk.boards[0])
    desk.file.write_text(without_app)
    desk.told("deploy")

    assert "boot.py.old" in desk.said[-1]


def test_boards_keep_their_boot_files_if_the_app_is_refused(plug_in, tmp_path):
    desk = Desk(tmp_path, [plug_in(OUR_TABLE, boot=LOOP) for _ in range(2)])
    desk.init()
    (tmp_path / "apps").mkdir()
    (tmp_path / "apps/needy.py").write_text("import absent_driver\n")
    desk.file.write_text(desk.file.read_text() + '[app]\nname = "needy"\n')

    for command in ["deploy"], ["up", "--firmware", desk.firmware]:
        refused = desk.run(*command, "--yes")

        assert "absent_driver" in refused.stderr and "boot.py.old" not in refused.stderr
        for board in desk.boards:
            until_it_runs(board)


def test_a_program_runs_again_if_its_board_is_refused_after_the_backup(plug_in, tmp_path):
    desk = Desk(tmp_path, [plug_in(boot=LOOP)])
    desk.init()

    refused = desk.run("deploy", "--backup", tmp_path / "saved")

    assert refused.returncode == 2 and "flash it first" in refused.stderr
    until_it_runs(desk.boards[0])


def test_no_function_of_an_interrupted_program_is_called_in_place_of_a_builtin(plug_in, tmp_path):
    valve = "import os\ndef open(*valves):\n    os.mkdir('flooded')\n" + LOOP
    board = plug_in(main=valve)

    detect.ask(str(board.port), may_reset=False)
    until_it_runs(board)
    prompts.save(str(board.port), board.mac, tmp_path / "saved")

    assert "flooded" not in file_names(board)
    assert [file.read_text() for file in tmp_path.glob("saved/*/main.py")] == [valve]


def test_a_program_that_works_behind_the_prompt_keeps_its_variables(plug_in):
    board = plug_in(main=LOOP)
    with Repl(str(board.port)) as repl:
        repl.run("text = files = facts = 7")

    assert detect.ask(str(board.port), may_reset=False).runs == detect.AT_REPL

    assert "7 7 7" in mpremote(board.port, "resume", "exec", "print(text, files, facts)").stdout


def test_a_program_behind_the_prompt_starts_again_if_it_took_a_soft_reset(plug_in):
    board = plug_in(main=LOOP)
    with Repl(str(board.port), fresh=False) as repl:
        # Like a timer that prints, this garbles every reply.
        repl.run("import builtins\nbuiltins.print = lambda *a, say=print, **k: say('21 C', *a)")

    assert detect.ask(str(board.port), may_reset=False).runs == detect.AT_REPL

    until_it_runs(board)


@pytest.mark.parametrize("config", [{"id": 4711}, {"id": 2, "nodes": ["shed", "barn"]}], ids=str)
def test_the_settings_of_another_program_do_not_make_its_board_a_node(plug_in, config):
    board = plug_in(boot=LOOP)
    with Repl(str(board.port), fresh=False) as repl:
        repl.write("config.json", json.dumps(config).encode(), lambda size: None)

    found = detect.ask(str(board.port), may_reset=False)

    assert (found.node, sorted(dict(found.files))) == (None, ["boot.py", "config.json"])


def test_another_device_is_opened_only_by_name_and_then_runs_again(plug_in, tmp_path):
    board, pico = plug_in(), plug_in(main=WITHOUT_ESP32)
    pico.unplug()
    pico.wiring, pico.product = NO_LINES, (0x2E8A, 0x0005)
    pico.plug_in()
    until_it_runs(pico)

    said = run(*RAFTCTL, "boards", cwd=tmp_path, with_stderr=True)

    assert board.mac in said and "(2e8a:0005)" in said
    assert "KeyboardInterrupt" not in pico.text
    run(*RAFTCTL, "boards", pico.port, cwd=tmp_path, status=1)
    assert "KeyboardInterrupt" in pico.text
    until_it_runs(pico)


def test_a_mute_flash_chip_is_blamed_on_the_pins(plug_in, tmp_path):
    board = plug_in()
    rom, spi = board.loader, board.loader.chip.spi
    board.flash.program = lambda at, data: None
    rom._run_spi_command = lambda: rom._registers.update({spi + rom.chip.w0: 0xFFFFFF, spi: 0})
    image = Desk(tmp_path, [board]).firmware

    said = run(*RAFTCTL, "flash", "--firmware", image, cwd=tmp_path, status=2, with_stderr=True)

    assert "strapping pins" in said and "communicate with the flash chip" in said
    assert "cable" not in said


def test_flash_overwrites_only_listed_boards_and_asks_as_up_does(plug_in, tmp_path):
    blank, used, other = plug_in(), plug_in(main=LOOP), plug_in(main=LOOP)
    desk = Desk(tmp_path, [blank, used])
    desk.init()
    flash = *RAFTCTL, "flash", "--firmware", desk.firmware

    said = run(*flash, cwd=tmp_path, status=2, with_stderr=True)

    assert said.count("written and verified") == 1 and "main.py" in said
    until_it_runs(used)
    rows = json.loads(run(*flash, "--yes", "--json", cwd=tmp_path))
    assert {row["mac"]: bool(row["written"]) for row in rows} == {blank.mac: False, used.mac: True}
    until_it_runs(other)


def test_init_says_what_it_goes_without_and_add_says_what_it_needs(plug_in, tmp_path):
    first = plug_in()
    desk = Desk(tmp_path, [first])
    desk.init("--port", str(tmp_path / "absent"))
    assert "only 1 of 2 ports" in desk.said[-1] and "survives no failure" in desk.said[-1]
    first.unplug()
    second = plug_in()

    refused = desk.run("add", "2", "--timeout", "1")

    assert f"--mac {second.mac}" in refused.stderr and "firewall" not in refused.stderr
    assert [*cluster.load(desk.file).nodes] == [1]


def test_three_boards_become_a_cluster_with_one_cable(plug_in, tmp_path):
    desk = Desk(tmp_path, [plug_in()])
    with on_terminal([*RAFTCTL, "init", "--ssid", "home"], folder=tmp_path) as (shown, process):
        for count in 1, 2:
            shown.until(f"{count} of 3")
            desk.boards[-1].unplug()
            desk.boards.append(plug_in())
            shown.type(b"\n")
        shown.until("raftctl up 1")
        assert process.wait(PATIENCE_S) == 0
    desk.keep_to_loopback()
    desk.boards[-1].unplug()
    symbols.save(tmp_path, 2, "to a former board", symbols.Symbols({}, []))

    for node, board in enumerate(desk.boards, 1):
        board.plug_in()
        said = desk.told("up", str(node), "--firmware", desk.firmware)
        assert (f"`raftctl up {node + 1}`" in said) == ("Next is" in said) == (node < 3)
        board.unplug()

    for board in desk.boards:
        board.plug_in()
    desk.told("put", "a", "1", "--timeout", "60")
    macs = {node: board.mac for node, board in enumerate(desk.boards, 1)}
    desk.boards.reverse()
    desk.init("--force")
    assert {id: node.mac for id, node in cluster.load(desk.file).nodes.items()} == macs

"""`raftctl deploy` of an app's folder by cable: its files, its memory, and Microdot."""

import json
import shutil
from pathlib import Path
from urllib.request import ProxyHandler, build_opener

import microdot
import pytest

from host_tools import folders
from host_tools.config.boards import BOARD_FILE
from host_tools.config.free_ports import free_port
from host_tools.device import detect
from tests.boards.apps import running
from tests.boards.apps.running import NODE, SHOWING
from tests.boards.board import PSRAM_HEAP
from tests.boards.one_board import KIND, PLAN_TOLERANCE, deployed, done_before  # noqa: F401

pytestmark = pytest.mark.slow


@pytest.fixture
def desk(deployed):  # noqa: F811
    """With a node that leads, and `mine` as the app of its cluster."""
    file = deployed.folder / "cluster.toml"
    file.write_text(file.read_text() + '\n[app]\nname = "mine"\n')
    deployed.board.until(lambda: deployed.board.events("leader"))
    return deployed


def write(desk, program):
    shutil.rmtree(desk.folder / "apps", ignore_errors=True)
    return running.write(desk.folder, program, before=NODE, after="node.run()\n")


def last_said(desk):
    return [line for line in desk.board.text.splitlines() if line.startswith("app: ")][-1][5:]


def test_data_files_follow_the_folder_and_what_the_app_writes_stays(desk):
    files = "--- www/index.html\n{}\n--- config.json\n{}\n".format
    write(desk, SHOWING + files("one", "default") + "--- gone/old.txt\nold\n--- pack/a.py\n")
    desk.done("deploy")
    assert json.loads(last_said(desk)) == ["one", "old", "default", None, None]

    write(desk, SHOWING + files("two", "default"))
    done = desk.done("deploy")

    assert json.loads(last_said(desk)) == ["two", None, "changed by the app", None, "+"]
    assert sorted(done["removed"]) == ["apps/gone/old.txt", "apps/pack/a.mpy"]
    assert "apps/mine.mpy" not in done["written"] and not done["warnings"]

    write(desk, SHOWING + files("two", "new default"))
    (warning,) = desk.done("deploy")["warnings"]

    assert json.loads(last_said(desk)) == ["two", None, "new default", "changed by the app", "++"]
    assert "kept as config.json.old" in warning
    assert "pack" not in desk.told("fs", "ls", "apps") and "gone" not in desk.told("fs", "ls")


RESERVE = 13_000


def test_the_heap_is_measured_and_what_the_app_allocates_counts(desk):
    keep = "kept = [bytearray(500) for _ in range({})]\n".format
    write(desk, keep(0))
    first = desk.done("deploy")
    free = first["heap_free"]
    assert 0 <= free - desk.planned_free() < PLAN_TOLERANCE and not first["warnings"]

    count = (free - RESERVE) // 500
    write(desk, keep(count))
    second = desk.done("deploy")

    assert set(second["written"]) == {"apps/mine.mpy", "raft-node.json", "main.py"}
    assert second["heap_free"] < free - 500 * count
    assert "the heap is low" in second["warnings"][0]

    write(desk, keep((free + RESERVE) // 500))
    assert "more than the board can take from its radio" in desk.refusal("deploy")


DOTS = """
import asyncio

@node.task
async def show_progress():
    while True:
        print(".", end="")
        await asyncio.sleep(0.05)
"""


def test_an_app_that_prints_without_ending_its_line_is_deployed(desk):
    write(desk, DOTS)

    done = desk.done("deploy")

    assert done["heap_free"] and not done["warnings"]
    assert ".[raft] " in desk.board.text
    assert detect.ask(str(desk.board.port)).runs == "leader"


# The thread doesn't print: its text could land inside the line of an event, which is then lost.
THREAD = """
import asyncio, time

in_thread = []

def wait_for_ever():
    in_thread.append("waits")
    while True:
        time.sleep(0.5)

@node.task
async def report():
    while not in_thread:
        await asyncio.sleep(0.1)
    print("app:", in_thread[0])

@node.task
async def wait():
    time.sleep(0.4)
    await node.in_thread(wait_for_ever)
"""


def test_blocking_is_warned_of_and_a_board_with_a_thread_can_be_deployed_again(desk):
    write(desk, THREAD)
    (warning,) = desk.done("deploy")["warnings"]
    assert "task wait has blocked the node" in warning and "node.in_thread" in warning
    desk.board.until_printed("app: waits")

    write(desk, 'print("app: next")\n')
    desk.done("deploy")

    assert last_said(desk) == "next"


def test_a_task_that_hangs_at_once_fails_its_deployment(desk):
    write(desk, "@node.task\nasync def spin():\n    while True:\n        pass\n")

    assert "a loop without `await`" in desk.run("deploy").stderr
    assert "task spin has blocked the node until the watchdog" in desk.refusal("deploy", "--force")
    assert not desk.board.events("safe_mode")


WEB = """
from microdot import Microdot, send_file
settings = node.dict("settings")
app = Microdot()

@app.route("/")
async def index(request):
    return send_file("www/index.html")

@app.route("/dim/<room>/<int:percent>")
async def dim(request, room, percent):
    await settings.set(room, percent)
    return {room: settings[room]}

@node.task
async def serve():
    await app.start_server(port=%d)
--- www/index.html
<h1>Shed</h1>
"""


def test_microdot_beside_large_texts_is_refused_without_psram_and_serves_with_it(desk):
    port = free_port()
    texts = "".join(f"text{i} = '{i:.>500}'\n" for i in range(40))  # too much for this C3
    apps = write(desk, texts + 'relay = node.output(4, lock="light")' + WEB % port)
    shutil.copytree(Path(microdot.__file__).parent, apps / "lib" / "microdot")
    before = desk.told("fs", "ls", "apps")

    refusal = desk.refusal("deploy")

    for part in "missing", "bytes of apps/mine.py", "PSRAM":
        assert part in refusal
    assert desk.told("fs", "ls", "apps") == before

    kind = shutil.copytree(folders.BOARDS / KIND.name, desk.folder / "boards" / KIND.name)
    text = (kind / BOARD_FILE).read_text()
    (kind / BOARD_FILE).write_text(text.replace("kb = 110", "kb = 4000"))
    desk.board.heap = PSRAM_HEAP
    desk.board.plug_in()
    desk.board.until_printed("recovered", desk.board.text.count("recovered") + 1)
    assert desk.done("deploy")["heap_free"] > 1 << 20

    browser = build_opener(ProxyHandler({}))
    for path, page in ("", b"<h1>Shed</h1>\n"), ("dim/hall/30", b'{"hall": 30}'):
        with browser.open(f"http://127.0.0.1:{port}/{path}", timeout=30) as answer:
            assert answer.read() == page
    with desk.client() as client:
        assert client.get("settings/hall") == b"30"


def test_a_module_that_may_be_for_another_platform_is_a_warning(desk):
    write(desk, "def on_a_computer():\n    import threading\n--- machine.py\n")

    result = desk.run("deploy")

    assert result.exit_code == 0
    assert "warning: apps/machine.py is left out" in result.stderr
    assert "apps/mine.py may import threading" in result.stderr


def test_the_configuration_of_layout_1_makes_way_for_the_apps_own(desk):
    desk.told("exec", "import os; os.rename('raft-node.json', 'config.json')")
    write(desk, SHOWING)

    done = desk.done("deploy")

    assert "config.json" in done["removed"] and json.loads(last_said(desk)) == [None] * 5
    assert "config.json" not in desk.done("deploy", "--force")["removed"]
    assert json.loads(last_said(desk))[2] == "changed by the app"

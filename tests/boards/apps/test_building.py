"""The firmware depends on what an app uses, is cached, and the two have to fit into the heap."""

import json
import re
from dataclasses import replace

import pytest
from click.testing import CliRunner

from host_tools.cli import main
from host_tools.cli.options import NOT_POSSIBLE
from host_tools.config.target import Target
from host_tools.device.messages.log_parser import Item
from host_tools.ops.deploy.checks import apps
from host_tools.ops.memory import memory_advice
from host_tools.raftlib import FIRMWARE, limits
from host_tools.toolchain import building
from host_tools.toolchain.errors import BuildError
from host_tools.toolchain.firmware import cache, features, linked_firmware
from host_tools.toolchain.memory import costs
from host_tools.toolchain.memory import plan as memory
from tests.boards import deployed, sizes
from tests.boards.apps import running
from tests.boards.apps.running import BOARD, NODE
from tests.boards.board import RELEASED_HEAP
from tests.support.processes.clusters import free_cluster

pytestmark = pytest.mark.slow

BLINK = "import machine\nsettings = node.dict('settings')\nshow = lambda: settings.local('ms')\n"


@pytest.fixture
def build(tmp_path):

    def build_it(program):
        running.write(tmp_path, program, before=NODE, after="\nnode.run()\n")
        return building.build("mine", BOARD, tmp_path)

    return build_it


def check(folder, *arguments, setting="keep_bluetooth = true"):
    file = deployed.cluster(folder, 3, {}).path
    text = file.read_text().replace("[cluster]\n", f"[cluster]\n{setting}\n")
    file.write_text(text + '[app]\nname = "mine"\n')
    (folder / "secrets.toml").unlink()
    return CliRunner().invoke(main, ["deploy", "--check", "--cluster", str(file), *arguments])


def steps(count, more=""):
    """A program of many small functions with long names. The last one fails if it is called."""
    step = "def take_the_step_number_{0}(litres_{0}):\n    return litres_{0} // ({0} % {1})\n"
    text = "".join(step.format(i, count) for i in range(1, count + 1))
    return f"{text}print(take_the_step_number_2(8))\n{more}\n"


def failing_steps(count, more=""):
    return f"{steps(count, more)}take_the_step_number_{count}(1)\n"


def test_an_edit_of_the_app_changes_one_file_and_links_nothing(build, monkeypatch):
    before = build(BLINK).files
    monkeypatch.setattr(linked_firmware, "build", None)
    more = "class Valve:\n    def turn(self):\n        self.state = machine.Pin(4).irq()\n"

    after = build(BLINK.replace("ms", "pause_ms") + more + "Valve().turn()").files

    assert [path for path in after if after[path] != before.get(path)] == ["apps/mine.mpy"]


def test_what_is_not_used_takes_no_heap(build):
    plain = build(BLINK).memory.node

    assert build(BLINK + "settings.on_change(print)").memory.node > plain + 1000


def test_an_app_without_a_schedule_gets_no_code_for_one(build):
    plain = build(BLINK)

    other = build(BLINK + "import micropython\nmicropython.schedule(print, 1)\n")

    assert other.files["raft/program.mpy"] == plain.files["raft/program.mpy"]
    assert not [path for path, data in plain.files.items() if re.search(b"run_st|sntp_", data)]


def test_a_scheduled_pump_needs_bluetooths_memory_and_runs_with_it(build, tmp_path):
    app = """
    relay = node.output(26, lock="pump")

    @node.schedule("pump", every_s=600)
    async def water(run):
        print("board", node.id, "waters for", 30)
        relay.on()
        await run.sleep(30)
    """

    assert build(app).memory.missing
    with running.board(tmp_path / "apps", RELEASED_HEAP) as board:
        running.until_printed(board, "waters for 30")
        board.world.timeline.run_until(board.world.timeline.now + 35_000)

        assert not board.ends and "Error" not in board.log.read_text()
        assert board.memory.left >= limits.RADIO_BYTES


def test_a_schedule_that_could_not_be_resumed_for_lack_of_heap_is_refused(build, tmp_path):
    app = """
    relay = node.output(26, lock="pump")

    @node.schedule("pump", every_s=600, resume=%s)
    async def water(run):
        relay.on()
        await run.sleep(300)
    """
    assert not build(app % False).memory.work.footprints["run"]
    assert build(app % False).memory.node < build(app % True).memory.node - 1000
    assert build(app % True).memory.missing

    new, stock = check(tmp_path, setting=""), check(tmp_path)

    assert new.exit_code == 0 and "warning" not in new.stderr
    assert stock.exit_code == NOT_POSSIBLE and "remove `keep_bluetooth`" in stock.stderr


def test_the_keys_stay_hidden_where_the_heap_has_no_room_to_share_anything_else(build):
    serving = "import machine, os\nmachine.RTC().memory()\n[open(name) for name in os.listdir()]\n"

    assert build(serving).shared == ("rtc", "files")
    cramped = build(f"{serving}TABLE = {bytes(60_000)!r}\n")

    assert cramped.shared == ("files",) and "board/app_files.mpy" in cramped.files


def test_a_cache_that_is_damaged_or_can_not_be_written_only_costs_time(tmp_path, monkeypatch):
    board = Target.parse(BOARD)
    made = cache.firmware(None, board)
    links = []
    monkeypatch.setattr(linked_firmware, "build", lambda *given: links.append(given) or made)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    assert cache.firmware(None, board) == cache.firmware(None, board) == made and len(links) == 1

    (file,) = tmp_path.glob("raftctl/linked/*")
    whole = file.read_bytes()
    for damaged in b"", whole[:-100], whole[:9000] + bytes(50) + whole[9050:]:
        file.write_bytes(damaged)
        assert cache.firmware(None, board) == made
    monkeypatch.setenv("XDG_CACHE_HOME", str(file))

    assert cache.firmware(None, board) == made and len(links) == 5


def test_the_table_of_the_api_has_every_public_method():
    classes = {"dict": "Dict", "counter": "Counter", "machine": "Machine", "client": "Client"}
    for name, kind in classes.items():
        part = features.PARTS[name]
        source = (FIRMWARE / f"{part.module.replace('.', '/')}.py").read_text()
        body = source.partition(f"class {kind}:")[2].partition("\n\n\n")[0]
        methods = re.findall(r"^    (?:async )?def ([a-z]\w*)\(self(.*)\):", body, re.M)
        listed = {*part.attributes.split(), *part.asking.split(), "opened"}
        assert methods and {method for method, _ in methods} <= listed
        given = {name for _, listed in methods for name in re.findall(r", (\w+)", listed)}
        assert given - {"began"} <= set(part.keywords.split())  # Only the firmware passes that.


def test_a_name_that_the_firmware_does_not_have_is_refused(build):
    with pytest.raises(BuildError, match=r"imports Lost from raft\.lock"):
        build("from raft.lock import Lost")


def test_check_prints_the_budget_without_a_board_or_secrets(build, tmp_path):
    built = build(BLINK + "import gauge\n--- lib/gauge.py\nimport on_the_board\n")

    printed, (row,) = check(tmp_path), json.loads(check(tmp_path, "--json").stdout)

    assert printed.exit_code == 0
    figures = dict(re.findall(r"^(\S.*?) +([\d,]+) *$", printed.stdout, re.M))
    heap = int(figures.pop("heap").replace(",", ""))
    assert heap == memory.HEAP + built.memory.loan
    assert figures.pop("of that, from the radio", "0") == f"{built.memory.loan:,}"
    assert set(figures) == {"node", *row["modules"], "keys and values", "reserve"}
    assert sum(int(figure.replace(",", "")) for figure in figures.values()) == heap
    assert set(row["modules"]) == {"apps/mine.py", "apps/lib/gauge.py"} and row["room_kb"] == 8
    assert "apps/lib/gauge.py imports on_the_board" in printed.stderr


def test_check_assumes_that_up_releases_bluetooths_memory_on_a_new_board(build, tmp_path):
    assert build(steps(400)).memory.missing

    new, stock = check(tmp_path, setting=""), check(tmp_path)

    assert new.exit_code == 0 and "assumes that `raftctl up` has released" in new.stderr
    assert stock.exit_code == NOT_POSSIBLE and "assumes a stock" in stock.stderr


def test_check_says_what_is_missing(build, tmp_path):
    missing = build(steps(600)).memory.missing

    printed = check(tmp_path)

    assert printed.exit_code == NOT_POSSIBLE and missing > 0
    assert f"{missing:,} bytes of memory are missing" in printed.stderr
    assert "--force" in printed.stderr and printed.stderr.count("; or ") <= 1


@pytest.mark.parametrize(
    "program, sign",
    [
        ("import ssl", "apps/mine.py imports ssl"),
        ("def later():\n    from tls import SSLContext", "apps/mine.py imports tls"),
        ("import cloud\n--- lib/cloud.py\nimport ssl", "apps/lib/cloud.py imports ssl"),
        ("URL = 'https://example.org/weather/today?token=secret'", "apps/mine.py names an address"),
        ("host = 'a'\nurl = f'https://{host}/'", "apps/mine.py names an address with https://"),
        ("PAGE = '<a href=\"https://example.org\">'\nURL = 'http://example.org'", ""),
        ("import mq\n--- lib/mq.py\ndef f(a):\n    if a == 'https://':\n        import ssl", ""),
    ],
)
def test_tls_is_a_warning_without_psram(tmp_path, program, sign):
    running.write(tmp_path, program + "\n", before=NODE, after="node.run()\n")

    printed = check(tmp_path)

    assert printed.exit_code == 0 and ("TLS" in printed.stderr) == bool(sign)
    if sign:
        assert f"warning: {sign}" in printed.stderr and "secret" not in printed.stderr
        assert "esp32_psram" in printed.stderr and "[[client]]" in printed.stderr


@pytest.mark.parametrize("kind, warns", [("esp32_generic", True), ("esp32_psram", False)])
@pytest.mark.usefixtures("unlinked")
def test_deploy_warns_of_https_in_the_settings_unless_there_is_psram(tmp_path, kind, warns):
    running.write(tmp_path, "", before=NODE, after="node.run()\n")
    app = {"name": "mine", "urls": ["https://example.org"]}

    warned = apps.warnings(deployed.cluster(tmp_path, 1, app, kind_name=kind), False)

    assert ("setting `urls` names an address with https://" in str(warned)) == warns


def test_tls_on_a_client_board_is_no_warning_and_has_a_sound_budget(tmp_path):
    running.write(tmp_path, "import ssl\n", before=NODE, after="node.run()\n")
    file = deployed.cluster(tmp_path, 1, {}).path
    client = f'mac = "{deployed.mac(9)}"\nboard = "{deployed.KIND}"\napp = {{ name = "mine" }}\n'
    file.write_text(f"{file.read_text()}\n[[client]]\nid = 9\n{client}")

    printed = CliRunner().invoke(main, ["deploy", "--check", "--cluster", str(file)])

    assert "client with mine" in printed.stdout and "TLS" not in printed.stderr, printed.output
    # Its heap is smaller than an ESP32's, since it leaves memory to TLS.
    assert "80,000" in printed.stdout and not re.search(r" -\d", printed.stdout)


def test_a_client_that_is_too_large_fits_once_it_does_without_tls(tmp_path):
    tables = "".join(f"T{i} = b'{i:0900}'\n" for i in range(36))
    file = deployed.cluster(tmp_path, 1, {}).path
    client = f'mac = "{deployed.mac(9)}"\nboard = "{deployed.KIND}"\napp = "mine"\n'
    file.write_text(f"{file.read_text()}\n[[client]]\nid = 9\n{client}")

    def checked(program):
        running.write(tmp_path, program, before=NODE, after="node.run()\n")
        return CliRunner().invoke(main, ["deploy", "--check", "--cluster", str(file)])

    advice = checked(f"import ssl\n{tables}").stderr.splitlines()[-1]

    assert "without TLS, for which the heap is 32,000 bytes smaller" in advice
    assert not re.search("client board|ROMFS|Bluetooth|import less", advice)
    assert checked(tables).exit_code == 0


@pytest.mark.usefixtures("unlinked")
def test_check_looks_at_the_own_app_of_a_node_that_has_no_board_yet(tmp_path):
    running.write(tmp_path, "", before=NODE, after="node.run()\n")
    (tmp_path / "apps" / "boiler.py").write_text("this is not Python at all")
    file = free_cluster(tmp_path / "cluster.toml", 2).path
    file.write_text(file.read_text().replace("id = 1\n", 'id = 1\napp = "boiler"\n'))

    printed = CliRunner().invoke(main, ["deploy", "--check", "--cluster", str(file)])

    assert printed.exit_code == NOT_POSSIBLE and "boiler" in printed.output


@pytest.mark.parametrize("room_kb", [3, 5])
@pytest.mark.usefixtures("unlinked")
def test_check_warns_if_keys_that_expire_have_no_room(tmp_path, room_kb):
    app = '@node.task\nasync def go():\n    await node.dict("a").set("b", 1, ttl_s=5)\n'
    running.write(tmp_path, app, before=NODE, after="node.run()\n")

    printed = check(tmp_path, setting=f"room_kb = {room_kb}")

    assert ("`ttl_s`" in printed.output) == (room_kb == 3), printed.output


@pytest.mark.parametrize(
    "setting, named, mended",
    [
        ("keep_bluetooth = true", "remove `keep_bluetooth`", ""),
        ("room_kb = 24", r"lower `room_kb` in cluster.toml to (\d+)", "room_kb = {}"),
    ],
)
def test_the_app_fits_after_the_first_remedy(build, tmp_path, setting, named, mended):
    build(steps(400))

    found = re.search(f"To make it fit, {named}", check(tmp_path, setting=setting).stderr)

    assert found and check(tmp_path, setting=mended.format(*found.groups())).exit_code == 0


@pytest.mark.parametrize(
    "missing, remedies",
    [
        (100, ["release it", 'set `link = "wifi"`']),
        (20_000, ["release it", "use a board with PSRAM"]),
        (38_000, ['release it, and also set `link = "wifi"`']),
        (90_000, ["use a board with PSRAM"]),
    ],
)
def test_a_refusal_names_only_remedies_that_suffice(missing, remedies):
    board = Target.parse(BOARD | {"espnow"})
    plan = replace(memory.for_board(board, 200_000), modules={"mine.py": 480}, counts={"lock": 1})
    plan = replace(plan, node=plan.node - plan.missing + missing)

    named = memory_advice.refusal(plan, board, "release it").partition("fit, ")[2].split("; or ")

    assert [one[: len(start)] for one, start in zip(named, remedies, strict=True)] == remedies


def test_an_app_that_only_fits_with_short_names_runs_and_its_traceback_is_read(build, tmp_path):
    built = build(failing_steps(170))

    (note,) = built.notes
    assert "shortened" in note and not built.memory.missing
    assert b"take_the_step_number_100" not in built.files["apps/mine.mpy"]
    with running.board(tmp_path / "apps") as board:
        said = running.until_printed(board, "ZeroDivisionError")
    assert "\n4\n" in said
    traceback = said[said.index("Traceback") : said.index("ZeroDivisionError")].strip()
    read = built.symbols.read(Item(0, "", 1, "traceback", traceback, raw=traceback.encode())).text
    assert 'File "apps/mine.py", line 342, in take_the_step_number_170' in read


@pytest.mark.parametrize(
    "observer",
    [
        "globals()",
        "print(take_the_step_number_1.__name__)",
        "import on_the_board",
        "hasattr(1, 'a')",
    ],
)
def test_names_that_could_be_observed_stay(build, observer):
    built = build(failing_steps(170, observer))

    assert b"take_the_step_number_100" in built.files["apps/mine.mpy"]
    assert built.memory.loan > built.memory.usual_loan


def test_names_in_texts_keywords_and_tasks_stay(build):
    more = (
        "take_the_step_number_3(litres_3=1)\nprint('{0.take_the_step_number_4}')\n"
        "async def water_the_garden(): pass"
    )

    code = build(failing_steps(170, more)).files["apps/mine.mpy"]

    assert b"take_the_step_number_100" not in code
    assert code.count(b"take_the_step_number_4\0") == 1
    assert b"litres_3\0" in code and b"water_the_garden" in code


LAYOUT_BYTES = 256  # by which the same program's heap differs with the paths of checkout and flash
MEASURING = """
import asyncio, gc
@node.task
async def measure():
    await asyncio.sleep(5)
    gc.collect()
    print("used", gc.mem_alloc())
"""


def test_the_estimate_is_close_to_what_a_board_measures_and_not_below_it(build, tmp_path):
    def used(program):
        estimated = build(program + MEASURING).memory
        with running.board(tmp_path / "apps") as board:
            measured = re.search(r"used (\d+)", running.until_printed(board, "used"))[1]
        return memory.HEAP - estimated.free - costs.CHIP_ALLOWANCE, int(measured)

    small = used("")
    similar = [used(steps(count)) for count in (79, 80, 81)]

    # The estimate is that of a leader of five, and this node is alone.
    most = sizes.cluster_bytes() + 2048
    assert all(0 <= estimated - measured < most for estimated, measured in (small, *similar))
    # In some layouts a stale pointer keeps a KB of garbage, which is no part of the app's size.
    large = min(similar, key=lambda figures: figures[1])
    estimated, measured = large[0] - small[0], large[1] - small[1]
    assert abs(estimated - measured) < measured / 10 + 2 * LAYOUT_BYTES

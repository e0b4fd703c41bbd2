"""`init`, `flash`, `up` and `deploy` go by the memory that a board has."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from host_tools.cli import main, prompts
from host_tools.config import boards, cluster
from host_tools.config.partitions import RAFT, Partition
from host_tools.device import downloads, heaps
from host_tools.device.heaps import Measured
from host_tools.device.images import partition_table
from host_tools.toolchain import building
from host_tools.toolchain.memory import plan as memory
from tests.boards import images, one_board, rom
from tests.boards.apps import running
from tests.boards.board import HEAP, PROMPT, PSRAM_HEAP, Board, flashed
from tests.boards.fill import fill_up
from tests.boards.greenhouse import Greenhouse
from tests.boards.one_board import PLAN_TOLERANCE, PORT, OneBoard

pytestmark = pytest.mark.slow

KB = 1024
WROVER = "Generic ESP32 module with SPIRAM with ESP32"
S3_OCTAL = "Generic ESP32S3 module with Octal-SPIRAM with ESP32S3"
S3_PSRAM_EFUSE = 0x60007054  # bits 3 and 4: 1 for 8 MB, 2 for 2 MB


@pytest.fixture(autouse=True)
def own_folders(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.setattr(downloads, "FOLDER", tmp_path / "downloads")
    yield
    building.forget()


@contextmanager
def desk_with(
    folder: Path, kind: str, heap: str = HEAP, machine: str = "", table: str = ""
) -> Iterator[OneBoard]:
    """A board at its prompt. kind: as cluster.toml says. table: the kind that it was flashed as."""
    one_board.described(folder)
    file = folder / "cluster.toml"
    file.write_text(file.read_text().replace(one_board.KIND.name, kind))
    flashed_as = boards.load(table or kind)
    board = flashed(folder / PORT, flashed_as.chip, partitions=flashed_as.partitions)
    board.heap, board.machine = heap, machine
    with board:
        board.until_printed(PROMPT)
        yield OneBoard(folder, board)


def init(board: Board, typed: str = "") -> tuple[str, Result]:
    """The kind that `raftctl init` writes for the board."""
    file = board.port.with_name("new.toml")
    arguments = ["init", "--cluster", str(file), "--port", str(board.port), "--link", "espnow"]
    result = CliRunner().invoke(main, [*arguments, "--force"], typed)
    assert result.exit_code == 0, result.output
    return cluster.load(file).nodes[1].board, result


def image(folder: Path, name: str, machine: str = "", chip: str = "esp32") -> Path:
    folder.mkdir(exist_ok=True)
    data = images.firmware(chip, boards.FIRMWARE_OFFSETS[chip], text=machine.encode())
    (folder / name).write_bytes(data)
    return folder / name


def log_of(board: Board) -> Partition:
    table = board.flash.read(partition_table.OFFSET, partition_table.TABLE_BYTES)
    return next(part for part in partition_table.decode(table) or () if part.name == RAFT)


def room(desk: OneBoard) -> int:
    with desk.client() as client:
        client.put("led", b"on")  # which waits for a leader
        return int(client.statuses()[1]["room"])


@pytest.mark.parametrize(
    "table, heap, machine, kind",
    [
        ("esp32_generic", PSRAM_HEAP, WROVER, "esp32_psram"),
        ("esp32_generic", HEAP, WROVER, "esp32_generic"),  # that build would have found PSRAM
        ("esp32s3_generic", PSRAM_HEAP, "", "esp32s3_psram"),
        ("esp32s3_generic", PSRAM_HEAP, S3_OCTAL, "esp32s3_psram_octal"),
    ],
)
def test_init_recognises_psram_by_micropython(tmp_path, table, heap, machine, kind):
    with desk_with(tmp_path, table, heap, machine) as desk:
        found, result = init(desk.board)

    assert found == kind and "--board" not in result.stderr


@pytest.mark.parametrize(
    "efuse, kind", [(0, "esp32s3_generic"), (2, "esp32s3_psram"), (1, "esp32s3_psram_octal")]
)
def test_init_and_flash_recognise_the_psram_of_a_blank_s3(tmp_path, monkeypatch, efuse, kind):
    monkeypatch.setitem(rom.CHIPS["esp32s3"].registers, S3_PSRAM_EFUSE, efuse << 3)
    image(downloads.FOLDER, "ESP32_GENERIC_S3-v1.26.1.bin", "", "esp32s3")
    image(downloads.FOLDER, "ESP32_GENERIC_S3-SPIRAM_OCT-v1.26.1.bin", S3_OCTAL, "esp32s3")
    with Board(tmp_path / PORT, "esp32s3") as board:
        assert init(board)[0] == kind

        result = CliRunner().invoke(main, ["flash", "--port", str(board.port), "--json"])

    assert json.loads(result.stdout)["board"] == kind
    assert (S3_OCTAL.encode() in board.flash.path.read_bytes()) == kind.endswith("octal")


def test_init_asks_where_psram_can_not_be_seen(tmp_path, monkeypatch):
    with desk_with(tmp_path, "esp32_generic") as desk:
        found, result = init(desk.board)
        assert found == "esp32_generic" and "pass --board esp32_psram" in result.stderr

        monkeypatch.setattr(prompts, "is_somebody_there", lambda: True)
        assert init(desk.board, "y\n")[0] == "esp32_psram"
        assert init(desk.board, "\n")[0] == "esp32_generic"


def test_up_gives_a_blank_wrover_its_variant_and_128_kb(tmp_path):
    one_board.described(tmp_path)
    file = tmp_path / "cluster.toml"
    file.write_text(file.read_text().replace(one_board.KIND.name, "esp32_psram"))
    given = image(tmp_path, "plain.bin"), image(tmp_path, "spiram.bin", WROVER)
    board = Board(tmp_path / PORT)
    board.heap, board.machine = PSRAM_HEAP, WROVER
    with board:
        desk = OneBoard(tmp_path, board)
        desk.done("up", *[f"--firmware={file}" for file in given])

        assert room(desk) == 128 * KB
        assert WROVER.encode() in board.flash.path.read_bytes()
        assert init(board)[0] == "esp32_psram"  # by the heap that the running node reports


def test_psram_under_a_plain_kind_is_used_and_the_log_stays(tmp_path):
    with desk_with(tmp_path, "esp32_generic", PSRAM_HEAP, WROVER) as desk:
        log, file = log_of(desk.board), tmp_path / "cluster.toml"

        done = desk.done("deploy")

        assert done["heap_free"] > 1 << 20 and done["room_kb"] is None and room(desk) == 24 * KB

        # Even without the measurement, `up` keeps the MicroPython that uses the PSRAM,
        heaps.save(cluster.load(file), cluster.load(file).nodes[1], Measured())
        image(downloads.FOLDER, "ESP32_GENERIC-v1.26.1.bin")
        assert desk.done("up")["was_up"]

        # and no command moves the log for another kind
        spiram = image(downloads.FOLDER, "ESP32_GENERIC-SPIRAM-v1.26.1.bin", WROVER)
        plain = file.read_text()
        file.write_text(plain.replace("esp32_generic", "esp32_psram"))
        for command in "deploy", "up":
            assert "has a raft log of 256 KB, and esp32_psram one of 768" in desk.refusal(command)
        file.write_text(plain)
        arguments = ["flash", "--port", desk.port, "--firmware", str(spiram), "--json"]
        assert json.loads(CliRunner().invoke(main, arguments).stdout)["board"] == "esp32_generic"
        with desk.client() as client:
            assert client.get("led") == b"on" and log_of(desk.board) == log


def test_a_kind_with_psram_is_refused_where_micropython_finds_none(tmp_path):
    with desk_with(tmp_path, "esp32_psram") as desk:
        assert "flash ESP32_GENERIC-SPIRAM" in desk.refusal("deploy")
        assert "raft" not in desk.told("fs", "ls")


def test_a_c3_has_room_beside_an_app_that_fills_an_esp32(tmp_path):
    running.write(tmp_path, "", before=running.NODE, after="node.run()\n")
    free = building.build("mine", running.BOARD, tmp_path).memory.free
    constants = "".join(f"t{i} = b'{i:03}{'.' * 500}'\n" for i in range(free // 500))
    running.write(tmp_path, constants, before=running.NODE, after="node.run()\n")
    with desk_with(tmp_path, "esp32c3_generic") as desk:
        file = tmp_path / "cluster.toml"
        file.write_text(file.read_text() + '\n[app]\nname = "mine"\n')
        assert building.build("mine", running.BOARD, tmp_path).memory.room_kb == memory.MIN_ROOM_KB
        assert "bytes of memory are missing" not in desk.run("deploy", "--check").stderr

        done = desk.done("deploy")

        assert done["room_kb"] > memory.MIN_ROOM_KB
        rows = [row.rsplit(None, 1) for row in desk.run("deploy", "--check").stdout.splitlines()]
        sizes = {name: int(size.replace(",", "")) for name, size in rows[1:]}
        assert sizes["heap"] - sizes.get("of that, from the radio", 0) == 128_000
        assert 0 <= desk.board.memory.heap - sizes["heap"] < KB  # It has got its whole loan.
        assert 0 <= done["heap_free"] - desk.planned_free() < PLAN_TOLERANCE
        assert not done["warnings"]
        assert desk.done("deploy")["was_up"]


def test_a_heap_of_128000_bytes_holds_the_larger_store(tmp_path, monkeypatch):
    monkeypatch.setenv("BOARD_FIRST_HEAP", "64000")
    monkeypatch.setattr(heaps, "load", lambda *_: Measured(128_000))
    house = Greenhouse(tmp_path, 3, {}, is_measured=True)
    try:
        house.do(lambda: fill_up(house.described.path))
        statuses = house.statuses()
    finally:
        house.end()

    for board in house.boards:
        used, limit = statuses[board.id]["state"]
        assert statuses[board.id]["room"] == 15 * KB and 30 * KB < used <= limit
        assert statuses[board.id]["restarts"] == 0
        assert board.memory.heap - board.memory.most > 10_240


def test_a_deployment_over_the_network_notices_psram(tmp_path):
    house = Greenhouse(tmp_path, 1, {}, PSRAM_HEAP)  # deployed as a plain ESP32
    try:
        assert house.status()["room"] == 8 * KB and house.status()["heap_free"] > 1 << 20

        assert [job.problem for job in house.deploy()] == [""]

        assert house.status()["room"] == 24 * KB
    finally:
        house.end()

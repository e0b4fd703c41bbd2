"""How far a board's heap may grow, and the record of that."""

from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from host_tools.config import boards
from host_tools.config.boards import ANY_PSRAM, OCTAL, QUAD
from host_tools.config.target import Target
from host_tools.device import flashing, heaps
from host_tools.device.heaps import Measured
from host_tools.toolchain.memory import plan
from tests.boards import deployed


@pytest.mark.parametrize(
    "heap, largest, free, reach",
    [
        (56_000, 102_400, 110_000, 112_000),  # an ESP32
        (64_000, 102_400, 110_000, 128_000),  # a C3
        (128_000, 36_000, 44_000, 128_000),  # the same, after boot.py has made it grow
        (64_000, 200_000, 230_000, 128_000),  # a second growth would starve the radio
        (64_000, 230_000, 260_000, 256_000),
        (64_000, 150_000, 260_000, 128_000),  # no block is large enough for it
        (0, 100_000, 100_000, 112_000),
    ],
)
def test_the_heap_doubles_while_the_radio_keeps_enough(heap, largest, free, reach):
    assert heaps.reach(heap, largest, free) == reach


@pytest.mark.parametrize("was_on", [False, True])
@pytest.mark.parametrize(
    "version, heap", [((1, 29), 56_000), ((1, 29), 64_000), ((1, 30), 55_552), ((1, 30), 63_488)]
)
def test_the_plan_has_the_heap_of_the_boards_version(tmp_path, version, heap, was_on):
    described, largest = deployed.cluster(tmp_path, 1, {}), 59_392 if was_on else 102_400
    reply = heap + largest + 16, largest, 110_000, was_on, "ESP32", version
    heaps.save(described, described.nodes[1], heaps.measure(SimpleNamespace(value=lambda _: reply)))

    planned = plan.for_board(Target.parse(heaps.kind_of(described, described.nodes[1]).config()))

    assert planned.heap == 2 * heap and planned.max_kb >= plan.USUAL_ROOM_KB


def test_a_measurement_changes_the_kind_of_that_board_alone(tmp_path: Path) -> None:
    described = deployed.cluster(tmp_path, 3, {})
    heaps.save(described, described.nodes[1], Measured(4 << 20, "SPIRAM"))
    heaps.save(described, described.nodes[2], Measured(128_000))

    first, second, third = (heaps.kind_of(described, m) for m in described.nodes.values())

    assert first.has_psram and first.micropython == "ESP32_GENERIC-SPIRAM"
    assert first.partitions == third.partitions and first.state_kb == 24
    assert Target.parse(second.config()).heap_bytes == 128_000 and not second.has_psram
    assert third == replace(boards.load(deployed.KIND), is_released=False)

    heaps.save(described, described.nodes[1], Measured())
    assert heaps.kind_of(described, described.nodes[1]) == third


@pytest.mark.parametrize("kind", ["esp32s3_generic", "xiao_c3", "esp32c6_generic"])
def test_a_board_has_its_chips_heap_until_it_is_measured(tmp_path: Path, kind: str) -> None:
    described = deployed.cluster(tmp_path, 3, {}, kind_name=kind)
    heaps.save(described, described.nodes[2], Measured(112_000))
    heaps.save(described, described.nodes[3], Measured(256_000))

    kinds = [heaps.kind_of(described, member) for member in described.nodes.values()]

    sizes = [Target.parse(kind.config()).heap_bytes for kind in kinds]
    assert sizes == [128_000, 112_000, 256_000]


@pytest.mark.parametrize(
    "text", ["", "[]", '{"bytes": "4"}', '{"bytes": 1}', '{"bytes": 4000000, "variant": "*"}']
)
def test_a_damaged_record_counts_as_none(tmp_path: Path, text: str) -> None:
    described = deployed.cluster(tmp_path, 1, {})
    heaps.save(described, described.nodes[1], Measured(128_000))
    (file,) = (tmp_path / heaps.FOLDER).iterdir()
    file.write_text(text)

    assert heaps.load(described, described.nodes[1]) == Measured()


@pytest.mark.parametrize(
    "chip, features, types",
    [
        ("esp32", "Wi-Fi, BT, Embedded Flash, Embedded PSRAM, Vref calibration", (QUAD,)),
        ("esp32", "Wi-Fi, BT", ANY_PSRAM),
        ("esp32s2", "Wi-Fi, No Embedded Flash, No Embedded PSRAM", ANY_PSRAM),
        ("esp32s3", "Wi-Fi, Embedded PSRAM 16MB (AP_1v8)", (OCTAL,)),
    ],
)
def test_psram_by_esptools_features(chip, features, types):
    assert flashing.psram_of(chip, features) == types

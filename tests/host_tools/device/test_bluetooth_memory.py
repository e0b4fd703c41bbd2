"""Which images get Bluetooth's memory released, and what changes in them."""

import pytest

from host_tools.device.images import firmware_image
from host_tools.device.images.bluetooth_memory import TABLES, is_released, release
from tests.boards import images
from tests.boards.images import BLUETOOTH_TABLES, image

RANGES, CONTROLLER = TABLES


@pytest.mark.parametrize("size", range(4000, 4020, 4))  # each place of the checksum in its block
@pytest.mark.parametrize("padding", [b"", b"\xff" * 100])
def test_only_the_tables_the_checksum_and_the_digest_change(size, padding):
    stock = image("esp32", size, text=BLUETOOTH_TABLES) + padding

    released = release(stock)

    assert released == image("esp32", size, text=b"".join(TABLES.values())) + padding
    assert firmware_image.is_whole(released, "esp32")
    assert is_released(released) and not is_released(stock) and release(released) == released


OTHERS = {
    "no tables": image("esp32", 4000),
    "one table": image("esp32", 4000, text=RANGES),
    "a table twice": image("esp32", 4000, text=BLUETOOTH_TABLES + CONTROLLER),
    "another chip": image("esp32s3", 4000, text=BLUETOOTH_TABLES),
    "PSRAM": image("esp32", 4000, text=BLUETOOTH_TABLES + b"ESP32 module with SPIRAM"),
    "signed": image("esp32", 4000, text=BLUETOOTH_TABLES).ljust(8192, b"\xff") + b"\xe7\2",
    "damaged": image("esp32", 4000, text=BLUETOOTH_TABLES)[:-32] + bytes(32),
}


@pytest.mark.parametrize("name", OTHERS)
def test_any_other_image_stays_unchanged(name):
    assert release(OTHERS[name]) == OTHERS[name]


def test_code_is_never_changed(monkeypatch):
    monkeypatch.setattr(images, "LOAD_ADDRESS", 0x40080000)
    code = image("esp32", 4000, text=BLUETOOTH_TABLES)

    assert firmware_image.is_whole(code, "esp32") and release(code) == code

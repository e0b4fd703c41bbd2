"""Three virtual ESP32s without PSRAM that serve the owner's page."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from host_tools.config.free_ports import free_port
from host_tools.device.images import bluetooth_memory
from host_tools.virtual.loopback import ADDRESSES
from tests.boards import images
from tests.boards.board import PROMPT, Board, flashed
from tests.boards.several_boards import Desk

PASSWORD = "rain or shine ☂"
APP_BYTES = 8192


def save_app_and_password(folder: Path, app: str) -> None:
    """The app is called `pump`."""
    (folder / "apps").mkdir()
    (folder / "apps" / "pump.py").write_text(app, "utf-8")
    with (folder / "secrets.toml").open("a", encoding="utf-8") as secrets:
        secrets.write(f'\n[page]\npassword = "{PASSWORD}"\n')


def released(folder: Path, number: int) -> Board:
    """With MicroPython as `raftctl up` flashes it, and an address of its own; its power is off."""
    board = flashed(folder / f"ttyUSB{number}", "esp32", f"24:0a:c4:00:00:{number:02x}")
    stock = images.image("esp32", APP_BYTES // 2, text=images.BLUETOOTH_TABLES, says=images.STOCK)
    board.flash.erase(images.APP_OFFSET, APP_BYTES)
    board.flash.program(images.APP_OFFSET, bluetooth_memory.release(stock))
    board.address = ADDRESSES[number]
    return board


@contextmanager
def serving(
    folder: Path, app: str, last_node: str = ""
) -> Iterator[tuple[Desk, list[tuple[str, int]]]]:
    """The desk, and the address of each board's page. last_node: more lines for its section."""
    port = free_port()
    with ExitStack() as stack:
        boards = [stack.enter_context(released(folder, number)) for number in range(3)]
        for board in boards:
            board.until_printed(PROMPT)
        desk = Desk(folder, boards)
        desk.init()
        save_app_and_password(folder, app)
        text = desk.file.read_text().replace("[cluster]\n", f"[cluster]\npage = {port}\n")
        desk.file.write_text(text + last_node.format(port=port) + '\n[app]\nname = "pump"\n')
        desk.told("deploy", *desk.ports)
        yield desk, [(board.address, port) for board in boards]

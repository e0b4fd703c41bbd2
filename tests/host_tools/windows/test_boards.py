"""Virtual boards on Linux, which raftctl on Windows reaches by TCP."""

import json
from contextlib import ExitStack
from pathlib import Path

import pytest

from host_tools.config.boards import FIRMWARE_OFFSETS
from host_tools.config.cluster import LOOPBACK
from tests.boards.board import PROMPT, flashed, several
from tests.boards.bridge import bridged
from tests.boards.images import firmware
from tests.boards.several_boards import CHIP, PASSWORD
from tests.host_tools.installation.trial import with_free_ports
from tests.host_tools.windows.wine import (
    PATIENT,
    RAFTCTL,
    Program,
    on_console,
    run,
    until_ended,
    until_shown,
)

pytestmark = pytest.mark.slow


LEAVE = b"\x1d"  # Ctrl-]
APP = """\
import asyncio

from parts.words import GREETING
from raft import Node

node = Node.from_config()


@node.task
async def greet():
    while True:
        with open("data/name.txt") as file:
            print(GREETING, file.read())
        await asyncio.sleep(1)


node.run()
"""


def write_app(folder: Path) -> None:
    """With subfolders and Windows' line ends."""
    files = {"greeter.py": APP, "parts/words.py": 'GREETING = "grüß"\n', "data/name.txt": "Łódź"}
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, "utf-8", newline="\r\n")


def test_blank_boards_become_a_cluster_that_the_monitor_shows(tmp_path: Path, folder: Path) -> None:
    with several(tmp_path, 2, CHIP, blank=True) as boards, ExitStack() as stack:
        # By rfc2217, each command of esptool waits for the port's settings: minutes in all.
        urls = [stack.enter_context(bridged(board.port, "socket")) for board in boards]
        ports = [word for url in urls for word in ("--port", url)]
        (folder / "firmware.bin").write_bytes(firmware(CHIP, FIRMWARE_OFFSETS[CHIP]))
        run(
            RAFTCTL,
            "init",
            *ports,
            "--ssid",
            "Küche",
            folder=folder,
            RAFTCTL_WIFI_PASSWORD=PASSWORD,
        )
        file = folder / "cluster.toml"
        text = with_free_ports(file.read_text("utf-8"), file, len(boards))
        text = text.replace("[cluster]\n", f'[cluster]\nbroadcast = "{LOOPBACK}"\n')
        file.write_text(f'{text}\n[app]\nname = "greeter"\n', "utf-8")
        write_app(folder / "apps")

        said = run(RAFTCTL, "up", *ports, "--firmware", "firmware.bin", "--json", folder=folder)

        for row in json.loads(said):
            assert "application" in row["flashed"], row
            assert any(name.endswith("parts/words.mpy") for name in row["written"]), row
        run(RAFTCTL, "put", "lamp", "on", *PATIENT, folder=folder)

        urls[1] = stack.enter_context(bridged(boards[1].port, "rfc2217"))
        with Program(RAFTCTL, "monitor", *urls, "--log-dir", "logs", folder=folder) as monitor:
            for text in ("role=leader", "role=follower", "grüß Łódź"):
                monitor.until_printed(text)
        assert list(folder.glob("logs/*.log"))


def test_the_repl_takes_keys_from_the_console(tmp_path: Path, folder: Path) -> None:
    with flashed(tmp_path / "port", CHIP) as board, bridged(board.port, "socket") as url:
        board.until_printed(PROMPT)
        with on_console(RAFTCTL, "repl", url, folder=folder) as (shown, process):
            until_shown(shown, "leaves")
            shown.until_keys_are_taken_singly()
            shown.type(b"print(6 * 7)\r")
            until_shown(shown, r"7\)42>>>")
            shown.type(LEAVE)

            assert until_ended(shown, process) == 0

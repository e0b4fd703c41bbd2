"""`make demo-boards`: the README's way from blank flash to a new leader, on virtual boards.

Each command is a process of the real raftctl, which sees a virtual USB in place of the real one.
"""

import os
import re
import select
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, chdir, contextmanager, suppress
from pathlib import Path
from typing import Any

from host_tools import micropython
from host_tools.cli import make_advice
from host_tools.client import Client, ClusterError
from host_tools.config import boards, cluster
from host_tools.config.free_ports import PORTS_VARIABLE
from host_tools.terminal import is_somebody_there
from host_tools.ui.screens import Keyboard
from tests.boards import images
from tests.boards.board import Board
from tests.boards.several_boards import PASSWORD, Desk
from tests.boards.wired import AUTO_RESET, WiredBoard, virtual_usb
from tests.support import progress

RAFTCTL = sys.executable, "-m", "host_tools.cli"
CHIP = "esp32"
COUNT = 3
TIMEOUT_S = 60.0
POLL_S = 0.1
QUIT_KEYS = b"qQ\x1d"
SHOW_CURSOR = "\x1b[?25h"
INTRODUCTION = """
Three virtual ESP32 boards with blank flash are plugged in.
Real:     raftctl, esptool, mpremote, and the Raft firmware under MicroPython.
Imitated: USB, the chips with their ROM loaders and flash, and Wi-Fi (loopback).
          firmware.bin stands in for the image that `make firmware` downloads;
          a board that has it runs MicroPython's Unix port.
No real port is opened. The project is in a temporary folder."""
KEYS_HINT = "1, 2 or 3 pulls or restores that plug; q quits"
# This process reads the keys, so the monitor names these in the place of its own.
WITH_HINT = (
    sys.executable, "-c",
    f"from host_tools.ui import monitor; monitor.KEYS = {KEYS_HINT!r}\n"
    "from host_tools.cli.group import main; main()",
)  # fmt: skip


class DemoError(Exception):
    """A step has failed; the message says which."""


def announce(*words: str) -> dict[str, str]:
    """Print a command as a user of make types it, and return the environment that make gives it."""
    target = words[0] if words[0] in make_advice.TARGETS else "raftctl"
    print("\n$", make_advice.spelled(f"`raftctl {shlex.join(words)}`", target).strip("`"))
    return os.environ | {make_advice.TARGET_VARIABLE: target}


def run(*words: str) -> None:
    if status := progress.run([*RAFTCTL, *words], env=announce(*words), stdin=subprocess.DEVNULL):
        raise DemoError(f"`raftctl {words[0]}` has failed with status {status}")


@contextmanager
def monitoring(**options: Any) -> Iterator["subprocess.Popen[bytes]"]:
    with subprocess.Popen([*WITH_HINT, "monitor"], **options) as monitor:
        try:
            yield monitor
        finally:
            monitor.terminate()


def watch_with_keys(nodes: dict[int, Board]) -> None:
    """The monitor draws on the user's terminal, while this process reads the keys."""
    size = shutil.get_terminal_size()
    environment = announce("monitor") | {"LINES": str(size.lines), "COLUMNS": str(size.columns)}
    plugs = {ord(str(node)): board for node, board in nodes.items()}
    with ExitStack() as stack:
        idle_terminal = os.openpty()  # Without a keyboard, the monitor would show no table.
        for end in idle_terminal:
            stack.callback(os.close, end)
        keyboard = stack.enter_context(Keyboard())
        monitor = stack.enter_context(monitoring(env=environment, stdin=idle_terminal[1]))
        while monitor.poll() is None:
            select.select([sys.stdin], [], [], POLL_S)
            keys = keyboard.read()
            if keys is None or any(key in QUIT_KEYS for key in keys):
                return
            for board in filter(None, map(plugs.get, keys)):
                (board.unplug if board.port.exists() else board.plug_in)()
        raise DemoError(f"the monitor has ended with status {monitor.returncode}")


class Reports:
    """Prints a monitor's lines, and keeps the role that each node has reported last."""

    def __init__(self, monitor: "subprocess.Popen[bytes]") -> None:
        assert monitor.stdout
        self._output = monitor.stdout
        self.roles: dict[int, str] = {}

    def leaders(self) -> set[int]:
        return {node for node, role in self.roles.items() if role == "leader"}

    def print_until(self, condition: Callable[[], object], awaited: str) -> None:
        deadline = time.monotonic() + TIMEOUT_S
        while not condition():
            left_s = deadline - time.monotonic()
            is_ready = left_s > 0 and select.select([self._output], [], [], left_s)[0]
            if not is_ready or not (line := self._output.readline().decode(errors="replace")):
                raise DemoError(f"the monitor hasn't shown {awaited}")
            print(line, end="")
            if report := re.search(r" n(\d) .* stat .*role=(\w+)", line):
                self.roles[int(report[1])] = report[2]


def fail_over(nodes: dict[int, Board], file: Path) -> None:
    """Pull the leader's plug, and check that the others keep one write and commit another."""
    run("put", "before", "1")
    with monitoring(env=announce("monitor"), stdout=subprocess.PIPE, bufsize=0) as monitor:
        seen = Reports(monitor)
        seen.print_until(lambda: len(seen.roles) == COUNT and len(seen.leaders()) == 1, "a leader")
        (old,) = seen.leaders()
        print(f"\nPulling the plug of node {old}, the leader.\n")
        nodes[old].unplug()
        seen.print_until(lambda: seen.leaders() - {old}, "a new leader")
        (new,) = seen.leaders() - {old}
    run("put", "after", "2")
    with Client(file) as client:
        values = client.get("before"), client.get("after")
    if values != (b"1", b"2"):
        raise DemoError(f"a write was lost: the cluster has {values}")
    print(f"\nNode {new} has taken over from node {old}, and both writes were read back.")


def demonstrate(folder: Path) -> None:
    with chdir(folder), virtual_usb(folder / "usb") as bus, ExitStack() as stack:
        plugged = [stack.enter_context(WiredBoard(bus, CHIP, AUTO_RESET)) for _ in range(COUNT)]
        desk = Desk(folder, plugged)
        image = images.firmware(CHIP, boards.FIRMWARE_OFFSETS[CHIP], text=images.BLUETOOTH_TABLES)
        desk.firmware.write_bytes(image)
        print(INTRODUCTION)
        run("init", "--ssid", "home")
        desk.keep_to_loopback()
        if not sys.stdout.isatty():  # On a terminal, `up` says so itself.
            print("\nThe first `make up` links the firmware, which can take half a minute.")
        run("up", "--firmware", desk.firmware.name)
        by_mac = {board.mac: board for board in plugged}
        nodes = {node.id: by_mac[node.mac] for node in cluster.load(desk.file).nodes.values()}
        if is_somebody_there():
            with suppress(KeyboardInterrupt):  # Ctrl-C is another way to quit a monitor.
                watch_with_keys(nodes)
        else:
            fail_over(nodes, desk.file)


def main() -> None:
    for number in signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, lambda number, frame: sys.exit(128 + number))
    # The user's own settings may name real ports or a real cluster.
    for name in list(os.environ):
        if name.startswith(("RAFTCTL_", "ESPTOOL_")) and name != PORTS_VARIABLE:
            del os.environ[name]
    os.environ["RAFTCTL_WIFI_PASSWORD"] = PASSWORD
    os.environ["XDG_CACHE_HOME"] = str(micropython.TOOLS / "cache")
    sys.stdout.reconfigure(line_buffering=True)
    try:
        with tempfile.TemporaryDirectory(prefix="raft-") as folder:
            demonstrate(Path(folder))
    except (DemoError, ClusterError) as error:
        sys.exit(f"The demo has stopped: {error}.")
    except KeyboardInterrupt:
        sys.exit(128 + signal.SIGINT)
    finally:
        if sys.stdout.isatty():  # The last output of an interrupted command isn't relayed.
            print(SHOW_CURSOR, end="", flush=True)


if __name__ == "__main__":
    main()

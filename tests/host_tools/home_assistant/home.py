"""Virtual boards, `raftctl bridge`, Mosquitto and the real Home Assistant, all on loopback."""

import signal
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from host_tools.client import Client
from tests.boards.apps.broker import HOST, Broker
from tests.boards.board import several
from tests.boards.several_boards import CHIP, Desk
from tests.host_tools.home_assistant.instance import PATIENCE_S, HomeAssistant
from tests.support.processes.node_process import Process


class Home:
    """Three boards as `raftctl init` leaves them, a broker, and Home Assistant.

    Call `configure`, `desk.up` and `start_bridge` next. lines: what the bridges have printed.
    """

    def __init__(self, stack: ExitStack, folder: Path, *init_options: str) -> None:
        self._stack = stack
        self.broker = Broker(folder)
        stack.callback(self.broker.switch_off)
        self.broker.switch_on()
        self.assistant = stack.enter_context(HomeAssistant(folder / "config", self.broker.port))
        self.desk = Desk(folder, stack.enter_context(several(folder, 3, CHIP)))
        self.desk.init(*init_options)
        self._initial = self.desk.file.read_text("utf-8")
        self.client = stack.enter_context(Client(self.desk.file, PATIENCE_S))
        self.lines: list[str] = []

    def configure(self, sections: str) -> None:
        """Write cluster.toml with the broker and these sections, such as [app] and [[entity]]."""
        mqtt = f'[mqtt]\nhost = "{HOST}"\nport = {self.broker.port}\nstatus_s = 5\n'
        self.desk.file.write_text(f"{self._initial}\n{mqtt}\n{sections}", "utf-8")

    def start_bridge(self) -> None:
        command = [*self.desk.raftctl, "bridge", "--cluster", str(self.desk.file)]
        self.bridge = Process(command, lines=self.lines)
        self._stack.callback(self.bridge.end, signal.SIGKILL)


@contextmanager
def running(folder: Path, *init_options: str) -> Iterator[Home]:
    """Fails at the end if Home Assistant has logged a warning, or a bridge a traceback."""
    with ExitStack() as stack:
        home = Home(stack, folder, *init_options)
        try:
            yield home
        finally:
            print("bridge:", *home.lines, "Home Assistant:", home.assistant.warnings, sep="\n")
    assert not home.assistant.warnings
    assert not any("Traceback" in line for line in home.lines)

"""The real Home Assistant, as a process that a test can look into."""

import json
import select
import socket
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple, Self

from tests.boards.apps.broker import HOST
from tests.host_tools.home_assistant.downloads import PYTHON, is_installed

SERVER = Path(__file__).with_name("server.py")
PATIENCE_S = 180.0
POLL_S = 0.05
# At each start, about the computer
HARMLESS = "zlib_ng and isal are not available", "does not have any enabled IPv4 addresses"


class Entity(NamedTuple):
    """state: None if it is only in the registry. device: its name."""

    state: str | None
    attributes: dict[str, Any]
    device: str | None


class HomeAssistant:
    """It runs within the context, and uses the broker on that port of loopback.

    folder: for its configuration, registries and log, which outlive `stop` and `start`.
    """

    def __init__(self, folder: Path, broker_port: int) -> None:
        self._folder = folder
        self._port = broker_port
        self._log = folder / "stderr.log"

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *exc_info: object) -> None:
        self.stop()

    def start(self) -> None:
        """Returns at once; the first request waits until it has started."""
        assert is_installed(), "run `make test-home-assistant`"
        interfaces = [name for _, name in socket.if_nameindex()]
        assert interfaces == ["lo"], "Home Assistant needs a network namespace with only loopback"
        self._folder.mkdir(exist_ok=True)
        (self._folder / "configuration.yaml").touch()
        with self._log.open("a") as log:
            self._process = subprocess.Popen(
                [PYTHON, "-I", SERVER, self._folder, HOST, str(self._port)],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True,
            )  # fmt: skip

    def stop(self) -> None:
        if self._process.returncode is None:
            try:
                self._process.communicate(timeout=PATIENCE_S)
            finally:
                self._process.kill()

    @property
    def warnings(self) -> str:
        """The warnings and errors that it has logged."""
        lines = self._log.read_text("utf-8").splitlines()
        return "\n".join(line for line in lines if not any(text in line for text in HARMLESS))

    def entities(self) -> dict[str, Entity]:
        """By their ids."""
        return {name: Entity(**found) for name, found in self._request("entities").items()}

    def states(self) -> dict[str, str | None]:
        return {name: entity.state for name, entity in self.entities().items()}

    def act(self, action: str, entity_id: str, **data: object) -> None:
        """As a user does: `act("switch.turn_on", "switch.pump")`."""
        error = self._request("act", action, {"entity_id": entity_id, **data})
        assert not error, error

    def use_units(self, system: str) -> None:
        """As in the general settings: "metric" or "us_customary"."""
        self._request("units", system)

    def until(self, condition: Callable[[dict[str, str | None]], object]) -> None:
        """Wait until the condition is true of `states`."""
        end = time.monotonic() + PATIENCE_S
        while not condition(states := self.states()):
            assert time.monotonic() < end, f"{json.dumps(states, indent=1)}\n{self.warnings}"
            time.sleep(POLL_S)

    def until_shown(self, wanted: dict[str, str]) -> None:
        """Wait until these entities have these states."""
        self.until(lambda states: wanted.items() <= states.items())

    def _request(self, *request: object) -> Any:
        assert self._process.stdin and self._process.stdout
        print(json.dumps(request), file=self._process.stdin, flush=True)
        has_replied = select.select([self._process.stdout], [], [], PATIENCE_S)[0]
        reply = has_replied and self._process.stdout.readline()
        assert reply, f"Home Assistant doesn't reply:\n{self.warnings}"
        return json.loads(reply)

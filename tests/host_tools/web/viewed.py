"""`raftctl view` as a process, for tests."""

import json
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from websockets.sync.client import ClientConnection, connect

from host_tools.raftlib import FIRMWARE

END_S = 30
PATIENCE_S = 60
SOURCE = """
from host_tools import cli
from host_tools.device import ports
ports.found = lambda: {!r}
cli.main()
"""


@contextmanager
def viewed(folder: Path, *options: str, ports: Sequence[Path] = ()) -> Iterator[str]:
    """The address of the page; see `started`."""
    with started(folder, *options, ports=ports) as (_, address):
        yield address


@contextmanager
def started(folder: Path, *options: str, ports: Sequence[Path] = ()) -> Iterator[tuple[int, str]]:
    """The id of the process, and the address of the page.

    folder: where it has what is only for a while. ports: at which it finds boards.
    """
    source = SOURCE.format([str(port) for port in ports])
    process = subprocess.Popen(
        [sys.executable, "-c", source, "view", "--no-browser", *options],
        cwd=folder,
        env={**os.environ, "TMPDIR": str(folder), "PYTHONPATH": str(FIRMWARE.parent)},
        stdout=subprocess.PIPE,
        text=True,
    )
    assert process.stdout
    try:
        yield process.pid, process.stdout.readline().strip()
        process.send_signal(signal.SIGINT)
        assert process.wait(END_S) == 0
    finally:
        process.kill()
        process.communicate()


def speaking(address: str, origin: str | None = None) -> ClientConnection:
    """origin: of the page that speaks; by default the view's own."""
    parts = urlsplit(address)
    place = f"ws://{parts.netloc}{parts.path}live"
    return connect(place, origin=origin or f"http://{parts.netloc}", max_size=None, proxy=None)


def heard(page: ClientConnection, wanted: Callable[[Any], bool]) -> Any:
    """The first record of that sort."""
    while True:
        told = json.loads(page.recv(PATIENCE_S))
        for record in told if isinstance(told, list) else []:
            if wanted(record):
                return record


def refusal(page: ClientConnection, asked: Any) -> str:
    """Why that isn't done."""
    page.send(asked if isinstance(asked, str) else json.dumps(asked))
    while True:
        told = json.loads(page.recv(PATIENCE_S))
        if isinstance(told, dict):
            return str(told["error"])

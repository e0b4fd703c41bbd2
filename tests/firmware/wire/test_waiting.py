"""On an ESP32, the wait for sockets calls the node's handlers itself (raft/interpreter.py)."""

import os
import subprocess
from pathlib import Path

import pytest

from host_tools.folders import FIRMWARE
from tests.support.runner.needs import need_micropython

SCENES = (
    "without_waking_its_task", "error_reaches_the_task", "reopened_by_the_handler",
    "apps_socket_beside_a_flood", "tasks_beside_a_flood",
)  # fmt: skip


@pytest.mark.parametrize("scene", SCENES)
def test_a_datagram_is_handled(scene):
    script = Path(__file__).with_name("on_an_esp32.py")
    done = subprocess.run(
        [*need_micropython(), script, scene],
        env={**os.environ, "MICROPYPATH": f"{FIRMWARE}:{FIRMWARE.parent}:.frozen"},
        capture_output=True, text=True, timeout=60,
    )  # fmt: skip

    assert (done.returncode, done.stdout + done.stderr) == (0, "")

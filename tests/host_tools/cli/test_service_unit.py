"""The systemd unit of manual/raftctl.md."""

import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from host_tools import manual
from host_tools.client import Client
from tests.support.processes.clusters import free_cluster
from tests.support.runner.needs import lacking

PATIENCE_S = 60.0


@pytest.fixture
def unit(tmp_path: Path) -> str:
    """With this installation, and folders of the test."""
    page = manual.markdown("raftctl", "as-a-service")
    (text,) = re.findall(r"```ini\n(.*?)```", page, re.S)
    text = text.replace("/opt/raft/bin", str(Path(sys.executable).parent))
    return re.sub("/etc/raft|/var/lib/raft", str(tmp_path), text)


def test_systemd_has_nothing_to_say_against_it(unit: str, tmp_path: Path) -> None:
    if not shutil.which("systemd-analyze"):
        lacking("systemd-analyze", "install systemd, on Linux")
    file = tmp_path / "raft-node@1.service"
    file.write_text(unit, encoding="utf-8")

    done = subprocess.run(["systemd-analyze", "verify", file], capture_output=True, text=True)

    assert done.returncode == 0 and file.name not in done.stderr, done.stderr


@pytest.mark.slow
def test_its_command_runs_a_node_that_ends_well_when_it_is_stopped(
    unit: str, tmp_path: Path
) -> None:
    described = free_cluster(tmp_path / "cluster.toml", 1)
    (command,) = re.findall(r"^ExecStart=(.*)", unit.replace("%i", "1"), re.M)

    with subprocess.Popen(command.split(), cwd="/", stdout=subprocess.DEVNULL) as node:
        try:
            with Client(described.path, PATIENCE_S) as client:
                client.put("lamp", "on")
        finally:
            node.terminate()

    assert node.returncode == 0
    assert (tmp_path / "node-1" / "raft.flash").exists()

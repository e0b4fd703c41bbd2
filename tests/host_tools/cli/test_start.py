"""Short commands import little, because that takes most of their time."""

import subprocess
import sys

import click
import pytest

from host_tools.cli.group import COMMANDS, main
from tests.host_tools.cli.running import answers_status, run
from tests.support.clients.fake import fake_cluster, leads

SLOW = {"asyncio", "esptool", "mpremote", "tomlkit", "tzlocal"}
LISTING_MODULES = """\
import atexit, sys
atexit.register(lambda: print(*sys.modules))
from host_tools.cli import main
main()
"""


def imported(*arguments):
    command = [sys.executable, "-c", LISTING_MODULES, *map(str, arguments)]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode in (0, 1, 3) and "Traceback" not in done.stderr, done.stderr
    return set(done.stdout.splitlines()[-1].split())


def test_the_help_imports_no_command_and_no_client():
    unwanted = {"host_tools.cli.commands", "host_tools.client", "raft", *SLOW}

    assert not imported("--help") & unwanted


def test_the_help_has_the_summary_of_each_command():
    lines = [line.split(None, 1) for line in run(None, "--help").stdout.splitlines()]

    for name in COMMANDS:
        assert [name, main.get_command(click.Context(main), name).get_short_help_str(80)] in lines


@pytest.mark.parametrize("command", ["get lamp", "status"])
def test_a_short_command_imports_no_slow_package(tmp_path, command):
    node = answers_status("leader", 3, 1) if command == "status" else leads(1)
    file = tmp_path / "cluster.toml"
    with fake_cluster(file, node):
        modules = imported(*command.split(), "--cluster", file, "--timeout", "1")

    assert "host_tools.client" in modules and not modules & SLOW

"""Which faults a version and a chip have, and how `up` names them."""

import json

import pytest
from click.testing import CliRunner

from host_tools.cli import main
from host_tools.config.secrets_file import Wifi
from host_tools.device.images import known_faults
from host_tools.ops.deploy import procedure
from host_tools.ops.deploy.job import Job
from tests.host_tools.ops.probed import described, healthy, write_cluster
from tests.support.processes.clusters import give_key


@pytest.mark.parametrize(
    "version, chip, expected",
    [
        ("1.28.0", "esp32", []),
        ("1.28.0", "esp32c2", ["watchdog"]),
        ("", "esp32c2", ["watchdog"]),
        ("", "esp32s3", []),
        ("1.22.2", "esp32", ["UART", "busy loop", "soft reset"]),
        ("1.23.0", "", ["busy loop", "soft reset"]),
        ("1.25.0", "esp32c6", ["soft reset", "timers"]),
        ("1.26.0", "esp32c6", []),
        ("1.26.1", "esp32s3", ["USB"]),
        ("1.27.0", "esp32s3", []),
        ("2.0.0-preview", "esp32", ["STA_IF", "wasn't tested"]),
        ("1.29.1", "esp32", []),
        ("1.30.0", "esp32", []),
        ("1.31.0", "esp32", ["wasn't tested"]),
    ],
)
def test_only_the_faults_that_apply_are_named(version, chip, expected):
    for fault, words in zip(known_faults.of(version, chip), expected, strict=True):
        assert words in fault.what


def test_up_names_each_fault_once_and_succeeds(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_cluster(tmp_path)
    give_key(tmp_path, Wifi("home", "correct horse"))
    jobs = [
        Job(described().nodes[node], asked=healthy(node).asked, micropython=version)
        for node, version in enumerate(("1.24.1", "1.25.0", "1.28.0"), 1)
    ]
    monkeypatch.setattr(procedure, "deploy", lambda *arguments: procedure.Result(jobs, []))

    done = CliRunner().invoke(main, ["up", "--port", "any", "--json"])

    (line,) = done.stderr.splitlines()
    assert done.exit_code == 0 and line.startswith("note: node 1, node 2: up to MicroPython 1.25")
    assert [len(row["known_faults"]) for row in json.loads(done.stdout)] == [1, 1, 0]

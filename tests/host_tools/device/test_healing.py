"""What `raftctl status` shows of the radio's heap, and of a board that has restarted itself."""

import json
from contextlib import nullcontext

from click.testing import CliRunner

from host_tools.cli import main
from host_tools.cli.commands import status as command
from host_tools.client.reports.status import Status
from host_tools.config.cluster import on_desk
from host_tools.ops.diagnosis import survey
from raft.node.report.status import status
from tests.support.portable.largest import largest


def test_status_has_the_radios_heap_and_explains_a_self_restart(tmp_path, monkeypatch):
    fields = {"idf_free": 30_000, "idf_min": 0, "healed": "deaf"}
    node = largest()
    node.facts = [fields]
    found = survey.Survey(on_desk(tmp_path / "cluster.toml", 1), {1: Status(status(node))})
    monkeypatch.setattr(survey, "take", lambda client, wait_s: found)
    monkeypatch.setattr(command, "connected", lambda file, timeout: nullcontext())

    shown = json.loads(CliRunner().invoke(main, ["status", "--json"]).stdout)
    text = CliRunner().invoke(main, ["status"]).stdout

    assert fields.items() <= shown["nodes"]["1"].items()
    assert "node 1: it has restarted itself because its Wi-Fi was connected but" in text

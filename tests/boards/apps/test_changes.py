"""`on_change` on a node that starts again, and on one that catches up by a snapshot."""

import signal
import sys
from contextlib import ExitStack

from host_tools.client import Client
from host_tools.config.cluster import flash_kb_needed
from tests.boards.apps import running
from tests.boards.apps.running import NODE
from tests.support.processes.clusters import free_cluster
from tests.support.processes.node_process import PATIENCE_S, Process

PROGRAM = """
    @node.dict("settings").on_change
    async def changed(key, value):
        print("app:", key, value)
        if key == "bad":
            raise ValueError(value)
    node.run()
"""
STATE_KB = 2


def reported(process):
    return [line[5:] for line in process.lines if line.startswith("app: ")]


def test_all_keys_are_reported_at_the_start_and_the_changed_ones_after_a_snapshot(tmp_path):
    app = running.write(tmp_path, PROGRAM, before=NODE) / "mine.py"
    file = free_cluster(tmp_path / "cluster.toml", 3, STATE_KB, flash_kb_needed(STATE_KB)).path
    with ExitStack() as stack, Client(file, PATIENCE_S) as client:

        def start(node):
            command = [sys.executable, "-m", "host_tools.cli", "node", "--id", str(node)]
            process = Process([*command, "--cluster", str(file), "--app", str(app)])
            stack.callback(process.end, signal.SIGKILL)
            return process

        start(1), start(2)
        for key, value in ("same", "1"), ("gone", "2"), ("lamp", "off"), ("lamp", "on"):
            client.put(f"settings/{key}", value)
        third = start(3)
        third.until(lambda: len(reported(third)) >= 3)
        assert reported(third) == ["gone 2", "lamp on", "same 1"]  # and no history

        third.send(signal.SIGSTOP)
        for _ in range(10):  # The first appends wait in its socket, and would bring the changes.
            client.put("filler", bytes(1000))
        client.delete("settings/gone")
        client.put("settings/tap", "4")
        for _ in range(3 * flash_kb_needed(STATE_KB)):
            client.put("filler", bytes(1000))
        third.send(signal.SIGCONT)
        third.until(lambda: "tap 4" in reported(third))
        assert third.events("restored")
        assert reported(third)[3:] == ["gone None", "tap 4"]

        # and a callback that fails misses no later change
        client.put("settings/bad", "3")
        client.put("settings/lamp", "dim")
        third.until(lambda: "lamp dim" in reported(third))
        assert third.events("failure")[0].facts["task"] == "on_change"

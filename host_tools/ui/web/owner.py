"""Serves the owner's page in `raftctl view`, with the rows of firmware/raft_page/api.py."""

import dataclasses
import json
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from host_tools.client import Client, ClusterError, NotCommitted, schedules, settings
from host_tools.client.status import Status, Statuses
from host_tools.ops import survey
from host_tools.ops.jobs import stopping_pin
from host_tools.raftlib import setting_rules

Row = list[Any]
Levels = Callable[[int], Mapping[str, Any] | None]

STATUS_S = 1.0
READ_S = 2.0
NEVER_S = 1_000_000  # as the age of data that were never read


class Owner:
    """Its methods block, and threads may call them at the same time.

    levels(board): what its pins put out, by their numbers; None if that isn't known.
    advice(): how to get nodes; empty while any answers.
    """

    def __init__(self, cluster_file: Path, levels: Levels, advice: Callable[[], str]) -> None:
        self._advice = advice
        self._file = cluster_file
        self._levels = levels
        self._reader = Client(cluster_file, READ_S)
        self._read_at: float | None = None
        self._settings: list[Row] = []  # as they were then
        self._readings: list[Row] = []

    def close(self) -> None:
        self._reader.close()

    def reply(self, action: str, name: str, value: str) -> list[Row]:
        try:
            if action == "state":
                return self._state()
            if action == "history":
                return [_run(run) for run in self._reader.job_history(name)]
            with Client(self._file) as client:  # a stop must not wait behind a read
                _change(client, action, name, value)
            return [["committed"]]
        except (ValueError, NotCommitted) as e:
            return [["refused", str(e)]]
        except ClusterError as e:
            return [["unknown", str(e)]]

    def _state(self) -> list[Row]:
        client, cluster = self._reader, self._reader.cluster
        found = survey.take(client, STATUS_S, lists_store=True)
        everyone, busy, records = {**found.nodes, **found.clients}, found.busy, found.records or {}
        self._readings = [[*row[:2], None] for row in self._readings]
        if found.readings is not None:
            self._readings = [["reading", one.fields, one.value] for one in found.readings]
            with suppress(ClusterError):  # The age says so.
                self._settings = [*_settings(client, found.boards)]
                self._read_at = time.monotonic()
        jobs = [j for j in found.jobs if schedules.record(records.get(schedules.key_of(j.name)))]
        idle = {job.name for job in jobs if job.result != schedules.RUNNING}
        exclusive = [
            _exclusive(j.name, found.holds.get(j.name)) for j in found.jobs if not j.is_schedule
        ]
        age_s = NEVER_S if self._read_at is None else time.monotonic() - self._read_at
        text = f"{found.verdict.text} {self._advice()}".rstrip()
        return [
            ["cluster", cluster.name, age_s, []],
            ["verdict", dataclasses.asdict(found.verdict) | {"text": text}, 0],
            *self._readings,
            *self._settings,
            *(_with_stop(row, found.boards) for row in (*map(_job, jobs), *exclusive)),
            *(self._board(board, status, idle) for board, status in everyone.items()),
            *(
                ["other", one.id, *_absence(one.sleeps, one.id in busy)]
                for one in cluster.everyone.values()
                if one.id not in everyone
            ),
        ]

    def _board(self, board: int, status: Status, idle: set[str]) -> Row:
        """idle: the schedules that have no run now.

        A status has no levels, but the guard keeps an output off outside its lock and its runs.
        """
        levels, reports = self._levels(board) or {}, status.jobs
        outputs = []
        for pin, lock, safe in status.outputs:
            is_off = lock in idle or lock in reports and reports[lock].state != "running"
            level = levels.get(str(pin), safe if is_off else None)
            outputs.append([pin, lock, None if level is None else level != safe])
        jobs, active = status.job_entries, status.activity
        return ["board", board, status.role, status.leader, outputs, jobs, {}, active]


def _absence(sleeps: bool, is_busy: bool) -> tuple[str, bool]:
    if sleeps:
        return "client board that sleeps", False
    return "is too busy to send its status" if is_busy else "doesn't answer", True


def _job(job: schedules.Job) -> Row:
    state = {
        "runs": job.runs, "result": job.result, "board": job.last_board, "next_utc": job.next_utc,
        "missed": job.missed, "cut": job.cut, "problem": job.problem, "paused_s": job.paused_s,
    }  # fmt: skip
    return ["job", job.name, state]


def _run(run: schedules.Run) -> Row:
    return ["run", dataclasses.asdict(run)]


def _exclusive(name: str, holds: list[int] | None) -> Row:
    paused_s = schedules.held_s(holds)
    return ["exclusive", name, {"paused_s": schedules.pause_left_s(paused_s)}]


def _with_stop(row: Row, statuses: Statuses) -> Row:
    type_, name, state = row
    pin = stopping_pin(statuses, name)
    return row if pin is None else [type_, name, state | {"paused_s": None, "overrun_pin": pin}]


def _settings(client: Client, statuses: Statuses) -> Iterator[Row]:
    recorded = client._run(settings.read(client._asks))
    for one in settings.current(client._asks, recorded, statuses):
        declaration = one.fields
        yield ["setting", declaration, one.value_of(client.get(one.key))]


def _change(client: Client, action: str, name: str, value: str) -> None:
    """Raises ValueError, ClusterError."""
    if action == "set":
        if all(one.name != name for one in client._run(settings.in_force(client._asks))):
            raise ValueError("no app declares such a setting")
        client.put(setting_rules.PREFIX + name.encode(), json.dumps(value, ensure_ascii=False))
    elif action == "run":
        client.run_job(name)
    elif action == "stop":
        client.stop_job(name)
    elif action == "pause":
        client.pause_job(name, int(value) if value else None)
    elif action == "unpause":
        client.unpause_job(name)
    else:
        raise ValueError("there is no such action")

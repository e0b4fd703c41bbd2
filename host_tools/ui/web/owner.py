"""Serves the owner's page in `raftctl view`, with the rows of firmware/raft_page/api.py.

A survey can take seconds while boards fail, so its `state` has no rows of boards. The action
`boards` gets one for each. A setting's row has no value while the store can't be read.
"""

import dataclasses
import json
import threading
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import Any

from host_tools.client import Client, ClusterError, NotCommitted, settings
from host_tools.client.jobs import can_stop_waiting_run, with_skipped_time
from host_tools.client.reports import schedules
from host_tools.client.reports.status import Status, Statuses, parsed
from host_tools.ops.diagnosis import survey
from host_tools.ops.diagnosis.jobs import stopping_pin
from host_tools.raftlib import setting_rules

Row = list[Any]
Levels = Callable[[int], Mapping[str, Any] | None]

STATUS_S = 1.0
READ_S = 2.0
NEVER_S = 1_000_000  # as the age of a reply without the store's values


class Owner:
    """Its methods block, and threads may call them at the same time.

    levels(board): what its pins put out, by their numbers; None if that isn't known.
    advice(): how to get nodes; empty while any answers.
    """

    def __init__(self, cluster_file: Path, levels: Levels, advice: Callable[[], str]) -> None:
        self._advice = advice
        self._file = cluster_file
        self._levels = levels
        # By action. A client's own wait for other threads would count against its short timeout.
        timeouts = {"state": READ_S, "history": READ_S, "boards": STATUS_S}
        self._clients = {action: Client(cluster_file, s) for action, s in timeouts.items()}
        self._turns = {action: threading.Lock() for action in timeouts}
        self._settings: list[Row] = []  # of the last reply

    def close(self) -> None:
        for client in self._clients.values():
            client.close()

    def reply(self, action: str, name: str, value: str) -> list[Row]:
        try:
            if action in self._clients:
                with self._turns[action]:
                    return self._read(self._clients[action], action, name)
            with Client(self._file) as client:  # a stop must not wait behind a read
                ended = _change(client, action, name, value)
            return [["committed", ended] if ended else ["committed"]]
        except (ValueError, NotCommitted) as e:
            return [["refused", str(e)]]
        except ClusterError as e:
            return [["unknown", str(e)]]

    def _read(self, client: Client, action: str, name: str) -> list[Row]:
        if action == "history":
            return [_run(run) for run in client.job_history(name)]
        return self._state(client) if action == "state" else self._boards(client)

    def _state(self, client: Client) -> list[Row]:
        cluster = client.cluster
        found = survey.take(client, STATUS_S, lists_store=True)
        records, age_s = found.records or {}, NEVER_S
        self._settings = [row[:2] for row in self._settings]
        jobs = [j for j in found.jobs if schedules.record(records.get(schedules.key_of(j.name)))]
        if found.readings is not None:
            with suppress(ClusterError):  # The age says so.
                jobs = [with_skipped_time(client, job) for job in jobs]
                self._settings, age_s = [*_settings(client, found.boards)], 0
        exclusive = [
            _exclusive(j.name, found.holds.get(j.name)) for j in found.jobs if not j.is_schedule
        ]
        verdict = dataclasses.asdict(found.verdict)
        if not (found.nodes or found.busy):  # Without a status, the verdict knows no members.
            problems = [(f"node {node}", "unreachable") for node in cluster.nodes]
            verdict |= {"text": "No board answers.", "problems": problems}
        verdict["text"] = f"{verdict['text']} {self._advice()}".rstrip()
        return [
            ["cluster", cluster.name, age_s, [], cluster.clock.timezone],
            ["verdict", verdict, 0],
            *(["reading", one.fields, one.value] for one in found.readings or ()),
            *self._settings,
            *(_with_stop(row, found.boards) for row in (*map(_job, jobs), *exclusive)),
        ]

    def _boards(self, client: Client) -> list[Row]:
        # Before the wait for dead boards, so that levels and statuses are of the same moment.
        levels = {board: self._levels(board) or {} for board in client.cluster.everyone}
        with ThreadPoolExecutor(1) as pool:
            clients = pool.submit(client._client_statuses, STATUS_S)
            everyone = parsed(client.statuses() | clients.result())
        return [
            *(_board(board, status, levels.get(board, {})) for board, status in everyone.items()),
            *(
                ["other", one.id, *_absence(one.sleeps, one.id in client.busy_nodes)]
                for one in client.cluster.everyone.values()
                if one.id not in everyone
            ),
        ]


def _board(board: int, status: Status, levels: Mapping[str, Any]) -> Row:
    """A status has no levels, but the guard keeps an output off outside its lock and its runs."""
    outputs = []
    for pin, lock, safe in status.outputs:
        is_off = lock in status.jobs and not status.jobs[lock].has_run
        level = safe if is_off else levels.get(str(pin))
        outputs.append([pin, lock, None if level is None else level != safe])
    jobs, active, locks = status.job_entries, status.activity, status.fields.get("locks")
    return ["board", board, status.role, status.leader, outputs, jobs, {}, active, locks]


def _absence(sleeps: bool, is_busy: bool) -> tuple[str, bool]:
    if sleeps:
        return "client board that sleeps", False
    return "is too busy to send its status" if is_busy else "doesn't answer", True


def _job(job: schedules.Job) -> Row:
    state = {
        "runs": job.runs, "result": job.result, "board": job.last_board, "next_utc": job.next_utc,
        "missed": job.missed, "cut": job.cut, "problem": job.problem, "paused_s": job.paused_s,
        "resumes": job.done_s > 0, "skips_utc": job.skips_utc,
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
    for one in client.perform(settings.still_declared, statuses):
        declaration = one.fields
        yield ["setting", declaration, one.value_of(client.get(one.key))]


def _change(client: Client, action: str, name: str, value: str) -> str:
    """Returns what a stop has ended (`control.stoppable`). Raises ValueError, ClusterError."""
    if action == "set":
        if all(one.name != name for one in client.perform(settings.in_force)):
            raise ValueError("no app declares such a setting")
        client.put(setting_rules.PREFIX + name.encode(), json.dumps(value, ensure_ascii=False))
    elif action == "run":
        client.run_job(name)
    elif action == "stop":
        is_waiting = can_stop_waiting_run(client, name)
        return schedules.RUNNING if client.stop_job(name) else schedules.WAITING * is_waiting
    elif action == "pause":
        client.pause_job(name, int(value) if value else None)
    elif action == "unpause":
        client.unpause_job(name)
    else:
        raise ValueError("there is no such action")
    return ""

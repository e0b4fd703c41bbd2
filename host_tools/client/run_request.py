"""Starts a run of a schedule now, by a request in its record that the holder reads."""

# mypy: allow-untyped-calls

from __future__ import annotations

from typing import TYPE_CHECKING

from host_tools.client import jobs
from host_tools.client.jobs import CAS_ATTEMPTS, CONTENDED, POLL_S
from host_tools.client.reports import schedules
from host_tools.client.reports.schedules import Record
from host_tools.client.transport import busy
from host_tools.client.transport.pending import ClusterError, NotCommitted, Refused, Unknown
from host_tools.raftlib import control

if TYPE_CHECKING:
    from host_tools.client.sync import Client

WAIT_S = 15.0  # outlasts a change of holders with the default ttl_s
NO_PINS = "this computer has no real pins"  # the reason that local/runtime/spectator.py reports


def start(client: Client, name: str, wait_s: float, board: int = 0) -> Record:
    """Return the record once a run has started. board: 0 for any.

    Raises Refused or NotCommitted if no request is left that could start one later, else Unknown.
    """
    control.request_run(Record(None), board)  # raises ValueError before anything is sent
    if board:
        _require_able(client, name, board)
    request = _Request(client, name, board)
    try:
        request.send()
        started = request.wait(wait_s)
    except (ClusterError, KeyboardInterrupt):
        if request.number is None:
            raise
        started = None
    if not (started := started or request.withdraw()):
        raise request.failure()
    if board not in (0, started.board):
        raise NotCommitted(
            f"run {started.number} of {name} has started on board {started.board} first: try "
            f"board {board} again after its end"
        )
    return started


def _require_able(client: Client, name: str, board: int) -> None:
    jobs.record_of(client, name)
    seen = jobs.statuses(client)
    if board in busy.detailed(client.short_statuses):  # if it lacks the job, no run starts
        return jobs.require_runs(seen, name)
    if board in client.busy_nodes:
        raise Refused(busy.explained([board], "its jobs are unknown"))
    if board not in seen:
        if board not in client.cluster.everyone:
            raise Refused(f"{client.cluster.path.name} has no board {board}")
        raise Refused(f"board {board} doesn't answer: see `raftctl status`")
    report = schedules.reports_of(seen, name).get(board)
    if not report and seen[board].is_complete:
        raise Refused(f"board {board} doesn't have the job {name}: check its app")
    if report and report.reason == NO_PINS:
        raise Refused(f"node {board} is a computer without real pins, so it never runs {name}")
    jobs.require_runs(seen, name)


class _Request:
    def __init__(self, client: Client, name: str, board: int) -> None:
        self._client = client
        self._name = name
        self._board = board
        self._key = schedules.key_of(name)
        self._latest: Record | None = None
        self._is_stopped = self._was_paused = False
        self.number: int | None = None  # of runs before it; None while it certainly isn't stored

    def send(self) -> None:
        for _ in range(CAS_ATTEMPTS):
            value, before = jobs.record_of(self._client, self._name)
            # During the rest after an overrun, no holder has copied the stop to the record.
            if jobs.overrun_pin(jobs.holds_of(self._client, self._name)) is not None:
                raise Refused(
                    f"{self._name} can't start now, since it is stopped after two overruns: remove "
                    "their cause, and then unpause it"
                )
            try:
                wanted = schedules.requesting(value, True, self._board, self._lock_paused_s())
            except ValueError as e:
                remedy = "end the pause first" if self._is_paused(before) else "wait for its end"
                raise Refused(f"{self._name} can't start now, since {e}: {remedy}") from e
            self.number = before.number
            try:
                if self._client.cas(self._key, value, wanted):
                    return
            except (NotCommitted, Refused):
                self.number = None
                raise
            self.number = None
        raise NotCommitted(CONTENDED)

    def wait(self, seconds: float) -> Record | None:
        """Return the record if the run starts in that time, and before any pause or stop."""
        now = self._client.now
        deadline = now() + seconds
        while now() < deadline:
            value, found = self._read(), self._latest
            self._was_paused = self._is_paused(found)
            if self._started() or self._was_paused:
                break
            # A holder that has only just started takes a request for missed: it may be days old.
            # After a skipped request, the run that was due starts in its place.
            if (
                found
                and not found.order_code()
                and found.result not in (schedules.RUNNING, "skipped")
            ):
                self._is_stopped = found.result == "stopped" and found.number > (self.number or 0)
                if self._is_stopped:
                    break
                self._client.cas(self._key, value, schedules.requesting(value, board=self._board))
            self._client._sleep(POLL_S)
        return self._started()

    def withdraw(self) -> Record | None:
        """Return the record if the run has started after all. Raises Unknown."""
        try:
            for _ in range(CAS_ATTEMPTS):
                value = self._read()
                if self._started() or not self._latest:
                    return self._started()
                # Write even if no request shows: this command voids delayed copies of the last.
                if self._client.cas(self._key, value, schedules.requesting(value, False)):
                    return None
        except (ClusterError, KeyboardInterrupt):
            pass
        raise Unknown(
            f"the request couldn't be withdrawn, so {self._name} may have started, or may start "
            "once the cluster answers again: see `raftctl jobs`"
        )

    def failure(self) -> NotCommitted:
        """Why no run has started, once the request is withdrawn."""
        found, name = self._latest, self._name
        if self._was_paused:
            return Refused(f"{name} was paused before its run could start")
        if self._is_stopped:
            return Refused(f"{name} was stopped before its run could start")
        if found and found.problem == schedules.WAITING:
            return NotCommitted(
                f"the output of {name} is busy with another job, or rests for min_off_s, or the "
                "run waits for a first reading, so the request was withdrawn: try again later, or "
                "wait longer (--wait)"
            )
        subject = f"board {self._board} hasn't" if self._board else "no board has"
        return NotCommitted(
            f"{subject} started {name}, so the request was withdrawn: `raftctl jobs` shows whether "
            "a board holds the job"
        )

    def _is_paused(self, record: Record | None) -> bool:
        return record is not None and (record.paused_s > 0 or self._lock_paused_s() > 0)

    def _lock_paused_s(self) -> int:
        return jobs.lock_paused_s(self._client, jobs.holds_of(self._client, self._name))

    def _read(self) -> bytes | None:
        value = self._client.get(self._key)
        self._latest = schedules.record(value)
        return value

    def _started(self) -> Record | None:
        """A run that was skipped or stopped before its start has a number too, but no board."""
        found = self._latest
        is_new = found and found.number > (self.number or 0)
        return found if found and is_new and found.board else None

"""The cluster's health, jobs and readings, as states and devices of Home Assistant."""

import asyncio
import time
from dataclasses import replace
from datetime import UTC, datetime

from host_tools.aio import AsyncClient
from host_tools.bridge import discovery, values
from host_tools.bridge.topics import OFFLINE, ONLINE, Topics
from host_tools.client import Job
from host_tools.client.readings import Reading
from host_tools.client.reports.status import Statuses, parsed
from host_tools.config.bridge_settings import MAX_TEXT
from host_tools.ops import client_boards
from host_tools.ops.diagnosis import survey, verdict

# Types of problems
HIDING_JOBS = "unreachable", "busy", "incomplete", "disabled", "updating", "app_failed"
JITTER_S = 10  # of a time that is computed from a countdown: a smaller change isn't published


class Health:
    """presence: the topic of this bridge's availability.

    states, configs: payloads by topic; a state is None until it is known. knows_all_jobs: whether
    every board has answered in one round. Before that, a job that the broker has may still exist.
    """

    def __init__(self, client: AsyncClient, topics: Topics, presence: str) -> None:
        self.states: dict[str, bytes | None] = dict.fromkeys(map(topics.health, discovery.HEALTH))
        self.configs: dict[str, bytes] = {}
        self.knows_all_jobs = False
        self.readings: list[Reading] | None = None  # None until the store has been read
        self.boards: Statuses = {}  # of the last survey
        self._client = client
        self._topics = topics
        self._presence = presence
        self._clients = client_boards.expected(client.cluster)
        self._verdict: verdict.Verdict | None = None
        self._jobs: dict[str, Job] = {}
        self._next_runs: dict[str, int] = {}

    async def update(self, nodes: Statuses) -> bool:
        """Judge a round of statuses. Returns whether the next should follow soon."""
        surveyed = await self._survey(nodes)
        if any(job.is_interrupted and job.last_board in surveyed.boards for job in surveyed.jobs):
            # The run may have started after that board's status.
            surveyed = await self._survey(parsed(await self._client.statuses(nodes)))
        found, self.boards = surveyed.verdict, surveyed.boards
        if surveyed.readings is not None:
            self.readings = surveyed.readings
        elif self.readings:
            self.readings = [replace(one, value=None) for one in self.readings]
        is_absent = any(type_ in HIDING_JOBS for _, type_ in found.problems)
        jobs = surveyed.held_jobs
        self._note_jobs(jobs, bool(surveyed.leader) and not is_absent)
        is_new, self._verdict = found != self._verdict, found
        self._describe(found)
        awaits_takeover = any(job.is_interrupted and job.boards for job in jobs)
        return is_new and not found.healthy or awaits_takeover

    async def _survey(self, nodes: Statuses) -> survey.Survey:
        return await self._client.perform(survey.steps, nodes, await self._client_statuses(), True)

    def _note_jobs(self, found: list[Job], is_complete: bool) -> None:
        """Keep the entities of a job whose boards are down, or which is being handed over."""
        before = {
            name: Job(name, job.is_schedule, (), None, "") for name, job in self._jobs.items()
        }
        self._jobs = {} if is_complete else dict(before)
        for job in found:
            if job.holder or job.is_schedule:
                self._jobs[job.name] = job
            else:  # only a board that has held a schedule reports it as one
                self._jobs[job.name] = before.get(job.name, job)
        self.knows_all_jobs |= is_complete

    async def _client_statuses(self) -> Statuses:
        if not self._clients:
            return {}
        found = await asyncio.to_thread(client_boards.statuses, self._client.cluster)
        return {board: status for board, status in found.items() if status}

    def _describe(self, found: verdict.Verdict) -> None:
        topics = self._topics
        self.states = {
            topics.health("problem"): values.OFF if found.healthy else values.ON,
            topics.health("text"): found.text[:MAX_TEXT].encode(),
            topics.health("spare"): b"%d" % found.spare,
        }
        for job in self._jobs.values():
            shown = {
                "holder": job.holder,
                "result": job.shown_result,
                "runs": job.runs or None,
                "last": _timestamp(job.last_utc),
                "next": _timestamp(self._next_run(job)),
            }
            for sensor in discovery.job_sensors(job):
                payload = values.UNKNOWN if shown[sensor] is None else str(shown[sensor]).encode()
                self.states[topics.job(job.name, sensor)] = payload
        cluster, jobs = self._client.cluster, self._jobs.values()
        self.configs = discovery.job_configs(cluster, jobs, topics, self._presence)
        readings = {one.name: one for one in self.readings or ()}.values()  # as most declare them
        for one in readings:
            value = values.UNKNOWN if one.value is None else str(one.value).encode()
            self.states[topics.reading(one.name, "value")] = value
            is_current = one.value is not None
            self.states[topics.reading(one.name, "current")] = ONLINE if is_current else OFFLINE
        self.configs |= discovery.reading_configs(cluster, readings, topics, self._presence)

    def _next_run(self, job: Job) -> int | None:
        if job.skips_next:
            return None
        if job.next_utc or job.next_in_s is None:
            return job.next_utc
        utc = round(time.time()) + job.next_in_s
        if abs(utc - self._next_runs.get(job.name, 0)) > JITTER_S:
            self._next_runs[job.name] = utc
        return self._next_runs[job.name]


def _timestamp(utc: int | None) -> str | None:
    return datetime.fromtimestamp(utc, UTC).isoformat() if utc and utc > 0 else None

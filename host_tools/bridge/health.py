"""The cluster's health and its jobs, as states and devices of Home Assistant."""

import asyncio
import time
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime

from host_tools.aio import AsyncClient, ClusterError
from host_tools.bridge import discovery, values
from host_tools.bridge.topics import Topics
from host_tools.client import Job, schedules, settings
from host_tools.client.jobs import holder_of
from host_tools.client.status import leader_of
from host_tools.config.bridge_settings import MAX_TEXT
from host_tools.ops import client_boards, verdict
from host_tools.ops.health import Statuses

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
        self._client = client
        self._topics = topics
        self._presence = presence
        self._clients = client_boards.expected(client.cluster)
        self._verdict: verdict.Verdict | None = None
        self._jobs: dict[str, Job] = {}
        self._next_runs: dict[str, int] = {}

    async def update(self, nodes: Statuses) -> bool:
        """Judge a round of statuses. Returns whether that has found a new problem."""
        cluster, clients = self._client.cluster, await self._client_statuses()
        records: dict[bytes, bytes] = {}
        is_read = True
        try:
            if unlisted := verdict.unlisted(cluster, nodes):
                await self._client.members()  # which gives the client their addresses
                nodes = {**nodes, **await self._client.statuses(unlisted)}
            for key in verdict.record_keys(nodes, clients, self._client.short_statuses):
                records[key] = await self._client.get(key) or b""
            steps = settings.misfits(self._client._asks, verdict.sleepers(cluster))
            misfits = await self._client._run(steps)
        except ClusterError:
            is_read, misfits = False, []
        busy = self._client.short_statuses
        found = verdict.judge(
            nodes,
            clients,
            self._clients,
            records if is_read else None,
            misfits,
            busy,
            cluster.nodes,
        )
        is_absent = any(type_ in ("unreachable", "busy", "disabled") for _, type_ in found.problems)
        is_complete = bool(leader_of(nodes)) and not is_absent
        self._note_jobs(schedules.jobs({**nodes, **clients}, records), is_complete)
        if busy and is_read:
            with suppress(ClusterError):
                await self._note_busy_holders(busy)
        is_new, self._verdict = found != self._verdict, found
        self._describe(found)
        return is_new and not found.healthy

    async def _note_busy_holders(self, busy: Statuses) -> None:
        for job in [job for job in self._jobs.values() if job.name and not job.holder]:
            if (holder := holder_of(await self._client.get(job.name))) in busy:
                self._jobs[job.name] = replace(job, holder=holder)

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
                "result": job.result,
                "runs": job.runs or None,
                "last": _timestamp(job.last_utc),
                "next": _timestamp(self._next_run(job)),
            }
            for sensor in discovery.job_sensors(job):
                payload = values.UNKNOWN if shown[sensor] is None else str(shown[sensor]).encode()
                self.states[topics.job(job.name, sensor)] = payload
        cluster, jobs = self._client.cluster, self._jobs.values()
        self.configs = discovery.job_configs(cluster, jobs, topics, self._presence)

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

"""Runs many seeds on all cores, and gathers their findings."""

import multiprocessing
import os
import signal
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial

from host_tools.testing import schedule
from host_tools.testing.findings import Finding
from host_tools.testing.schedule import Options, Outcome


@dataclass
class Summary:
    """findings: by subject, the first one and all seeds that show it. driven: see Outcome."""

    seeds: int = 0
    seconds: float = 0
    faults: int = 0
    findings: dict[str, tuple[Finding, list[int]]] = field(default_factory=dict)
    jobs: set[str] = field(default_factory=set)
    driven: dict[tuple[int, int], bool] = field(default_factory=dict)

    def add(self, outcome: Outcome) -> list[Finding]:
        """Returns its findings that are new."""
        self.seeds += 1
        self.seconds += outcome.seconds
        self.faults += outcome.faults
        self.jobs.update(outcome.jobs)
        for pin, is_driven in outcome.driven.items():
            self.driven[pin] = self.driven.get(pin, False) or is_driven
        new = [finding for finding in outcome.findings if finding.subject not in self.findings]
        for finding in outcome.findings:
            self.findings.setdefault(finding.subject, (finding, []))[1].append(outcome.seed)
        return new


def outcomes(options: Options, seeds: Sequence[int]) -> Iterator[Outcome]:
    """In the order of the seeds, so that the report is the same on every machine."""
    processes = min(len(seeds), os.cpu_count() or 1)
    if processes == 1:
        yield from map(partial(schedule.run, options), seeds)
        return
    # Ctrl-C is for the parent alone, which then ends the others.
    ignore = signal.SIGINT, signal.SIG_IGN
    with multiprocessing.get_context("spawn").Pool(processes, signal.signal, ignore) as pool:
        yield from pool.imap(partial(schedule.run, options), seeds)

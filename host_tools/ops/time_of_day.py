"""Reads and sets the boards' time of day (firmware/raft/app/daytime/clock.py)."""

import time
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime

from host_tools.client import Client, NotCommitted
from host_tools.client.reports.status import Status, parsed
from host_tools.config import zone_data
from host_tools.config.cluster import Cluster
from host_tools.ops import client_boards
from host_tools.raftlib import clock

SOURCE = "raftctl"
STATUS_S = 1.0  # for a node's status; also bounds the error of `ahead_s`
ADOPT_S = 4.0  # for boards to read a confirmed time
POLL_S = 0.25
ATTEMPTS = 3
TOLERANCE_S = 4  # for the write, the boards' polling, the age of a status, and whole seconds


@dataclass(frozen=True)
class Reading:
    """One board's clock. All fields are None while it doesn't know the time."""

    utc: int | None = None
    set_at: int | None = None  # when the source gave the time
    source: str | None = None
    ahead_s: int | None = None  # of this computer

    def agrees(self, since: int) -> bool:
        """Whether it was set since then, by whichever source, to this computer's time."""
        return (self.set_at or 0) >= since and abs(self.ahead_s or 0) <= TOLERANCE_S


def node_statuses(client: Client) -> dict[int, Status]:
    """Wait only briefly for nodes that are down, unless all seem to be. Raises NotCommitted."""
    timeout, deadline = client.timeout, time.monotonic() + client.timeout
    client.timeout = min(timeout, STATUS_S)
    try:
        while not (statuses := client.statuses()) and not client.busy_nodes:
            if time.monotonic() >= deadline:
                raise NotCommitted(f"no node answers: {client.advice}")
    finally:
        client.timeout = timeout
    return parsed(statuses)


def read(client: Client) -> dict[int, Reading | None]:
    """By board; None without a status. Those that sleep or keep no time are left out."""
    cluster, started = client.cluster, time.time()
    nodes = dict.fromkeys(cluster.nodes) | node_statuses(client)
    now = time.time()
    clients = client_boards.statuses(cluster)
    awake = {i: status for i, status in clients.items() if not cluster.clients[i].sleeps}
    return _readings(nodes, max(started, now - STATUS_S)) | _readings(awake, now)


def _readings(statuses: Mapping[int, Status | None], now: float) -> dict[int, Reading | None]:
    found: dict[int, Reading | None] = {}
    for board, status in statuses.items():
        if status is None:
            found[board] = None
        elif own := status.clock:
            found[board] = Reading(own.utc, own.set_at, own.source, own.utc - int(now))
        elif status.keeps_time:
            found[board] = Reading()
    return found


def set_clocks(client: Client) -> tuple[dict[int, Reading | None], list[int]]:
    """Publish this computer's time. Returns the clocks, and the boards that haven't taken it.

    Raises ClusterError.
    """
    outcome = None
    for _ in range(ATTEMPTS):
        if (utc := _publish(client)) is None:
            continue
        deadline = time.monotonic() + ADOPT_S
        while time.monotonic() < deadline:
            time.sleep(POLL_S)
            clocks = read(client)
            outcome = clocks, [i for i, one in clocks.items() if one and not one.agrees(utc)]
            if not outcome[1]:
                return outcome
    if outcome is None:
        raise NotCommitted(
            "the time wasn't set, since writes took over a second or boards replaced the offer: "
            "check `raftctl status`, and try again"
        )
    return outcome


def _publish(client: Client) -> int | None:
    """Return the time that was offered and confirmed, or None."""
    now = time.time()  # not the monotonic clock, which stops while a computer is suspended
    utc = int(now)
    offer = clock.packed(clock.OFFERED, utc, utc, SOURCE)
    client.put(clock.KEY, offer)
    if abs(time.time() - now) >= clock.PROMPT_MS / 1000:
        return None
    time.sleep(clock.CONFIRM_MS / 1000)
    confirmed = clock.packed(clock.CONFIRMED, utc, utc, SOURCE)
    return utc if client.cas(clock.KEY, offer, confirmed) else None


def shown(cluster: Cluster, utc: int) -> str:
    """In the cluster's zone, such as "Mon 2027-01-04 06:00:00 CET"."""
    zone = zone_data.zone(cluster.clock.timezone) or UTC
    try:
        return f"{datetime.fromtimestamp(utc, zone):%a %Y-%m-%d %H:%M:%S %Z}"
    except (OverflowError, ValueError, OSError):
        return f"{utc} s after 1970"

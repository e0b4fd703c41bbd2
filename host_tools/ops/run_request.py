"""Starts a run of a schedule now, by a request in its record that the holder reads."""

import time

from host_tools.client import Client, ClusterError, NotCommitted, Refused, Unknown
from host_tools.ops import schedules
from host_tools.ops.schedules import Record

POLL_S = 0.2
CAS_ATTEMPTS = 20
CONTENDED = "the schedule's record keeps changing: try again"


def start(client: Client, name: str, wait_s: float) -> Record:
    """Return the record once a run has started.

    Raises Refused or NotCommitted if no request is left that could start one later, else Unknown.
    """
    request = _Request(client, name)
    try:
        request.send()
        deadline = time.monotonic() + wait_s
        while time.monotonic() < deadline:
            value = client.get(request.key)
            if started := request.started(value):
                return started
            found = schedules.record(value)
            # A new holder drops any request, because it may be days old.
            if found and not found.asked and found.result != schedules.RUNNING:
                client.cas(request.key, value, schedules.requesting(value))
            time.sleep(POLL_S)
    except (ClusterError, KeyboardInterrupt):
        if request.number is None:
            raise
    if started := request.withdraw():
        return started
    raise NotCommitted(
        f"no board has started {name}, so the request was withdrawn: `raftctl jobs` shows whether "
        "a board holds the job"
    )


class _Request:
    def __init__(self, client: Client, name: str) -> None:
        self._client = client
        self._name = name
        self.key = schedules.PREFIX + name.encode()
        self.number: int | None = None  # of runs before it; None while it certainly isn't stored

    def send(self) -> None:
        for _ in range(CAS_ATTEMPTS):
            value = self._client.get(self.key)
            if not (before := schedules.record(value)):
                raise Refused(f"no schedule is called {self._name}: `raftctl jobs` lists them")
            try:
                wanted = schedules.requesting(value)
            except ValueError as e:
                raise Refused(f"{self._name} can't start now, since {e}: wait for its end") from e
            self.number = before.number
            try:
                if self._client.cas(self.key, value, wanted):
                    return
            except (NotCommitted, Refused):
                self.number = None
                raise
            self.number = None
        raise NotCommitted(CONTENDED)

    def started(self, value: bytes | None) -> Record | None:
        found = schedules.record(value)
        return found if found and found.number > (self.number or 0) else None

    def withdraw(self) -> Record | None:
        """Return the record if the run has started after all. Raises Unknown."""
        try:
            for _ in range(CAS_ATTEMPTS):
                value = self._client.get(self.key)
                if self.started(value) or not schedules.record(value):
                    return self.started(value)
                # Write even if no request shows: this command voids delayed copies of the last.
                if self._client.cas(self.key, value, schedules.requesting(value, False)):
                    return None
        except (ClusterError, KeyboardInterrupt):
            pass
        raise Unknown(
            f"the request couldn't be withdrawn, so {self._name} may have started, or may start "
            "once the cluster answers again: see `raftctl jobs`"
        )

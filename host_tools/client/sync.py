"""A client of a cluster, for programs on a host.

    with Client("cluster.toml") as client:
        client.put("color", b"blue")
        client.get("color")

Keys and values are str (UTF-8) or bytes, of at most 64 and 1,024 bytes; what is longer raises
ValueError before anything is sent, and another type TypeError. A command takes effect once, however
many copies of it are sent: each carries the client's session and its number in it
(firmware/raft/state/sessions.py).
"""

# mypy: allow-untyped-calls

import os
import time
from collections.abc import Callable, Iterable
from dataclasses import replace
from functools import partial
from typing import Any

from host_tools.client import expiring, jobs, operations, run_request, settings
from host_tools.client.operations import Copy
from host_tools.client.reports.membership import Membership
from host_tools.client.reports.schedules import Job, Run
from host_tools.client.transport import pending
from host_tools.client.transport.connection import Asking
from host_tools.client.transport.pending import Steps, as_bytes
from host_tools.client.transport.session import Session
from host_tools.client.watch import Watch
from host_tools.config.cluster import DEFAULT_FILE, Member
from host_tools.config.tomlfile import FileError
from host_tools.raftlib import admin, requests

__all__ = ["Client", "ClusterError", "Copy", "Gone", "NotCommitted", "Refused", "Unknown"]

ClusterError = pending.ClusterError
Gone = requests.Gone
NotCommitted = pending.NotCommitted
Refused = pending.Refused
Unknown = pending.Unknown


class Client(Asking):
    """Talks to the cluster of the file `cluster`; each call takes at most `timeout` seconds.

    A context manager. Threads may share it, and take turns; a forked process, a copy and an
    unpickled one are clients of their own. Every method but `statuses` raises
    NotCommitted or Unknown when the cluster can't answer. After Unknown the client may go
    on: copies of the old command that arrive later than its next one are ignored. Members that
    the file doesn't know are found by those that it knows; those whose host is "auto", wherever
    they are on the local network.
    Raises ClusterFileError, and OSError if no host of the file can be found.
    """

    def __init__(
        self, cluster: str | os.PathLike[str] = DEFAULT_FILE, timeout: float = 5.0
    ) -> None:
        super().__init__(cluster, timeout)
        self._session = Session()
        self._file = os.path.abspath(self.cluster.path)

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (self._file, self.timeout)

    def put(self, key: str | bytes, value: str | bytes, ttl_s: int | None = None) -> None:
        """Store `value` under `key`.

        ttl_s: delete it after so many seconds of the cluster's time, unless it is written again.
        A setting that an app declares is read by its type, and raises ValueError if it isn't
        allowed (manual/settings.md).
        """
        command = operations.put(key, value, ttl_s)
        self._write(key, command, partial(settings.put, self._asks, key, value, ttl_s))

    def get(self, key: str | bytes, node: int = 0) -> bytes | None:
        """The value of `key`, None if there is none: the latest one, whoever wrote it.

        node: who is to answer; by default the leader, whom it costs least.
        """
        return self._run(operations.get(self._asks, key, node))

    def delete(self, key: str | bytes) -> bool:
        """Remove `key`; whether it was there."""
        return self._command(requests.delete(as_bytes(key))) == b"\1"

    def cas(self, key: str | bytes, expected: str | bytes | None, new: str | bytes) -> bool:
        """Store `new` if the value of `key` is `expected` (None: there is no such key).

        Whether it was stored.
        """
        command = operations.cas(key, expected, new)
        checked = partial(settings.cas, self._asks, key, expected, new)
        return self._write(key, command, checked) == b"\1"

    def add(self, key: str | bytes, delta: int = 1) -> int:
        """Add `delta` to the number at `key` (decimal text; 0 if there is none); the sum.

        Raises ValueError if the value is no number, or the sum is beyond 64 bits.
        """
        command = requests.add(as_bytes(key), operations.whole(delta))
        sum_: int = requests.add_result(self._write(key, command))
        return sum_

    def lock(self, key: str | bytes, owner: str | bytes, ttl_s: int) -> tuple[int, int]:
        """Take the lock `key` for at least `ttl_s` seconds, or keep it for longer.

        (fencing number, ttl_s), or (0, seconds until it is free) if another owner has it.
        `owner` (at most 32 bytes) should be no one else's, not even one's own before a restart.
        Raises ValueError if the value at `key` is no lock.
        """
        result = self._write(
            key, requests.lease(as_bytes(key), as_bytes(owner), operations.whole(ttl_s))
        )
        number, seconds = requests.lease_result(result)
        return number, seconds

    def unlock(self, key: str | bytes, owner: str | bytes) -> bool:
        """Give the lock `key` back; whether it was the owner's."""
        return self._command(requests.unlock(as_bytes(key), as_bytes(owner))) == b"\1"

    def keys(self, prefix: str | bytes = "") -> list[Any]:
        """All keys that begin with `prefix`, in order; of the same type as `prefix`.

        Each page of some dozen keys is one read: what changes meanwhile may be seen or not.
        """
        return self._run(operations.keys(self._asks, prefix))

    def ttls(self, prefix: str | bytes = "") -> dict[Any, int]:
        """Of the same keys, those that expire, each with the `ttl_s` that it was last put with."""
        return self._run(expiring.ttls(self._asks, prefix))

    def local(self, key: str | bytes, node: int = 0) -> Copy:
        """The value of `key` in the node's own copy (0: whichever answers first): maybe an old one.

        From a node that neither leads nor hears a leader, too. Raises ValueError if there is no
        such node.
        """
        return self._run(operations.local(self._asks, key, node))

    def watch(self, prefix: str | bytes = "", after: int | None = None) -> Watch:
        """An iterator of all changes of keys that begin with `prefix`, each once and in order.

            for change in client.watch("lamp"):
                print(change.index, change.key, change.value)

        after: the index up to which they are known already; None: from now on. It goes on for
        ever, from one node to another when that is needed. Raises Gone (a ClusterError) when
        changes were missed because nobody knows them any more: read the keys anew, and go on with
        the iterator, or with another one after the error's `index`. Close it, or use it in a
        `with`: it has a socket of its own.
        """
        return Watch(self.cluster.path, prefix, after, self.timeout)

    def statuses(self, nodes: Iterable[int] | None = None) -> dict[int, dict[str, Any]]:
        """What each of `nodes` (all of them) says of itself; those that don't answer lack."""
        return self._run(operations.statuses(self._asks, nodes))

    # Jobs (manual/schedules.md). Each call makes several requests, with `timeout` for each.
    # Refused says why a name is no schedule's, or why a board wouldn't follow a command.

    def jobs(self) -> list[Job]:
        """All schedules and exclusive jobs, by name."""
        return jobs.read(self)

    def job_history(self, name: str) -> list[Run]:
        """The last runs of that schedule, the newest first."""
        return jobs.runs(self, name)

    def run_job(
        self, name: str, on: int = 0, wait_s: float = run_request.WAIT_S
    ) -> tuple[int, int]:
        """Start a run on that board, or on any. Returns (its number, its board) once it has begun.

        After `wait_s` it withdraws the request, and raises NotCommitted.
        """
        started = run_request.start(self, name, wait_s, on)
        return started.number, started.board

    def stop_job(self, name: str) -> int | None:
        """End what is running, waiting or due. Returns the run's number if it had started."""
        return jobs.stop(self, name)

    def pause_job(self, name: str, seconds: float | None = None) -> None:
        """Stop a schedule or an exclusive job for that long; by default until `unpause_job`."""
        jobs.pause(self, name, seconds)

    def unpause_job(self, name: str) -> bool:
        """End its pause or stop, and clear a first overrun. Returns whether it was paused."""
        return jobs.unpause(self, name)

    # Members. To ask for what is so already is well; Refused says why something can't be.

    def members(self) -> Membership:
        """Who is one, told by the leader if it answers; else the newest that any node knows."""
        return self._run(operations.members(self._asks))

    def add_member(self, member: Member) -> None:
        """Make it a member: a learner, which becomes a voter by itself unless it is to be none.

        Of one that is a member already, host and priority are changed.
        """
        self._run(operations.add(self._asks, member))

    def remove_member(self, node: int) -> None:
        self._run(operations.change(self._asks, admin.REMOVE, node))

    def promote(self, node: int) -> None:
        """Let a learner become a voter."""
        self._run(operations.change(self._asks, admin.PROMOTE, node))

    def transfer(self, node: int = 0) -> int:
        """Let that node lead, or whichever fits best; the node that leads now, if it is told."""
        return self._run(operations.transfer(self._asks, node))

    def recover(self, node: int, survivors: Iterable[int]) -> None:
        """Let `node` make a new cluster of itself and the other survivors of one.

        For a cluster that has lost its majority for good: what only the dead had is lost.
        """
        self._run(operations.recover(self._asks, node, survivors))

    def _sleep(self, seconds: float) -> None:
        """Other threads may use the client meanwhile."""
        time.sleep(seconds)

    def _utc(self) -> float:
        """This computer's time of day. A simulated one has its own."""
        return time.time()

    def _client_statuses(self, timeout: float) -> dict[int, dict[str, Any]]:
        """Of the client boards that are awake and answer. A credential reaches none."""
        from concurrent.futures import ThreadPoolExecutor  # It takes long to import.

        def request(board: int) -> dict[int, dict[str, Any]]:
            try:
                with Asking(replace(self.cluster.around(board), secrecy=True), timeout) as own:
                    return own.perform(operations.statuses, [board])
            except (FileError, OSError):
                return {}

        awake = [board.id for board in self.cluster.clients.values() if not board.sleeps]
        with ThreadPoolExecutor(len(awake) or 1) as pool:
            return {board: one[board] for one in pool.map(request, awake) for board in one}

    def _write(
        self,
        key: str | bytes,
        payload: bytes,
        checked: Callable[[float], Steps[bytes]] | None = None,
    ) -> bytes:
        """checked: gets the deadline, and gives the payload for a key that may be declared."""
        if not settings.is_setting(key):
            return self._command(payload)
        deadline = self._asks.now() + self.timeout
        checked = checked or partial(settings.unchecked, self._asks, key, payload)
        return self._command(self._run(checked(deadline)), deadline)

    def _command(self, payload: bytes, deadline: float = 0.0) -> bytes:
        deadline = deadline or self._asks.now() + self.timeout
        return self._run(self._session.command(self._asks, payload, deadline))

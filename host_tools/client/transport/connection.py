"""Asks the nodes of a cluster, and waits for the answer: one question at a time."""

# mypy: allow-untyped-calls

import os
import socket
import threading
import time
from collections.abc import Callable
from typing import Concatenate, Self

from host_tools import compat
from host_tools.client.transport.pending import NO_EFFECT, NotCommitted, P, Steps, T
from host_tools.client.transport.protocol import Exchange, HasExchange
from host_tools.config import cluster as cluster_file
from host_tools.config.cluster import Cluster
from host_tools.raftlib import messages


class Asking(HasExchange):
    """A socket to the nodes of a cluster, or of that of a file; a context manager.

    Threads take turns. In a forked process it opens another socket, as another client.
    Raises ClusterFileError, SecretsError, and OSError if no host of the file can be found.
    """

    def __init__(self, cluster: str | os.PathLike[str] | Cluster, timeout: float) -> None:
        described = cluster if isinstance(cluster, Cluster) else cluster_file.load(cluster)
        super().__init__(Exchange(described, timeout, lambda: time.monotonic()))
        # By process: a lock that a thread held at a fork is never released in the child.
        self._locks: dict[int, threading.Lock] = {}
        self._open()

    def _open(self) -> None:
        self._asks.look_names_up()
        self._asks.open(connect())

    def __del__(self) -> None:
        # Nobody closes a copy in a pool's worker, or the watch of a loop that was left.
        if hasattr(self, "_asks") and self._asks.is_open:
            self._asks.socket.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exc_info: object) -> None:
        self.close()

    def close(self) -> None:
        self._asks.close()

    def perform(
        self,
        operation: Callable[Concatenate[Exchange, P], Steps[T]],
        *args: P.args,
        **kwargs: P.kwargs,
    ) -> T:
        """Take the steps of an operation, such as those of operations.py, and return its result.

        This and `now` are for the host tools, and no part of the stable API.
        """
        return self._run(operation(self._asks, *args, **kwargs))

    def now(self) -> float:
        """The time by which operations count their deadlines, in seconds."""
        return self._asks.now()

    def _run(self, steps: Steps[T]) -> T:
        """Take the steps, when no other thread does; what they return."""
        pid = os.getpid()
        lock = self._locks.get(pid) or self._locks.setdefault(pid, threading.Lock())
        if not lock.acquire(timeout=min(self.timeout, threading.TIMEOUT_MAX)):
            raise NotCommitted(
                f"other threads have used this client for all of {self.timeout:g} s; {NO_EFFECT}"
            )
        try:
            if self._asks.pid != pid and self._asks.is_open:
                self._asks.renew()
                self._open()
            return self._take(steps)
        finally:
            lock.release()

    def _take(self, steps: Steps[T]) -> T:
        question = None
        try:
            while True:
                question = self._asks.step(steps, question)
                while not question.answers and not question.is_over:
                    self._wait()
        except StopIteration as e:
            result: T = e.value
            return result
        finally:
            steps.close()
            if question and not question.is_over:
                self._asks.drop(question)

    def _wait(self) -> None:
        """Until a datagram has come, or one is to be sent."""
        left_s = self._asks.wake_at - time.monotonic()
        if left_s <= 0:
            return self._asks.go_on()
        self._asks.socket.settimeout(min(left_s, compat.MAX_WAIT_S))
        try:
            data, sender = self._asks.socket.recvfrom(messages.MAX_DATAGRAM + 1)
        except OSError:  # also where some systems tell that a node's port is closed
            return
        self._asks.hear(data, sender)


def connect() -> socket.socket:
    return compat.udp_socket()

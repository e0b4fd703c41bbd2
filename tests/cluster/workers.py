"""The clients of a history, as Python programs have them: alone, shared, and forked."""

import asyncio
import multiprocessing
import threading
import warnings
from multiprocessing.connection import Connection
from multiprocessing.synchronize import Barrier
from pathlib import Path

from host_tools.aio import AsyncClient
from host_tools.client import Client
from tests.cluster.history import ADD
from tests.cluster.recording import COUNTER, READERS, TIMEOUT_S, Recorder

FORK = multiprocessing.get_context("fork")
ALONE = range(READERS + 2)  # numbers of those that have clients of their own
THREADS = range(ALONE.stop, ALONE.stop + 3)  # that share one
TASKS = range(THREADS.stop, THREADS.stop + 4)  # that share an asyncio client, and so its batches
PARENT = TASKS.stop
CHILDREN = range(PARENT + 1, PARENT + 3)
CLIENTS = CHILDREN.stop
TURNS = 25  # of a child
PATIENCE_S = 120.0


class Child(Recorder):
    """Lives in a forked process, with its parent's clients."""

    def live(self, writer: Client, reader: Client, siblings: Barrier, parent: Connection) -> None:
        # If siblings shared a session, these would have one number in it, and get the same sum.
        self._write(writer, ADD, self._key(COUNTER))
        siblings.wait(PATIENCE_S)
        for _ in range(TURNS):
            self._turn(writer, reader)
        parent.send((self.history, self.failed))


class Parent(Recorder):
    """Forks children again and again, each time just after a command of its own."""

    _generation = 0

    def _turn(self, writer: Client, reader: Client) -> None:
        self._write(writer, ADD, self._key(COUNTER))
        self._generation += 1
        siblings = FORK.Barrier(len(CHILDREN))
        children = []
        for number in CHILDREN:
            child = Child(self._clients_file, number, self._dice.getrandbits(32), self._began)
            child._nodes, child._written = self._nodes, self._generation * TURNS
            ours, theirs = FORK.Pipe(duplex=False)
            arguments = writer, reader, siblings, theirs
            process = FORK.Process(target=child.live, args=arguments, daemon=True)
            with theirs, warnings.catch_warnings(action="ignore"):  # of a fork beside threads
                process.start()
            children.append((process, ours))
        for process, ours in children:
            with ours:
                assert ours.poll(PATIENCE_S), "a forked client hangs"
                history, failed = ours.recv()
            process.join()
            self.history += history
            self.failed += failed


class OnLoop:
    """An asyncio client with a loop of its own, which threads call as they would a blocking one."""

    def __init__(self, clients_file, users):
        self._client = AsyncClient(clients_file, TIMEOUT_S)
        self._users = users
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        self._thread.start()
        self._run(self._client.__aenter__())

    def _run(self, call):
        return asyncio.run_coroutine_threadsafe(call, self._loop).result()

    def __getattr__(self, name):
        found = getattr(self._client, name)
        return (lambda *args: self._run(found(*args))) if callable(found) else found

    def release(self):
        """The last user closes it."""
        self._users -= 1
        if not self._users:
            self._run(self._client.__aexit__())
            self._loop.call_soon_threadsafe(self._loop.stop)
            self._thread.join()
            self._loop.close()


class Task(Recorder):
    """Reads through the shared client too, so that a batch has both kinds of requests."""

    def _turn(self, writer, reader):
        super()._turn(writer, writer)

    def stop(self):
        try:
            super().stop()
        finally:
            self._shared.release()


def sharing(clients_file: Path, seed: int, began: float) -> list[Recorder]:
    """Threads that write by one client."""
    shared = Client(clients_file, TIMEOUT_S)
    return [Recorder(clients_file, number, seed, began, shared) for number in THREADS]


def everyone(clients_file: Path, seed: int, began: float) -> list[Recorder]:
    """Of all sorts; not started yet."""
    alone = [Recorder(clients_file, number, seed, began) for number in ALONE]
    on_loop = OnLoop(clients_file, len(TASKS))
    tasks = [Task(clients_file, number, seed, began, on_loop) for number in TASKS]
    parent = Parent(clients_file, PARENT, seed, began)
    return [*alone, *sharing(clients_file, seed, began), *tasks, parent]

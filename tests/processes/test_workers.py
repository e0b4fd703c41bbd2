"""Histories would show it if clients were not safe across `fork`, or among threads."""

import threading
import time
from collections.abc import Callable, Sequence
from contextlib import suppress

import pytest

from host_tools.client.transport.connection import Asking
from host_tools.client.transport.protocol import Exchange
from host_tools.client.transport.session import Session
from tests.cluster import recording, workers
from tests.cluster.history import ADD
from tests.cluster.recording import Recorder
from tests.processes.histories import verdict, wait_until_up
from tests.support.processes.crowded import running
from tests.support.waiting import until

pytestmark = pytest.mark.slow

SEED = 1


@pytest.fixture
def file(tmp_path, monkeypatch):
    # A worker that gets the result of another kind of command fails before the history is checked.
    monkeypatch.setattr(recording, "SHARES", {ADD: 100})
    with running(tmp_path / "cluster.toml") as cluster:
        wait_until_up(cluster.path)
        yield cluster.path


def wrong_with(recorders: Sequence[Recorder]) -> str:
    told = [operation for recorder in recorders for operation in recorder.history]
    return verdict(sorted(told, key=lambda operation: operation.called))


def run_until(recorders: Sequence[Recorder], is_enough: Callable[[], object]) -> None:
    for recorder in recorders:
        recorder.start()
    try:
        until(is_enough)
    finally:
        for recorder in recorders:
            recorder.stop()


def test_children_that_keep_their_parents_session_are_found_out(file, monkeypatch):
    renew = Exchange.renew

    def renew_all_but_the_session(exchange: Exchange) -> None:
        renew(exchange)
        exchange.renewals -= 1

    monkeypatch.setattr(Exchange, "renew", renew_all_but_the_session)
    parent = workers.Parent(file, workers.PARENT, SEED, time.monotonic())

    run_until([parent], lambda: len(parent.history) > 2 * workers.TURNS)

    assert wrong_with([parent])


def switch_threads_at_the_sessions_number(monkeypatch, switch):
    """The interpreter may switch threads at any time, and seldom does just there."""

    def after_other_threads(session: Session) -> int:
        switch()
        return int(vars(session)["_number"])

    def keep(session: Session, number: int) -> None:
        vars(session)["_number"] = number

    monkeypatch.setattr(Session, "_number", property(after_other_threads, keep), raising=False)


def test_threads_take_turns(file, monkeypatch):
    switch_threads_at_the_sessions_number(monkeypatch, lambda: time.sleep(0.002))
    threads = workers.sharing(file, SEED, time.monotonic())

    run_until(threads, lambda: all(len(thread.history) > 20 for thread in threads))

    assert not wrong_with(threads)


def test_threads_that_do_not_take_turns_are_found_out(file, monkeypatch):
    # Without any lock the client fails in many ways. Here threads overlap in one place only.
    turn = threading.Lock()
    meeting = threading.Barrier(len(workers.THREADS))

    def run(client, steps):
        with turn:
            return client._take(steps)

    def let_the_others_catch_up():
        turn.release()
        with suppress(threading.BrokenBarrierError):
            meeting.wait(workers.PATIENCE_S)
        turn.acquire()

    def is_enough():
        sums = [(o.key, o.result) for thread in threads for o in thread.history if not o.is_open]
        if len(set(sums)) < len(sums):
            meeting.abort()
        return meeting.broken

    monkeypatch.setattr(Asking, "_run", run)
    switch_threads_at_the_sessions_number(monkeypatch, let_the_others_catch_up)
    threads = workers.sharing(file, SEED, time.monotonic())

    run_until(threads, is_enough)

    assert wrong_with(threads)

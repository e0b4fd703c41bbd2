"""What a test file leaves behind is reported, and undone."""

import signal
import threading
from types import ModuleType

import pytest

from tests.support.runner import isolation

SOURCE = """
LIMIT, waiting = 1, []

class Node:
    count = 0
"""


def test_each_leak_is_named_and_undone(monkeypatch):
    module = ModuleType("raft.leaky")
    exec(SOURCE, vars(module))
    monkeypatch.setattr(isolation, "product_modules", lambda: {module.__name__: module})
    monkeypatch.setattr(isolation, "THREAD_END_S", 0)
    is_over = threading.Event()
    thread = threading.Thread(target=is_over.wait, name="waiter", daemon=True)

    with pytest.raises(AssertionError) as raised, isolation.no_leaks([module.__name__]):
        module.LIMIT, module.Node.count = 2, 1
        module.waiting.append("request")
        signal.signal(signal.SIGTERM, print)
        thread.start()
    is_over.set()

    for leak in ("leaky.LIMIT", "leaky.waiting", "leaky.Node.count", "thread waiter"):
        assert leak in str(raised.value)
    assert (module.LIMIT, module.waiting, module.Node.count) == (1, [], 0)
    assert signal.getsignal(signal.SIGTERM) is not print


def test_a_file_is_compared_with_the_state_at_its_own_start(monkeypatch):
    module = ModuleType("raft.leaky")
    exec(SOURCE, vars(module))
    monkeypatch.setattr(isolation, "product_modules", lambda: {module.__name__: module})
    with isolation.no_leaks([module.__name__]):
        pass
    module.Node.count = 5

    with pytest.raises(AssertionError) as raised, isolation.no_leaks([module.__name__]):
        module.waiting = []

    assert "behind: raft.leaky.waiting\n" in f"{raised.value}\n"
    assert module.Node.count == 5


def test_an_exception_in_a_thread_fails_only_the_file_that_started_it(monkeypatch):
    passed_on = []
    monkeypatch.setattr(threading, "excepthook", passed_on.append)
    monkeypatch.setattr(isolation, "THREAD_END_S", 0)
    is_over = threading.Event()
    early = threading.Thread(target=lambda: 1 / 0)
    late = threading.Thread(target=lambda: is_over.wait() / 0, name="late", daemon=True)

    with pytest.raises(AssertionError) as raised, isolation.no_leaks([]):
        late.start()
        early.start()
        early.join()
    with isolation.no_leaks([]):
        is_over.set()
        late.join()

    assert "ZeroDivisionError" in str(raised.value) and "thread late" in str(raised.value)
    assert passed_on == []

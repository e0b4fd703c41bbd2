"""Names are looked up beside all else; portable."""

import time

from raft.wire import resolver
from raft.wire.resolver import Names
from raft.wire.udp import resolve

PORTABLE = True
LINKED = False  # it changes raft.wire.resolver' resolve

PATIENCE_S = 60


class Server:
    """All names are looked up here, within its `with`. asked: for which, in order."""

    def __init__(self) -> None:
        self.known: dict[str, str] = {}
        self.asked: list[str] = []
        self.is_there = True

    def __enter__(self) -> "Server":
        resolver.resolve = self.resolve
        return self

    def __exit__(self, *exc_info: object) -> None:
        self.is_there = True
        resolver.resolve = resolve

    def resolve(self, name: str, port: int):  # type: ignore[no-untyped-def]
        self.asked.append(name)
        while not self.is_there:
            time.sleep(0.01)
        if name not in self.known:
            raise OSError(-2)
        return resolve(self.known[name], port)

    def until(self, condition) -> None:  # type: ignore[no-untyped-def]
        end = time.time() + PATIENCE_S
        while not condition():
            assert time.time() < end, self.asked
            time.sleep(0.01)


def look_up(server: Server, found: Names, *wanted: str, first: int = 0) -> "list[str | None]":
    """What is known of them when they were looked up once more."""
    server.until(lambda: not found.is_busy)
    for name in wanted:
        found.find(name)
    found.go_on(first)
    server.until(lambda: not found.is_busy)
    return [found.find(name) for name in wanted]


def test_a_name_that_is_not_known_is_no_others_problem() -> None:
    with Server() as server:
        server.known["b"] = "127.0.0.2"
        found = Names()

        assert found.find("a") is None
        assert look_up(server, found, "a", "b") == [None, "127.0.0.2"]


def test_it_is_looked_up_again_and_known_as_it_was_last() -> None:
    with Server() as server:
        found = Names()
        for address in ("127.0.0.2", "127.0.0.3"):
            server.known["a"] = address
            assert look_up(server, found, "a") == [address]

        del server.known["a"]
        assert look_up(server, found, "a") == ["127.0.0.3"]


def test_nobody_waits_for_a_server_that_is_silent_nor_asks_it_twice_at_a_time() -> None:
    try:
        import _thread  # noqa: F401
    except ImportError:
        return  # in a browser all wait
    with Server() as server:
        server.known["a"] = "127.0.0.2"
        server.is_there = False
        found = Names()

        for _ in range(100):
            assert found.find("a") is None
            found.go_on(0)
        server.until(lambda: server.asked)
        assert server.asked == ["a"]

        server.is_there = True
        server.until(lambda: found.find("a"))


def test_each_node_begins_with_another_name() -> None:
    with Server() as server:
        begun = []
        for first in (1, 2, 3):
            server.asked.clear()
            look_up(server, Names(), "a", "b", "c", first=first)
            assert sorted(server.asked) == ["a", "b", "c"]
            begun.append(server.asked[0])

        assert sorted(begun) == ["a", "b", "c"]


def test_without_memory_for_a_thread_it_is_looked_up_later() -> None:
    def fail(*how: object) -> None:
        raise OSError("can't create thread")

    with Server() as server:
        server.known["a"] = "127.0.0.2"
        found = Names()
        real, resolver.start_new_thread = resolver.start_new_thread, fail  # type: ignore[assignment]
        try:
            assert look_up(server, found, "a") == [None]
        finally:
            resolver.start_new_thread = real

        assert look_up(server, found, "a") == ["127.0.0.2"]

"""The page's server under CPython, on loopback: its guards, its bounds and its parser."""

import asyncio
import errno
import gzip
import importlib
import select
import socket
import sys
import threading
from contextlib import ExitStack, suppress
from dataclasses import replace
from types import SimpleNamespace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from host_tools import page as html
from host_tools.config.board_settings import BoardSettings
from host_tools.config.free_ports import free_port
from host_tools.ops import page
from host_tools.toolchain.firmware import page_server
from raft.refusals import Busy
from raft.requests import NotCommitted, Unknown
from tests.boards import deployed
from tests.support.clients.raw_http import connected, exchange, reply_on, request, rows, signed
from tests.support.portable.board_folder import stand_in
from tests.support.waiting import until

stand_in("esp32")

from raft_page import access, connection  # noqa: E402
from raft_page.access import Access  # noqa: E402
from raft_page.connection import Connection, Refusal  # noqa: E402

PASSWORD = "rain or shine"
SET = f"{PASSWORD}\nset\nseconds\n7"
LOOPBACK = "127.0.0.1"


def config_for(folder, port):
    described = deployed.cluster(folder, 2, {"name": "lock"})
    nodes = described.nodes | {2: replace(described.nodes[2], host="Shed.example")}
    described = replace(described, nodes=nodes, settings=BoardSettings(page=port))
    return page.config(described, nodes[1], replace(deployed.SECRETS, page=PASSWORD))


class App:
    """A node whose app has one setting. error: what a write raises."""

    id, name, error = 1, "seconds", None

    def __init__(self):
        self.declared, self.written, self.tasks = [self], [], []

    def task(self, function):
        self.tasks.append(asyncio.create_task(function()))

    def page_status(self):
        jobs = {"lamp": ["running", 0, ""]}
        return {"node": 1, "role": "leader", "leader": 1, "jobs": jobs}

    async def set(self, value):
        if self.error:
            raise self.error
        self.written.append(value)


@pytest.fixture
def served(tmp_path, monkeypatch):
    """The app, and the address of its page. Afterwards, no task may have failed."""
    monkeypatch.setitem(sys.modules, "machine", SimpleNamespace(Pin=None))
    module = importlib.import_module("raft_page.server")
    monkeypatch.setattr(module, "ACCEPT_MS", 5)
    monkeypatch.setattr(module, "FULL_MS", 20)
    monkeypatch.setattr(socket, "getaddrinfo", only_loopback(socket.getaddrinfo))
    for path, reply in page_server.replies().items():
        (tmp_path / path.replace(page_server.REPLY, "reply")).write_bytes(reply)
    app, address, loop = App(), (LOOPBACK, free_port()), asyncio.SelectorEventLoop()
    server = module.Server(app, config_for(tmp_path, address[1]), str(tmp_path / "reply"))
    thread = threading.Thread(target=loop.run_forever)
    thread.start()
    loop.call_soon_threadsafe(app.task, server.page_server)
    try:
        until(lambda: is_listening(address))
        yield app, address
    finally:
        ends = asyncio.run_coroutine_threadsafe(ended(app.tasks), loop).result()
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
        loop.close()
    assert [end for end in ends if isinstance(end, Exception)] == []


def only_loopback(resolve):
    return lambda host, *more: resolve(LOOPBACK, *more)


def is_listening(address):
    with suppress(ConnectionRefusedError):
        return exchange(address, request(address, "", "GET /nothing"))[0] == 404


async def ended(tasks):
    for task in tasks:
        task.cancel()
    return await asyncio.gather(*tasks, return_exceptions=True)


def test_the_page_is_small_and_needs_nothing_else(served):
    _, address = served

    status, body = exchange(address, request(address, "", "GET /"))

    assert status == 200 and len(body) <= 20_000
    assert gzip.decompress(body).decode() == html.for_boards()
    assert "default-src 'none'" in html.for_boards()


@pytest.mark.parametrize(
    "body, headers, status",
    [
        ("", {}, 401),
        ("\nset\nseconds\n7", {}, 401),
        (SET.replace("rain", "snow"), {}, 401),
        (PASSWORD + "\nset", {}, 400),
        (SET, {"Origin": "http://example.org"}, 403),
        (SET, {"Origin": "null"}, 403),
        (SET, {"Origin": ""}, 403),
        (SET, {"Origin": "http://" + "a" * 500}, 403),
        (SET, {"Host": "example.org", "Origin": "http://example.org"}, 403),
        (SET + "7" * connection.MAX_BODY, {}, 413),
        (SET, {"Content-Length": "-1"}, 413),
        (SET, {"Content-Length": "9" * 500}, 413),
        (SET, {"Cookie": "x" * connection.MAX_HEAD}, 431),
    ],
    ids=lambda value: str(value)[:40],
)
def test_a_refused_request_changes_nothing(served, body, headers, status):
    app, address = served

    assert exchange(address, request(address, body, **headers))[0] == status
    assert app.written == []
    assert rows(address, PASSWORD, "set", "seconds", "a\nb") == [["committed"]]
    assert app.written == ["a\nb"]


@pytest.mark.parametrize(
    "host, origin, is_served",
    [
        ("192.168.1.5", "http://192.168.1.6", True),
        ("192.168.1.5:80", "http://172.31.0.1:80", True),
        ("raft-1.local", "http://shed.example", True),
        ("203.0.113.5:8000", "http://203.0.113.5:8000", True),
        ("192.168.1.5", "http://192.168.1.6:8080", False),
        ("192.168.1.5", "https://192.168.1.6", False),
        ("192.168.1.5", "http://172.32.0.1", False),
        ("192.168.1.5", "http://203.0.113.5", False),
        ("192.168.1.5", "http://192.168.1.6.example.org", False),
        ("192.168.1.5.example.org", None, False),
        ("raft-1.local.example.org", None, False),
        ("", None, False),
        ("raft-1", "http://raft-2.fritz.box", True),
        ("raft-1.home.arpa.:80", None, True),
        ("raft-1.example.org", None, False),
        ("raft-1.example.lan", None, False),
        ("raft-1.box", None, False),
        ("printer.lan", None, False),
    ],
)
def test_only_boards_are_hosts_and_origins(tmp_path, host, origin, is_served):
    guard = Access(config_for(tmp_path, 80))

    with ExitStack() as stack:
        if not is_served:
            stack.enter_context(pytest.raises(Refusal, match="403"))
        guard.check_site(host.encode(), origin and origin.encode())


def test_a_proof_is_good_for_one_request_once(served):
    app, address = served
    good, other = (signed(address, PASSWORD, "set\nseconds\n7") for _ in range(2))
    guess = signed(address, "snow or shine", "set\nseconds\n7")

    statuses = [exchange(address, data)[0] for data in (other[:-1] + b"8", guess, good, good)]

    assert statuses == [401, 401, 200, 409] and app.written == ["7"]


def test_a_challenge_expires(tmp_path):
    guard = Access(config_for(tmp_path, 80))
    challenge = guard.challenge_row(1)[1]
    for _ in range(access.MAX_CHALLENGES):
        guard.pass_time(access.AGING_MS)

    with pytest.raises(Refusal, match="409"):
        guard.check_password("phone", challenge.encode() + b" proof", b"")


def test_scripts_get_the_released_row_of_a_board(served):
    jobs = {"lamp": ["running", 0, ""]}

    assert rows(served[1], PASSWORD, "board") == [["board", 1, "leader", 1, [], jobs, {}]]


def test_guessing_is_slow_and_does_not_lock_the_owner_out(tmp_path):
    guard = Access(config_for(tmp_path, 80))

    def status(address, password):
        try:
            guard.check_password(address, password.encode())
        except Refusal as e:
            return e.args[0]
        return 200

    assert status("phone", PASSWORD) == 200
    assert [status(n, "guess") for n in range(7)] == [401] * 5 + [429] * 2
    assert [status("new", PASSWORD), status("phone", PASSWORD)] == [429, 200]
    guard.pass_time(access.GUESS_MS)
    assert [status(0, "guess"), status(0, "guess")] == [401, 429]
    assert [status("phone", "guess"), status("phone", "guess")] == [401, 429]


@pytest.mark.parametrize(
    "asked", [("set", "other", "1"), ("run", "lamp", ""), ("history", "x", ""), ("put", "a", "b")]
)
def test_nothing_but_settings_and_schedules_can_be_reached(served, asked):
    app, address = served

    assert rows(address, PASSWORD, *asked)[0][0] == "refused" and not app.written


@pytest.mark.parametrize(
    "error, outcome", [(ValueError, "refused"), (NotCommitted, "refused"), (Unknown, "unknown")]
)
def test_the_outcome_of_a_failed_write_is_told(served, error, outcome):
    app, address = served
    app.error = error("why")

    assert rows(address, PASSWORD, "set", "seconds", "1") == [[outcome, "why"]]


def test_abandoned_connections_end_and_more_are_refused_at_once(served, monkeypatch):
    app, address = served
    monkeypatch.setattr(connection, "REQUEST_MS", 10**6)

    with ExitStack() as stack:
        abandoned = [stack.enter_context(connected(address)) for _ in range(3)]
        abandoned[0].sendall(request(address, SET)[:-1])
        assert exchange(address, request(address, SET))[0] == 503
        monkeypatch.setattr(connection, "REQUEST_MS", 500)
        assert [reply_on(sock)[0] for sock in abandoned] == [408] * 3
        assert [sock.recv(1) for sock in abandoned] == [b""] * 3

    assert exchange(address, request(address, SET))[0] == 200 and app.written == ["7"]


@pytest.mark.parametrize("filler", [b"x" * 100, b"a: b\r\n"])
def test_an_endless_request_is_cut_off(served, filler):
    _, address = served

    with connected(address) as sock, pytest.raises(ConnectionError):
        sock.sendall(b"GET / HTTP/1.1\r\n")
        while True:
            sock.sendall(filler * 100)

    assert is_listening(address)


class Scripted:
    """A socket that gives those bytes in chunks of that size, and that takes none."""

    def __init__(self, data, size):
        self.data, self.size, self.at = data, size, 0

    def setblocking(self, is_blocking):
        assert not is_blocking

    def recv(self, most):
        data = self.data[self.at : self.at + min(most, self.size)]
        self.at += len(data)
        return data

    def send(self, data):
        raise OSError(errno.EAGAIN, "full")


def test_a_reply_that_nobody_reads_is_given_up(monkeypatch):
    monkeypatch.setattr(connection, "SEND_MS", 3 * connection.POLL_MS)

    with pytest.raises(OSError, match="full"):
        asyncio.run(Connection(Scripted(b"", 1)).send(b"row"))


WORDS = b"POST /api HTTP/1.1\r\n", b"Host:", b"origin: ", b"Content-Length:", b"\r\n", b"\n", b"."
TOKENS = st.sampled_from((*WORDS, b"http://", b"10", b"1.2.3.4", b"x" * 1500)) | st.binary()


@pytest.mark.slow
@settings(max_examples=300, deadline=None, database=None)
@given(st.booleans(), st.lists(TOKENS, max_size=30), st.integers(20, 300))
def test_any_bytes_are_parsed_or_refused_however_they_are_split(is_http, tokens, size):
    data = WORDS[0] * is_http + b"".join(tokens) + b"\n\n"

    def outcome(size):
        sock = Scripted(data, size)
        try:
            parsed = asyncio.run(Connection(sock).read_request())
            assert max(len(field or b"") for field in parsed[:4]) <= connection.MAX_LINE
            Access({"names": "a", "ports": "80"}).check_site(*parsed[2:4])
        except Refusal as e:
            parsed = e.args
        assert sock.at <= connection.MAX_HEAD + connection.MAX_BODY + connection.CHUNK_BYTES
        return parsed

    assert outcome(size) == outcome(len(data))


def test_a_request_that_is_evicted_before_its_reply_is_told_to_try_again(served, monkeypatch):
    app, address = served

    async def evicted(*arguments):
        raise Busy

    monkeypatch.setattr(sys.modules["raft_page.server"], "optional", evicted)

    assert exchange(address, request(address, SET))[0] == 503
    assert not app.written


def test_a_reply_does_not_wait_for_memory_that_its_unread_request_holds(monkeypatch):
    board, browser = socket.socketpair()

    def idf_heap_info(capabilities):
        is_held = select.select([board], [], [], 0)[0]
        return [(40_000, 12_000 if is_held else 14_400, 6_000, 0)]

    monkeypatch.setattr(connection, "esp32", SimpleNamespace(idf_heap_info=idf_heap_info))
    with board, browser:
        browser.sendall(bytes(500))

        asyncio.run(Connection(board).send(b"busy"))

        assert browser.recv(9) == b"busy"

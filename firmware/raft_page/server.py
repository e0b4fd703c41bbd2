"""Accepts a few connections at a time, and serves each in a task of the node.

It polls its sockets. In asyncio's queue, each would slow down every turn of the node's loop.

The page has a server of its own because Microdot 2 takes 23,000 bytes before it has a route, and
doesn't fit a plain ESP32 beside the node and such an app as the starter. With connection.py and
access.py, it keeps to these bounds:

    what                                 bound                     beyond it
    open connections                     3                         status 503, within about a second
    heap, for a request and its reply    raft/heap_gate.py         503, within about two seconds
    bytes in flight                      what the radio can spare  the reply waits
    new connections                      10 a second               they wait
    the time for a request to arrive     3 s                       408
    its headers; its body                4,096 and 1,200 bytes     431; 413
    the time for a reply to be read      5 s                       the connection is closed
    unused challenges                    8, for up to 16 s         409; the page requests another
    wrong passwords                      5, and then one in 30 s   429, except for the last 8
                                                                   addresses that gave the right one
"""

import json
import socket

from raft.heap_gate import PAGE, Busy, make_room, optional, take_turn
from raft.interpreter import sleep_ms, ticks_diff, ticks_ms
from raft_page.access import Access
from raft_page.api import Api
from raft_page.connection import HEAD, LAST_CHUNK, Connection, Refusal, chunk

MAX_CONNECTIONS = 3  # lwIP has ten sockets, and a node needs up to four
BACKLOG = 2  # Each of these holds its request in the radio's memory.
ACCEPT_MS = 100  # so it takes at most ten connections a second
FULL_MS = 500  # for which a connection may wait for a free slot
API_FIELDS = 7  # Scripts may unpack a row of /api, so it keeps its released length.


def _busy() -> bytes:
    return HEAD % 503 + chunk(b"The board is busy: try again.") + LAST_CHUNK


class Server:
    """node: the app's. file: the reply that carries the page; with a status appended, a refusal.

    config: `port`; `salt` and `hash`, of the password; `key` and `key_salt`, for proofs of
    it; `names` and `ports`, by which boards serve the page, between spaces; and see api.py.
    """

    def __init__(self, node, config: dict, file: str) -> None:
        self._node = node
        self._port = config["port"]
        self._file = file
        self._access = Access(config)
        self._api = Api(node, config)
        self._accepted: list = []  # (socket, address), until its task starts
        self._count = 0  # of open connections

    async def page_server(self) -> None:
        """The task. Raises OSError if the port is in use."""
        listener = socket.socket()
        try:
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            try:
                listener.bind(socket.getaddrinfo("0.0.0.0", self._port)[0][-1])
                listener.listen(BACKLOG)
            except OSError:
                raise OSError("the page's port is in use: set `page` to another in cluster.toml")
            listener.setblocking(False)
            full_ms = 0
            while True:
                before = ticks_ms()
                await sleep_ms(ACCEPT_MS)
                ms = ticks_diff(ticks_ms(), before)
                self._access.pass_time(ms)
                self._api.pass_time(ms)
                full_ms = full_ms + ms if self._count >= MAX_CONNECTIONS else 0
                if not 0 < full_ms < FULL_MS:
                    self._accept(listener)
        finally:
            listener.close()

    def _accept(self, listener) -> None:
        sock = None
        try:
            sock, address = listener.accept()
            if self._count < MAX_CONNECTIONS and make_room(0, False):
                self._node.task(self.page_request)
                self._accepted.append((sock, address[0]))
                self._count += 1
                return
            Connection(sock).refuse_at_once(_busy())
        except (OSError, MemoryError):
            pass  # usually no connection waits
        if sock:
            sock.close()

    async def page_request(self) -> None:
        if not self._accepted:
            return  # the node has restarted this task after a failure
        sock, address = self._accepted.pop()
        try:
            await self._serve(sock, address)
        except (OSError, MemoryError):
            pass  # the page tries again
        finally:
            self._count -= 1
            sock.close()

    async def _serve(self, sock, address) -> None:
        connection = Connection(sock)
        try:
            await optional(self._reply, connection, address)
        except Refusal as e:
            await connection.send_file(self._file + str(e.args[0]))
        except Busy:
            if connection.has_sent:  # Its command may have taken effect, so the reply just ends.
                return
            await connection.send(_busy())
        await connection.finish()

    async def _reply(self, connection, address) -> None:
        method, path, host, origin, body = await connection.read_request()
        self._access.check_site(host, origin)
        if (method, path) == (b"GET", b"/"):
            return await connection.send_file(self._file)
        if method != b"POST" or path not in (b"/api", b"/signed", b"/challenge"):
            raise Refusal(404)

        def emit(row: list):
            row = row[:API_FIELDS] if path == b"/api" else row
            return connection.send(chunk(json.dumps(row).encode()))

        if path == b"/challenge":
            await connection.send(HEAD % 200)
            await emit(self._access.challenge_row(self._node.id))
        else:
            # Lines, not JSON: a short text of nested lists would take a lot of heap to parse.
            given, _, body = body.partition(b"\n")
            self._access.check_password(address, given, None if path == b"/api" else body)
            try:
                action, name, value = body.decode().split("\n", 2)
            except ValueError:  # UnicodeError is one
                raise Refusal(400)
            await take_turn(PAGE)
            await connection.send(HEAD % 200)
            await self._api.reply(emit, action, name, value)
        await connection.send(LAST_CHUNK)

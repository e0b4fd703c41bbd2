"""Accepts a few connections at a time, and serves each in a task of the node.

It polls its sockets. In asyncio's queue, each would slow down every turn of the node's loop.
"""

import json
import socket

from raft.interpreter import sleep_ms, ticks_diff, ticks_ms
from raft_page.access import Access
from raft_page.api import Api
from raft_page.connection import LAST_CHUNK, Connection, Refusal, chunk, head

MAX_CONNECTIONS = 3  # lwIP has ten sockets, and a node needs up to four
BACKLOG = 3
ACCEPT_MS = 100  # so it takes at most ten connections a second
FULL_MS = 500  # for which a connection may wait for a free slot


class Server:
    """node: the app's. file: the reply that carries the page.

    config: `port`; `salt` and `hash`, of the password; `names` and `ports`, by which boards serve
    the page, between spaces; `boards`, see api.py.
    """

    def __init__(self, node, config: dict, file: str) -> None:
        self._node = node
        self._port = config["port"]
        self._file = file
        self._access = Access(config)
        self._api = Api(node, config["boards"])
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
            if self._count < MAX_CONNECTIONS:
                self._node.task(self.page_request)
                self._accepted.append((sock, address[0]))
                self._count += 1
                return
            Connection(sock).refuse_at_once(refusal(503, b"The board is busy: try again."))
        except (OSError, MemoryError):
            pass  # usually no connection waits
        if sock:
            sock.close()

    async def page_request(self) -> None:
        if not self._accepted:
            return  # the node has restarted this task after a failure
        sock, address = self._accepted.pop()
        try:
            connection = Connection(sock)
            try:
                await self._reply(connection, address)
            except Refusal as e:
                await connection.send(refusal(e.args[0], e.args[1]))
            await connection.finish()
        except (OSError, MemoryError):
            pass  # the page tries again
        finally:
            self._count -= 1
            sock.close()

    async def _reply(self, connection, address) -> None:
        method, path, host, origin, body = await connection.read_request()
        self._access.check_site(host, origin)
        if (method, path) == (b"GET", b"/"):
            return await connection.send_file(self._file)
        if (method, path) != (b"POST", b"/api"):
            raise Refusal(404, b"The page is at /.")
        # Lines, not JSON: a short text of nested lists would take a lot of heap to parse.
        password, _, body = body.partition(b"\n")
        self._access.check_password(address, password)
        try:
            action, name, value = body.decode().split("\n", 2)
        except ValueError:  # UnicodeError is one
            raise Refusal(400, b"Send four lines of UTF-8: password, action, name and value.")

        def emit(row: list):
            return connection.send(chunk(json.dumps(row).encode()))

        await connection.send(head(200))
        await self._api.reply(emit, action, name, value)
        await connection.send(LAST_CHUNK)


def refusal(status: int, sentence: bytes) -> bytes:
    return head(status) + chunk(sentence) + LAST_CHUNK

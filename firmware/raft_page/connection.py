"""One HTTP request and its reply, on a socket that never blocks.

Data pass in small chunks, because a fragmented heap has no large free block. Every wait has a
deadline, and every length a bound. A write waits until the radio can spare its memory: a radio
whose memory is full of replies can't receive the acknowledgements that would free it.
"""

from errno import EAGAIN

import esp32

from raft.heap_gate import RADIO_BYTES
from raft.interpreter import sleep_ms, ticks_diff, ticks_ms

CHUNK_BYTES = 200
MAX_LINE = 160  # bytes that are kept of a line of the head; no line that matters is longer
MAX_HEAD = 4096
MAX_BODY = 1200  # a password, a name and a text of 255 characters
REQUEST_MS = 3000  # for the whole request
SEND_MS = 5000  # for which a reply may wait for its reader, in all
CLOSE_MS = 500  # for the peer to close first
POLL_MS = 20
INTERNAL_DATA = 0x804  # the part of ESP-IDF's heap that the radio can use
SEGMENT_BYTES = 1700  # that lwIP takes of it for a write, however short, until that is acknowledged
ARRIVALS_BYTES = 1600  # that it takes for the connections that server.py may accept meanwhile
FRAME_BYTES = 2600  # that the radio needs in one piece to receive anything

HEAD = (
    b"HTTP/1.1 %d \r\nConnection: close\r\nTransfer-Encoding: chunked\r\n"
    b"Content-Type: text/plain; charset=utf-8\r\nX-Content-Type-Options: nosniff\r\n"
    # The page of another board must be able to read a reply. access.py decides who gets one.
    b"Access-Control-Allow-Origin: *\r\n\r\n"
)
LAST_CHUNK = b"0\r\n\r\n"


class Refusal(Exception):
    """Its argument is an HTTP status, for which host_tools/page/refusals.py has the reply."""


class Connection:
    """Its methods raise OSError when the peer has gone or doesn't read."""

    has_sent = False

    def __init__(self, sock) -> None:
        sock.setblocking(False)
        self._socket = sock
        self._unread = b""
        self._head_bytes = 0
        self._waited_ms = 0
        self._began = ticks_ms()

    async def read_request(self) -> tuple:
        """(method, path, host, origin, body), as bytes; origin may be None. Raises Refusal."""
        words = (await self._line()).split()
        if len(words) != 3:
            raise Refusal(400)
        host, origin, size = b"", None, b"0"
        line = await self._line()
        while line:
            name, _, value = line.lower().partition(b":")
            if name == b"host":
                host = value.strip()
            elif name == b"origin":
                origin = value.strip()
            elif name == b"content-length":
                size = value.strip()
            line = await self._line()
        if not size.isdigit() or int(size) > MAX_BODY:
            raise Refusal(413)
        while len(self._unread) < int(size):
            self._unread += await self._receive()
        return words[0], words[1].partition(b"?")[0], host, origin, self._unread[: int(size)]

    async def _line(self) -> bytes:
        line, end = b"", b""
        while not end:
            part, end, self._unread = (self._unread or await self._receive()).partition(b"\n")
            line = (line + part[:MAX_LINE])[:MAX_LINE]
            self._head_bytes += len(part) + len(end)
            if self._head_bytes > MAX_HEAD:
                raise Refusal(431)
        return line.strip()

    async def _receive(self) -> bytes:
        await sleep_ms(0)
        while ticks_diff(ticks_ms(), self._began) < REQUEST_MS:
            data = self._available()
            if data:
                return data
            if data is not None:
                raise Refusal(400)
            await sleep_ms(POLL_MS)
        raise Refusal(408)

    def _available(self):
        """Bytes, which are empty at the end of the stream; None if none have arrived."""
        try:
            return self._socket.recv(CHUNK_BYTES)
        except OSError as e:
            if e.errno != EAGAIN:
                raise
        return None

    async def send(self, data: "bytes | bytearray") -> None:
        while data:
            try:
                data = data[self._write(data) :]
            except OSError as e:
                if e.args[0] != EAGAIN or self._waited_ms >= SEND_MS:
                    raise
                # The rest of a refused request lies in the memory for which this write waits.
                self._available()
            self._waited_ms += POLL_MS * bool(data)
            await sleep_ms(POLL_MS * bool(data))

    def _write(self, data: "bytes | bytearray") -> int:
        """As `socket.send`."""
        free = largest = 0
        for region in esp32.idf_heap_info(INTERNAL_DATA):
            free, largest = free + region[1], max(largest, region[2])
        spare = min(free - RADIO_BYTES - ARRIVALS_BYTES, largest - FRAME_BYTES)
        if spare < SEGMENT_BYTES:
            raise OSError(EAGAIN)
        self.has_sent = True
        return self._socket.send(data)

    async def send_file(self, path: str) -> None:
        """The file holds a whole reply. The pauses keep lwIP from queueing all of it at once."""
        chunk = bytearray(CHUNK_BYTES)
        file = open(path, "rb")  # noqa: SIM115  a file in the archive has only these two methods
        try:
            while size := file.readinto(chunk):
                await self.send(chunk[:size])
                await sleep_ms(POLL_MS // 2)
        finally:
            file.close()

    async def finish(self) -> None:
        """Wait for the peer to close. The side that closes first keeps state for two minutes."""
        for _ in range(CLOSE_MS // POLL_MS):
            if self._available() == b"":
                return
            await sleep_ms(POLL_MS)

    def refuse_at_once(self, reply: bytes) -> None:
        """Closing with unread data resets a connection, which would discard the reply."""
        for _ in range(MAX_BODY // CHUNK_BYTES):
            if not self._available():
                break
        self._write(reply)


def chunk(line: bytes) -> bytes:
    return b"%x\r\n" % (len(line) + 1) + line + b"\n\r\n"

"""The computer's sockets and streams, with MicroPython's methods; for local nodes."""

import asyncio
import socket
from types import ModuleType

from host_tools.virtual.hardware.arguments import as_bytes
from host_tools.virtual.hardware.buses import UART
from host_tools.virtual.library import streams, views


class Socket(socket.socket):
    """It takes texts, and is a stream too."""

    def accept(self):
        plain, address = super().accept()
        return Socket(fileno=plain.detach()), address

    def send(self, data, *flags) -> int:
        return super().send(as_bytes(data), *flags)

    def sendall(self, data, *flags) -> None:
        super().sendall(as_bytes(data), *flags)

    def sendto(self, data, *address) -> int:
        return super().sendto(as_bytes(data), *address)

    def write(self, data, size: int | None = None) -> int:
        data = as_bytes(data)[:size]
        self.sendall(data)
        return len(data)

    def read(self, size: int = -1) -> bytes | None:
        data = b""
        try:
            while len(data) != size and (more := self.recv(4096 if size < 0 else size - len(data))):
                data += more
        except BlockingIOError:
            return data or None
        return data

    def readline(self) -> bytes:
        with self.makefile("rb", 0) as file:
            return file.readline()


def module() -> ModuleType:
    return views.view(socket, None, socket=Socket)


async def start_server(cb, host: str, port: int, backlog: int = 5, ssl=None):
    return await asyncio.start_server(cb, host, port, backlog=backlog, ssl=ssl)


def extend_streams() -> None:
    """Add to CPython's classes; what they have accepted works as before."""
    plain_write = asyncio.StreamWriter.write

    def new(cls, *args, **named):
        return streams.Stream(*args) if args and isinstance(args[0], UART) else object.__new__(cls)

    def write(writer, data) -> None:
        plain_write(writer, as_bytes(data))

    added: dict = {
        asyncio.StreamReader: {"readinto": streams.readinto},
        asyncio.StreamWriter: {"write": write, "awrite": streams.awrite, "aclose": streams.aclose},
    }
    for cls, methods in added.items():
        for name, method in dict(methods, __new__=staticmethod(new)).items():
            setattr(cls, name, method)

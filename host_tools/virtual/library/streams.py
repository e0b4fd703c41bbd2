"""`asyncio.StreamReader` and `StreamWriter` around a UART, after extmod/asyncio/stream.py."""

import asyncio

POLL_S = 0.01


async def awrite(stream, buf, off: int = 0, sz: int = -1) -> None:
    stream.write(buf[off:] if sz < 0 else buf[off : off + sz])
    await stream.drain()


async def aclose(stream) -> None:
    stream.close()
    await stream.wait_closed()


async def readinto(stream, buf) -> int:
    data = await stream.read(len(buf))
    buf[: len(data)] = data
    return len(data)


class Stream:
    """Nothing ever arrives from a file without `any`, such as the console."""

    awrite, awritestr, aclose, readinto = awrite, awrite, aclose, readinto

    def __init__(self, s, e: dict | None = None) -> None:
        self.s, self.e = s, e or {}

    def get_extra_info(self, v: str):
        return self.e[v]

    async def read(self, n: int = -1) -> bytes:
        """Without a size it waits for the end, which a UART never reaches."""
        await asyncio.sleep(0)
        while n < 0 or not (hasattr(self.s, "any") and self.s.any()):
            await asyncio.sleep(POLL_S)
        return self.s.read(min(n, self.s.any()))

    async def readexactly(self, n: int) -> bytes:
        data = b""
        while len(data) < n:
            data += await self.read(n - len(data))
        return data

    async def readline(self) -> bytes:
        line = b""
        while not line.endswith(b"\n"):
            line += await self.read(1)
        return line

    def write(self, buf) -> None:
        self.s.write(buf)

    async def drain(self) -> None:
        await asyncio.sleep(0)

    def close(self) -> None:
        """A UART stays open."""

    wait_closed = drain

"""Scenes for test_waiting.py: MicroPython's own asyncio and real sockets, with an ESP32's wait."""

import asyncio
import sys
import time

from raft import interpreter
from raft.wire.udp import Endpoint, resolve
from tests.boards.micropython.module import Module

interpreter.sys = Module(sys, platform="esp32")
sender = Endpoint(None)


def bound():
    while True:
        address = resolve("127.0.0.1", interpreter.draw(20_000, 60_000))
        try:
            endpoint = Endpoint(address)
        except OSError:
            continue
        return endpoint, lambda address=address: sender.send(b"x", address)


async def until(condition):
    while not condition():
        await asyncio.sleep_ms(1)


async def without_waking_its_task():
    (endpoint, send), seen = bound(), []

    def handle():
        endpoint.receive_from(1)
        assert asyncio.current_task() is task
        seen.append(id(endpoint.socket) in asyncio.core._io_queue.map)

    task = asyncio.create_task(endpoint.serve(handle))
    while True not in seen:
        send()
        await asyncio.sleep_ms(1)


async def error_reaches_the_task():
    endpoint, send = bound()
    for error in OSError(5), MemoryError(), asyncio.CancelledError():

        def handle(error=error):
            raise error

        send()
        try:
            await endpoint.serve(handle)
        except BaseException as e:
            assert e is error
    assert not interpreter._served and not asyncio.core._io_queue.map


async def reopened_by_the_handler():
    endpoint, send = bound()
    task = asyncio.create_task(
        endpoint.serve(lambda: endpoint.receive_from(1) and endpoint._reopen())
    )
    for count in 1, 2, 3:
        send()
        await until(lambda count=count: endpoint.reopened == count)
    assert not task.done()


async def apps_socket_beside_a_flood():
    (flooded, flood), (own, send) = bound(), bound()
    task = asyncio.create_task(flooded.serve(lambda: None))  # so it stays readable
    flood()
    for _ in range(3):
        send()
        assert await asyncio.StreamReader(own.socket).read(1) == b"x"
    assert not task.done()


async def tasks_beside_a_flood():
    (endpoint, flood), steps = bound(), []

    def handle():
        steps.append("burst")
        time.sleep_ms(2 * interpreter.OVERDUE_MS)

    async def step():
        steps.append("task")

    task = asyncio.create_task(endpoint.serve(handle))
    await asyncio.sleep_ms(0)
    flood()
    await asyncio.gather(*[step() for _ in range(20)])
    assert steps.count("burst") <= 3 and not task.done()


asyncio.run(asyncio.wait_for(globals()[sys.argv[1]](), 30))

"""`node.in_thread` with real threads, and the report of tasks that should have used it."""

import pytest

from host_tools.local import launcher
from tests.boards.apps import running
from tests.boards.apps.running import NODE

CALLS = """
import asyncio, time
log = []

def work(name, seconds):
    log.append(name + " begins")
    while seconds is None and "let go" not in log:
        time.sleep(0.01)
    log.append(name + " ends")
    return name.upper()

def leave():
    raise SystemExit(3)

@node.task
async def calls():
    print(await node.in_thread(work, "a", 0))
    for function, args in (int, ("x",)), (leave, ()), (work, ()):
        try:
            await node.in_thread(function, *args)
        except (ValueError, SystemExit, TypeError) as e:
            print(type(e).__name__)

    log.clear()
    begun, waiting, last = [asyncio.create_task(node.in_thread(work, n, None)) for n in "bcd"]
    while not log:
        await asyncio.sleep(0.01)
    begun.cancel()
    waiting.cancel()
    await node.counter("meanwhile").add(1)
    log.append("let go")
    print(await last, log)
    print("done")
"""
BLOCKING = """
import asyncio, time

async def read_sensor():
    await node.counter("open").add(1)
    time.sleep(0.4)

async def main():
    asyncio.create_task(node.serve())
    await asyncio.wait_for(asyncio.gather(read_sensor()), 60)
    status = node.status()
    print(status["blocked"], status["blocked_ms"] >= 400)
    print("done")

asyncio.run(main())
"""
each_desk = pytest.mark.parametrize("interpreter", [launcher.CPYTHON, launcher.MICROPYTHON])


@pytest.mark.slow
@each_desk
def test_calls_run_in_order_with_result_exception_and_cancellation(tmp_path, interpreter):
    apps = running.write(tmp_path, CALLS, before=NODE, after="node.run()\n")

    assert running.on_desk(apps, interpreter) == [
        "A", "ValueError", "SystemExit", "TypeError",
        "D ['b begins', 'let go', 'b ends', 'd begins', 'd ends']",
    ]  # fmt: skip


@pytest.mark.slow_variants
@each_desk
def test_a_task_that_the_app_has_created_itself_is_named_when_it_blocks(tmp_path, interpreter):
    apps = running.write(tmp_path, BLOCKING, before=NODE)

    assert running.on_desk(apps, interpreter) == ["read_sensor True"]

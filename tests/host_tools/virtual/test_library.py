"""Everyday lines of MicroPython apps run under CPython."""

import pytest

from host_tools.testing import Project
from tests.host_tools.virtual.local_node import lines_of
from tests.support.project import projects

SERVER = """
import _thread, json, network, os, socket, urequests
_thread.stack_size(8192)
_thread.start_new_thread(int, [])

async def serve(reader, writer):
    while await reader.readline() != b"\\r\\n":
        pass
    await writer.awrite("HTTP/1.0 200 OK\\r\\n\\r\\n" + json.dumps(b"ab"))
    await writer.aclose()

async def main():
    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    machine.UART.chip.circuit.attach_uart(1).send(b"line\\nrest")
    print(await asyncio.StreamReader(machine.UART(1)).readline(), len(next(os.ilistdir())))
    own = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    own.bind(("127.0.0.1", 0))
    await rest(server, own)
    server.close()
"""


@pytest.mark.slow
@pytest.mark.parametrize("is_board", [False, True])
def test_a_local_node_has_the_computers_network(tmp_path, is_board):
    rest = """
async def rest(server, own):
    url = "http://127.0.0.1:%d/" % server.sockets[0].getsockname()[1]
    reply = await asyncio.get_event_loop().run_in_executor(None, urequests.get, url)
    print(reply.json(), own.sendto("text", own.getsockname()), network.WLAN().isconnected())
    print(hasattr(asyncio, "Semaphore"), hasattr(os, "path"))
asyncio.run(main())
"""
    options = ("--hardware", tmp_path / "desk") * is_board

    lines = lines_of(tmp_path, SERVER + rest, "cpython", *options, no_proxy="127.0.0.1")

    assert lines == ["b'line\\n' 4", "ab 4 True", f"{not is_board} {not is_board}"]


def test_in_the_simulator_no_server_answers(tmp_path):
    rest = """
async def rest(server, own):
    try:
        urequests.get("http://127.0.0.1/")
    except OSError as e:
        print(e.errno, own.sendto("text", ("127.0.0.1", 0)))
asyncio.run(main())
"""
    with Project(projects.make(tmp_path, SERVER + rest, 1)) as project:
        project.wait_for(lambda: project.leader)

        assert projects.printed(project.boards[1].lines) == ["b'line\\n' 4", "118 4"]


@pytest.mark.parametrize("has_fake", [False, True])
def test_in_the_simulator_only_the_users_own_broker_answers(tmp_path, has_fake):
    app = """
    from umqtt.simple import MQTTClient
    try:
        print(MQTTClient("pump", "127.0.0.1").connect())
    except OSError as e:
        print(e.errno)
    """
    fake = "class MQTTClient:\n    def __init__(*_): pass\n    def connect(_): return 'fake'"
    files = {"desk__umqtt__simple": fake} if has_fake else {}
    with Project(projects.make(tmp_path, app, 1, **files)) as project:
        project.wait_for(lambda: project.leader)

        assert projects.printed(project.boards[1].lines) == ["fake" if has_fake else "118"]


@pytest.mark.slow
def test_in_the_simulator_an_app_may_drive_the_event_loop_itself(tmp_path):
    app = """
    async def count():
        print(await node.counter("visits").add(wait=True))
        loop.stop()
        return "counted"

    async def fail():
        await asyncio.sleep(5)
        raise KeyError("lost")

    loop = asyncio.get_event_loop()
    loop.set_exception_handler(lambda loop, context: print(repr(context["exception"])))
    loop.create_task(fail())
    loop.create_task(node.serve())
    counting = loop.create_task(count())
    loop.run_forever()
    print(loop.run_until_complete(counting), loop.run_until_complete(asyncio.sleep(1)))
    loop.close()
    asyncio.new_event_loop().run_forever()
    """
    with Project(projects.make(tmp_path, app, 1), check=False) as project:
        project.run(15)

        assert projects.printed(project.boards[1].lines)[:2] == ["1", "counted None"]
        assert project.boards[1].lines.count("KeyError('lost')") == 1
        assert [finding.type for finding in project.findings] == ["traceback"]

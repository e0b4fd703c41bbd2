"""A board's peripherals: the same app gives the same lines on local nodes and in the simulator."""

import ast
import inspect
import json
import signal
from contextlib import ExitStack

import pytest

from host_tools.config.free_ports import free_port
from host_tools.testing import Project
from host_tools.virtual.hardware import modules
from host_tools.virtual.hardware.chip import Chip
from host_tools.virtual.hardware.circuit import Circuit
from host_tools.virtual.hardware.specs import Spec
from tests.host_tools.virtual.local_node import local
from tests.support.processes.clusters import INTERPRETERS
from tests.support.processes.node_process import PROJECT
from tests.support.project import projects
from tests.support.project.projects import CLIENT, printed

STUBS = PROJECT / ".venv" / "typings" / "1.29"
SIMULATOR = "simulator"

APP = """
import dht, ds18x20, esp32, framebuf, neopixel, ntptime, onewire, sensor
from machine import ADC, I2C, PWM, RTC, SPI, UART, Pin, Signal, Timer

def failure(function):
    try:
        function()
    except Exception as e:
        return str(e.args[-1])

relay = Pin(26, Pin.OUT, value=1)
Signal(Pin(2, Pin.OUT), invert=True).on()
button = Pin(4, Pin.IN, Pin.PULL_UP)
print(relay(), button(), Pin(15, Pin.IN, Pin.PULL_DOWN).value())
PWM(Pin(5), freq=50, duty_u16=16384)
strip = neopixel.NeoPixel(Pin(13), 2)
strip[1] = (1, 2, 3)
strip.write()
screen = framebuf.FrameBuffer(bytearray(128), 64, 16, framebuf.MONO_VLSB)
screen.text("hi", 0, 0)

i2c = I2C(0, scl=Pin(22), sda=Pin(21))
i2c.writeto_mem(0x76, 0x10, b"ab")
print(i2c.scan(), i2c.readfrom_mem(0x76, 0xD0, 1), i2c.readfrom_mem(0x76, 0x10, 2))
print(failure(lambda: i2c.readfrom(0x3C, 1)))
print(failure(lambda: SPI(1).write(b"x")))
print(UART(1).readline(), sensor.read(), machine.SDCard())
print(failure(lambda: esp32.RMT(0)))
print(failure(lambda: __import__("bluetooth")) is not None)

probe = ds18x20.DS18X20(onewire.OneWire(Pin(14)))
rom = probe.scan()[0]
probe.convert_temp()
print(probe.read_temp(rom))
time.sleep_ms(750)
print(probe.read_temp(rom))
print(time.localtime()[:3])
RTC().datetime((2024, 2, 29, 0, 23, 0, 0, 0))
print(time.localtime()[:4], time.localtime()[6:], time.mktime((2024, 2, 29, 23, 0, 0, 0, 0)))

ticks, pressed = [], asyncio.ThreadSafeFlag()
Timer(0).init(period=20, mode=Timer.ONE_SHOT, callback=ticks.append)
button.irq(lambda pin: pressed.set(), Pin.IRQ_FALLING)
air, light = dht.DHT22(Pin(27)), ADC(Pin(34), atten=ADC.ATTN_11DB)

@node.task
async def work():
    while not ticks:
        await asyncio.sleep_ms(10)
    ntptime.settime()
    print("ready", time.localtime()[0] >= 2026)
    await pressed.wait()
    air.measure()
    relay.off()
    print(len(ticks), air.temperature(), air.humidity(), light.read())
"""
DESK = {
    "apps__sensor": "import bluetooth",
    "desk__sensor": "def read():\n    return 'fake'",
    "desk__machine": "def SDCard():\n    return 'card'",
    "desk__wiring": """
        def wire(circuit):
            circuit.attach_i2c(0x76, {0xD0: 0x60})
            circuit.attach_uart(1).send(b"$GP\\nrest")
            circuit.set_reading(14, "temperature", 12.3)
    """,
}
LINES = [
    "1 1 0",
    "[118] b'`' b'ab'",
    "no I2C device has the address 0x3C; attach one in the project's desk/wiring.py: "
    "circuit.attach_i2c(0x3C)",
    "SPI bus 1 has no device; attach one in the project's desk/wiring.py: circuit.attach_spi(1)",
    "b'$GP\\n' fake card",
    "esp32.RMT isn't imitated: define RMT in the project's desk/esp32.py",
    "True",
    "85.0",
    "12.3125",
    "(2000, 1, 1)",
    "(2024, 2, 29, 23) (3, 60) 762562800",
    "ready True",
    "1 -3.5 50.0 2048",
]
INPUTS = {"27.temperature": -3.5, "34.volts": 1.6502, "4": 0}
OUTPUTS = {"5.freq": 50, "5.duty": 0.25, "13.colours": [[0, 0, 0], [1, 2, 3]], "display": "hi"}


def test_in_the_simulator(tmp_path):
    with Project(projects.make(tmp_path, APP, 1, **DESK)) as project:
        board = project.boards[1]
        project.wait_for(lambda: "ready True" in board.lines)
        for name, value in INPUTS.items():
            board.circuit.set(name, value)
        project.run(seconds=1)

        assert printed(board.lines) == LINES
        assert json.loads(json.dumps(board.outputs)) == OUTPUTS
        assert [board.pin(pin) for pin in (26, 2, 5, 4)] == [0, 0, 1, None]


@pytest.mark.slow_variants
@pytest.mark.parametrize("interpreter", INTERPRETERS)
def test_on_a_local_node(tmp_path, interpreter):
    projects.make(tmp_path, APP, 1, **DESK)
    state = tmp_path / "state" / "node-1"

    def outputs():
        return json.loads((state / "pins.json").read_text() or "{}").get("outputs")

    with ExitStack() as stack:
        node = local(stack, tmp_path, 1, interpreter, "--app", tmp_path / "apps" / "mine.py")
        node.until(lambda: "ready True" in node.lines or node.events("failure"))
        (state / "inputs.json").write_text(json.dumps(INPUTS))
        node.until(lambda: len(printed(node.lines)) >= len(LINES))

        assert printed(node.lines) == LINES
        node.until(lambda: outputs() == OUTPUTS | {"26": 0, "2": 0, "5": 1})


@pytest.mark.slow
@pytest.mark.parametrize("interpreter", INTERPRETERS)
def test_a_local_client_sleeps_wakes_and_writes(tmp_path, interpreter):
    app = """
    @node.task
    async def report():
        is_woken = machine.wake_reason() == machine.TIMER_WAKE
        print(await node.counter("wakes").add(), is_woken)
        await node.deep_sleep(100)
    """
    projects.make(tmp_path, app, 1)
    port = free_port()
    file = tmp_path / "cluster.toml"
    file.write_text(f"{file.read_text()}{CLIENT}sleeps = true\nclient_port = {port}\n")

    with ExitStack() as stack:
        node = local(stack, tmp_path, 1, interpreter)
        node.until(lambda: node.events("leader"))
        # After any other reset it would stay awake for 15 s.
        client = local(stack, tmp_path, 21, interpreter, RAFT_DESK_RESET="4")
        client.until(lambda: len(printed(client.lines)) >= 2)

        assert printed(client.lines)[:2] == ["1 False", "2 True"]


def restarting(stack, folder, board, before, call="reset()"):
    """Start an app that runs `before`, waits for a line on stdin, and then restarts its board."""
    app = f"""
    import multiprocessing, signal, sys

    @node.task
    async def restart():
        {before}
        machine.WDT(timeout=3600_000)  # A busy computer may take long to send the line.
        print("waiting")
        sys.stdin.readline()
        machine.{call}
    """
    projects.make(folder, app, 1, **DESK)
    file = folder / "cluster.toml"
    file.write_text(f"{file.read_text()}{CLIENT}client_port = {free_port()}\n")
    process = local(stack, folder, board, "cpython", "--app", folder / "apps" / "mine.py")
    stack.callback(process.send, signal.SIGKILL)  # It may be waiting for stdin again.
    process.until(lambda: "waiting" in process.lines)
    return process


@pytest.mark.slow
@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
@pytest.mark.parametrize(
    ("board", "before", "call"),
    [
        (1, "pass", "reset()"),  # The node hasn't begun to wait for signals.
        (1, "await asyncio.sleep_ms(1)", "deepsleep(100)"),
        (21, "pass", "deepsleep(100)"),
        (21, "await asyncio.sleep_ms(1)", "reset()"),
    ],
)
def test_a_signal_just_before_a_restart_ends_the_process(tmp_path, board, number, before, call):
    before += "; asyncio.get_event_loop().add_signal_handler(signal.SIGHUP, print)"
    with ExitStack() as stack:
        process = restarting(stack, tmp_path, board, before, call)
        process.send(number)
        process.press("\n")
        process.until(lambda: process.lines.count("waiting") > 1 or process.ended() is not None)

        assert process.ended() == 0


def test_a_client_restarts_although_its_forked_child_got_a_signal(tmp_path):
    child = (
        "child = multiprocessing.get_context('fork').Process("
        "target=signal.raise_signal, args=[signal.SIGTERM]); child.start(); child.join()"
    )
    with ExitStack() as stack:
        process = restarting(stack, tmp_path, 21, child)
        process.press("\n")
        process.until(lambda: process.lines.count("waiting") > 1 or process.ended() is not None)

        assert process.ended() is None


# The stubs have these from the manual for all ports.
NOT_ON_ESP32 = (
    "Pin.__init__(alt=)", "Pin.init(alt=)", "Pin.irq(priority=)", "Pin.drive", "Pin.mode",
    "Pin.pull", "RTC.__init__(datetime=)", "RTC.alarm", "SPI.init(pins=)", "UART.init(pins=)",
)  # fmt: skip


def stub_methods(module, name):
    """By name: the keywords that any of its overloads takes."""
    tree = ast.parse((STUBS / f"{module}.pyi").read_text("utf-8"))
    methods = {}
    for cls in [one for one in tree.body if isinstance(one, ast.ClassDef) and one.name == name]:
        for method in cls.body:
            if isinstance(method, ast.FunctionDef) and method.name.strip("_") == method.name:
                methods.setdefault(method.name, set())
            if isinstance(method, ast.FunctionDef) and method.name in (*methods, "__init__"):
                keywords = [*method.args.args, *method.args.kwonlyargs]
                methods.setdefault(method.name, set()).update(one.arg for one in keywords)
    return methods


@pytest.mark.slow
def test_the_classes_have_the_methods_and_keywords_of_the_published_stubs():
    found, checked, lacking = modules.attributes(Chip(Circuit(1), Spec(), bytes(6))), 0, set()
    for module in found.keys() - {"network"}:
        for name, cls in found[module].items():
            for method, keywords in (
                stub_methods(module, name).items() if isinstance(cls, type) else ()
            ):
                checked += 1
                if not hasattr(cls, method):
                    lacking.add(f"{name}.{method}")
                    continue
                ours = inspect.signature(getattr(cls, method)).parameters
                if not any(one.kind == one.VAR_KEYWORD for one in ours.values()):
                    lacking |= {f"{name}.{method}({one}=)" for one in keywords - {*ours, "self"}}

    assert checked > 100
    assert sorted(lacking) == sorted(NOT_ON_ESP32)

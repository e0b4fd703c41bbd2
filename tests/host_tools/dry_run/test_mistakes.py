"""What a dry run refuses, what it only warns of, and what it lets pass."""

import pytest

from host_tools.folders import FIRMWARE
from host_tools.toolchain.apps.libraries import BUILT_IN
from tests.support.project.dry_runs import FIRST_LINE, daily, outcomes

pytestmark = pytest.mark.slow

AIR = 'air = node.reading("air", min=0, max=40)'
BUTTON, UART = "button = machine.Pin(4)", "uart = machine.UART(2)"
RARE = "if run.number == 99: "
TIMED = """relay = node.output(26, "a", max_on_s=%d)
@node.exclusive("a")
async def water(number):
    while True:
        relay.on()  # here
        for _ in range(30): await asyncio.sleep(1)
        relay.off()
        await asyncio.sleep(570)
"""
LASTING = """relay = node.output(26, "a")
@node.exclusive("a")
async def heat(number):
    if node.id == 251: return
    while True:
        %s
        relay.on()
        await asyncio.sleep(1)
"""
JOB = 'relay = node.output(26, "a")\n@node.exclusive("a")\nasync def prime(number):\n'
ONCE = JOB + "    relay.on()  # here\n    await asyncio.sleep(3)\n"
# The comment `# here` marks the line that has to be named.
MISTAKES = {
    daily("relay.on()  # here\nawait run.sleep(1000)"): "max_on_s=900 cuts",
    daily("relay.on()  # here\nawait run.sleep(2 * run_s.value)"): "at least 1200 s",
    ONCE: "as after a return",
    ONCE.replace("relay.on()", "for one in [relay]: one.on()"): "while True",
    ONCE + "    while relay.value(): relay.off()": "as after a return",
    ONCE + "    while True:\n        if node.id: return": "as after a return",
    daily("if button.value == DOWN: relay.on()  # here", f"{BUTTON}\nDOWN = 0"): "without `()`",
    daily("relay.value(run_s.value and button.value)  # here", BUTTON): "without `()`",
    daily("print('hot: ' + 30); await run.sleep(3)  # here"): "TypeError",
    'node.output(26, "a")\nnode.schedule("a", every_s=60, ttl_s=5)  # here': "ttl_s",
    'node.output(26, "a")\n@node.exclusive("a", ttl_s=5)  # here\nasync def a(n): pass': "ttl_s",
    'node.output(26, "a", max_on=90)  # here': "max_on",
    "from collections import defaultdict  # here": "defaultdict",
    "import hashlib; hashlib.sha256('a').hexdigest()  # here": "hexdigest",
    'node.output(34, "a")  # here': "can only be an input",
    'node.schedule("a", at="6.30")  # here': "at='6.30'",
    'node.schedule("a", at="6:00", days="holidays")  # here': "days='holidays'",
    'node.schedule("a", every_s=-5 * 60)  # here': "every_s=-300",
    'node.schedule("a", every_s=5, days="mon")  # here': "either at=",
    'node.schedule("a", at="6:00", late_s="1h")  # here': "whole seconds",
    'node.schedule("a", "6:00")  # here': "positional",
    'node.setting("enabled", None)  # here': "its default",
    'node.reading("air", measure=lambda: (1, 2))  # here': "one number",
    'node.reading("air", measure=machine.ADC(34).read())  # here': "without calling it",
    "node.task(machine.I2C(0).readfrom(0x40, 2))  # here": "without calling it",
    'node.output(26, "a", proof=machine.ADC(34).read() > 9)  # here': "or a function",
    'node.dict("a").local("b")  # here': "before node.run()",
    "from machine import Pinn  # here": "Pinn",
    '@node.exclusive("a")  # here\nasync def a(): pass': "takes 0 positional",
    daily("await run.sleep(run_s.value)\nrelay.of()  # here"): "did you mean `off`",
    daily("await run.sleep(60 * run_s)  # here"): "'Setting'",
    daily("run.sleep(5)  # here"): "without `await`",
    daily("relay.on  # here"): "without `()`",
    daily("print(node.core.term)  # here"): "`node.core` is internal",
    daily("print(node.store.term)  # here", "def own(): pass\nown.store = {}"): "is internal",
    daily("if run.number == 99: print(node.store.last)  # here"): "`node.store` is internal",
    daily("time.sleep(60)  # here"): "blocking sleep",
    daily("if air.value > 30: time.sleep(2 * 30)  # here", AIR): "blocking sleep",
    daily("while True:  # here\n    relay.on()"): "loop without `await`",
    daily('await asyncio.sleep("10s")  # here'): "ValueError",
    daily('print(node.settings["pinn"])  # here'): "KeyError",
    daily("if run.number == 99: print(secnds)  # here"): "`secnds` isn't defined",
    daily("if run.number == 99: relay.of()  # here"): "no attribute `of`",
    daily("if run.number == 99:\n    d['a'] = 1  # here", "d = node.dict('a')"): "can't be changed",
    daily("zones[1].off()  # here", "zones = [relay]"): "IndexError",
    daily("count += 1  # here", "count = 0"): "count",
    daily('if air.value > 35: print("hot: " + air.value)  # here', AIR): "concatenate",
    daily('try: print("a" + 1)  # here\nfinally: relay.off()'): "concatenate",
    daily("relay.value = True  # here"): "replaces the method",
    daily(RARE + "relay.value = air.value < 3  # here", AIR): "replaces the method",
    daily(RARE + "run_s.value = 5  # here"): "can only be read",
    daily("for valve in [relay]:\n    valve.off  # here"): "nothing without `()`",
    daily("if button.value: relay.on()  # here", BUTTON): "no value without `()`",
    daily(RARE + "print(button.value == 0)  # here", BUTTON): "no value without `()`",
    daily(RARE + "print(3 < run_s)  # here"): "write `run_s.value`",
    daily(RARE + "await run.sleep(run_s)  # here"): "write `run_s.value`",
    daily(RARE + "run.sleep(5)  # here"): "without `await`",
    daily(RARE + "time.sleep_s(5)  # here"): "no attribute `sleep_s`",
    daily("await relay.on()  # here"): "TypeError",
    daily("asyncio.create_task(beep)  # here", "async def beep(): pass"): "TypeError",
    daily("time.sleep(60 * run_s.value)  # here"): "blocking sleep",
    daily("uart.read()\nrelay.of()  # here", UART): "did you mean `off`",
    'node.schedule("a", at="6:00")  # here\nasync def a(run): pass': "without `@`",
    daily("print(node.utc() / 86400 + 2440587.5)  # here"): "Julian date",
    daily("day = node.utc() // 86400 + 2440587.5\nday += 0.4  # here"): "Julian date",
    daily("uart.read()\ntry: print(2461192 + 0.1)  # here\nexcept OSError: pass", UART): "Julian",
    daily("end = node.utc() + 2.5 * 60  # here"): "keep it an `int`",
    'node.output(25, "a", proof=18)\nnode.output(26, "a", proof=19)  # here': "stands_in=True",
    'node.output(25, "a", interlock="m")\nnode.output(26, "b", interlock="m")  # here': "one lock",
    'for n in 1, 2: node.output(24 + n, "a", interlock="m", interlock_s=n)  # here': "interlock_s",
    'node.output(25, "a", interlock="m", interlock_s=0)  # here': "above 0",
    'node.output(25, "a", interlock_s=2)  # here': "name of a group",
    'node.output(25, "a", interlock=[26])  # here': "name of a group",
    daily(RARE + "raw.on()", "raw = machine.Pin(26, machine.Pin.OUT)  # here"): "behind its guard",
    daily("relay.on()  # here\nfor _ in range(3): await run.sleep(300)"): "max_on_s=900 cuts",
    daily("machine.Pin(26).on()  # here"): "behind its guard",
    daily("machine.PWM(machine.Pin(26), duty=500)  # here"): "behind its guard",
    daily("pass", "machine.Timer(2, period=100, callback=id)  # here"): "timer 2 switches",
    'machine.Timer(2).init(period=9)  # here\nnode.output(26, "a")': "timer 2 switches",
    daily("relay.on()\nmachine.lightsleep(100)  # here"): "during `lightsleep`",
    daily("print(machine.ADC(machine.Pin(25)).read_u16())  # here"): "ADC block 2",
    "node.task  # here\nasync def a(): pass": "without `@`",
    "import ssl\nssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)\nnode.dictt  # here": "`dict`",
}
WARNINGS = {
    TIMED % 40: "raise it above 60",
    JOB + "    if node.id == 250: await asyncio.sleep(3)  # here": "never came to this wait",
    daily("relay.on()  # here\nawait run.sleep(999)", "cut = asyncio.wait_for"): "max_on_s=900",
    daily("print(node.utc() + 5.5 * 3600)  # here"): "keep it an `int`",
    daily("relay.on()  # here\nawait run.sleep(50 * air.value)", AIR): "max_on_s=900 cuts",
    daily("if air.value < 30: run.skip('')\nrelay.on()  # here\nawait run.sleep(9e5)", AIR): "cuts",
    daily("try: print('a' + 1)\nexcept Exception: pass  # here"): "hides TypeError",
    daily("time.sleep(max(0, air.value - 20))  # here", AIR): "blocking sleep",
    'bytearray(b"AT").extend("+CSQ")  # here': "only its sources",
    "import on_the_board  # here": "only its sources",
    'pin = int(open("pin.txt").read())  # here': "only its sources",
    'pin = {b"abc": 26}[machine.unique_id()]  # here': "only its sources",
    "import driver\ndriver.start()  # here": "only its sources",
    'print(b"a" + "b")  # here': "only its sources",
    "while machine.Pin(4).value(): time.sleep(1)  # here": "got no further",
    # The computer's speed decides whether the limit on statements or on time ends this one.
    "while machine.Pin(4).value(): pass  # here": "only its sources",
    "@micropython.viper\ndef first(b) -> uint: return ptr8(b)[0]  # here\nfirst(b'a')": "ptr8",
    "class A:\n _X = const(1)\n def x(self): return _X  # here\nA().x()": "only its sources",
    daily("for i, one in enumerate(z):\n    z[i + 1].off()  # here", "z = [relay]"): "IndexError",
    daily("a, b = uart.read() or -1  # here", UART): "desk/wiring.py",
    daily("a, b = gas()  # here", f"{AIR}\ndef gas():\n if air.value: return False"): "TypeError",
    daily("print(1 / (air.value - 20))  # here", AIR): "ZeroDivisionError",
    daily("await run_s.set(air.value / 7)  # here", AIR): "ValueError",
    daily("if not uart.read(): time.sleep(60)  # here", UART): "blocking sleep",
    daily("time.sleep(10)  # here\nmachine.reset()"): "blocking sleep",
    daily("if button == 0: relay.on()  # here", BUTTON): "write `button.value()`",
    daily("if air is None: relay.off()  # here", AIR): "write `air.value`",
    daily(RARE + "(lambda: relay.of())()  # here", "for relay in [relay]: pass"): "`of`",
    daily("print(f'{run_s} s')  # here"): "write `run_s.value`",
    "machine.PWM(machine.Pin(5)).freq(50)\nled = machine.Pin(2)\nled.state = 1  # here": "be set",
    'import network\npin = {"home": 1}[network.WLAN().config("ssid")]  # here': "only its sources",
    daily("await run_s.set(air.value / 7); await run.sleep(1)  # here", AIR): "ValueError",
    daily(RARE + "stop()", "z = [relay]\ndef stop():\n for v in z: v.off  # here"): "without `()`",
    daily(RARE + "z['a'].value = 1  # here", "z = {'a': relay}"): "replaces the method",
    "import dht\nnode.reading('t', measure=dht.DHT22(machine.Pin(4)).measure)  # here": "no value",
    "def get():  # here\n    time.time()\nnode.reading('t', measure=get)": "without `return`",
    "try: at = open('at.txt').read()\nexcept OSError: at = ''\n"
    "@node.schedule('a', at=at)  # here\nasync def water(run): pass": "only its sources",
    "machine.Pin(35, machine.Pin.IN, machine.Pin.PULL_UP)  # here": "no pull-up",
    "pin = machine.Pin(30 + 9)\npin.init(pull=pin.PULL_DOWN)  # here": "no pull-down",
    'node.output(26, "a", proof=34)  # here': "`Pin(34, Pin.IN)`",
    "import errno\nerrno.errorcode[0]  # here": "KeyError",
    "async def blink(): pass  # here": "nothing starts blink()",
    "import driver\ndriver.divide()  # here": "ZeroDivisionError",
    daily('print(node.dict("a")["stored"])  # here'): "water() raised KeyError",
    daily('await run.sleep(node.dict("a").local("stored"))  # here'): "water() raised",
}
TWO_KINDS = "probe = dht.DHT22(machine.Pin(4)) if node.id < 250 else ds18x20.DS18X20(None)"
SOUND = [
    TIMED % 90,
    daily("asyncio.Loop.create_task(asyncio.sleep(1))\nrelay.on()\nawait run.sleep(2)"),
    daily(
        "import hashlib, collections\ncollections.deque((), 4).append(hashlib.sha1('a').digest())"
    ),
    daily("pass", "first = machine.Pin(26, machine.Pin.OUT, value=0)"),
    daily("pass", '[node.output(pin, "b", proof=18) for pin in (25, 27)]'),
    daily("pass", '[node.output(n, "b", proof=n - 6, stands_in=False) for n in (25, 27)]'),
    daily("pass", 'node.output(25, "b", proof=18)\nnode.output(27, "b", proof=19, max_on_s=9)'),
    daily("print((node.utc() - 946728000) / 86400, node.utc() // 86400 + 2440587.5, 3e6 / 7)"),
    daily("print(node.utc() + round(2.5 * 60), machine.ADC(machine.Pin(34)).read())"),
    daily(
        "machine.lightsleep(100)\nrelay.on()\nprint(machine.Pin(26).value())\nawait run.sleep(1)"
    ),
    daily(
        "relay.on(); await run.sleep(1)",
        "machine.Pin(26, machine.Pin.OUT, value=0)\nmachine.Timer(0, period=9)",
    ),
    "machine.Timer(2, period=99)\n@node.schedule('a', at='06:00')\nasync def water(run): pass",
    ONCE + "    await asyncio.Event().wait()",
    ONCE.replace('"a")\nasync', '"a", rotate=True)\nasync'),
    JOB + "    relay.off()",
    LASTING % "if node.id == 250: break",
    LASTING % "try: await asyncio.sleep(1)\n        except asyncio.CancelledError: return",
    LASTING.replace('"a")\nasync', '"a", rotate=True)\nasync') % "if node.id == 250: return",
    daily("relay.on()\nawait run.sleep(run_s.value)"),
    daily("if air.value < 30: run.skip('cool')", AIR),
    daily("relay.on()\nawait run.sleep(30 * air.value)", AIR),
    daily("relay.on()\nwhile machine.Pin(4).value(): await run.sleep(10)"),
    daily("print(node.nodes['3'])"),
    daily("pass", 'node.output(25, "b", proof=machine.Pin(34))'),
    daily("print(box.store, box.core)", "class Box: store = core = 1\nbox = Box()"),
    daily("print(double(2))", "def double(a: Number) -> Optional[int]: return 2 * a"),
    daily("if DEBUG: trace()", "DEBUG = False\ndef unused(): gone()"),
    daily("try: unicode\nexcept NameError: pass"),
    daily("machine.I2C(0).writeto(0x3C, b'ab')"),
    daily("machine.mem32[0x3FF480D4] = 0\nprint(machine.mem8[0])"),
    daily("if enabled and enabled == True: print(1)", "enabled = node.setting('on', True)"),
    daily("if done: done()", "done = relay.off if node.id else None"),
    daily("if node.id == 250: probe.convert_temp()", f"import dht, ds18x20\n{TWO_KINDS}"),
    daily("pass", f"import {', '.join(sorted(BUILT_IN))}, umqtt.robust, ussl, urequests"),
    daily("pass", "def none(): print('no sensor')\nnode.reading('t', measure=none)"),
    daily(
        "edge(button)\n" + RARE + "add(1)",
        f"{BUTTON}\nedge = lambda p: p.value()\nadd = lambda p: p + 1",
    ),
    daily("if actions.get('a') == relay.on or actions.get('a'): pass", "actions = {'a': relay.on}"),
    daily("if has: time.clock()", "try: has = time.clock\nexcept AttributeError: has = None"),
    daily(RARE + "\n try: machine.PinBase\n except: pass"),
    daily("same()", "import micropython\n@micropython.bytecode\ndef same(): pass"),
    daily("pass", "import espnow\nclass Link(espnow.ESPNow): pass\nLink().active(True)"),
]
DRIVER = """
    import machine
    def start():
        if machine.I2C(0).readfrom(0x76, 1) != b"`":
            raise RunTimeError("not found")
    def divide():
        return 1 / 0
"""


@pytest.fixture(scope="module")
def found(tmp_path_factory):
    apps = [*MISTAKES, *WARNINGS, *SOUND]
    return outcomes(tmp_path_factory.mktemp("apps"), apps, apps__lib__driver=DRIVER)


def place(app):
    return ".py, line %d: " % (FIRST_LINE + app.partition("# here")[0].count("\n"))


@pytest.mark.parametrize("app", MISTAKES, ids=MISTAKES.values())
def test_a_certain_mistake_is_named_with_its_line(found, app):
    assert [place(app) in one and MISTAKES[app] in one for one in found[app].mistakes] == [True], (
        found[app]
    )


@pytest.mark.parametrize("app", WARNINGS, ids=WARNINGS.values())
def test_what_may_work_on_a_board_gets_one_warning(found, app):
    assert not found[app].mistakes
    assert [place(app) in one and WARNINGS[app] in one for one in found[app].warnings] == [True], (
        found[app]
    )


@pytest.mark.parametrize("app", SOUND, ids=range(len(SOUND)))
def test_a_sound_job_runs_and_nothing_is_said(found, app):
    assert not found[app].mistakes + found[app].warnings
    assert found[app].recording.tried == {"a"}


def test_a_job_that_broke_off_remains_untried(found):
    broken = [found[app] for app in WARNINGS if "raised" in WARNINGS[app]]

    assert broken and not any(outcome.recording.tried for outcome in broken)


def test_a_generator_may_serve_as_a_coroutine(tmp_path):
    blink = "def blink():\n    yield from asyncio.sleep_ms(500)"
    launch = f"{blink}\nasync def beep(): pass\ndef launch(r):\n"
    launch += "    return asyncio.create_task(r) if isinstance(r, type(blink())) else r"
    apps = [daily("asyncio.create_task(blink())", blink), daily("launch(beep()).done()", launch)]

    assert not any(one.mistakes for one in outcomes(tmp_path, apps).values())


def test_a_file_of_the_app_takes_the_place_of_a_stock_module(tmp_path):
    app = daily("print(dht.OFFSET, time.strftime(), time.ticks_ms())", "import dht")
    files = {"apps__dht": "OFFSET = -2", "apps__lib__time": "from utime import *\nstrftime = str"}

    outcome = outcomes(tmp_path, [app], **files)[app]

    assert not outcome.mistakes + outcome.warnings and outcome.recording.tried == {"a"}


def test_a_reset_after_a_failed_connection_is_no_mistake(tmp_path):
    app = """
        from umqtt.simple import MQTTClient
        try:
            MQTTClient("board", "broker").connect()
        except OSError:
            time.sleep(10)
            machine.reset()
    """

    assert not outcomes(tmp_path, [app])[app].mistakes


def test_the_names_of_the_newest_micropython_are_no_mistake(tmp_path):
    app = daily("asyncio.Queue().put_nowait(errno.EBUSY)", "import asyncio, errno")

    outcome = outcomes(tmp_path, [app])[app]

    assert not outcome.mistakes and outcome.recording.tried == {"a"}


def test_a_package_may_import_its_parts_lazily(tmp_path):
    app = daily("print(Queue())", "from parts import Queue")
    (package := tmp_path / "apps" / "lib" / "parts").mkdir(parents=True)
    lazy = "def __getattr__(name): return getattr(__import__('queue', None, None, True, 1), name)"
    (package / "__init__.py").write_text(lazy)
    (package / "queue.py").write_text("class Queue: pass")

    assert outcomes(tmp_path, [app])[app].recording.tried == {"a"}


def test_an_installation_behind_a_link_knows_its_own_inputs(tmp_path, monkeypatch):
    (tmp_path / "link").symlink_to(FIRMWARE.parent)
    (tmp_path / "project").mkdir()
    monkeypatch.syspath_prepend(tmp_path / "link")
    app = "node.setting('a', machine.Pin(18, machine.Pin.IN).value(), min=2)"

    outcome = outcomes(tmp_path / "project", [app])[app]

    assert not outcome.mistakes and "ValueError" in outcome.warnings[0]


def test_what_follows_the_apps_own_exit_gets_only_a_warning(tmp_path):
    app = "if not hasattr(time, 'clock'): raise SystemExit\ntime.process_clock()"

    outcome = outcomes(tmp_path, [app])[app]

    assert not outcome.mistakes and any("process_clock" in one for one in outcome.warnings)

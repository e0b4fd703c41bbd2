"""What the dry run sees when it interrupts a job."""

import re
from textwrap import indent

import pytest

from tests.support.project.dry_runs import FIRST_LINE, outcomes

pytestmark = pytest.mark.slow

PARTS = """import requests
from umqtt.simple import MQTTClient
relay, wet = node.output(26, "a"), machine.Pin(4, machine.Pin.IN)
plain, led = machine.Pin(27, machine.Pin.OUT, value=0), machine.Pin(2, machine.Pin.OUT, value=0)
servo, fan = machine.PWM(18, freq=50, duty_u16=3300), machine.PWM(19, freq=25000, duty=0)
tank, bus, line = machine.ADC(machine.Pin(34)), machine.I2C(0), machine.UART(2)
meals, book, broker = node.counter("meals"), node.dict("book"), MQTTClient("board", "broker")
litres = 0
def count(pin):
    global litres
    litres += 1
machine.Pin(33, machine.Pin.IN).irq(count, machine.Pin.IRQ_RISING)
"""
DOSE, FEED = (
    "relay.on()  # here\n^(5); relay.off()\n",
    "servo.duty(100)  # here\n^(1); servo.duty_u16(3300)\n",
)


def job(decorator, body):
    """In a body, `~` stands for `await run.sleep`, and `^` for `await asyncio.sleep`."""
    body = body.replace("~", "await run.sleep").replace("^", "await asyncio.sleep")
    return f"{PARTS}@node.{decorator}\nasync def work(run=None):\n{indent(body, '    ')}"


def run(body):
    return job('schedule("a", at="06:00")', body)


def resumed(body):
    return job('schedule("a", at="06:00", resume=True)', body)


def lasting(body):
    return job('exclusive("a")', body)


def loop(body):
    return lasting("while True:\n" + indent(body, "    "))


def metered(body):
    return resumed(f"relay.on()  # here\n{body}")


def followed(body, line="plain(wanted)  # here"):
    """A task runs that line again and again."""
    task = f"@node.task\nasync def follow():\n while True:\n  {line}\n  await asyncio.sleep(0.2)"
    return run(f"global wanted\n{body}").replace("litres = 0", f"litres = wanted = 0\n{task}")


def beside(other, app):
    return app.replace("litres = 0", f"litres = 0\n{other}")


WATCHER = "@book.on_change\ndef follow(key, value):\n plain(value)  # here"
ISSUER = "@node.schedule('b', at='07:00')\nasync def issue(run): await book.set('bed', 300)"
FEEDER = "async def feed():\n while True:\n  await asyncio.sleep(7200)\n  await meals.add()  # here"


def flagged(option=""):
    """A schedule sets a key for a while, and a lasting job follows that."""
    body = f"await book.set('on', 1{option}); await run.sleep(300); await book.set('on', 0)"
    other = f"@node.schedule('b', at='07:00')\nasync def flag(run): {body}"
    return beside(other, loop("relay(book.local('on', 0))  # here\n^(10)"))


def latched(app):
    body = "relay.on()  # here\n~(0.1); relay.off(); ~(600); closer.on(); ~(0.1); closer.off()"
    return app(body).replace("litres = 0", "litres, closer = 0, node.output(25, 'a')")


STAYS, TWICE, MEASURES = "stays on", "once if nothing fails, but 2 times", "loop that measures"
# The comment `# here` marks the line that has to be named.
REFUSED = {
    followed("wanted = 1; ~(60); wanted = 0"): "keeps pin 27 on for ever",
    followed("wanted = 1; ~(60); wanted = 0", "plain(wanted and not plain())  # here"): "keeps pin",
    beside(WATCHER, run("await book.set('on', 1); ~(60); await book.set('on', 0)")): "keeps pin 27",
    beside(FEEDER, lasting("asyncio.create_task(feed())\nwhile True: ^(600)")): "goes on with",
    beside(
        ISSUER, loop("for bed in book:\n" + indent(DOSE, " ") + " await book.delete(bed)\n^(5)")
    ): "for 9.5 s",
    run("try:\n plain.on()  # here\n ~(60)\nfinally: await book.set('on', 0); plain.off()"): STAYS,
    run("plain.on()  # here\n~(0.5); plain.off()"): STAYS,
    loop("plain.on()  # here\ntime.sleep(0.5); plain.off(); ^(86400)"): "for 0.5 s if nothing",
    flagged(): "a key that stays set",
    latched(run): "a latching valve would stay open",
    run("relay.on()\nplain.on()  # here\n~(9); plain.off()"): STAYS,
    run(
        "def put(bit):\n old = bus.readfrom(32, 1)[0] & 254\n"
        " bus.writeto(32, bytes([old | bit]))  # here\nput(1); ~(9); put(0)"
    ): "0x20 stays as",
    run(
        "requests.get('http://plug/?on=true')  # here\n~(9); requests.get('http://plug/?on=false')"
    ): "plug stays as",
    resumed(
        "requests.post('http://box/feed')  # here\n~(60); requests.post('http://box/photo')"
    ): TWICE,
    run("plain.on()  # here\n~(9); plain.off()")
    .replace("27, machine.Pin.OUT, value=0", "27, 3, value=1")
    .replace("plain.on()", "plain(0)")
    .replace("plain.off()", "plain(1)"): "safe=1)` in place of its Pin, value(0) for its off()",
    run(
        "def on(pin): pin.on()\non(led)\non(plain)  # here\n~(9); led.off(); plain.off()"
    ): "pin 27",
    run("for _ in range(3): led.on(); led.off()\nplain.on()  # here\n~(9); plain.off()"): STAYS,
    run(
        "for pin in plain, machine.Pin(25, 3, value=0):\n pin.on()  # here\n ~(9); pin.off()"
    ): "also changes pin 25",
    run(
        "def put(bit):\n old = bus.readfrom_mem(32, 18, 1)[0] & 254\n"
        " bus.writeto_mem(32, 18, bytes([old | bit]))  # here\nput(1); ~(9); put(0)"
    ): "0x20 stays as",
    run(
        "for n in 0, 1:\n requests.get(f'http://plug/{n}?turn=on')  # here\n"
        " ~(9); requests.get(f'http://plug/{n}?turn=off')"
    ): "plug stays as",
    loop(
        "requests.get('http://plug/on')  # here\n^(60); requests.get('http://plug/off'); ^(86400)"
    ): "plug is on for 60 s",
    resumed("await left.set(left.value - 1)  # here\n~(60)").replace(
        "litres = 0", "litres, left = 0, node.setting('left', 30)"
    ): TWICE,
    resumed("~(9)\n" + FEED + "~(60)"): "behind the last run.sleep()",
    run(
        "plain.on()  # here\n~(60); plain.off()"
    ): 'otherwise for 60 s: write `node.output(27, lock="a")`',
    run("plain.on()  # here"): "an exclusive job that follows the time",
    run("low = machine.Pin(25, machine.Pin.OUT, value=1)\nlow(0)  # here\n~(9); low(1)"): STAYS,
    run("machine.Signal(plain).on()  # here\n~(9); plain.off()"): STAYS,
    run("try:\n plain.on()  # here\n ~(9)\nexcept Exception: pass\nplain.off()"): STAYS,
    run("relay.on(); ~(9); relay.off(); ~(1)\nplain.on()  # here\n~(9); plain.off()"): STAYS,
    run("fan.duty(900)  # here\n~(9); fan.duty(0)"): "the PWM of pin 19 stays on",
    run("machine.DAC(25).write(99)  # here\n~(9)"): "the DAC of pin 25 stays on",
    run(
        "def put(bits):\n bus.writeto_mem(32, 10, bits)  # here\n bus.writeto_mem(32, 0, b'0')\n"
        "put(b'1'); ~(9); put(b'2')"
    ): "0x20 stays as",
    run("bus.writeto(32, b'1')  # here\n~(9); bus.writeto(32, b'0')"): "0x20 stays as",
    run(
        "broker.publish(b'plug', b'ON')  # here\n~(9); broker.publish(b'plug', b'OFF')"
    ): "'plug' stays as",
    run(
        "try:\n requests.get('http://plug/on')  # here\n ~(9)\nfinally: requests.get('http://plug/off')"
    ): "resume=True",
    run("line.write(b'1')  # here\n~(9); line.write(b'0')"): "UART 2 stays as",
    loop("plain.value(tank.read() < 1000)  # here\n^(1)"): STAYS,
    job("leader_only", "plain.on()  # here\nawait asyncio.Event().wait()"): STAYS,
    loop(DOSE + "^(86400)"): "for 5 s if nothing fails, but for 10 s",
    loop(DOSE + "^(2 * 3600)"): '@node.schedule("a"',
    loop(DOSE + "for _ in range(7200): ^(1)"): '@node.schedule("a"',
    loop("if not wet():\n" + indent(DOSE, " ") + "^(6 * 3600)"): '@node.schedule("a"',
    lasting(DOSE): "as after a return",
    lasting(DOSE + "await asyncio.Event().wait()"): "for 10 s",
    lasting(
        "day = 0\nwhile True:\n ^(20)\n if node.local_time()[3:5] == (7, 30) and day != 1:\n"
        "  day = 1\n" + indent(DOSE, "  ")
    ): "for 10 s",
    loop(
        "if not await book.get('done'):\n" + indent(DOSE, " ") + " await book.set('done', 1)\n^(60)"
    ): "for 9.5 s",
    loop(
        "try: open('done')\nexcept OSError:\n open('done', 'w').close()\n"
        + indent(DOSE, " ")
        + "^(60)"
    ): "for 10 s",
    loop("if wanted.value:\n" + indent(DOSE, " ") + " await wanted.set(False)\n^(1)").replace(
        "litres = 0", "litres, wanted = 0, node.setting('wanted', False)"
    ): "for 9.5 s",
    loop(
        "for _ in range(400):\n plain.on()  # here\n plain.off(); ^(0.005)\n^(86400)"
    ): "pin 27 is on",
    loop(FEED + "^(86400)"): "the servo at pin 18 moves",
    loop(
        "for _ in range(200):\n plain.on()  # here\n time.sleep_ms(2); plain.off()\n"
        " time.sleep_ms(2)\n^(86400)"
    ): "pin 27 is on",
    resumed(FEED + "~(60)"): "if not run.done_s",
    resumed("await meals.add()  # here\n~(60)"): TWICE,
    resumed("for _ in range(4):\n ~(60)\n await meals.add()  # here"): "4 times if nothing fails",
    resumed("n = await book.get('n', 9)\nawait book.set('n', n - 1)  # here\n~(60)"): TWICE,
    resumed("await book.update('log', lambda old: old + [1], [])  # here\n~(60)"): TWICE,
    resumed(
        "await node.in_thread(\n lambda: requests.post('http://shop/order'))  # here\n~(60)"
    ): "message to shop",
    resumed("broker.connect()\nbroker.publish(b'feeder', b'feed')  # here\n~(60)"): "'feeder'",
    resumed("line.write(b'DOSE')  # here\n~(60)"): "UART 2",
    metered("start = litres\nwhile litres - start < 60: ~(1)"): MEASURES,
    metered("while litres < 4500: ~(1)"): MEASURES,
    metered("while litres / 450 < 80: ~(1)"): MEASURES,
    metered("for _ in range(600):\n ~(1)\n if litres > 60: break"): MEASURES,
    metered("goal = tank.read() + 400\nwhile tank.read() < goal: ~(1)"): MEASURES,
    metered("n = old = 0\nwhile n < 30:\n ~(1); n += wet() != old; old = wet()"): MEASURES,
    metered("end = time.time() + 60\nwhile time.time() < end: ~(1)"): MEASURES,
    metered("while litres < 60: ~(1); await book.set('litres', litres)"): MEASURES,
}
WARNED = {
    run("~(9)\nrelay.on()  # here"): "goes off at once",
    run(
        "def plug(url):\n try: requests.get(url)  # here\n except OSError: pass\n"
        "relay.on(); plug('http://plug/on'); ~(9); plug('http://plug/off')"
    ): "plug stays",
    resumed("if not run.done_s:\n ~(2)  # here\nrelay.on(); ~(60)"): "leaves this step out",
    loop("plain.value(book.local('pump', 0))  # here\n^(1)"): "pin 27 was never on",
    run("if node.id == 250: await dose()")
    + "\nasync def dose(): await asyncio.sleep(9)  # here": "never came",
    run("relay.on()\nplain.on()  # here\n~(0.5); plain.off(); ~(60)"): STAYS,
    run("led.on()  # here\n~(60); led.off()"): STAYS,
    run("relay.on()\nfan.duty(900)  # here\n~(60); fan.duty(0)"): STAYS,
    loop("plain.on()  # here\n^(0.5); plain.off(); ^(0.5)"): STAYS,
    loop("for n in range(50):\n fan.duty(n)  # here\n ^(0.1)"): STAYS,
    loop("if node.id == 250: ^(9)  # here\nrelay.on(); ^(1)"): "never came to this wait",
}
SOUND = [
    followed("try: wanted = 1; ~(60)\nfinally: wanted = 0"),
    followed("relay.on(); ~(60)", "plain(not plain())"),
    beside(
        FEEDER, lasting("task = asyncio.create_task(feed())\ntry: ^(1e5)\nfinally: task.cancel()")
    ),
    run("try: plain.on(); ~(60)\nfinally: plain.off(); await book.set('on', 0)"),
    flagged(", ttl_s=310"),
    latched(resumed),
    loop("bus.readfrom_mem(64, 1, 2); ^(5); bus.readfrom_mem(64, 2, 2); ^(9)"),
    run(
        "def tick(): led(1); led(0); led(1); led(0)\ndef show(level): plain(level); tick()\n"
        "show(1); relay.on(); ~(9); show(0)"
    ),
    run("try: plain.on(); ~(60)\nfinally: plain.off()"),
    run("plain.on(); machine.Timer(0, mode=0, period=9000, callback=lambda _: plain.off()); ~(60)"),
    run("plain.on(); time.sleep(0.1); plain.off(); relay.on(); ~(60)"),
    run("await meals.add(); requests.post('http://shop/order'); ~(60)"),
    loop("relay.on(); ^(5); relay.off(); ^(1800)"),
    loop("relay.on(); ^(5); relay.off()\nfor _ in range(1200): ^(1)"),
    loop("relay.value((now := node.local_time()) and 6 <= now[3] < 22 or 0); ^(1)"),
    loop("await meals.add(); ^(10)"),
    loop("await book.set('state', min(3, await book.get('state', 0) + 1)); ^(1)"),
    loop(
        "if not await book.get('at'):\n await book.delete('at'); relay.on(); ^(40); relay.off()\n"
        " await book.set('at', 1)\n^(2)"
    ),
    lasting(
        "def shift(bits):\n for bit in bits: plain(bit); led(1); led(0)\n"
        "while True: shift([0, 0, 1]); ^(30)"
    ),
    run("requests.post('http://chat/', 'brewing'); ~(60); requests.post('http://chat/', 'ready')"),
    resumed("print(await book.get('last')); await book.set('last', node.utc()); ~(60)"),
    lasting(
        "spi = machine.SPI(1)\ndef send(is_data): plain(is_data); spi.write(b'a')\n"
        "while True: send(0); send(1); ^(30)"
    ),
    loop("if await book.cas('day', None, 1): relay.on(); ^(5); relay.off()\n^(60)"),
    loop("bus.writeto(60, bytes(99)); bus.writeto(60, b'ab'); ^(5)"),
    loop("if wet(): return\nrelay.on(); ^(1)"),
    lasting("broker.publish(b'state', b'online')\nwhile True: ^(9)"),
    lasting("relay.on(); await asyncio.Event().wait()"),
    job('exclusive("a", rotate=True)', "relay.on(); ^(5)"),
    resumed("if not run.done_s: await meals.add()\nrelay.on(); ~(60)"),
    resumed(
        "print('start'); await book.set('began', node.utc()); relay.on(); ~(60)\nawait meals.add()"
    ),
    resumed("for n in range(9): await book.set('zone', n); relay.on(); ~(60); relay.off()"),
    resumed("broker.publish(b's', b'on'); relay.on(); ~(60); broker.publish(b's', b'off')"),
    resumed("broker.publish(b's', b'on', retain=True); requests.get('http://plug/on'); ~(60)"),
    resumed("try: plain.on(); ~(60)\nfinally: plain.off()"),
    resumed("while litres < 3 and wet(): ~(1)\nrelay.on(); ~(60)"),
    metered("old = litres\nfor _ in range(20):\n ~(30)\n if litres != old: break"),
    metered("while not wet(): ~(0.2)"),
    metered("while tank.read() < 2500: ~(1)"),
    metered("left = 30\nwhile left > 0: ~(1); left -= 1"),
    metered("end = node.utc() + 60\nwhile wet() and node.utc() < end: ~(1)"),
]


def marked(app):
    return app.replace("# here", "# takeover: harmless")


@pytest.fixture(scope="module")
def found(tmp_path_factory):
    apps = [*REFUSED, *WARNED, *SOUND, *map(marked, [*REFUSED][::3])]
    return outcomes(tmp_path_factory.mktemp("apps"), apps)


def place(app):
    return ".py, line %d: " % (FIRST_LINE + app.partition("# here")[0].count("\n"))


def told(lines):
    """The rehearsal's servers are silent, and it says so."""
    return [line for line in lines if not re.search("raised OSError", line)]


@pytest.mark.parametrize("app", REFUSED, ids=range(len(REFUSED)))
def test_harm_is_refused_with_its_line(found, app):
    mistakes = found[app].mistakes

    assert [place(app) in one and REFUSED[app] in one for one in mistakes] == [True], found[app]


@pytest.mark.parametrize("app", WARNED, ids=range(len(WARNED)))
def test_what_may_be_a_signal_or_was_not_tried_gets_a_warning(found, app):
    warnings = told(found[app].warnings)

    assert not found[app].mistakes
    assert any(place(app) in one and WARNED[app] in one for one in warnings), warnings


@pytest.mark.parametrize("app", SOUND, ids=range(len(SOUND)))
def test_nothing_is_said_of_a_sound_job(found, app):
    assert not told(found[app].mistakes + found[app].warnings)


def test_a_comment_on_the_named_line_says_that_it_is_meant(found):
    assert not [line for app in [*REFUSED][::3] for line in found[marked(app)].mistakes]

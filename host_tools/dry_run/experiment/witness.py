"""Records a job's effects during one boot: on pins, on devices, in the store and at servers."""

import re
from collections.abc import Callable
from contextvars import ContextVar
from errno import EHOSTUNREACH
from functools import partial
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from host_tools.dry_run.app_code import callers
from host_tools.dry_run.experiment.trace import Event, Kind, Subject, Trace
from host_tools.simulation import app_library
from host_tools.simulation.boot import Boot
from host_tools.simulation.hardware import EPOCH_UTC
from host_tools.simulation.system import module
from host_tools.virtual.library import requests

IS_JOB = ContextVar("is_job", default=False)  # also in the tasks that the job starts
SERVO_HZ, SERVO_DUTY = 60, 0.15  # at most
PORT_BYTES = 3  # A longer write to an I2C device is data, as for a display.
DATA = -1  # in place of a register: none of that device's is a port
SWITCH = re.compile(
    r"(?<![a-z])(on|off|open|closed?|true|false)(?![a-z])|^b?'[01]'$", re.IGNORECASE
)
REPEATABLE = "GET", "HEAD", "PUT", "DELETE"  # by RFC 9110, 9.2.2


class Witness:
    """buses: gets the subjects that turn out to be a display or a sensor."""

    def __init__(self, boot: Boot, buses: set[Subject]) -> None:
        self.trace = Trace()
        self.has_begun = False  # Until then, a level only says where the job has found it.
        self.has_ended = False
        self.is_online = True
        self._boot, self._buses = boot, buses
        self._read_keys: set[bytes] = set()
        self._modulated: set[int] = set()  # the pins with PWM
        boot.board.pins.on_drive = self._note_pin
        boot.chip.show = _after(self._note_shown, boot.chip.show)  # type: ignore[method-assign]
        for name in "raft.app.data.shared", "raft.app.settings.setting":
            boot.board.on_import[name] = self._watch_store
        self._answer_as_servers()

    def now_s(self) -> float:
        return self._boot.chip.real_time() + EPOCH_UTC

    def note_level(self, subject: Subject, level: object) -> None:
        events = self.trace.events[subject]
        if self.has_begun and level not in (self.trace.before.get(subject, 0), None):
            self.trace.lingering.setdefault(subject, Event(self.now_s(), level, tuple(callers())))
        elif not self.has_ended:
            self.trace.lingering.pop(subject, None)
        if not self.has_begun:
            self.trace.before[subject] = level
        elif level == (events[-1].value if events else self.trace.before.get(subject)):
            if subject.kind is Kind.PIN and IS_JOB.get() and (stack := tuple(callers())):
                self.trace.unchanged.setdefault(subject, stack)
        else:
            events.append(Event(self.now_s(), level, tuple(callers()) if IS_JOB.get() else ()))

    def _note_action(self, subject: Subject, value: object) -> None:
        if IS_JOB.get() and (stack := tuple(callers())):
            self.trace.events[subject].append(Event(self.now_s(), value, stack))

    def _note_message(self, receiver: str, path: str, content: object, is_state: bool) -> None:
        """One instant has one message. If it says "on" or "off", the rest names a switch."""
        text = repr(content)
        if IS_JOB.get() and (words := [word[0] for word in SWITCH.finditer(text)]):
            self.note_level(Subject(Kind.REMOTE, receiver, SWITCH.sub("", text)), " ".join(words))
        if not is_state:
            self._note_action(Subject(Kind.MESSAGE, f"a message to {receiver}", path), self.now_s())

    def _note_pin(self, pin: int, level: int | None) -> None:
        outputs = self._boot.board.circuit.outputs
        duty, hz = outputs.get(f"{pin}.duty"), outputs.get(f"{pin}.freq")
        if duty is None and pin not in self._modulated:
            return self.note_level(Subject(Kind.PIN, f"pin {pin}"), level)
        (self._modulated.discard if duty is None else self._modulated.add)(pin)
        is_servo = bool(duty and hz and hz <= SERVO_HZ and duty <= SERVO_DUTY)
        self.note_level(Subject(Kind.SERVO, f"the servo at pin {pin}"), duty if is_servo else None)
        self.note_level(Subject(Kind.PWM, f"the PWM of pin {pin}"), 0 if is_servo else duty or 0)

    def _note_shown(self, name: str, value: object) -> None:
        pin, _, quantity = name.partition(".")
        if quantity == "volts":
            self.note_level(Subject(Kind.PWM, f"the DAC of pin {pin}"), value)

    def watch_devices(self) -> None:
        """Call when they are wired."""
        circuit = self._boot.board.circuit
        for address, device in circuit.i2c.items():
            port = Subject(Kind.PORT, f"the I2C device 0x{address:02X}")
            notes = partial(self._note_port, port), partial(self._forget_selection, port)
            circuit.i2c[address] = _Tap(device, *notes)
        for bus, device in circuit.spi.items():
            circuit.spi[bus] = _Tap(device, self._note_transfer, lambda: None)
        for number, device in circuit.uart.items():
            switch = Subject(Kind.REMOTE, f"the device at UART {number}")
            subjects = switch, Subject(Kind.MESSAGE, f"a message to {switch.name}")
            note_sensor = partial(self._buses.update, subjects)
            circuit.uart[number] = _Tap(device, partial(self._note_serial, *subjects), note_sensor)

    def _forget_selection(self, port: Subject) -> None:
        """A byte that the same function writes just before a read only selects a register."""
        events, stack = self.trace.events[port], tuple(callers())
        if events and events[-1].at_s == self.now_s():
            if events[-1].stack[1:] == stack[1:] and events[-1].stack <= stack:
                events.pop()

    def _note_port(self, port: Subject, data: bytes) -> None:
        """Of several bytes, the first selects a register."""
        if len(data) > PORT_BYTES:
            self._buses.add(port._replace(part=DATA))
        else:
            self.note_level(port._replace(part=data[0] if data[1:] else None), bytes(data))

    def _note_transfer(self, data: bytes) -> None:
        self.trace.transfers.add(Event(self.now_s(), None, tuple(callers())))

    def _note_serial(self, switch: Subject, message: Subject, data: bytes) -> None:
        self.note_level(switch, bytes(data))
        self._note_action(message, self.now_s())

    def _watch_store(self, boot: Boot, firmware: Any) -> None:
        """A write is an action only if it may build on what the job has read of that key."""

        def reach(*arguments: object) -> None:
            if IS_JOB.get() and not self.is_online:
                raise plain.Unknown("the board is cut off")

        def note_read(key: bytes) -> None:
            if IS_JOB.get():
                self._read_keys.add(key)

        def note_write(key: bytes, value: bytes = b"", ttl_s: object = None) -> None:
            self.trace.has_expiring_key |= bool(ttl_s)
            is_time = value.isdigit() and abs(int(value) - self.now_s()) < 60
            if key in self._read_keys and not is_time:
                self._note_action(Subject(Kind.KEY, f"a change of the key {key.decode()!r}"), value)

        def note_addition(key: bytes, delta: int) -> None:
            if delta:
                name = f"an addition to the counter {key.decode()!r}"
                self._note_action(Subject(Kind.COUNTER, name), object())

        watchers: dict[str, Callable[..., None]] = {
            "get_query": note_read, "own_value": lambda node, key: note_read(key),
            "put": note_write, "cas": lambda key, old, new: note_write(key, new),
            "delete": note_write, "add": note_addition,
        }  # fmt: skip
        plain = firmware.requests
        watched = {name: _after(watchers[name], getattr(plain, name)) for name in watchers}
        watched |= {name: _after(reach, watched[name]) for name in watched if name != "own_value"}
        firmware.requests = module("requests", plain, **watched)

    def _answer_as_servers(self) -> None:
        """Unless the project has fakes for them."""

        def reach(*arguments: object, **named: object) -> None:
            if not self.is_online:
                raise OSError(EHOSTUNREACH)

        def publish(
            client: object, topic: str | bytes, msg: object, retain: bool = False, qos: int = 0
        ) -> None:
            reach()
            text = topic if isinstance(topic, str) else topic.decode(errors="replace")
            self._note_message(f"the topic {text!r}", "", msg, retain)

        def request(
            method: str, url: str, data: object = None, json: object = None, **named: object
        ) -> requests.Response:
            reach()
            parts = urlsplit(url)  # Only its host is shown, since the rest may hold a token.
            content = url, data, json
            self._note_message(str(parts.hostname), parts.path, content, method in REPEATABLE)
            return requests.Response(200, b"OK", {}, b"{}")

        calls = dict.fromkeys(
            ["connect", "reconnect", "disconnect", "ping", "subscribe", "check_msg"], reach
        )
        client = type("MQTTClient", (app_library.MQTTClient,), {**calls, "publish": publish})
        names = {"MQTTClient": client, "MQTTException": app_library.MQTTException}
        simple, robust = module("umqtt.simple", **names), module("umqtt.robust", **names)
        fakes, modules = Path(str(self._boot.board.fakes)), self._boot.importer.modules
        if not any(fakes.glob("umqtt*")):
            modules["umqtt"] = module("umqtt", simple=simple, robust=robust)
            modules |= {one.__name__: one for one in (simple, robust)}
        if not any(fakes.glob("*requests*")):
            modules |= dict.fromkeys(requests.NAMES, requests.module(request))


class _Tap:
    """Lies between a bus and its device."""

    def __init__(
        self, device: Any, on_write: Callable[[bytes], None], on_read: Callable[[], None]
    ) -> None:
        self.write = _after(on_write, lambda data: device.write(data))
        self.read = _after(lambda size: on_read(), lambda size: device.read(size))


def _after(watch: Callable[..., object], function: Callable[..., Any]) -> Callable[..., Any]:
    def call(*arguments: object) -> object:
        watch(*arguments)
        return function(*arguments)

    return call

"""Gives an app MicroPython's library where the firmware has CPython's. No TCP peer ever answers."""

import asyncio
from collections.abc import Callable, Mapping
from functools import cache
from types import ModuleType
from typing import Any, NoReturn, Self

from host_tools.simulation.app_clock import AppClock
from host_tools.simulation.importer import FIRMWARE_PACKAGES, Importer
from host_tools.simulation.system import app_time
from host_tools.virtual.library import requests, views

EHOSTUNREACH = 118  # as on a board

# An app may bring a fuller version of these.
OF_BOARDS = {"collections": views.of_collections, "hashlib": views.of_hashlib}


class Server:
    """What `asyncio.start_server` returns."""

    def __init__(self) -> None:
        self._closed = asyncio.Event()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exc_info: object) -> None:
        self.close()

    def close(self) -> None:
        self._closed.set()

    async def wait_closed(self) -> None:
        await self._closed.wait()


class MQTTException(Exception):
    """Of `umqtt.simple`."""


class MQTTClient:
    """Of `umqtt.simple`, with a broker that can't be reached."""

    sock = None

    def __init__(self, client_id: object, server: object, *args: object, **named: object) -> None:
        self.client_id, self.server = client_id, server

    def set_callback(self, f: object) -> None:
        """No message ever arrives."""

    def set_last_will(self, topic: object, msg: object, retain: bool = False, qos: int = 0) -> None:
        """No broker ever gets it."""

    def connect(self, *args: object, **named: object) -> NoReturn:
        _unreachable()

    disconnect = ping = publish = subscribe = unsubscribe = wait_msg = check_msg = connect


def importing(importer: Importer, is_board: bool, clock: AppClock) -> Callable[..., Any]:
    """The board's `__import__`. An app on a computer keeps all of CPython's names."""

    @cache
    def own(name: str) -> ModuleType:
        if name == "json":
            return views.of_json(is_strict=is_board)
        if name in OF_BOARDS:
            return OF_BOARDS[name]()
        if name == "time":
            return app_time(importer.module(name), clock)
        plain = views.view(
            importer.module(name), None, sleep=clock.sleep, wait_for=clock.wait_for,
            sleep_ms=lambda ms: clock.sleep(ms / 1000),
        )  # fmt: skip
        if not is_board:
            return views.view(plain, None, start_server=_start_server)
        return views.of_asyncio(plain, _start_server, _open_connection)

    def gets_own(name: str, variables: Mapping[str, Any]) -> bool:
        """The user's fakes share the app's time, and keep CPython's other modules."""
        is_firmware = variables.get("__name__", "").partition(".")[0] in FIRMWARE_PACKAGES
        file = variables.get("__file__", "")
        is_fake = file.startswith(tuple(map(str, importer.fakes)))
        return not is_firmware and (name == "time" or not is_fake)

    def import_(
        name: str, globals: Any = None, locals: Any = None, fromlist: Any = (), level: int = 0
    ) -> Any:
        plain = name.removeprefix("u")
        is_stock = is_board and plain in OF_BOARDS and importer.is_of_host(name)
        is_changed = is_stock or plain in ("asyncio", "json", "time")
        if is_changed and not level and gets_own(plain, globals or {}):
            return own(plain)
        try:
            return importer.import_(name, globals, locals, fromlist, level)
        except ImportError as e:
            if e.name == "umqtt" and is_board and "umqtt" not in importer.modules:
                importer.modules |= _mqtt_modules()
                return importer.import_(name, globals, locals, fromlist, level)
            if name not in requests.NAMES or e.name != name:
                raise
        return import_("requests") if name == "urequests" else requests.module(_unreachable)

    return import_


def _mqtt_modules() -> dict[str, ModuleType]:
    package, simple = ModuleType("umqtt"), ModuleType("umqtt.simple")
    vars(simple).update(MQTTClient=MQTTClient, MQTTException=MQTTException)
    vars(package).update(simple=simple)
    return {module.__name__: module for module in (package, simple)}


async def _start_server(
    cb: object, host: str, port: int, backlog: int = 5, ssl: object = None
) -> Server:
    return Server()


async def _open_connection(*args: object, **named: object) -> NoReturn:
    _unreachable()


def _unreachable(*args: object, **named: object) -> NoReturn:
    raise OSError(
        EHOSTUNREACH,
        "no server answers in the simulation: catch OSError, as a board must, or put a fake of the "
        "library into the project's desk/",
    )

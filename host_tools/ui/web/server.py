"""Serves the page, and speaks with it, to whoever knows the address."""

import asyncio
import inspect
import json
import secrets
from collections.abc import Callable
from contextlib import suppress
from http import HTTPStatus
from typing import Any, get_type_hints

from websockets.asyncio.server import Server, ServerConnection, broadcast, serve
from websockets.datastructures import Headers
from websockets.exceptions import ConnectionClosed
from websockets.http11 import Request, Response

from host_tools import page as owners_page
from host_tools.aio import ClusterError
from host_tools.config.cluster import LOOPBACK
from host_tools.scenarios import scenes
from host_tools.ui.web import page
from host_tools.ui.web.controller import Impossible, Stage
from host_tools.ui.web.owner import Owner
from host_tools.ui.web.scenario_report import as_page

FLUSH_S = 0.05  # between two messages to the pages
MOST_ORDER = 4096  # bytes of what a page sends
DEEDS = (
    "kill", "start", "pause", "resume", "timeout", "cut", "sever", "world", "put", "transfer",
    "add", "remove", "aim", "plug", "input",
)  # fmt: skip
PLACES = {title: f"scene-{scene.__name__}" for title, scene in scenes.SCENES.items()}
SCENE_LINKS = {
    section: [(title, PLACES[title]) for title in titles]
    for section, titles in scenes.SECTIONS.items()
}
NO_PAGE = b"There is nothing here: use the whole address that `raftctl view` has printed.\n"


class Pages:
    """An async context manager. stage: to be set before. address: of the first page.

    That is the owner's page if the cluster has an app. The view of Raft is at `raft` too.
    """

    stage: Stage

    def __init__(self, port: int) -> None:
        self._port = port
        self._secret = secrets.token_urlsafe(16)
        self._open: set[ServerConnection] = set()
        self._waiting: list[str] = []
        self._owner: Owner | None = None
        self._deeds: set[asyncio.Task[None]] = set()

    async def __aenter__(self) -> "Pages":
        """Raises OSError if the port is taken."""
        self._server: Server = await serve(
            self._talk, LOOPBACK, self._port, process_request=self._answer,
            compression=None, max_size=MOST_ORDER,
        )  # fmt: skip
        self._port = next(iter(self._server.sockets)).getsockname()[1]
        cluster = self.stage.cluster
        if any(map(cluster.app_of, cluster.everyone.values())):
            self._owner = Owner(cluster.path, self.stage.levels, lambda: self.stage.shown_advice)
        self._flushing = asyncio.create_task(self._flush())
        return self

    async def __aexit__(self, *exc_info: object) -> None:
        self._flushing.cancel()
        for deed in self._deeds:
            deed.cancel()
        self._server.close()
        await self._server.wait_closed()
        if self._owner:
            self._owner.close()

    @property
    def address(self) -> str:
        return f"http://{LOOPBACK}:{self._port}/{self._secret}/"

    def take(self, text: str) -> None:
        """Records for all pages."""
        self._waiting.append(text)

    async def _flush(self) -> None:
        while True:
            await asyncio.sleep(FLUSH_S)
            if self._waiting:
                text, self._waiting = f"[{','.join(self._waiting)}]", []
                broadcast(self._open, text)

    def _answer(self, connection: ServerConnection, request: Request) -> Response | None:
        """None: it may speak. A page of another origin may not, whatever it knows."""
        _, secret, place, *_ = [*request.path.split("/", 2), "", ""]
        if not secrets.compare_digest(secret.encode(), self._secret.encode()):
            return _response(HTTPStatus.NOT_FOUND, "text/plain", NO_PAGE)
        if place == "live" or place == "owner" and self._owner:
            hosts = (LOOPBACK, "localhost")
            origins = [f"http://{host}:{self._port}" for host in hosts]
            if request.headers.get("Origin") in origins:
                return None
            return _response(HTTPStatus.FORBIDDEN, "text/plain", NO_PAGE)
        for title, scene_place in PLACES.items():
            if place == scene_place:
                records = scenes.SCENES[title]().recording.records()
                shown = as_page(title, records, SCENE_LINKS)
                return _response(HTTPStatus.OK, "text/html", shown.encode())
        if place == "" and self._owner:
            return _response(HTTPStatus.OK, "text/html", owners_page.for_view().encode())
        if place in ("", "raft"):
            shown = page.made(self.stage.cluster.name, None, bool(self._owner), SCENE_LINKS)
            return _response(HTTPStatus.OK, "text/html", shown.encode())
        return _response(HTTPStatus.NOT_FOUND, "text/plain", NO_PAGE)

    async def _talk(self, connection: ServerConnection) -> None:
        if self._owner and connection.request and connection.request.path.endswith("/owner"):
            return await _serve_owner(connection, self._owner)
        for text in self.stage.history.texts():
            await connection.send(text)
        # What comes now waits to be flushed; it may come twice, and never not at all.
        self._open.add(connection)
        try:
            with suppress(ConnectionClosed):
                async for message in connection:
                    deed = asyncio.create_task(self._do(connection, message))
                    self._deeds.add(deed)
                    deed.add_done_callback(self._deeds.discard)
        finally:
            self._open.discard(connection)

    async def _do(self, connection: ServerConnection, message: str | bytes) -> None:
        answer = {"error": ""}
        try:
            asked = json.loads(message)
            if not isinstance(asked, dict) or not isinstance(asked.get("with", {}), dict):
                raise Impossible("it isn't known what is to be done")
            done = self._call(asked.get("do"), asked.get("with", {}))
            if inspect.isawaitable(done):
                await done
        except (Impossible, ClusterError, ValueError) as e:
            answer["error"] = str(e) or type(e).__name__
        with suppress(ConnectionClosed):
            await connection.send(json.dumps(answer))

    def _call(self, name: Any, facts: dict[str, Any]) -> Any:
        if name not in DEEDS:
            raise Impossible(f"nothing is called {name}")
        deed: Callable[..., Any] = getattr(self.stage, name)
        kinds = get_type_hints(deed)
        for fact, value in facts.items():
            kind = kinds.get(fact)
            if kind is None or type(value) is not getattr(kind, "__origin__", kind):
                raise Impossible(f"{name}: {fact} can't be {value!r}")
        try:
            inspect.signature(deed).bind(**facts)
        except TypeError as e:
            raise Impossible(f"{name}: {e}") from e
        return deed(**facts)


async def _serve_owner(connection: ServerConnection, owner: Owner) -> None:
    """One request: a JSON list of its action, name and value."""
    with suppress(ConnectionClosed, ValueError, RecursionError):
        match json.loads(await connection.recv()):
            case [str(action), str(name), str(value)]:
                rows = await asyncio.to_thread(owner.reply, action, name, value)
            case _:
                rows = [["refused", "send a list of three texts: action, name and value"]]
        await connection.send(json.dumps(rows))


def _response(status: HTTPStatus, kind: str, body: bytes) -> Response:
    headers = Headers({
        "Content-Type": f"{kind}; charset=utf-8",
        "Content-Length": str(len(body)),
        "Cache-Control": "no-store",
        "Referrer-Policy": "no-referrer",
        "X-Content-Type-Options": "nosniff",
        "X-Frame-Options": "DENY",
        "Connection": "close",
    })  # fmt: skip
    return Response(status.value, status.phrase, headers, body)

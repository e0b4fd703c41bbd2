"""The module `requests` of stock firmware."""

from functools import partial
from json import dumps, loads
from types import ModuleType

from host_tools.virtual.hardware.arguments import as_bytes

NAMES = "requests", "urequests"


class Response:
    def __init__(self, status_code: int, reason: bytes, headers: dict, content: bytes) -> None:
        self.status_code, self.reason = status_code, reason
        self.headers, self.content = headers, content

    @property
    def text(self) -> str:
        return self.content.decode()

    def json(self):
        return loads(self.content)

    def close(self) -> None:
        """The connection is closed already."""


def over_http(
    method: str, url: str, data=None, json=None, headers=None, stream=None, auth=None, timeout=None,
    parse_headers=True,
) -> Response:  # fmt: skip
    from base64 import b64encode
    from urllib.error import HTTPError
    from urllib.request import Request, urlopen

    if not url.startswith(("http:", "https:")):
        raise ValueError("Unsupported protocol: " + url.split("/")[0])
    headers = dict(headers or {})
    if json is not None:
        data = dumps(json)
        headers.setdefault("Content-Type", "application/json")
    if auth:
        headers["Authorization"] = "Basic " + b64encode(":".join(auth).encode()).decode()
    request = Request(url, as_bytes(data) if data else None, headers, method=method)
    try:
        reply = urlopen(request, timeout=timeout)
    except HTTPError as e:
        reply = e
    found = dict(reply.headers)
    if callable(parse_headers):  # which gets those of the first reply, and none after a redirect
        first, found = (found, {}) if reply.url == url else ({"Location": reply.url}, found)
        for name, value in first.items():
            parse_headers(f"{name}: {value}\r\n".encode(), found)
    with reply:
        return Response(reply.status, reply.reason.encode(), found, reply.read())


def module(request) -> ModuleType:
    """request: like `over_http`."""
    made = ModuleType("requests")
    for method in ("head", "get", "post", "put", "patch", "delete"):
        setattr(made, method, partial(request, method.upper()))
    vars(made).update(request=request, Response=Response)
    return made

"""Requests to the page's server, byte by byte as a test wants them."""

import hmac
import json
import socket
from http.client import HTTPResponse
from typing import Any

from host_tools.ops.page import proof_key

Address = tuple[str, int]
PATIENCE_S = 30


def request(address: Address, body: str, first: str = "POST /api", **headers: str) -> bytes:
    data = body.encode()
    fields = {"Host": "{}:{}".format(*address), "Content-Length": str(len(data))} | headers
    lines = [f"{first} HTTP/1.1", *(f"{name}: {value}" for name, value in fields.items())]
    return "\r\n".join([*lines, "", ""]).encode() + data


def connected(address: Address, source: str = "127.0.0.1") -> socket.socket:
    return socket.create_connection(address, PATIENCE_S, (source, 0))


def reply_on(sock: socket.socket) -> tuple[int, bytes]:
    with HTTPResponse(sock) as reply:
        reply.begin()
        return reply.status, reply.read()


def exchange(address: Address, data: bytes, source: str = "127.0.0.1") -> tuple[int, bytes]:
    """The status and the body."""
    with connected(address, source) as sock:
        sock.sendall(data)
        return reply_on(sock)


def signed(address: Address, password: str, lines: str) -> bytes:
    """A request as the page makes it, with a new challenge of that board."""
    _, challenge, salt = json.loads(exchange(address, request(address, "", "POST /challenge"))[1])
    proof = hmac.new(proof_key(password, salt).encode(), f"{challenge}\n{lines}".encode(), "sha256")
    return request(address, f"{challenge} {proof.hexdigest()}\n{lines}", "POST /signed")


def rows(address: Address, password: str, action: str, name: str = "", value: str = "") -> Any:
    status, body = exchange(address, request(address, f"{password}\n{action}\n{name}\n{value}"))
    assert status == 200, body
    return [json.loads(line) for line in body.splitlines()]

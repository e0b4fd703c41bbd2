"""Decides which requests are served: by their host, their origin and their password."""

from hashlib import sha256

from raft_page.connection import Refusal

GUESS_MS = 30000  # that each wrong password counts for
FREE_GUESSES = 5
MAX_KNOWN = 8  # addresses


class Access:
    """config: see server.py."""

    def __init__(self, config: dict) -> None:
        self._config = config
        self._penalty_ms = 0
        self._known: list = []  # the addresses whose last password was right, the latest last

    def pass_time(self, ms: int) -> None:
        self._penalty_ms = max(0, self._penalty_ms - ms)

    def check_site(self, host: bytes, origin) -> None:
        """host, origin: the headers, in lower case. Raises Refusal.

        A name that the owner hasn't configured may belong to a site that has pointed it at this
        board (DNS rebinding). The page of another board has a private address and a page's port.
        """
        name = host.partition(b":")[0]
        if not (numbers_of(name) or self._is_named(name)):
            raise Refusal(403, b"Open the page by the address that `raftctl status` prints.")
        if origin is not None and origin != b"http://" + host and not self._is_board(origin):
            raise Refusal(403, b"Other sites can't use this page.")

    def _is_named(self, name: bytes) -> bool:
        return name in self._config["names"].encode().split()

    def _is_board(self, origin: bytes) -> bool:
        name, _, port = origin[7:].partition(b":")
        if origin[:7] == b"http://" and (is_private(name) or self._is_named(name)):
            return (port or b"80") in self._config["ports"].encode().split()
        return False

    def check_password(self, address, password: bytes) -> None:
        """Raises Refusal. While guessing is blocked, those who have signed in can go on."""
        if address in self._known:
            self._known.remove(address)
        elif self._penalty_ms > (FREE_GUESSES - 1) * GUESS_MS:
            raise Refusal(429, b"Too many wrong passwords: wait for half a minute.")
        # The time that this comparison takes says nothing without the salt, which stays here.
        if sha256(self._config["salt"].encode() + password).digest().hex() != self._config["hash"]:
            self._penalty_ms += GUESS_MS
            raise Refusal(401, b"The password is wrong.")
        self._known = self._known[1 - MAX_KNOWN :] + [address]


def numbers_of(name: bytes) -> list:
    """The four of an IPv4 address; empty for any other name."""
    parts = name.split(b".")
    return list(map(int, parts)) if len(parts) == 4 and all(map(bytes.isdigit, parts)) else []


def is_private(name: bytes) -> bool:
    first, second = numbers_of(name)[:2] or (0, 0)
    return first in (10, 127) or (first, second) == (192, 168) or first == 172 and 16 <= second < 32

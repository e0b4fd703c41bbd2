"""Decides which requests are served: by their host, their origin and their password.

A script sends the password to /api. The page proves that it knows the password instead:

1. POST /challenge returns ["challenge", challenge, salt]. A challenge is the board's id, a hyphen
   and 16 hexadecimal digits.
2. The key is PBKDF2-HMAC-SHA256 of the password and that salt, with 20,000 rounds, written as 64
   hexadecimal digits.
3. The proof is the HMAC-SHA256, with that text as its key, of four lines: the challenge, the
   action, the name and the value. No line break follows the last.
4. POST /signed has the same four lines, with a space and the proof in hexadecimal after the
   challenge. Status 409 means that the challenge is used or has expired.
"""

from hashlib import sha256
from os import urandom

from raft_page.connection import Refusal

GUESS_MS = 30000  # that each wrong password counts for
FREE_GUESSES = 5
MAX_KNOWN = 8  # addresses
MAX_CHALLENGES = 8
AGING_MS = 2000  # A challenge lasts for at most MAX_CHALLENGES of these.
# Routers put their devices into these domains, in which no stranger can register a name.
HOME_DOMAINS = b"local lan home home.arpa internal localdomain fritz.box"


class Access:
    """config: see server.py."""

    def __init__(self, config: dict) -> None:
        self._config = config
        self._penalty_ms = self._aging_ms = 0
        self._challenges: list = []  # those that are unused, the latest last
        self._known: list = []  # the addresses whose last password was right, the latest last

    def pass_time(self, ms: int) -> None:
        self._penalty_ms = max(0, self._penalty_ms - ms)
        self._aging_ms += ms
        if self._aging_ms >= AGING_MS:
            self._aging_ms = 0
            self._challenges = self._challenges[1 - MAX_CHALLENGES :] + [None]

    def challenge_row(self, board: int) -> list:
        """A challenge names its board, so a page can refuse one that is relayed from another."""
        challenge = "%d-%s" % (board, urandom(8).hex())
        self._challenges = self._challenges[1 - MAX_CHALLENGES :] + [challenge.encode()]
        return ["challenge", challenge, self._config["key_salt"]]

    def check_site(self, host: bytes, origin) -> None:
        """host, origin: the headers, in lower case. Raises Refusal.

        A name that the owner hasn't configured may belong to a site that has pointed it at this
        board (DNS rebinding). The page of another board has a private address and a page's port.
        """
        name = host.partition(b":")[0]
        if not (numbers_of(name) or self._is_named(name)):
            raise Refusal(403)
        if origin is not None and origin != b"http://" + host and not self._is_board(origin):
            raise Refusal(403)

    def _is_named(self, name: bytes) -> bool:
        names, name = self._config["names"].encode().split(), name.rstrip(b".")
        label, _, domain = name.partition(b".")
        return name in names or label in names and domain in HOME_DOMAINS.split()

    def _is_board(self, origin: bytes) -> bool:
        name, _, port = origin[7:].partition(b":")
        if origin[:7] == b"http://" and (is_private(name) or self._is_named(name)):
            return (port or b"80") in self._config["ports"].encode().split()
        return False

    def check_password(self, address, given: bytes, signed: "bytes | None" = None) -> None:
        """given: the password; or a challenge and the proof for the lines `signed`.

        Raises Refusal. While guessing is blocked, those who have signed in can go on.
        """
        # The time of a comparison says nothing: the salt stays here, and a challenge is used once.
        config = self._config
        if signed is None:
            is_right = sha256(config["salt"].encode() + given).digest().hex() == config["hash"]
        else:
            challenge, _, proof = given.partition(b" ")
            if challenge not in self._challenges:
                raise Refusal(409)
            self._challenges.remove(challenge)
            digest = challenge + b"\n" + signed
            for pad in b"\x36\x5c":  # HMAC, with a key of exactly one block
                block = bytearray(config["key"].encode())
                for i in range(64):
                    block[i] ^= pad
                digest = sha256(block + digest).digest()
            is_right = digest.hex().encode() == proof
        if address in self._known:
            self._known.remove(address)
        elif self._penalty_ms > (FREE_GUESSES - 1) * GUESS_MS:
            raise Refusal(429)
        if not is_right:
            self._penalty_ms += GUESS_MS
            raise Refusal(401)
        self._known = self._known[1 - MAX_KNOWN :] + [address]


def numbers_of(name: bytes) -> list:
    """The four of an IPv4 address; empty for any other name."""
    parts = name.split(b".")
    return list(map(int, parts)) if len(parts) == 4 and all(map(bytes.isdigit, parts)) else []


def is_private(name: bytes) -> bool:
    first, second = numbers_of(name)[:2] or (0, 0)
    return first in (10, 127) or (first, second) == (192, 168) or first == 172 and 16 <= second < 32

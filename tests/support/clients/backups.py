"""For tests of export and import: the command in this process, and writes that show a torn read."""

import random
from collections.abc import Mapping
from pathlib import Path

from click.testing import CliRunner, Result

from host_tools import cli
from host_tools.client import Client, ClusterError
from host_tools.config import export_file

# Keys and values that a file could get wrong.
AWKWARD = {
    b"binary": bytes(range(256)),
    b"\xff\xfe": b"a key that is no UTF-8",
    b"line\nend": b"one\r\ntwo\n",
    b"empty": b"",
    "gr\u00fc\u00df/\U0001f4a1".encode(): "\ufeffK\u00fcche \u2028".encode(),
    b"json": b'{"base64":  "AA=="}',
    b"raftctl_export": b"1.10",
}


def raftctl(file: Path, *words: str | Path, status: int = 0, stdin: bytes | None = None) -> Result:
    arguments = [*map(str, words), "--cluster", str(file)]
    result = CliRunner().invoke(cli.main, arguments, input=stdin, catch_exceptions=False)
    assert result.exit_code == status, result.output
    return result


def values_in(export: bytes) -> dict[bytes, bytes]:
    return {key: entry.value for key, entry in export_file.loads("-", export).entries.items()}


def values_of(client: Client, prefix: bytes = b"") -> dict[bytes, bytes | None]:
    return {key: client.get(key) for key in client.keys(prefix)}


class Sequence:
    """Seeded puts and deletions, one at a time. It remembers every state that they lead through."""

    PREFIX = b"seq/"

    def __init__(self, keys: int, seed: int = 1) -> None:
        self.states: list[dict[bytes, bytes]] = [{}]
        self._keys = keys
        self._rng = random.Random(seed)

    def write(self, client: Client) -> None:
        state = dict(self.states[-1])
        key = self.PREFIX + b"%03d" % self._rng.randrange(self._keys)
        if key in state and self._rng.random() < 0.3:
            del state[key]
        else:
            state[key] = b"v%d" % len(self.states)
        self.states.append(state)
        while True:
            try:
                client.put(key, state[key]) if key in state else client.delete(key)
                return
            except ClusterError:
                continue

    def has_been(self, values: Mapping[bytes, bytes | None], since: int = 0) -> bool:
        """Whether its keys among `values` are one of its states, from that one on."""
        own = {key: value for key, value in values.items() if key.startswith(self.PREFIX)}
        return own in self.states[since:]

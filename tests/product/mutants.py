"""Faults between the product's parts, put back one at a time. The simulation must find each."""

import re
from contextlib import nullcontext
from dataclasses import dataclass
from unittest.mock import patch

from host_tools.client.locks import marked
from host_tools.ops import restore


def edited(edits):
    """A `Board.edit` that makes those: (module, right text, wrong text)."""

    def edit(module, text):
        for name, right, wrong in edits:
            if name == module:
                assert right in text, f"{module} has changed: adapt the mutant"
                text = text.replace(right, wrong)
        return text

    return edit


@dataclass(frozen=True)
class Mutant:
    """seed: one that shows it. says: a part of that failure. edits: see `edited`."""

    seed: int
    says: str
    edits: tuple = ()
    guesses_locks: str = ""  # a pattern of the values that import takes for locks

    def on_host(self):
        if not self.guesses_locks:
            return nullcontext()

        def guessed(client, prefix):
            values = {key: client.get(key) or b"" for key in client.keys(prefix)}
            pattern = re.compile(self.guesses_locks.encode())
            return marked(client, prefix) | {
                key for key in values if pattern.fullmatch(values[key])
            }

        return patch.object(restore, "marked", guessed)


MUTANTS = {
    "sessions-without-epoch": Mutant(
        38,
        "a client gets no command done",
        (
            ("raft.server.service", "result[i] ^= self.node.epoch[i]", "pass"),
            ("raft.server.service", "elif head[:4] == node.epoch:", "elif False:"),
        ),
    ),
    "watches-without-epoch": Mutant(
        19,
        "without Gone",
        (("raft.server.watchers", "if is_ahead or any(epoch) and", "if False and"),),
    ),
    "announces-on-trial": Mutant(
        1,
        "announces on trial",
        (("raft.server.capacity", 'if "trial" not in node.about:', "if True:"),),
    ),
    "overfull-node-preferred": Mutant(
        22,
        "is made leader again and again",
        (
            ("raft.consensus.reconfig", " or peer.is_overfull", ""),
            ("raft.consensus.election", " and not self.overfull_sectors", ""),
        ),
    ),
    "apps-skip-the-room-check": Mutant(
        99,
        "the store grows to",
        (
            (
                "raft.consensus.leader",
                "self.propose(COMMAND, restamped(data, now))",
                "self.successor or self.append(COMMAND, restamped(data, now))",
            ),
        ),
    ),
    "new-owner-needs-room": Mutant(
        12,
        "no board takes over",
        (
            (
                "raft.kv",
                "if kind > CAS and old and size_of(old) >= end:",
                "if old and (kind == ADD or kind > CAS and bytes(payload[end + 1 : -2]) in old):",
            ),
        ),
    ),
    "time-is-not-logged": Mutant(
        15, "is taken again after a restart", (("raft.node", "            self._log_time()\n", ""),)
    ),
    "cache-skips-expiring-writes": Mutant(
        18,
        "lacks the board's own write",
        (("raft.remote.driver", "if payload.startswith(EXPIRING):", "if False:"),),
    ),
    "import-guesses-held-locks": Mutant(5, "of b'1 6-22 30'", guesses_locks=r"\d+ \d+-\d+ \d+"),
    "import-guesses-free-locks": Mutant(5, "of b'18'", guesses_locks=r"\d+"),
}

# For pump.py: the app without a guard, and the guard without each of its parts
_OUTPUT = 'node.output(26, lock=name, safe=safe, **settings["options"])'
PUMP_MUTANTS = {
    "unguarded": (("apps.pump", _OUTPUT, "machine.Pin(26, machine.Pin.OUT, value=safe)"),),
    "watchdog-is-not-armed": (("board.app.outputs", "ms = min(ms, left_ms + GRACE_MS)", "pass"),),
    "no-time-to-restart": (("board.app.outputs", "RESTART_MS + GRACE_MS", "GRACE_MS"),),
    "levels-are-not-restored": tuple(
        (module, "levels.restore()", "pass") for module in ("board.versions", "board.boot")
    ),
}

"""Faults between the product's parts, put back one at a time.

Each has a direct test (support/runner/direct_tests.toml), and search.py shows that seeds find it
too.
"""

from dataclasses import dataclass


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
    """says: a part of a seed's failure. edits: see `edited`."""

    says: str
    edits: tuple = ()
    needs: str = ""  # an event, sickness, call or schedule without which a seed can't show it


def _guessing(pattern):
    """Edits by which export and import also take each value of that pattern for a lock."""
    wrong = f"""
import re
from host_tools.client import locks
def marked(client, prefix):
    guessed = [k for k in client.keys(prefix) if re.fullmatch({pattern!r}, client.get(k) or b"")]
    return locks.marked(client, prefix).union(guessed)
"""
    return (("host_tools.ops.backup.restore", "from host_tools.client.locks import marked", wrong),)


MUTANTS = {
    "chunks-of-an-app-not-copied": Mutant(
        "the app's machine", (("raft.app.data.guarded", "chunk = _reply(chunk)", "pass"),)
    ),
    "foundings-unchecked": Mutant(
        "another founding",
        (("raft.node.founding.meeting", "    return is_same", "    return True"),),
        needs="old_log",
    ),
    "empty-founder-votes": Mutant(
        "",
        (
            ("raft.node.founding.adoption", "theirs.stage == LEADING", "theirs.stage >= WRITTEN"),
            ("raft.node.founding.adoption", "withhold_vote(True)", "withhold_vote(False)"),
        ),
        needs="empty_log",
    ),
    "sessions-without-epoch": Mutant(
        "acknowledged, and lost",
        (
            ("raft.node.server.service", "result[i] ^= epoch[i]", "pass"),
            ("raft.node.server.service", "elif head[:4] == epoch:", "elif False:"),
        ),
        needs="restore",
    ),
    "watches-without-epoch": Mutant(
        " Gone",
        (("raft.node.server.watchers", "if is_ahead or any(poll.epoch) and", "if False and"),),
        needs="restore",
    ),
    "announces-on-trial": Mutant(
        "announces on trial",
        (("raft.node.capacity.review", 'if "trial" not in node.about:', "if True:"),),
        needs="update",
    ),
    "overfull-node-preferred": Mutant(
        "is made leader again and again",
        (
            ("raft.consensus.transfer", " or peer.is_overfull", ""),
            ("raft.consensus.transfer", " and not core.overfull_sectors", ""),
        ),
        needs="shrink",
    ),
    "apps-skip-the-room-check": Mutant(
        "UNCOMMITTED_BYTES",
        (
            (
                "raft.consensus.forwarding",
                "leading.propose(COMMAND",
                "leading.leadership_transfer.target or leading.append(COMMAND",
            ),
        ),
        needs="fill",
    ),
    "new-owner-needs-room": Mutant(
        "no board takes over",
        (
            (
                "raft.state.kv",
                "if kind > CAS and old and size_of(old) >= end:",
                "if old and (kind == ADD or kind > CAS and bytes(payload[end + 1 : -2]) in old):",
            ),
        ),
        needs="fill",
    ),
    "time-is-not-logged": Mutant(
        "is taken again after a restart",
        (("raft.node.housekeeping", "self._log_time()", "pass"),),
    ),
    "cache-skips-expiring-writes": Mutant(
        "lacks the board's own write",
        (("raft.remote.driver", "if payload.startswith(EXPIRING):", "if False:"),),
    ),
    "import-guesses-held-locks": Mutant(
        "of b'1 6-22 30'", _guessing(rb"\d+ \d+-\d+ \d+"), needs="reimport"
    ),
    "import-guesses-free-locks": Mutant("of b'18'", _guessing(rb"\d+"), needs="reimport"),
    "nothing-is-reclaimed": Mutant(
        "without faults",
        (
            (
                "raft.storage.mending",
                "if store.damage is None and reclaim(",
                "if False and reclaim(",
            ),
        ),
        needs="outages",
    ),
    "stuck-leader-stays": Mutant(
        "beside a sick minority",
        (("raft.node.server.stuck", "if leading.leadership_transfer.target or", "if True or"),),
        needs="has_a_full_log",
    ),
    "lagging-node-submits": Mutant(
        "lags, and takes locks",
        (("raft.app.data.client", "is_ready = node.applied >= goal and not node.stuck", "pass"),),
        needs="has_a_full_log",
    ),
    "no-last-index": Mutant("the last index", (("raft.limits", "0x3FF00000", "1 << 31"),)),
    "no-bit-is-repaired": Mutant(
        "hasn't recovered from damage",
        (("raft.storage.mending", "device) if is_broken(store)", "device) if False"),),
        needs="damage",
    ),
    "damage-is-blamed-on-the-app": Mutant(
        " blamed ",
        (("board.supervision.safe_mode", "isinstance(error, StoreError)", "False"),),
        needs="damage",
    ),
    "snapshot-keeps-old-position": Mutant(
        "damaged", (("raft.storage.write_out", "None if writer.blob else blob", "None"),)
    ),
    "cas-never-matches-long": Mutant(
        "", (("raft.state.kv", "return self.blobs.see(record)", "return record"),), needs="cas"
    ),
    "late-renewals": Mutant(
        "without any fault", (("raft.app.locks.locking", "RENEWALS = 4", "RENEWALS = 1"),)
    ),
    # Written by a model that had not seen the simulation
    "vote-without-entries-is-not-written": Mutant(
        "", (("raft.storage.store", "if save or ready.entries:", "if ready.entries:"),)
    ),
    "recovery-takes-replacing-entries-for-damage": Mutant(
        "",
        (
            (
                "raft.storage.recovery",
                "if not self.reachable or index > store.last + 1:",
                "if not self.reachable or index != store.last + 1:",
            ),
        ),
    ),
    "restored-long-value-has-crc-of-its-last-piece": Mutant(
        "",
        (
            (
                "raft.storage.read_back",
                "self._crc = crc32(piece, self._crc)",
                "self._crc = crc32(piece)",
            ),
        ),
    ),
    "loading-a-snapshot-leaves-one-bucket-uncleared": Mutant(
        "",
        (
            (
                "raft.state.kv",
                "for at in range(len(self._buckets)):",
                "for at in range(len(self._buckets) - 1):",
            ),
        ),
    ),
    "snapshot-with-locks-sees-later-writes": Mutant(
        "",
        (
            (
                "raft.state.kv",
                "with_locks_last(self._buckets[:], ",
                "with_locks_last(self._buckets, ",
            ),
        ),
    ),
    "watch-misses-a-forgotten-deletion-silently": Mutant(
        "",
        (
            (
                "raft.state.changes",
                "self.floor = max(self.floor, abs(index))",
                "self.floor = max(self.floor, index)",
            ),
        ),
    ),
    "listing-repeats-the-key-at-a-page-break": Mutant(
        "",
        (
            (
                "raft.state.listing",
                "if key > after and key.startswith(prefix)",
                "if key and key >= after and key.startswith(prefix)",
            ),
            ("raft.state.listing", ".above(after, prefix)", ".above(after[:-1], prefix)"),
        ),
    ),
    "restored-session-result-has-an-extra-byte": Mutant(
        "",
        (
            (
                "raft.state.sessions",
                "known = chunk[:_KNOWN_BYTES] + chunk[_KNOWN_BYTES + 1 :]",
                "known = bytes(chunk)",
            ),
        ),
    ),
    "command-after-unknown-reuses-its-number": Mutant(
        "",
        (
            (
                "raft.app.data.client",
                "self.number += 1  # never used again: a copy may still be on its way",
                "self.number += not (self.in_doubt and self.number)",
            ),
        ),
    ),
    "read-is-answered-one-entry-early": Mutant(
        "",
        (
            (
                "raft.node.server.service",
                "self.confirmed_reads[0].read_index <= applied:",
                "self.confirmed_reads[0].read_index <= applied + 1:",
            ),
        ),
    ),
    "write-of-deposed-leader-is-reported-as-not-logged": Mutant(
        "",
        (
            (
                "raft.node.server.service",
                "self.reply(request, messages.LOST)\n            elif",
                "self.reply(request, messages.NOT_LEADER)\n            elif",
            ),
        ),
    ),
    "late-unlock-frees-the-next-holders-lock": Mutant(
        "",
        (
            (
                "raft.state.counters",
                "if parsed is None or parsed[1] != operand[1:]:",
                "if parsed is None or not parsed[1]:",
            ),
        ),
    ),
    "takeover-of-expired-lock-keeps-fencing-number": Mutant(
        "",
        (
            (
                "raft.state.counters",
                "until - now)\n        number += 1",
                "until - now)\n        if not owner:\n            number += 1",
            ),
        ),
    ),
    "lease-is-counted-from-the-reply": Mutant(
        "", (("raft.app.locks.locking", "self._asked = asked", "self._asked = ticks_ms()"),)
    ),
    "logged-expiry-deletes-a-renewed-key": Mutant(
        "",
        (
            (
                "raft.state.expiry",
                "command[0] == DELETE and self.is_due(_head(payload), now):",
                "command[0] == DELETE and _head(payload) in self.deadlines:",
            ),
        ),
    ),
    "key-expires-up-to-a-second-early": Mutant(
        "", (("raft.state.expiry", "now + seconds + 1, seconds", "now + seconds, seconds"),)
    ),
    "old-deadlines-survive-loading-a-snapshot": Mutant(
        "",
        (
            (
                "raft.state.expiry",
                "self.deadlines.clear()",
                "self.idle_ticks = self.checked_at = self.proposed = 0",
            ),
        ),
    ),
    "quiet-cluster-never-logs-the-time": Mutant(
        "",
        (
            (
                "raft.node.server.reaper",
                "now >= node.sessions.time + CHECKPOINT_S",
                "now >= expiry.checked_at + CHECKPOINT_S",
            ),
        ),
    ),
    "interval-restarts-with-its-holder": Mutant(
        "starts twice",
        (
            (
                "raft.app.schedules.decision",
                "    _update_pause(record, view)",
                "    record.is_requested |= view.is_new_holder\n    view.is_new_holder = False\n"
                "    _update_pause(record, view)",
            ),
        ),
        needs="interval",
    ),
    "resumed-run-skips-nothing": Mutant(
        "on for too long",
        (("raft.app.schedules.replay", "length_ms - self._skip(length_ms)", "length_ms"),),
        needs="resume",
    ),
    "missed-run-is-not-recorded": Mutant(
        "neither started nor missed",
        (("raft.app.schedules.ledger", "self.missed += count", "pass"),),
        needs="daily",
    ),
}

# For pump.py: the app without a guard, and the guard without each of its parts
_OUTPUT = 'node.output(26, lock=name, safe=safe, **settings["options"])'
PUMP_MUTANTS = {
    "unguarded": (("apps.pump", _OUTPUT, "machine.Pin(26, machine.Pin.OUT, value=safe)"),),
    "watchdog-is-not-armed": (("board.app.guard", "ms = min(ms, left_ms + GRACE_MS)", "pass"),),
    "no-time-to-restart": (("board.app.guard", "RESTART_MS + GRACE_MS", "GRACE_MS"),),
    "levels-are-not-restored": (
        ("board.versions", "levels.restore()", "pass"),
        ("board.boot", " restore()", " pass"),
    ),
}

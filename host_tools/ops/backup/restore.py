"""Reads an export; and imports one: compares it with the cluster, and writes the differences."""

import re
from collections.abc import Collection, Iterable
from dataclasses import dataclass, replace

from host_tools.client import Client, NotCommitted, Refused, settings, snapshot
from host_tools.client.locks import marked
from host_tools.client.reports.overview import Usage, usage_of
from host_tools.client.reports.status import parsed
from host_tools.client.transport.busy import TooBusy
from host_tools.client.transport.pending import PROBLEMS
from host_tools.config.boards import PSRAM_BYTES
from host_tools.config.bridge_settings import LOCK_KEY
from host_tools.config.export_file import Contents, Entry
from host_tools.ops.backup import fencing, pauses, timings
from host_tools.ops.backup.internal_keys import for_backup, is_internal
from host_tools.raftlib import expiry, kv, messages

MAX_NAMED = 8  # keys in one message
CAS_ATTEMPTS = 50
FULL = PROBLEMS[messages.STATE_FULL]
# A store may be over its capacity (raft/state/kv.py), and so may the import of an export: by the
# slack that every node holds, short of the part in which locks have to wait. Large heaps also hold
# the digits that numbers have gained, and a little for other growth.
SLACK_BYTES = kv.SLACK_BYTES - 2 * kv.LOCKS_BYTES
BESIDE_DIGITS_BYTES = 2 * kv.SETTINGS_BYTES
NUMBER = re.compile(rb"-?\d{1,19}")


def exported(client: Client, prefix: bytes) -> Contents:
    """The keys that start with `prefix`, at one moment. Raises NotCommitted, ValueError."""
    # A watch doesn't report marks, so they are listed on both sides of that moment.
    before = marked(client, prefix)
    state = snapshot.read(client, prefix, with_ttls=True)
    after = marked(client, prefix)
    entries = {key: Entry(value, state.ttls.get(key)) for key, value in state.values.items()}
    entries = for_backup(entries, prefix, int(client._utc()))
    entries.pop(LOCK_KEY.encode(), None)  # says which bridge runs now; its number isn't used
    locks = frozenset(key for key in before | after if _can_be_lock(entries.get(key)))
    return Contents(entries, prefix, locks=locks)


def _without_internal(entries: dict[bytes, Entry]) -> dict[bytes, Entry]:
    return {key: entry for key, entry in entries.items() if not is_internal(key, entry.value)}


def _as_declared(client: Client, entries: dict[bytes, Entry]) -> dict[bytes, Entry]:
    """With the values of settings read by their types. Raises Refused for a new misfit."""
    if not any(map(settings.is_setting, entries)):
        return entries
    declared, problems = client.perform(settings.in_force), []
    for key in sorted(entries.keys() & {one.key for one in declared}):
        try:
            value = settings.entered(declared, key, entries[key].value)
            entries[key] = replace(entries[key], value=value)
        except ValueError as e:
            if client.get(key) != entries[key].value:
                problems.append(str(e))
    if problems:
        raise Refused(f"{'; '.join(problems[:MAX_NAMED])}. Nothing was changed: correct the file")
    return entries


@dataclass(frozen=True)
class Step:
    """old: None for a new key. new: None for a deletion; equal to `old` to only mark a lock."""

    key: bytes
    old: Entry | None
    new: Entry | None

    @property
    def growth(self) -> int:
        return _size(self.key, self.new) - _size(self.key, self.old)

    @property
    def needs(self) -> int:
        """The free bytes that the leader asks for (`room_for` in kv.py and expiry.py)."""
        if _expires(self.new) and not _expires(self.old):
            return _size(self.key, self.new) + expiry.SECONDS_BYTES + 1
        return max(0, self.growth + (self.old is None))

    @property
    def allowance(self) -> int:
        """The bytes beyond the cluster's room that the leader grants it (the same functions)."""
        gets_deadline = _expires(self.new) and not _expires(self.old)
        return kv.SETTINGS_BYTES if settings.is_setting(self.key) and not gets_deadline else 0


class Import:
    """Reads the cluster and plans; only `apply` writes. Raises Refused, NotCommitted.

    steps: first the pauses and the timing of schedules, and then the rest in the order that needs
    the least room. pauses, timings: the file's, by key. longer_pauses: the cluster's that stay in
    their place. locks: the keys that are treated as locks: those given, and those that the file or
    the cluster marks. In a file of format 1, which has no marks, a generated owner stands in for
    one, unless `force` is set.
    """

    def __init__(
        self, client: Client, contents: Contents, prune: bool, locks: Iterable[bytes], force: bool
    ) -> None:
        self._client = client
        entries = _without_internal(contents.entries)
        self._entries = _as_declared(client, entries)
        values = {key: entry.value for key, entry in contents.entries.items()}
        self.pauses = pauses.saved(values)
        self.timings = timings.planned(client, values)
        self.longer_pauses: dict[bytes, bytes] = {}
        self._is_format_1 = contents.is_export and contents.locks is None
        if prune and not (self._entries or contents.prefix or force):
            raise Refused("the file has no keys, so --prune would delete all: add --force for that")
        self._ttls = client.ttls(b"")
        self._is_export = contents.is_export
        self._exceeds_capacity = self._is_full = False
        self._excess = 0
        self._refuse_far_too_much()
        live = self._read(contents.prefix if prune else None)
        marks = marked(client, b"")
        # The locks that don't depend on the cluster's state, so that a second run knows them too.
        self._declared = set(locks)
        if unknown := self._declared - self._entries.keys() - live.keys():
            raise Refused(f"--lock names no key of this import: {named(unknown)}")
        self._declared |= contents.locks or set()
        if self._is_format_1 and not force:
            self._declared |= {key for key, new in self._entries.items() if _is_generated(new)}
        self.locks = self._declared | {key for key in live if self._is_lock(key, live[key], marks)}
        steps = [self._step(key, live.get(key)) for key in sorted(self._entries.keys() | live)]
        unmarked = self.locks - marks
        pausing = self._plan_pauses()
        timing = [Step(key, self._read_again(key), Entry(new)) for key, new in self.timings.items()]
        self.steps = pausing + timing
        self.steps += sorted(
            (s for s in steps if s.old != s.new or s.key in unmarked and _can_be_lock(s.old)),
            key=_order,
        )
        self.unchanged = sum(step.old == step.new for step in steps)
        self.unchanged += len(self.pauses) - len(pausing)
        self._check_room()

    def apply(self, step: Step) -> None:
        """Raises Refused, NotCommitted, Unknown."""
        if not self._is_full:
            try:
                return self._write(step)
            except NotCommitted as e:
                if not (self._exceeds_capacity and FULL in str(e) and self._still_fits(step)):
                    raise
            self._is_full = True  # From now on other clients can't add to the store.
        self._client._session.is_restoring = True
        try:
            self._write(step)
        finally:
            self._client._session.is_restoring = False

    def _still_fits(self, step: Step) -> bool:
        """For the rest of the import. Other clients may have taken room since it was planned."""
        if not (usage := usage_of(self._client.statuses([self._client.leader]))):
            return False
        rest = self.steps[self.steps.index(step) :]
        _, _, excess = _room_taken(rest, usage, len(self._client.ttls(b"")))
        return excess <= max(SLACK_BYTES, self._excess + kv.LOCKS_BYTES)

    def _write(self, step: Step) -> None:
        client, key = self._client, step.key
        if key in self.pauses:
            pauses.restore(client, key, self.pauses[key])
        elif key in self.timings:
            self._swap(step)  # If that fails, a board has taken the schedule up meanwhile.
        elif key in self.locks:
            self._write_lock(step)
        elif step.new is None:
            client.delete(key)
        elif not _can_be_lock(step.new):
            client.put(key, step.new.value, step.new.ttl_s)
        elif not self._swap(step):
            # An app may have taken the key as a lock since it was read.
            old = self._read_again(key)
            if self._is_lock(key, old, marked(client, key)):
                self.locks.add(key)
                self._write_lock(self._step(key, old))
            else:
                client.put(key, step.new.value)

    def _plan_pauses(self) -> list[Step]:
        steps = []
        for key, pause in sorted(self.pauses.items()):
            live = self._client.get(key)
            new = pauses.merged(self._client, key, live, pause)
            if pauses.length_s(new) > pauses.length_s(pause) > 0:
                self.longer_pauses[key] = new
            if new != live or not pauses.is_in_force(self._client, key, new):
                steps.append(Step(key, None if live is None else Entry(live), Entry(new)))
        return steps

    def _write_lock(self, step: Step) -> None:
        for _ in range(CAS_ATTEMPTS):
            if step.old == step.new or self._swap(step):
                self._client.unlock(step.key, fencing.IMPORT_OWNER)  # marks it
                return
            step = self._step(step.key, self._read_again(step.key))
        raise NotCommitted(f"{named([step.key])} keeps changing: pause its writers")

    def _swap(self, step: Step) -> bool:
        """Write the new value, unless the key has changed since it was read."""
        assert step.new
        return self._client.cas(step.key, step.old.value if step.old else None, step.new.value)

    def _is_lock(self, key: bytes, old: Entry | None, marks: set[bytes]) -> bool:
        """Whether the cluster's key is one."""
        if key in marks:
            return _can_be_lock(old)
        return fencing.is_tagged(_lasting(self._entries.get(key)), _lasting(old))

    def _read_again(self, key: bytes) -> Entry | None:
        value = self._client.get(key)
        return None if value is None else Entry(value, self._client.ttls(key).get(key))

    def _read(self, pruned: bytes | None) -> dict[bytes, Entry]:
        """The cluster's keys that are in the file, or begin with the prefix `pruned`."""
        listed = [] if pruned is None else self._client.keys(pruned)
        listed = [key for key in listed if key != LOCK_KEY.encode() and key not in self.pauses]
        values = {key: self._client.get(key) for key in sorted({*self._entries, *listed})}
        internal = {key for key, value in values.items() if value and is_internal(key, value)}
        if taken := internal & self._entries.keys():
            raise Refused(
                f"the boards keep their time, a schedule or their declarations in "
                f"{named(taken)}, and the file has "
                "something else there: rename that in the file, or remove it"
            )
        return {
            key: Entry(value, self._ttls.get(key))
            for key, value in values.items()
            if value is not None and key not in internal
        }

    def _step(self, key: bytes, old: Entry | None) -> Step:
        new = self._entries.get(key)
        if key not in self.locks:
            return Step(key, old, new)
        if new is None:
            return Step(key, old, old)
        if key not in self._declared:
            self._check_same_lock(key, old, new)
        live = old.value if old else None
        try:
            value = fencing.restored(_lasting(new) or b"", live)
        except ValueError as e:
            raise Refused(f"the lock {named([key])} can't be imported: {e}") from None
        if value != live and key not in self._declared:
            value = fencing.tagged(value)
        return Step(key, old, Entry(value))

    def _check_same_lock(self, key: bytes, old: Entry | None, new: Entry) -> None:
        """For a key that is a lock only in the cluster: refuse to drop the file's text."""
        problem = (
            f"{named([key])} is a lock in the cluster, but an ordinary value in the file. Remove "
            "it from the file, or give up the lock and its fencing number with `raftctl delete`"
        )
        if not _can_be_lock(new):
            raise Refused(problem)
        if fencing.owner(new.value) and new != old and not self._is_format_1:
            raise Refused(f"{problem}. If the file's value is that lock's, add --lock KEY")

    def _refuse_far_too_much(self) -> None:
        """Before each key is read: a large file would take minutes to be refused otherwise."""
        needed = sum(_size(key, entry) for key, entry in self._entries.items())
        usage = usage_of(self._client.statuses([self._client.leader]))
        if usage and needed > 2 * (usage.ram + usage.flash) + SLACK_BYTES:
            raise _too_much(needed, usage.ram + usage.flash)

    def _check_room(self) -> None:
        # Only the leader: a node that is down would cost the whole timeout.
        statuses = self._client.statuses([self._client.leader])
        if not statuses and self._client.leader in self._client.busy_nodes:
            raise TooBusy([self._client.leader], "its room is unknown, and nothing was changed")
        if not statuses:
            raise NotCommitted("the leader has not told its room; nothing was changed; try again")
        if not (usage := usage_of(statuses)):
            return  # The leader checks each write too.
        needed, limit, excess = _room_taken(self.steps, usage, len(self._ttls))
        self._excess = excess
        self._exceeds_capacity = needed > limit
        is_growing = excess > max(0, usage.in_ram(usage.flash) - usage.ram)
        if self._exceeds_capacity and (
            not self._is_export or is_growing and not self._holds(excess)
        ):
            raise _too_much(needed, limit)

    def _holds(self, excess: int) -> bool:
        """Whether the store would be the exported one, and goes on so far over its capacity."""
        final = self._entries | {step.key: step.new for step in self.steps}
        others = {*self._client.keys(b"")} - final.keys() - {*self.pauses, LOCK_KEY.encode()}
        for key in sorted(others):
            if not is_internal(key, self._client.get(key) or b""):
                return False
        if excess <= SLACK_BYTES:
            return True
        values = [_lasting(entry) or b"" for entry in final.values()]
        digits = sum(len(value) - 1 for value in values if NUMBER.fullmatch(value))
        if not kv.SLACK_BYTES < excess <= digits + BESIDE_DIGITS_BYTES:
            return False
        nodes = self._client.members().nodes
        heaps = [status.heap_free for status in parsed(self._client.statuses(nodes)).values()]
        return len(heaps) == len(nodes) and all(
            free is None or free > PSRAM_BYTES for free in heaps
        )


def _room_taken(steps: list[Step], usage: Usage, deadlines: int) -> tuple[int, int, int]:
    """What the step that lacks the most needs, and is granted; and the peak beyond the capacity.

    deadlines: how many keys expire before the first step.
    """
    used, outside = usage.used, usage.outside
    needed = limit = excess = 0
    for step in steps:
        had_code = deadlines > 0
        deadlines += _expires(step.new) - _expires(step.old)
        code = expiry.CODE_BYTES * ((deadlines > 0) - had_code)
        room = usage.ram + min(outside, usage.flash)
        outside += _outside(step.new) - _outside(step.old)
        # The first deadline of a key is judged as if its value stayed in RAM.
        gets_deadline = _expires(step.new) and not _expires(step.old)
        gain = 0 if gets_deadline else usage.ram + min(outside, usage.flash) - room
        more = step.needs + max(0, code) if step.needs else step.growth
        wanted = used + more
        granted = room + gain + step.allowance
        if more > gain and wanted - granted > needed - limit:
            needed, limit = wanted, granted
        used += step.growth + code
        if more > gain:
            excess = max(excess, used - usage.ram - min(outside, usage.flash))
    return needed, limit, excess


def _too_much(needed: int, limit: int) -> Refused:
    return Refused(
        f"the keys would take {needed:,} bytes, and the cluster has room for {limit:,}; nothing "
        "was changed. Import fewer keys, or delete the others with --prune"
    )


def _expires(entry: Entry | None) -> bool:
    return entry is not None and entry.ttl_s is not None


def _lasting(entry: Entry | None) -> bytes | None:
    """Its value, unless it expires: a lock never does."""
    return entry.value if entry and not _expires(entry) else None


def _can_be_lock(entry: Entry | None) -> bool:
    return fencing.number(_lasting(entry)) is not None


def _is_generated(entry: Entry | None) -> bool:
    return fencing.has_generated_owner(_lasting(entry))


def _size(key: bytes, entry: Entry | None) -> int:
    """As the store counts it."""
    if entry is None:
        return 0
    head = 1 + len(key)
    deadline = expiry.DEADLINE_RAM_BYTES + head if _expires(entry) else 0
    size: int = kv.KEY_RAM_BYTES + head + len(entry.value) + deadline
    return size


def _outside(entry: Entry | None) -> int:
    return int(kv.outside_of(len(entry.value))) if entry else 0


def _order(step: Step) -> tuple[bool, int, int, bytes]:
    """First what needs no room; then what needs the most beyond what it keeps; settings last."""
    return step.needs > 0, step.allowance, step.growth - step.needs if step.needs else 0, step.key


def shown(key: bytes) -> str:
    """A key for a terminal."""
    text = key.decode("utf-8", "backslashreplace")
    return text if text.isprintable() else repr(key)[2:-1]


def named(keys: Collection[bytes]) -> str:
    names = ", ".join(map(shown, sorted(keys)[:MAX_NAMED]))
    return names + (f" and {len(keys) - MAX_NAMED} more" if len(keys) > MAX_NAMED else "")

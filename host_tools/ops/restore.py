"""Imports keys: compares a file with the cluster, checks the result, and writes the differences."""

from collections.abc import Collection, Iterable
from dataclasses import dataclass

from host_tools.client import Client, NotCommitted, Refused
from host_tools.client.status import state_of
from host_tools.config.bridge_settings import LOCK_KEY
from host_tools.config.export_file import Contents, Entry
from host_tools.ops import fencing
from host_tools.raftlib import expiry, kv

MAX_NAMED = 8  # keys in one message
CAS_ATTEMPTS = 50


@dataclass(frozen=True)
class Step:
    """old: None for a new key. new: None for a deletion."""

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


class Import:
    """Reads the cluster and plans; only `apply` writes. Raises Refused, NotCommitted.

    steps: in the order that needs the least room. locks: keys that are treated as locks; those
    given, and those surely held. force: other keys that look like locks are none.
    """

    def __init__(
        self, client: Client, contents: Contents, prune: bool, locks: Iterable[bytes], force: bool
    ) -> None:
        self._client = client
        self._entries = contents.entries
        self._force = force
        if prune and not (contents.entries or contents.prefix or force):
            raise Refused("the file has no keys, so --prune would delete all: add --force for that")
        self._ttls = client.ttls(b"")
        live = self._read(contents.prefix if prune else None)
        self.locks = set(locks)
        if unknown := self.locks - self._entries.keys() - live.keys():
            raise Refused(f"--lock names no key of this import: {named(unknown)}")
        for entries in (self._entries, live):
            self.locks |= {key for key in entries if fencing.is_surely_held(_lasting(entries[key]))}
        steps = [self._step(key, live.get(key)) for key in sorted(self._entries.keys() | live)]
        self.steps = sorted((step for step in steps if step.old != step.new), key=_order)
        self.unchanged = sum(step.old == step.new for step in steps)
        self._check_numbers(self.steps)
        self.is_room_checked = self._check_room()

    def possible_locks(self) -> list[bytes]:
        """Keys of the file that may be free locks, and aren't treated as locks."""
        numbers = (key for key, entry in self._entries.items() if fencing.number(_lasting(entry)))
        return [key for key in numbers if key not in self.locks]

    def apply(self, step: Step) -> None:
        """Raises Refused, NotCommitted, Unknown."""
        client, key = self._client, step.key
        for _ in range(CAS_ATTEMPTS):
            if step.new is None:
                client.delete(key)
                return
            if key not in self.locks and (
                self._force or fencing.number(_lasting(step.new)) is None
            ):
                return client.put(key, step.new.value, step.new.ttl_s)
            # The number may have grown since it was read.
            if client.cas(key, step.old.value if step.old else None, step.new.value):
                return
            value = client.get(key)
            step = self._step(
                key, None if value is None else Entry(value, client.ttls(key).get(key))
            )
            if step.old == step.new:
                return
            self._check_numbers([step])
        raise NotCommitted(f"{named([key])} keeps changing: pause its writers")

    def _read(self, pruned: bytes | None) -> dict[bytes, Entry]:
        """The cluster's keys that are in the file, or begin with the prefix `pruned`."""
        listed = [] if pruned is None else self._client.keys(pruned)
        listed = [key for key in listed if key != LOCK_KEY.encode()]
        values = {key: self._client.get(key) for key in sorted({*self._entries, *listed})}
        return {
            key: Entry(value, self._ttls.get(key))
            for key, value in values.items()
            if value is not None
        }

    def _step(self, key: bytes, old: Entry | None) -> Step:
        new = self._entries.get(key)
        if key not in self.locks:
            return Step(key, old, new)
        if new is None:
            return Step(key, old, old)
        try:
            return Step(
                key, old, Entry(fencing.restored(_lasting(new) or b"", old.value if old else None))
            )
        except ValueError as e:
            raise Refused(f"the lock {named([key])} can't be imported: {e}") from None

    def _check_numbers(self, steps: Iterable[Step]) -> None:
        lowered, held = [], []
        for step in steps:
            old, new = _lasting(step.old), _lasting(step.new)
            if self._force or step.key in self.locks:
                continue
            if fencing.goes_back(old, new):
                lowered.append(step.key)
            elif fencing.owner(new) or fencing.owner(old):
                held.append(step.key)
        problems = []
        if lowered:
            problems.append(f"a number would go down or be deleted in {named(lowered)}")
        if held:
            problems.append(
                f'a value looks like a held lock, "NUMBER OWNER UNTIL", in {named(held)}'
            )
        if problems:
            raise Refused(
                f"{'; '.join(problems)}. A lock's fencing number must never go back: name each "
                "lock with --lock KEY, and add --force if the other keys are no locks"
            )

    def _check_room(self) -> bool:
        """False if the leader's version doesn't report its room."""
        # Only the leader: a node that is down would cost the whole timeout.
        statuses = self._client.statuses([self._client.leader])
        if not statuses:
            raise NotCommitted("the leader has not told its room; nothing was changed; try again")
        if not (state := state_of(statuses)):
            return False
        used, limit = state
        needed, deadlines = 0, len(self._ttls)
        for step in self.steps:
            had_code = deadlines > 0
            deadlines += _expires(step.new) - _expires(step.old)
            code = expiry.CODE_BYTES * ((deadlines > 0) - had_code)
            if step.needs:
                needed = max(needed, used + step.needs + max(0, code))
            used += step.growth + code
        if needed > limit:
            raise Refused(
                f"the keys would take {needed:,} bytes, and the cluster has room for {limit:,}; "
                "nothing was changed. Import fewer keys, or delete others"
            )
        return True


def _expires(entry: Entry | None) -> bool:
    return entry is not None and entry.ttl_s is not None


def _lasting(entry: Entry | None) -> bytes | None:
    """Its value, unless it expires: a lock never does."""
    return entry.value if entry and not _expires(entry) else None


def _size(key: bytes, entry: Entry | None) -> int:
    """As the store counts it."""
    if entry is None:
        return 0
    head = 1 + len(key)
    deadline = expiry.DEADLINE_RAM_BYTES + head if _expires(entry) else 0
    size: int = kv.KEY_RAM_BYTES + head + len(entry.value) + deadline
    return size


def _order(step: Step) -> tuple[bool, int, bytes]:
    """First what needs no room; then what needs the most beyond what it keeps."""
    return step.needs > 0, step.growth - step.needs if step.needs else 0, step.key


def shown(key: bytes) -> str:
    """A key for a terminal."""
    text = key.decode("utf-8", "backslashreplace")
    return text if text.isprintable() else repr(key)[2:-1]


def named(keys: Collection[bytes]) -> str:
    names = ", ".join(map(shown, sorted(keys)[:MAX_NAMED]))
    return names + (f" and {len(keys) - MAX_NAMED} more" if len(keys) > MAX_NAMED else "")

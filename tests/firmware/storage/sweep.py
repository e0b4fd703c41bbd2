"""Puts a power cut, one fault, or both at each place of a log's life, and judges by one oracle.

    python -m tests.firmware.storage.sweep [--seed N] [--every N]

The oracle knows only what was acknowledged. The outcomes of the next start are:

    whole       nothing is lost, and the node is trusted
    announced   something is lost, and the node's doubt covers it
    needless    nothing is lost, but the node gives up its vote
    unnoted     the node is trusted, and has lost only writes that its note doesn't cover
    repeated    the loss is announced, and a later start announces it again
    silent      the node is trusted, and has lost more
    stuck       the start fails, or the node can't go on

ALLOWED has the outcomes that the fault model permits (design/storage.md). A repeated alarm takes a
power cut between a snapshot's end and the next header, and a fault in the sector before it.
"""

import argparse
import itertools
import random
import sys
import tempfile
from collections import Counter, namedtuple
from pathlib import Path
from unittest import mock

from raft.storage.store import Store
from raft.wire.messages import COMMAND, NOOP
from tests.firmware.storage.cuts import ERASE
from tests.firmware.storage.life import Life
from tests.firmware.storage.media import IDENTITY, SECTORS, FlashFile, Folder, Ring
from tests.firmware.storage.model import Write, contents, read_snapshot
from tests.support.portable.flash import SECTOR_BYTES, RamFlash

MEDIA = {"ring": Ring, "folder": Folder, "raft.flash": FlashFile}
OUTCOMES = "whole", "announced", "needless", "unnoted", "repeated", "silent", "stuck"
BLANK = b"\xff" * SECTOR_BYTES
MAX_LAG = 12  # writes by which an old note is behind
FAULT_STRIDE = 23  # operations from one moment that gets all faults to the next

# What was acknowledged, its note, and the write that came next
Stage = namedtuple("Stage", "model note write")
# Before an operation: the sectors, the newest of them, and the latest stages
Moment = namedtuple("Moment", "operation sectors newest stages")
# stages: from the one that the note stems from
Case = namedtuple("Case", "name sectors note stages")


class Recorded(Life):
    """A life with long entries too, which keeps every moment and the real note of each write."""

    def __init__(self, seed):
        self.moments, self._stages = [], []
        super().__init__(seed, Recorded._record, RamFlash(SECTORS))
        self.store.identity = IDENTITY
        self._do(Write(True, 1, 1))
        while self.store.newest < 2 * SECTORS:
            self.turn()

    def _append(self):
        if self.arriving and not self.arriving.keeps:
            self._arrive()  # A leader's snapshot never drops entries that this leader has sent.
        else:
            super()._append()

    def _do(self, write):
        size = self.dice.below(1200)
        if write.entries and self.dice.one_in(6) and self.store.has_room(size + 2000):
            data = b"\xff" * size if self.dice.one_in(10) else self.dice.bytes(size)
            write.entries.append((write.term, NOOP, data))
        super()._do(write)

    def _acknowledged(self):
        write = self.write
        super()._acknowledged()
        earlier = self._stages[-4 * MAX_LAG :]
        if earlier:
            earlier[-1] = earlier[-1]._replace(write=write)
        self._stages = [*earlier, Stage(self.model.copy(), self.store.note(), None)]

    def _record(self, operation):
        if self._stages:
            operation.flash = flash = operation.flash.copy()
            stages = [*self._stages[:-1], self._stages[-1]._replace(write=self.write)]
            newest = self.store.newest % SECTORS
            self.moments.append(Moment(operation, sectors_of(flash), newest, stages))


def sectors_of(flash):
    return [bytes(flash.sector(number)) for number in range(SECTORS)]


def replaced(data, at, new):
    return data[:at] + new + data[at + len(new) :]


def with_sector(sectors, number, data):
    return [*sectors[:number], data, *sectors[number + 1 :]]


def torn(medium, moment, dice):
    """(name, sectors) for each way in which a power cut may leave the moment's operation."""
    operation = moment.operation
    if isinstance(medium, Ring):
        for page, way in operation.cuts():
            flash = operation.torn(page, way, dice.randrange(1 << 16))
            yield f"page {page} torn in way {way}", sectors_of(flash)
        return
    old = moment.sectors[operation.sector]
    at, data = (0, BLANK) if operation.offset == ERASE else (operation.offset, operation.data)
    new, size = replaced(old, at, data), dice.randrange(len(data))
    results = {f"first {size} bytes": replaced(old, at, data[:size])}
    blocks = range(at - at % medium.unit, at + len(data), medium.unit)
    masks = range(1 << len(blocks))
    for mask in masks if len(blocks) <= 3 else dice.sample(masks, 4):
        result = old
        for bit, start in enumerate(blocks):
            if mask >> bit & 1:
                result = replaced(result, start, new[start : start + medium.unit])
        results[f"blocks {mask:b}"] = result
    for name, result in results.items():
        yield name, with_sector(moment.sectors, operation.sector, result)


def spoilt(medium, sectors, newest, dice):
    """(name, sectors) for each fault at the log's end, and in one other sector."""
    for number in (newest - 1) % SECTORS, newest, (newest + 1) % SECTORS, dice.randrange(SECTORS):
        old, results = sectors[number], {}
        used = min(len(old.rstrip(b"\xff")), SECTOR_BYTES - 1)
        spans = [(at, medium.unit) for at in range(0, used + 1, medium.unit)]
        for at, size in [*spans, (0, SECTOR_BYTES)]:
            fills = {"zeroed": bytes(size), "blank": BLANK[:size], "garbled": dice.randbytes(size)}
            for name, fill in fills.items():
                results[f"{size} bytes {name} at {at}"] = replaced(old, at, fill)
        for at in dice.randrange(48), dice.randint(0, used), max(0, used - 3), used:
            flipped = bytes([old[at] ^ 1 << dice.randrange(8)])
            results[f"bit flipped at {at}"] = replaced(old, at, flipped)
        if isinstance(medium, Folder):
            results |= {"emptied": b"", "cut short": old[: used // 2]}
        for name, result in results.items():
            if result != old:
                yield f"sector {number}: {name}", with_sector(sectors, number, result)


def since(stages, lag):
    """The stages from the first one that has the note of so many writes ago."""
    notes = [stage.note for stage in stages]
    return stages[notes.index(notes[max(0, len(notes) - 1 - lag)]) :]


def power_cuts(medium, moments, dice):
    """The note isn't synced, so it may be old, torn between two versions, or missing."""
    for moment in moments:
        for name, sectors in torn(medium, moment, dice):
            new, old = moment.stages[-1].note, dice.choice(moment.stages).note
            note = dice.choice((new, new, old, replaced(old, 0, new[: dice.randrange(17)]), b""))
            yield Case(f"{moment.operation}: {name}", sectors, note, moment.stages[-1:])


def faults(medium, moments, dice):
    """The note is current, as after an orderly stop. It may be the one that has the fault."""
    for moment in moments[::FAULT_STRIDE]:
        stages = since(moment.stages, 0)
        note = stages[-1].note
        for name, sectors in spoilt(medium, moment.sectors, moment.newest, dice):
            yield Case(f"before the {moment.operation}: {name}", sectors, note, stages)
        at = dice.randrange(len(note))
        flipped = replaced(note, at, bytes([note[at] ^ 1 << dice.randrange(8)]))
        for broken in flipped, bytes(len(note)), note[:at]:
            yield Case(f"note {broken.hex()}", moment.sectors, broken, stages)


def cuts_and_faults(medium, moments, dice):
    """After a power cut the note may be some writes old."""
    for moment in moments[FAULT_STRIDE // 2 :: FAULT_STRIDE]:
        cut, image = dice.choice(list(torn(medium, moment, dice)))
        stages = since(moment.stages, dice.choice((0, dice.randrange(MAX_LAG))))
        for name, sectors in spoilt(medium, image, moment.newest, dice):
            yield Case(f"{moment.operation}: {cut}, and {name}", sectors, stages[0].note, stages)


PARTS = {"power cut": power_cuts, "one fault": faults, "both": cuts_and_faults}
ALLOWED = {"power cut": OUTCOMES[:1], "one fault": OUTCOMES[:4], "both": OUTCOMES[:5]}


def holds(store, stage):
    """Whether the store has what was acknowledged then, and at most a part of the next write."""
    state = store.damage, store.vote
    if store.doubt:  # It gives up its vote, whether or not that was lost.
        store.damage, store.vote = None, stage.model.vote
    try:
        return bool(stage.model.found(store, stage.write))
    except (AssertionError, IndexError):
        return False
    finally:
        store.damage, store.vote = state


def outcome_of(store, stages):
    if holds(store, stages[-1]):
        return "needless" if store.doubt else "whole"
    model, write = stages[-1].model, stages[-1].write
    needed = len(model.log)
    if write:  # It may have replaced entries already.
        after = model.copy()
        after.take(write)
        needed = min(needed, write.first if getattr(write, "entries", None) else len(after.log))
    keeps_vote = (store.term, bool(store.vote)) >= (model.term, bool(model.vote))
    if store.doubt == Store.ALL or store.doubt >= needed and keeps_vote:
        return "announced"
    is_older = not store.doubt and any(holds(store, stage) for stage in stages)
    return "unnoted" if is_older else "silent"


def goes_on(medium, store):
    """Write, and start again. Returns whether that start finds no new damage."""
    read_snapshot(store)
    doubt, term = store.doubt, store.term + 1
    store.append(True, term, 2, store.last + 1, [(term, COMMAND, b"after the start")])
    expected = term, 2, store.last, contents(store)[-1]
    store = medium.start()
    assert store.doubt >= doubt, "the doubt is forgotten"
    if store.damage is not None:
        assert doubt, "damage shows only at the second start"
        return False
    store.append(True, term, 2, 0, (), 0)  # A leader has ended the doubt.
    store = medium.start()
    assert not store.doubt, "the doubt comes back"
    assert (store.term, store.vote, store.last, contents(store)[-1]) == expected, "a write is lost"
    return True


def judge(medium, case):
    """(outcome, details)"""
    medium.put(case.sectors, case.note)
    try:
        store = medium.start()
        outcome = outcome_of(store, case.stages)
        if not goes_on(medium, store) and outcome != "silent":
            outcome = "repeated"
    except Exception as e:
        return "stuck", repr(e)
    return outcome, f"term {store.term}, last {store.last}, doubt {store.doubt}"


def sweep(name, part, moments, seed, every):
    """The counts by outcome, and the descriptions of the cases that break the fault model."""
    counts, failures = Counter(), []
    # Each case is written out whole, so no sync would change its outcome.
    with tempfile.TemporaryDirectory() as folder, mock.patch("os.fsync", lambda file: None):
        medium = MEDIA[name](Path(folder))
        cases = PARTS[part](medium, moments, random.Random(seed))
        for case in itertools.islice(cases, seed % every, None, every):
            outcome, details = judge(medium, case)
            counts[outcome] += 1
            if outcome not in ALLOWED[part]:
                failures.append(f"{name}, {case.name}: {outcome}: {details}")
        medium.close()
    return counts, failures


def main():
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0])
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--every", type=int, default=1, help="judge only one case in so many")
    args = parser.parse_args()
    moments, all_failures = Recorded(args.seed).moments, []
    print(" " * 22 + "".join(f"{outcome:>10}" for outcome in OUTCOMES))
    for name, part in itertools.product(MEDIA, PARTS):
        counts, failures = sweep(name, part, moments, args.seed, args.every)
        print(f"{name:11}{part:11}" + "".join(f"{counts[outcome]:10}" for outcome in OUTCOMES))
        all_failures += failures
    print(*all_failures[:20], sep="\n", end="\n" * bool(all_failures))
    return bool(all_failures)


if __name__ == "__main__":
    sys.exit(main())

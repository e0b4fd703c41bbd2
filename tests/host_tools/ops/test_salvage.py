"""Salvage of rings that the firmware has written, and that are then damaged."""

import random
import struct
from collections import defaultdict

import pytest
from click.testing import CliRunner

from host_tools.cli.commands import salvage as salvage_command
from host_tools.config import export_file
from host_tools.ops.backup.salvage.records import SECTOR_BYTES, NoLog
from host_tools.ops.backup.salvage.replay import salvage
from host_tools.raftlib import NoteFile, Store, kv, log_files, messages, requests, sessions
from raft.storage.damage import record_damage
from raft.storage.recovery import check_note
from tests.support.portable.flash import RamFlash
from tests.support.portable.solo import Solo, found

SECTORS = 40
MIMIC = b"\x08\0\0\4fakeno"  # a chunk of a snapshot


def image_of(flash):
    return bytearray().join(flash.sector(i) for i in range(flash.ioctl(4, 0)))


def restarted(image):
    flash = RamFlash(len(image) // SECTOR_BYTES)
    for i in range(flash.ioctl(4, 0)):
        flash.writeblocks(i, image[i * SECTOR_BYTES :][:SECTOR_BYTES], 0)
    store = Store(flash, 1)
    store.append(True, store.term, store.vote, 0, ())
    return image_of(flash)


def spoiled(image, *texts):
    for text in texts:
        assert text in image
        image = image.replace(text, b"?" * len(text))
    return bytes(image)


def values(result):
    return {key: entry.value for key, entry in result.contents.entries.items()}


class History:
    """A node, and every value that its keys have had."""

    def __init__(self):
        self.flash = RamFlash(SECTORS)
        self.node = Solo(self.flash).node
        found(self.node)
        self.node.sessions.machine.add_machine(b"app", kv.KeyValue(1024))
        self.stored, self.latest = defaultdict(set), {}
        self.node.own_kv.on_change = self._note
        self.time = 300_000  # a session's chunk then starts like a key's
        self.numbers = {self.log(sessions.OPEN): 0 for _ in range(3)}

    def _note(self, head, record):
        self.latest.pop(head[1:], None)
        if record:
            self.latest[head[1:]] = record[len(head) :]
            self.stored[head[1:]].add(record[len(head) :])

    def log(self, command):
        self.node.core.propose(messages.COMMAND, sessions.entry(self.time, command))
        self.node._drive()
        self.node._use_quiet()
        return self.node.core.log.last

    def send(self, payload, client=0):
        session = list(self.numbers)[client]
        self.numbers[session] += 1
        command = sessions.command(session, self.numbers[session], payload)
        self.log(command)
        return command

    def run(self, rng, count):
        previous = None
        for step in range(count):
            self.time += rng.randrange(2)
            key = b"key/%d" % min(rng.randrange(80), rng.randrange(80))
            value = rng.choice([b"%d" % step, rng.randbytes(rng.randrange(300)), MIMIC * 9])
            payload = rng.choice([
                requests.put(key, value), requests.put(key, value), requests.put(key, value, 9999),
                requests.delete(key), requests.cas(key, self.latest.get(key), b"cas %d" % step),
                requests.cas(key, None, b"new %d" % step), requests.add(key, step),
                requests.add(b"count", step), requests.lock(b"pump", b"%d" % (step % 2), 5),
                b"\3app" + requests.put(b"other", b"machine")[1:],
            ])  # fmt: skip
            command = self.send(payload, rng.randrange(3))
            if previous and rng.random() < 0.1:
                self.log(previous)
            previous = command


def damage(rng, image, store):
    for _ in range(rng.randint(1, 4)):
        snapshot = rng.randint(
            store.snapshot.first, max(store.snapshot.first, store.snapshot.final)
        )
        sequence = rng.choice([snapshot, rng.randint(store.oldest, store.newest)])
        if sequence < store.newest - 1:  # the loss of the log's end may leave no trace
            at, size = rng.choice([(0, SECTOR_BYTES), (0, 48), *[(rng.randrange(4000), 6)] * 3])
            at += sequence % SECTORS * SECTOR_BYTES
            image[at : at + size] = rng.choice([rng.randbytes(size), bytes(size), b"\xff" * size])
    return image


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_every_value_was_stored_and_is_the_latest_unless_reported(seed):
    rng, history = random.Random(seed), History()
    for _ in range(5):
        history.run(rng, rng.randrange(400, 1000))
        intact = salvage(bytes(image_of(history.flash)))
        assert values(intact) == history.latest and not intact.stale
        assert intact.contents.locks == {b"pump"}
        for _ in range(6):
            image = damage(rng, image_of(history.flash), history.node.store)

            result = salvage(bytes(restarted(image) if rng.random() < 0.3 else image))

            for key, value in values(result).items():
                assert value in history.stored[key]
                assert key in result.stale or value == history.latest.get(key)
            assert not result.is_in_doubt
            if not (result.gaps or result.is_snapshot_damaged):
                assert result.contents == intact.contents
            assert len(values(result)) > len(history.latest) // 2
            export_file.loads("saved", export_file.dumps(result.contents))


@pytest.fixture(scope="module")
def old():
    """Its settings are only in its snapshots."""
    history = History()
    for i in range(60):
        history.send(requests.put(b"setting/%03d" % i, b"<value %03d>" % i + b"." * 140))
    history.send(requests.put(b"alive", b"up", 30))
    history.send(requests.lock(b"pump", b"me", 30))
    store = history.node.store
    while store.newest < SECTORS or store.newest - store.snapshot.final < 17:
        history.send(requests.put(b"filler", b"x" * 500))
    return history


@pytest.mark.parametrize("then", [bytes, restarted])
def test_damaged_bytes_cost_only_the_keys_of_their_record_which_are_named(old, then):
    result = salvage(bytes(then(spoiled(image_of(old.flash), b"<value 030>"))))

    assert result.is_snapshot_damaged and not result.gaps and not result.stale
    assert b"setting/030" in result.lost and len(result.lost) <= 5
    assert values(result) == {k: v for k, v in old.latest.items() if k not in result.lost}
    assert result.contents.locks == {b"pump"} and result.contents.entries[b"alive"].ttl_s == 30


@pytest.mark.slow
def test_a_flipped_bit_costs_nothing_wherever_it_is(old):
    image, store, rng = image_of(old.flash), old.node.store, random.Random(1)
    intact = salvage(bytes(image))
    newest = store.newest % SECTORS * SECTOR_BYTES
    following = (store.newest + 1) % SECTORS * SECTOR_BYTES
    places = [newest, newest + 4, newest + 47, newest + store.end - 5, newest + SECTOR_BYTES - 1]
    places += [following, following + 100, *rng.sample(range(len(image)), 20)]
    for at in places:
        flipped = bytearray(image)
        flipped[at] ^= 1 << rng.randrange(8)

        assert salvage(bytes(flipped)) == intact, at

    assert salvage(bytes(image.replace(b"<value 030>", b"<Value 030>"))) == intact
    assert b"setting/030" in salvage(bytes(image.replace(b"<value 030>", b"<VAlue 030>"))).lost


def test_keys_right_behind_a_lost_sector_are_saved_only_on_request(old):
    image, store = image_of(old.flash), old.node.store
    for sequence in (*range(store.oldest, store.snapshot.first), store.snapshot.first + 1):
        struct.pack_into("4096s", image, sequence % SECTORS * SECTOR_BYTES, b"")

    strict, generous = salvage(bytes(image)), salvage(bytes(image), with_unverified=True)

    assert 0 < len(strict.unverified) <= 7 and len(values(strict)) > 25
    assert values(generous).keys() - values(strict).keys() == strict.unverified
    assert values(generous).items() <= old.latest.items()


def put(term, number, key, value):
    command = sessions.command(1, number, requests.put(key, value))
    return term, messages.COMMAND, sessions.entry(0, command)


@pytest.fixture
def follower():
    flash = RamFlash(8)
    store = Store(flash, 1)
    opening = 1, messages.COMMAND, sessions.entry(0, sessions.OPEN)
    store.append(True, 1, 0, 1, [opening, *(put(1, n, b"a", b"old") for n in range(1, 9))])
    store.append(False, 1, 0, 10, [put(1, 9, b"b", b"uncommitted")])
    return flash, store


@pytest.mark.slow_variants
@pytest.mark.parametrize("sectors", [40, 64, 128, 256, 1024])
def test_a_wrong_guess_of_a_lost_header_is_not_taken_for_a_flipped_bit(sectors):
    """The sequence number seeds each CRC, and that of the next lap may differ in only one bit."""
    flash = RamFlash(sectors)
    store = Store(flash, 1)
    store.append(True, 1, 1, 1, [(1, messages.COMMAND, sessions.entry(0, sessions.OPEN))])
    for number in range(1, 13):
        store.append(False, 1, 1, number + 1, [put(1, number, b"k%d" % number, b"v" * 900)])
    intact = salvage(bytes(image_of(flash)))
    assert len(values(intact)) == 12
    for sector in range(store.newest + 1):
        image = image_of(flash)
        struct.pack_into("4s", image, sector * SECTOR_BYTES, b"")

        assert values(salvage(bytes(image))) == values(intact), sector


@pytest.mark.parametrize("sectors", [128, 256])
def test_a_record_that_suggests_the_wrong_lap_hides_no_loss(sectors):
    flash = RamFlash(sectors)
    store = Store(flash, 1)
    store.append(True, 1, 1, 1, [(1, messages.COMMAND, sessions.entry(0, sessions.OPEN))])
    for number in range(1, 9):
        store.append(False, 1, 1, number + 1, [put(1, number, b"k%d" % number, b"1" * 900)])
    for number in range(8, 14):  # the next leader replaces the last entry
        store.append(True, 2, 2, number + 1, [put(2, number, b"k%d" % number, b"2" * 900)])
    image = image_of(flash)
    latest = values(salvage(bytes(image)))
    image[SECTOR_BYTES + 20] ^= 3
    byte, bit = divmod(sectors.bit_length() - 1, 8)
    image[SECTOR_BYTES + 48 + byte] ^= 1 << bit

    result = salvage(bytes(image), note=store.note())

    assert result.is_end_lost or values(result) == latest


def test_a_replaced_entry_stays_out_even_if_its_replacement_is_lost(follower):
    flash, store = follower
    store.append(True, 2, 0, 10, [put(2, 9, b"c", b"replacement"), put(2, 10, b"d", b"new")])

    assert values(salvage(bytes(image_of(flash)))).keys() == {b"a", b"c", b"d"}
    result = salvage(spoiled(image_of(flash), b"replacement"))
    assert values(result) == {b"a": b"old", b"d": b"new"} and result.gaps


def test_a_broken_off_snapshot_and_a_failed_sector_lose_nothing(follower):
    flash, store = follower
    store.begin_snapshot(9, 1)
    store.add_to_snapshot(b"\x40\0abc")
    flash.bad = {0, 1}
    store.append(False, 1, 0, 11, [put(1, 10, b"c", b"new")])

    result = salvage(bytes(image_of(flash)))

    assert values(result).keys() == {b"a", b"b", b"c"}
    assert not (result.gaps or result.is_snapshot_damaged or result.is_end_lost)


def test_a_damaged_last_entry_and_only_header_are_survived(follower):
    flash, store = follower

    result = salvage(spoiled(image_of(flash), b"uncommitted", b"RAFT"), note=store.note())

    assert values(result) == {b"a": b"old"} and result.is_end_lost


def test_only_a_note_that_ends_with_the_log_confirms_that_nothing_is_lost(follower):
    flash, store = follower
    old_image, old_note = bytes(image_of(flash)), store.note()
    store.append(False, 1, 0, 11, [put(1, 10, b"c", b"the last")])
    image, note = bytes(image_of(flash)), store.note()
    store.identity += 1

    def end_of(image, note):
        result = salvage(image, note=note)
        return "lost" if result.is_end_lost else "confirmed" if result.is_end_confirmed else "open"

    assert end_of(image, note) == "confirmed"
    assert end_of(image, old_note) == end_of(image, b"") == end_of(image, store.note()) == "open"
    assert end_of(old_image, note) == end_of(spoiled(image, b"the last"), old_note) == "lost"


def test_a_note_without_an_entry_of_its_term_confirms_no_end(follower):
    flash, store = follower
    store.append(True, 2, 0, 11, [put(1, 10, b"c", b"of an earlier term")])

    assert not salvage(bytes(image_of(flash)), note=store.note()).is_end_confirmed


def test_a_lost_entry_before_a_vote_is_a_lost_end(follower):
    flash, store = follower
    store.append(True, 2, 3, 0, ())

    assert salvage(spoiled(image_of(flash), b"uncommitted"), note=store.note()).is_end_lost


def test_a_failed_write_hides_no_erased_newest_sector(follower):
    flash, store = follower
    flash.bad = {0}
    for number in range(10, 13):
        store.append(False, 1, 0, number + 1, [put(1, number, b"c", b"later")])
    flash.ioctl(6, 1)

    assert salvage(bytes(image_of(flash)), note=store.note()).is_end_lost


@pytest.mark.parametrize("size", [0, 100, SECTOR_BYTES])
def test_other_files_are_refused(size):
    with pytest.raises(NoLog):
        salvage(bytes(size))


def test_a_node_that_has_caught_up_after_damage_has_lost_nothing(follower):
    flash, store = follower
    store.append(True, 1, 0, 0, (), 11)
    assert salvage(bytes(image_of(flash))).is_in_doubt
    store.append(False, 1, 0, 11, [put(1, 10, b"c", b"new")])
    assert not salvage(bytes(image_of(flash))).is_in_doubt

    record_damage(store)
    assert salvage(bytes(image_of(flash))).is_in_doubt
    store.append(True, 1, 0, 0, (), 0)
    assert not salvage(bytes(image_of(flash))).is_in_doubt


def start_in(folder):
    """Opens the folder's log as a script's node does, and returns its store."""
    files = log_files.FileDevice(str(folder), 8)
    store = Store(files, 1)
    check_note(store, NoteFile(str(folder)))
    return store, files


DAMAGE_TO_THE_NEWEST_FILE = {
    "emptied": lambda data: b"",
    "zeroed": lambda data: bytes(len(data)),
    "erased": lambda data: log_files.ERASED,
    "erased but for a bit": lambda data: b"\xfe" + log_files.ERASED[1:],
    "last value zeroed": lambda data: data.replace(b"<12>" * 200, bytes(800)),
}


@pytest.mark.parametrize("is_restarted", [False, True])
@pytest.mark.parametrize("how", DAMAGE_TO_THE_NEWEST_FILE)
def test_damage_to_the_newest_file_is_reported_as_a_loss(tmp_path, how, is_restarted):
    store, files = start_in(tmp_path)
    store.append(True, 1, 1, 1, [(1, messages.COMMAND, sessions.entry(0, sessions.OPEN))])
    for number in range(1, 13):
        store.append(False, 1, 1, number + 1, [put(1, number, b"key", b"<%d>" % number * 200)])
    files.close()
    unproven = CliRunner().invoke(salvage_command.salvage, [str(tmp_path)]).output
    assert "no note of the node confirms" in unproven and "Nothing is lost" not in unproven
    NoteFile(str(tmp_path)).save_note(store.note())
    assert "Nothing is lost" in CliRunner().invoke(salvage_command.salvage, [str(tmp_path)]).output
    newest = tmp_path / "0" / str(store.newest)
    newest.write_bytes(DAMAGE_TO_THE_NEWEST_FILE[how](newest.read_bytes()))
    if is_restarted:
        start_in(tmp_path)[1].close()

    output = CliRunner().invoke(salvage_command.salvage, [str(tmp_path)]).output

    assert "the latest writes may be missing" in output and "Nothing is lost" not in output

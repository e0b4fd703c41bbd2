"""data/client.py: what a program on a board makes of what its node learns, and doesn't learn.

The cluster and the network are played, and so is the clock (client_world.py).
"""

# mypy: allow-untyped-defs

import asyncio

from raft import requests
from raft.app.data import client as board_client
from raft.app.data import opening
from raft.app.data import session as session_code
from raft.app.data.client import MAX_RESEND_MS, NotCommitted, Unknown
from raft.state import kv, sessions
from raft.state.machines import Machines
from raft.state.sessions import head_of
from raft.wire import messages
from tests.firmware.app.client_world import (
    LIFE_S,
    TIMEOUT_MS,
    TRAVEL_MS,
    World,
    add,
    begun,
    get,
    losing,
    put,
    restore_modules,
    unknown,
)
from tests.support.portable.dice import Dice

PORTABLE = True
SLOW = True
LINKED = False  # it changes globals of raft.app.data.client

# What it is for


def teardown_module() -> None:
    restore_modules()


def test_what_was_put_is_found_and_deleted() -> None:
    async def program(client):
        assert await client.get(b"color") is None
        await client.put(b"color", b"blue")
        assert await client.get(b"color") == b"blue"
        assert await client.delete(b"color") is True
        assert await client.delete(b"color") is False
        assert await client.get(b"color") is None
        assert await client.add(b"n", 41) == 41
        assert await client.add(b"n") == 42
        assert await client.lock(b"l", b"me", 10) == (1, 10)
        assert (await client.lock(b"l", b"you", 10))[0] == 0
        assert await client.unlock(b"l", b"me") is True

    World().run(program)


def test_cas_stores_only_what_was_expected() -> None:
    long, longer = b"a" * 1000, b"b" * 1024

    async def program(client):
        assert await client.cas(b"k", None, long) is True
        assert await client.cas(b"k", None, b"x") is False
        assert await client.cas(b"k", b"other", b"x") is False
        assert await client.cas(b"k", long, longer) is True
        assert await client.get(b"k") == longer

    World().run(program)


def test_what_was_done_stands_in_the_nodes_own_copy_at_once() -> None:
    world = World()
    world.lag_ms = 30

    async def program(client):
        for i in range(5):
            await client.put(b"k", b"%d" % i)
            assert world.value() == b"%d" % i

    world.run(program)


def test_what_is_too_long_or_malformed_is_refused_before_anything_is_sent() -> None:
    world = World()

    async def program(client):
        for call in (
            lambda: client.put(b"", b"v"),
            lambda: client.put(b"k" * 65, b"v"),
            lambda: client.put(b"k" * 300, b"v"),
            lambda: client.put(b"k", b"v" * 1025),
            lambda: client.get(b"k" * 65),
            lambda: client.lock(b"k", b"me", 1 << 16),
            lambda: client.command(b""),
            lambda: client.command(b"\0what"),
            lambda: client.command(b"\3out"),
            lambda: client.command(bytes(messages.MAX_DATA)),
        ):
            try:
                await call()
            except ValueError:
                continue
            raise AssertionError("not refused")

    world.run(program)

    assert not world.openings and not world.submitted


def test_commands_of_two_tasks_go_one_after_the_other() -> None:
    world = World()

    async def program(client):
        return await asyncio.gather(*[client.put(b"k", b"%d" % i) for i in range(5)])

    world.run(program)

    assert [payload[-1:] for payload in world.done] == [b"0", b"1", b"2", b"3", b"4"]
    assert world.opened == 1  # session for all of them


def test_a_node_that_applies_a_long_log_has_no_memory_left_for_its_program() -> None:
    # given a node that has just been started, and has to apply what its flash holds
    world = World()
    world.commit = 1000
    world.after(150, lambda commit: setattr(world, "commit", commit), 0)

    world.run(put)

    # then it opens a session when it is done with that
    assert min(when for when, _ in world.openings) >= 150
    assert world.value() == b"v"


# Datagrams get lost, doubled and late


def test_a_lost_command_is_sent_again_ever_more_slowly_and_takes_effect_once() -> None:
    world, begin = begun(losing(0, 1, 2, 3))

    assert world.run(begin, add) == 1

    assert world.at() == [0, 50, 150, 350, 750]
    assert len({data for _, data in world.submitted}) == 1
    assert len(world.done) == 1


def test_of_many_copies_one_has_its_effect_and_all_tell_its_result() -> None:
    # given copies that are doubled, and come behind later commands
    world = World(lambda data: [TRAVEL_MS, TRAVEL_MS, 90, 400])

    assert world.run(add, add, add) == 3

    assert len(world.done) == 3
    asyncio.run(world.sleep_ms(1000))
    assert len(world.log) > 9 and len(world.done) == 3


def test_what_takes_its_time_is_asked_for_again_and_done_once() -> None:
    world = World()
    world.lag_ms = 300

    assert world.run(add, add) == 2

    assert len(world.submitted) > 4 and len(world.done) == 2


# Who leads


def test_while_nobody_leads_nothing_is_sent_and_then_at_once() -> None:
    for call in (put, get):
        world = World()
        world.leader = 0
        world.after(700, world.hear_of_leader, 1)

        world.run(call)

        assert 700 <= world.now < 750


def test_without_a_leader_nothing_happens_and_that_is_certain() -> None:
    for call in (put, get):
        world = World()
        world.leader = 0

        assert isinstance(world.failure(call), NotCommitted)

        assert TIMEOUT_MS <= world.now <= TIMEOUT_MS + board_client.LISTEN_MS
        assert not world.submitted and not world.openings


def test_a_command_whose_leader_dies_goes_to_the_next_one() -> None:
    # given a leader that is dead already, and is believed in for 300 ms
    world = World()

    async def program(client):
        await client.add(b"n")
        world.leads = 0
        world.after(250, world.elect, 2)
        world.after(300, world.hear_of_leader, 2)
        return await client.add(b"n")

    assert world.run(program) == 2
    assert len(world.done) == 2


def test_a_read_that_is_refused_is_asked_for_again() -> None:
    world = World()
    world.leader = 2
    world.after(100, world.hear_of_leader, 1)

    assert world.run(get) is None
    assert 100 <= world.now < 130


# When it can't be done


def test_what_was_sent_in_vain_leaves_its_outcome_open() -> None:
    world, begin = begun(lambda data: [])

    assert isinstance(world.failure(begin, put), Unknown)

    took_ms = world.now - world.submitted[0][0]
    assert TIMEOUT_MS <= took_ms <= TIMEOUT_MS + board_client.LISTEN_MS
    assert world.at()[:6] == [0, 50, 150, 350, 750, 750 + MAX_RESEND_MS]


def test_a_query_that_the_machine_does_not_know_has_no_answer() -> None:
    world = World()

    assert isinstance(world.failure(lambda client: client.query(b"\0what")), NotCommitted)
    assert world.now < 50


def test_what_there_is_no_room_for_is_never_sent() -> None:
    world = World()
    world.store = Machines(kv.KeyValue(100))

    failure = world.failure(put, lambda client: client.put(b"l", b"v" * 50))

    assert isinstance(failure, NotCommitted) and "store is full" in str(failure)
    assert len(world.submitted) == 1
    assert world.run(lambda client: client.delete(b"k")) is True  # that needs none


def test_while_a_snapshot_is_read_back_nothing_is_known() -> None:
    # given a copy that is being made anew, and has no sessions for a moment
    world = World()
    known = dict(world.sessions._sessions)

    def begin(_):
        known.update(world.sessions._sessions)
        world.sessions._sessions.clear()
        world.restored = False

    def end(_):
        world.sessions._sessions.update(known)
        world.restored = True

    async def program(client):
        await client.add(b"n")
        world.after(1, begin, None)
        world.after(500, end, None)
        world.lag_ms = 600
        return await client.add(b"n")

    assert world.run(program) == 2


def test_what_there_is_no_room_for_is_not_sent_while_a_snapshot_is_read_back_either() -> None:
    world = World()
    full, world.store = Machines(kv.KeyValue(100)), Machines(kv.KeyValue(100))
    full.apply(requests.put(b"k", b"v"), 0)
    world.restored = False

    def end(_):
        world.store = full
        world.restored = True

    world.after(500, end, None)

    assert "store is full" in str(world.failure(lambda client: client.put(b"l", b"v" * 50)))
    assert not world.submitted


# After an open outcome


def test_a_late_copy_does_nothing_once_the_next_command_is_done() -> None:
    world = World(lambda data: [5000] if data[-3:] == b"old" else [TRAVEL_MS])

    async def program(client):
        await unknown(client.put(b"k", b"old"))
        await client.put(b"k", b"new")

    world.run(program)
    asyncio.run(world.sleep_ms(6000))

    assert world.value() == b"new" and len(world.done) == 1


def test_neither_does_one_whose_task_was_cancelled() -> None:
    world = World(lambda data: [500] if data[-3:] == b"old" else [TRAVEL_MS])

    async def program(client):
        task = asyncio.create_task(client.put(b"k", b"old"))
        while not world.submitted:
            await asyncio.sleep(0)
        task.cancel()
        try:
            await task
        except asyncio.CancelledError:
            await client.put(b"k", b"new")

    world.run(program)
    asyncio.run(world.sleep_ms(1000))

    assert world.value() == b"new" and len(world.done) == 1


def test_nor_when_the_session_was_not_used_for_long_in_between() -> None:
    # given that its half has passed, or all of it, when the program goes on
    for share in (2, 1):
        late = (LIFE_S // share + 10) * 1000
        world = World(lambda data: [late + 3000] if data[-3:] == b"old" else [TRAVEL_MS])  # noqa: B023

        async def program(client):
            await unknown(client.put(b"k", b"old"))
            world.now += late  # noqa: B023
            await client.put(b"k", b"new")

        world.run(program)
        asyncio.run(world.sleep_ms(4000))

        assert world.opened == 2
        assert world.value() == b"new" and len(world.done) == 1


# Sessions


def test_a_session_that_may_be_over_is_replaced_before_it_is_used() -> None:
    async def later(client):
        # the cluster's time stands still without commands: its copy doesn't show it
        world.now += LIFE_S * 1000
        await client.put(b"k", b"2")

    async def a_week_later(client):
        world.wrapped = 1 << 28  # after half of their period ticks seem to lie before
        await client.put(b"k", b"2")

    async def among_many(client):
        for _ in range(sessions.MAX_SESSIONS):
            world.open()
        await world.sleep_ms(100)
        world.opened = 1
        await client.put(b"k", b"2")

    async def with_less_memory(client):
        world.open(1)
        await world.sleep_ms(1100)
        world.opened = 1
        await client.put(b"k", b"2")

    for program in (later, a_week_later, among_many, with_less_memory):
        world = World()

        world.run(put, program)

        assert world.opened == 2 and len(world.submitted) == 2
        assert world.value() == b"2"


def test_a_command_whose_session_has_ended_before_it_arrived_goes_on_in_another() -> None:
    world = World()

    async def program(client):
        await client.put(b"k", b"1")
        fates = [[]]
        world.fate = lambda data: fates.pop() if fates else [TRAVEL_MS]
        for _ in range(sessions.MAX_SESSIONS):
            world.open()
        world.lag_ms = 0
        assert await client.add(b"k") == 2

    world.run(program)

    assert world.value() == b"2"


def test_a_session_that_nobody_opens_is_no_effect() -> None:
    world = World(lambda data: [])

    assert isinstance(world.failure(put), NotCommitted)

    assert TIMEOUT_MS <= world.now <= TIMEOUT_MS + board_client.LISTEN_MS
    assert not world.submitted


def test_a_session_is_opened_as_a_command_is_submitted() -> None:
    # the first copy is lost, and of the second there are two
    world = World()
    fates = [[], [TRAVEL_MS, TRAVEL_MS]]
    world.fate = lambda data: fates.pop(0) if fates else [TRAVEL_MS]
    world.session_s = 60  # as cluster.toml may have it

    world.run(put)

    assert not world.asked and world.value() == b"v"
    assert len(world.openings) == 2
    assert world.sessions._life == 60
    # and nobody else's is taken for it
    assert head_of(world.openings[0][1]) == head_of(world.openings[1][1]) != sessions.OPEN


def test_a_session_is_opened_over_a_link_that_is_slower_than_the_first_attempt() -> None:
    world = World(lambda data: [2 * session_code.ATTEMPT_MS])

    asyncio.run(put(board_client.Client(world, 10 * session_code.ATTEMPT_MS)))

    assert world.value() == b"v"


def test_a_leader_says_whether_it_knows_a_command() -> None:
    world = World()
    for status in (messages.OK, messages.STATE_FULL, messages.BAD):
        world.answer[0] = lambda kind: (status, 1, b"\1")  # noqa: B023
        try:
            asyncio.run(opening.check(world, b"\5votesvote", False))
            assert status != messages.BAD
        except NotCommitted:
            assert status == messages.BAD


# All at once


class Storm:
    """A network that loses, delays and doubles, and leaders that come and go."""

    def __init__(self, seed):
        self.dice = Dice(seed)
        self.world = World(self.fate)
        self.world.answer[0] = self.answer
        self.world.after(1, self.blow, None)

    def fate(self, data):
        dice = self.dice
        delays = [dice.draw(1, 60)] if dice.one_in(2) else []
        if dice.one_in(4):
            delays.append(dice.below(2 * TIMEOUT_MS))
        return delays

    def answer(self, kind):
        return () if self.dice.one_in(3) else None

    def blow(self, _):
        """Another leader, and node 3 hears of it or not."""
        world, dice = self.world, self.dice
        if dice.one_in(4):
            world.leads = dice.below(4)
        if dice.one_in(2):
            world.leader = world.leads
        world.lag_ms = dice.pick((3, 3, 40, 700))
        if dice.one_in(40):
            world.open(dice.pick((1, LIFE_S)))
        world.after(dice.draw(1, 900), self.blow, None)


def test_each_command_takes_effect_once_whatever_the_network_does() -> None:
    outcomes = {"done": 0, "none": 0, "open": 0}

    async def count(client):
        """Count in the store, as its only writer."""
        value = 0
        for _ in range(25):
            old, new = (b"%d" % value if value else None), b"%d" % (value + 1)
            try:
                assert await client.cas(b"n", old, new) is True
                outcomes["done"] += 1
                value += 1
            except NotCommitted:
                outcomes["none"] += 1
            except Unknown:
                outcomes["open"] += 1
                await settled(client.put, b"x", b"")  # older ones have no effect any more
                value = int(await settled(client.get, b"n") or b"0")
        return value

    for seed in range(8):
        storm = Storm(seed)
        value = storm.world.run(count)
        wins = [c for c in storm.world.done if c[1] == kv.CAS]
        assert len(wins) == len(set(wins)), seed
        assert storm.world.value(b"n") == (b"%d" % value if value else None), seed
    assert min(outcomes.values()) > 0, outcomes


async def settled(call, *args):
    while True:
        try:
            return await call(*args)
        except requests.ClusterError:
            continue


def test_a_command_is_not_taken_for_a_copy_of_one_with_an_unknown_outcome() -> None:
    world = World(lambda data: [TIMEOUT_MS + 500] if data[-3:] == b"old" else [TRAVEL_MS])

    async def program(client):
        await unknown(client.put(b"k", b"old"))
        await world.sleep_ms(1000)
        assert world.value() == b"old"
        await client.put(b"k", b"new")

    world.run(program)

    assert world.value() == b"new"


def test_a_follower_that_lags_or_is_stuck_submits_nothing() -> None:
    lagging, stuck = World(), World()
    lagging.goal = lambda: 100
    stuck.stuck = True

    for world in lagging, stuck:
        assert isinstance(world.failure(put), NotCommitted)
        assert not world.submitted and not world.opened

"""Boards that lose and find access points, by seeds: channels.py on models of radio and Raft."""

from itertools import pairwise

import pytest

from board.radio import channels
from board.radio.channels import GO, HAND_OVER, JOINED, JOINING, MOVE, MOVE_ALL, SEARCHING, Channels
from host_tools.simulation.timeline import Timeline
from tests.boards.station import AccessPoint, Station
from tests.support.portable.dice import Dice

STEP_MS = 125
ELECTION_STEPS = 6
LED_STEPS = 3
LOST = 20  # per cent of the messages
SEEDS = range(40)
MINUTE = 60_000


class Board:
    def __init__(self, site, in_range):
        self.station = Station(site.timeline, in_range, site.dice)
        self.site = site
        self.power_on(home=1)

    def power_on(self, home):
        self.is_on = True
        self.silence = LED_STEPS  # steps since it heard the leader
        self.answers = 0
        self.machine = Channels(home, self.site.dice.draw)
        self.station.reset()
        self.is_trying = self.station.connect()

    def step(self):
        machine, station = self.machine, self.station
        if self.is_trying and not (station.is_joining or station.point):
            self.is_trying = False
            machine.lose()
        machine.step(station.channel * bool(station.point), self.silence < LED_STEPS, self.answers)
        if machine.state > JOINED:
            station.disconnect()
            station.tune(machine.channel)
        elif machine.state == JOINING and not self.is_trying:
            self.is_trying = station.connect()
        self.answers = machine.state == SEARCHING and sum(
            self.site.carries(self, other) and self.site.carries(other, self)
            for other in self.site.others(self)
        )

    def is_linked(self, other):
        mine, theirs = self.station, other.station
        is_direct = mine.channel == theirs.channel and not (mine.is_scanning or theirs.is_scanning)
        return is_direct or mine.routes_to(theirs)


class Site:
    """A board that is linked to a majority is elected, and leads for as long as it is."""

    def __init__(self, seed, count=None):
        self.timeline, self.dice = Timeline(), Dice(seed)
        self.points = [AccessPoint(self.dice.draw(1, 13))]
        self.boards = [Board(self, self.points) for _ in range(count or (3, 3, 5, 9)[seed % 4])]
        self.leader = None
        self.steps = self.leaderless = self.longest = 0
        self.turns = []  # when boards were told GO

    def others(self, board):
        return [other for other in self.boards if other is not board and other.is_on]

    def carries(self, sender, receiver):
        return sender.station.reaches(receiver.station, self.dice) and self.dice.below(100) >= LOST

    def has_majority(self, board, without=None):
        linked = [one for one in self.others(board) if one is not without and board.is_linked(one)]
        return board.is_on and 2 * (len(linked) + 1) > len(self.boards)

    def run(self, ms):
        for _ in range(ms // STEP_MS):
            self.timeline.run_until(self.timeline.now + STEP_MS)
            self.steps += 1
            self._elect()
            for number, board in enumerate(self.boards):
                if board.is_on:
                    is_led = self.leader and (board is self.leader or board.is_linked(self.leader))
                    board.silence = 0 if is_led else board.silence + 1
                    board.step()
                    if is_led and (self.steps + number) % channels.SECOND == 0:
                        self._request(board)

    def _elect(self):
        if self.leader and not self.has_majority(self.leader):
            self.leader = None
        self.leaderless = 0 if self.leader else self.leaderless + 1
        self.longest = max(self.longest, self.leaderless)
        if self.leaderless >= ELECTION_STEPS:
            able = [board for board in self.boards if self.has_majority(board)]
            self.leader = self.dice.pick(able) if able else None

    def _request(self, board):
        leader, what = self.leader, board.machine.request()
        if board is leader or not what or board.station.routes_to(leader.station):
            return
        if not self.carries(board, leader):
            return
        can_spare = self.has_majority(leader, without=board)
        answer = leader.machine.answer(what, board.machine.found, can_spare)
        if answer == GO:
            assert can_spare
            self.turns.append(self.timeline.now)
        if answer == HAND_OVER:
            self.leader = board
        elif answer == MOVE_ALL:
            for other in self.others(leader) * 3:
                if self.carries(leader, other):
                    other.machine.obey(MOVE, leader.machine.channel)
        elif answer and self.carries(leader, board):
            board.machine.obey(answer, leader.machine.channel)

    def until(self, condition, ms):
        end = self.timeline.now + ms
        while not condition():
            assert self.timeline.now < end, [vars(board.machine) for board in self.boards]
            self.run(STEP_MS)

    def is_whole(self):
        return self.leader and all(board.silence == 0 for board in self.boards if board.is_on)

    def is_online(self):
        return self.is_whole() and all(b.station.is_online for b in self.boards if b.is_on)

    def settle(self):
        self.until(self.is_online, MINUTE)
        self.run(5000)
        self.longest = 0


@pytest.mark.slow_variants
@pytest.mark.parametrize("seed", SEEDS)
def test_the_leader_stays_while_the_router_goes_and_returns_on_another_channel(seed):
    site = Site(seed)
    (router,) = site.points
    site.settle()

    router.is_on = False
    site.run(MINUTE // 2)  # until all have noticed, leadership may go to one that hasn't
    leader, site.turns = site.leader, []
    site.run(3 * MINUTE)

    assert site.longest == 0 and site.leader is leader
    assert len(site.turns) > 5
    assert min(b - a for a, b in pairwise(site.turns)) >= 9000  # one at a time

    router.channel, router.is_on = router.channel % 13 + 1, True
    site.until(site.is_online, 4 * MINUTE)

    assert site.longest * STEP_MS <= 5000


@pytest.mark.parametrize("seed", SEEDS)
def test_boards_that_remember_different_channels_meet_without_a_router(seed):
    site = Site(seed)
    site.points[0].is_on = False
    for board in site.boards:
        board.power_on(home=site.dice.draw(1, 13))

    site.until(site.is_whole, 5 * MINUTE)


def test_a_bare_majority_does_not_look_until_a_board_that_has_found_the_router_joins_it():
    site = Site(1, count=3)
    (router,) = site.points
    site.settle()
    spare = site.others(site.leader)[0]
    spare.is_on = router.is_on = False
    site.run(MINUTE)
    router.channel, router.is_on = router.channel % 13 + 1, True
    site.run(2 * MINUTE)

    assert site.longest == 0 and not site.turns

    spare.power_on(spare.machine.home)
    site.until(site.is_online, 3 * MINUTE)


@pytest.mark.parametrize("seed", SEEDS)
def test_after_any_faults_all_boards_return_to_their_access_points(seed):
    site = Site(seed)
    dice, points = site.dice, site.points
    points.append(AccessPoint(dice.draw(1, 13)))
    for _ in range(12):
        point, board, fault = dice.pick(points), dice.pick(site.boards), dice.below(5)
        if fault == 0:
            point.is_on = not point.is_on
        elif fault == 1:
            point.channel = dice.draw(1, 13)
        elif fault == 2:
            board.station.in_range = [one for one in points if dice.one_in(2)]
        elif board.is_on:
            board.is_on = False
        else:
            board.power_on(board.machine.home)
        site.run(dice.draw(0, 20_000))

    for board in site.boards:
        board.station.in_range = [dice.pick(points)]
        if not board.is_on:
            board.power_on(board.machine.home)
    for point in points:
        point.is_on = True

    site.until(site.is_online, 10 * MINUTE)

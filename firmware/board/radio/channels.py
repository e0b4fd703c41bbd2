"""Decides on which channel a board's one radio is, and when it looks for the access point.

Pure: no radio and no clock. Time is counted in steps of 125 ms. design/protocol.md says why.

    state      what                        ends when                              next
    JOINING    it scans, and is deaf       it has an address                      JOINED
                                           the attempt fails                      CAMPED at home
    JOINED     on the access point         it loses that                          CAMPED at home
                                           it has no leader for long              SEARCHING
    CAMPED     on a channel, without one   the leader says GO                     JOINING
                                           it has no leader for long, in turn     JOINING, SEARCHING
    SEARCHING  it tries each channel,      it has left an access point, and a     CAMPED at home
               from home on                peer answers at home
                                           it has tried all                       CAMPED at the best

Home is the channel on which it last had a leader. The best one is the lowest of those on which most
peers have answered, or else home. A follower sends the leader LOOK or ONLINE, and gets GO or MOVE
back. Each message has a channel.
"""

JOINING, JOINED, CAMPED, SEARCHING = 0, 1, 2, 3

LOOK = 1  # may it look for the access point? channel: where it has found that last time, or 0
ONLINE = 2  # it is on the access point, and UDP doesn't reach the leader
GO = 3  # it may look now
MOVE = 4  # the cluster is on that channel
# What a leader does besides: send MOVE to all; transfer leadership to the sender
MOVE_ALL, HAND_OVER = 5, 6

CHANNELS = 13
SECOND = 8  # steps
DWELL = 2  # on each channel of a search
ALONE = 3 * SECOND  # without a leader: at least so long before it acts by itself
FIRST_PATIENCE, MAX_PATIENCE = 20 * SECOND, 640 * SECOND  # the same, on an access point
FIRST_PAUSE, MAX_PAUSE = 8 * SECOND, 64 * SECOND  # from the end of a look to the board's next
TURN = 10 * SECOND  # between two looks in the cluster: to scan, join, listen and come back


class Channels:
    """state: see above. channel: to be on, unless it is JOINING. draw(low, high): a random int."""

    def __init__(self, home: int, draw) -> None:
        self.state = JOINING
        self.channel = self.home = home
        self.found = 0  # the channel of the access point that it has left last
        self._draw = draw
        self._alone = 0  # steps without a leader in this state
        self._limit = self._patience = FIRST_PATIENCE
        self._has_looked = False  # after its last search
        self._is_returning = False  # from an access point on another channel than home
        self._best = 0, -home  # of the search: answers, and minus the channel
        self._wait = 0  # until its next look
        self._pause = FIRST_PAUSE
        self._turn = 0  # leader: until the next board may look

    def step(self, joined: int, is_led: bool, answers: int) -> None:
        """joined: the channel of its access point, or 0. is_led: it leads, or hears its leader.
        answers: how many peers have answered since the last step."""
        self._wait -= self._wait > 0 and self.state != JOINING
        self._turn -= self._turn > 0
        self._alone += 1
        state = self.state
        if state == JOINING:
            if joined:
                self.state, self.channel, self._alone = JOINED, joined, 0
        elif state == SEARCHING:
            if answers:
                self._best = max(self._best, (answers, -self.channel))
            is_home = answers and self._is_returning and self.channel == self.home
            if is_home or self._alone >= DWELL * CHANNELS:
                self._camp(-self._best[1])
            else:
                self.channel = (self.home - 1 + self._alone // DWELL) % CHANNELS + 1
        else:
            self.channel = joined if state == JOINED and joined else self.channel
            if is_led:
                self._settle()
            elif self._alone > self._limit:
                self._act_alone()

    def _settle(self) -> None:
        self.home, self._alone, self._has_looked = self.channel, 0, False
        self._patience = FIRST_PATIENCE
        if self.state == JOINED:
            self._limit, self._pause, self._wait, self.found = FIRST_PATIENCE, FIRST_PAUSE, 0, 0

    def _act_alone(self) -> None:
        if self.state == JOINED:
            self.found, self._wait = self.channel, 0
            self._patience = min(2 * self._patience, MAX_PATIENCE)
        elif not self._has_looked:
            self.state, self._limit, self._has_looked = JOINING, self._patience, True
            return
        self._is_returning = self.state == JOINED and self.channel != self.home
        self._best, self._has_looked = (0, -self.home), False
        self.state, self.channel, self._alone = SEARCHING, self.home, 0

    def _camp(self, channel: int) -> None:
        self.state, self.channel, self._alone = CAMPED, channel, 0
        self._limit = self._draw(ALONE, 2 * ALONE)  # at random, or all would search at once

    def lose(self) -> None:
        """An attempt to join has failed, or the link to the access point is lost."""
        if self.state <= JOINED:
            self._camp(self.home)

    def request(self) -> int:
        """What it has to tell its leader: LOOK (with `found`), ONLINE, or 0."""
        if self.state == JOINED:
            return ONLINE
        return LOOK if self.state == CAMPED and not self._wait else 0

    def answer(self, what: int, channel: int, can_spare: bool) -> int:
        """What a leader does at a request: GO, MOVE, MOVE_ALL, HAND_OVER, or 0.

        can_spare: whether a majority is left without the sender.
        """
        if what == ONLINE:  # a leader never looks, so it has to become a follower
            return HAND_OVER if self.request() == LOOK else 0
        if self.state == CAMPED and channel and channel != self.channel:
            self.obey(MOVE, channel)
            return MOVE_ALL
        if can_spare and not self._turn:
            self._turn = TURN
            return GO
        return MOVE

    def obey(self, what: int, channel: int) -> None:
        """The leader has sent GO or MOVE."""
        if self.state == CAMPED:
            self.found = 0
            if channel != self.channel:
                self.channel = self.home = channel
                self._pause, self._wait = FIRST_PAUSE, 0
            if what == GO:
                self.state, self._limit, self._wait = JOINING, ALONE, self._pause
                self._pause = min(2 * self._pause, MAX_PAUSE)

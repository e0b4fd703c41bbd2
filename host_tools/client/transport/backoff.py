"""How often a client sends, and asks who leads. Times in s (monotonic).

Every datagram that waits on a board takes 1.8 KB of its radio's memory (design/esp32.md), so a
request is repeated only when its reply is later than the measured round trips explain.

A client that misses a reply asks followers who leads only once another leader can have been
elected: the shortest election timeout after the leader's last reply, or the longest after a pause.

A client measures how long each node takes for a status, and repeats that request only after this
time. Until then, it gives a node that has just replied to anything up to three seconds for a page.
"""

import math

RESEND_S = 0.02  # the shortest wait for a reply
UNMEASURED_S = 0.1  # the wait until a round trip has been measured
MAX_RESEND_S = 0.2  # waits double up to this, or up to twice the first one if that is longer ...
MAX_WAIT_S = 0.5  # ... but not beyond this
MAX_STATUS_WAIT_S = 1.5  # the same for a page of a status, for which a board has to load code
MAX_PROBE_S = 0.64  # between two questions who leads, while nobody answers
MAX_QUICK_REDIRECTS = 3
PROBE_SHARE = 0.1  # of the time without a leader: between two questions to all who leads, if that
# is longer than the first wait for an answer: a cluster that is slow for want of time needs it


class RoundTrips:
    """Estimates how long the reply to one type of request may take, as TCP does (RFC 6298)."""

    def __init__(self, max_wait_s: float = MAX_WAIT_S) -> None:
        self.wait_s = UNMEASURED_S  # before the first repetition
        self._max_wait_s = max_wait_s
        self._mean_s: float | None = None
        self._deviation_s = 0.0

    def add(self, took_s: float, was_repeated: bool) -> None:
        """A reply has come `took_s` after the first copy of its request was sent."""
        took_s = min(took_s, self._max_wait_s)  # it may have lain unread while this process slept
        if was_repeated:
            # The node was slow or a datagram was lost, so this is no sample. Wait longer until
            # there is one.
            wait_s = max(self.wait_s, 2 * took_s)
        else:
            if self._mean_s is None:
                self._mean_s, self._deviation_s = took_s, took_s / 2
            self._deviation_s += (abs(took_s - self._mean_s) - self._deviation_s) / 4
            self._mean_s += (took_s - self._mean_s) / 8
            # A board answers evenly, until it erases a sector: the deviation alone is too tight.
            wait_s = max(self._mean_s + 4 * self._deviation_s, 3 * self._mean_s)
        self.wait_s = min(max(RESEND_S, wait_s), self._max_wait_s)


class Pace:
    """When to send one request again. first_wait: see `RoundTrips.wait_s`."""

    def __init__(self, first_wait: float) -> None:
        self.send_at = 0.0
        self._first_wait = self._wait = first_wait
        self._max_wait = max(min(max(MAX_RESEND_S, 2 * first_wait), MAX_WAIT_S), first_wait)
        self._redirects = 0

    def sent(self, now: float) -> None:
        self.send_at = now + self._wait
        self._wait = min(2 * self._wait, self._max_wait)

    def refused(self, now: float) -> None:
        """No copy waits at the node any more. A long pause would let other clients starve this."""
        self.send_at = min(self.send_at, now + MAX_RESEND_S)

    def trust(self) -> None:
        """Another leader has become known: send to it at once."""
        self.send_at = 0.0
        self._wait = self._first_wait

    def redirected(self) -> None:
        """A node says that another one leads, or none."""
        self._redirects += 1
        send_at = self.send_at
        self.trust()
        if self._redirects > MAX_QUICK_REDIRECTS:
            self.send_at = send_at  # they contradict each other: no faster than resending


class Search:
    """When to ask another node who leads, for all requests that wait for that.

    Again and again in the first moments, for a new leader is there soon. But when none of them has
    answered, they are slow, or many ask: then less often, so that they can.
    """

    def __init__(self, first_wait: float) -> None:
        self.probe_at = math.inf  # while a leader is known and answers
        self.is_on = False  # whether the leader was ever in question
        self.is_new = True  # nobody was asked yet
        self._first_wait = self._wait = min(first_wait, MAX_RESEND_S)
        self._unanswered = 0  # questions in a row
        self._leaderless_since = math.inf
        self._next_probe = 0.0

    def suspect(self, now: float) -> None:
        """No leader is known, or it doesn't answer."""
        if self.probe_at == math.inf:
            self.is_on = True
            self.probe_at = max(now, self._next_probe)
            self._leaderless_since = min(now, self._leaderless_since)

    def probed(self, now: float, nodes: int) -> None:
        """Another one was asked, of so many."""
        self.is_new = False
        leaderless_s = now - self._leaderless_since
        self._unanswered += 1
        if self._unanswered > nodes:
            self._unanswered = 1
            self._wait = min(2 * self._wait, MAX_PROBE_S)
        self._next_probe = self.probe_at = now + max(self._wait, PROBE_SHARE * leaderless_s)

    def heard(self) -> None:
        """A node has answered."""
        self._unanswered = 0
        self._wait = self._first_wait

    def trust(self) -> None:
        """A leader has become known, or a node says who leads."""
        self.probe_at = math.inf

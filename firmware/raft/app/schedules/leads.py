"""The lead times that a resumed run owes its outputs (rule 3). Nothing here touches a pin.

A *mask* has a bit for each pin. A step is a lead time if it has `repeat=True`, or if it has no
such argument and all of its outputs stay on while another joins them. A takeover has switched them
off, so that output has to wait until they have been on for that long again.

A marked lead time is repeated in addition. An unmarked one is taken from the time that the run has
left, but only the first, of one output and up to MAX_UNMARKED_MS. Any other would be a guess.

A marked step leads its *followers*: the outputs that go on next. One of its own outputs that goes
off for them, and that no other output replaces, is a *primer*. The step is then repeated with it
for as long as a follower stays on. A zone is finished once its followers are off, or once another
valve has taken its place.
"""

from raft.interpreter import MAY_MARK

MAX_UNMARKED_MS = 30000
UNMARKED = "a lead time needs repeat=True"
CHANGED = "a lead time can't be repeated as it was"


class Lead:
    """pins: that lead. allowed: what may be on meanwhile. owed_ms: how long they still have to."""

    owed_ms = length_ms = 0
    followers = primers = 0  # of a marked one
    gap_ms = 0  # for which other outputs have gone on without its primers and without a follower
    overlap_ms = 0  # for which it has stayed on beside its followers
    is_followed = False
    can_prime = True
    is_unclear = False  # Its followers have a marked step too, so the two may just be zones.

    def __init__(self, pins: int, allowed: int, is_marked: bool) -> None:
        self.pins, self.allowed, self.is_marked = pins, allowed, is_marked
        self.is_alone = not pins & (pins - 1)


class Leads:
    """Follows the steps of one run."""

    _mask = _marked = 0  # the outputs of the last step, and all that have had a marked lead time
    _current = None  # the Lead that the last steps may turn out to be

    def __init__(self) -> None:
        self._leads: list = []
        self._partners: dict = {}  # by the bit of a pin that is on: what has been on beside it

    def begin_step(self, mask: int, repeat: "bool | None", length_ms: int) -> None:
        current = self._current
        if not (current and mask == self._mask and repeat == (current.is_marked or None)):
            self._close(mask, repeat)
            self._open(mask, repeat)
        if self._current:
            self._current.length_ms += length_ms
        if MAY_MARK:
            for lead in self._leads:
                if lead.primers and mask and not lead.followers:
                    lead.gap_ms += length_ms
                elif lead.followers and not lead.primers:
                    lead.overlap_ms += length_ms

    def owe(self, ms: int) -> None:
        """That much of the present step has passed without all of its outputs."""
        if self._current:
            self._current.owed_ms += ms

    def pay(self, active: int, ms: int) -> None:
        """Those outputs have been on for that long."""
        first = self.first(self._mask)
        for lead in self._leads:
            if lead is not self._current and lead.pins & active == lead.pins:
                lead.owed_ms -= ms if lead is first or not lead.is_marked else 0

    def first(self, mask: int) -> "Lead | None":
        """The lead time that has to pass before all of those outputs may be on, or None."""
        for lead in self._leads:
            is_repeated = MAY_MARK and lead.is_marked and lead is not self._current
            needs = lead.followers if MAY_MARK and lead.primers else lead.pins
            if lead.owed_ms > 0 and needs & mask and (is_repeated or mask & ~lead.allowed):
                return lead
        return None

    def awaits_followers(self) -> bool:
        """Whether the outputs that go on next will need a primer first."""
        return any([lead.primers and not lead.followers for lead in self._leads])

    def primings(self) -> list:
        """The lead times with primers that the present step is owed."""
        return [one for one in self._leads if one.primers and one.followers and one.owed_ms > 0]

    def obstacle(self) -> str:
        """Why the run can't go on with the present step, or ""."""
        for lead in self._leads:
            if MAY_MARK and (
                not lead.allowed or lead.primers and lead.is_unclear and lead.owed_ms > 0
            ):
                return CHANGED
            is_possible = lead.is_marked or lead.is_alone and lead.length_ms <= MAX_UNMARKED_MS
            if self._mask & ~lead.allowed and not is_possible:
                return UNMARKED
        return ""

    def _close(self, mask: int, repeat: "bool | None") -> None:
        """The outputs have changed to that mask."""
        for lead in self._leads:
            if MAY_MARK and lead.is_marked and self._primes(lead, mask, repeat):
                continue
            if MAY_MARK and lead.is_marked:
                self._narrow(lead, mask)
            elif not lead.is_followed:
                # A valve with a mark may join one that has had its own, as when zones overlap.
                is_overlap = MAY_MARK and repeat and lead.pins & self._marked and mask != lead.pins
                if lead.pins & ~mask or is_overlap:
                    lead.pins = 0
                lead.is_followed = bool(mask & ~lead.allowed)
            lead.pins &= mask
        self._leads = [lead for lead in self._leads if lead.pins and lead.owed_ms > 0]

    def _primes(self, lead: Lead, mask: int, repeat: "bool | None") -> bool:
        """Follow a marked lead time to that mask. Returns whether it has primers."""
        last = self._current
        if last and last.is_marked and lead.is_unclear and not lead.followers & mask:
            lead.followers = 0  # They were primers too.
        had, joined = lead.followers, mask & ~lead.allowed & ~lead.followers
        lead.followers = had & mask if had else joined
        if not had:
            lead.is_unclear = bool(joined and repeat)
        elif joined and had & mask == had:
            lead.is_unclear = False  # The followers' step was a lead time too.
        gone = lead.pins & ~mask
        if had:  # A zone is on for longer than its lead time. A primer only overlaps.
            is_replaced = gone and joined and (repeat or lead.overlap_ms > lead.length_ms)
            is_over = not lead.followers or is_replaced and not lead.primers
        else:  # Outputs that go on by themselves are a zone.
            is_over = not (joined or gone) or lead.gap_ms > MAX_UNMARKED_MS
        lead.can_prime &= not is_over
        lead.primers = (lead.primers or gone) * lead.can_prime
        if lead.primers and lead.followers and lead.allowed & ~lead.primers & ~mask:
            lead.allowed = 0
        return bool(lead.primers)

    def _narrow(self, lead: Lead, mask: int) -> None:
        """A valve that has replaced another opens alone. A heater needs the pump that ran by it."""
        gone = lead.allowed & ~mask
        if gone:
            is_clear = gone & self._marked or lead.allowed & mask == lead.pins & mask
            lead.allowed = lead.pins & mask if is_clear else 0

    def _open(self, mask: int, repeat: "bool | None") -> None:
        before, self._mask, self._current = self._mask, mask, None
        partners = self._note_partners(mask)
        if MAY_MARK and repeat:
            self._add(Lead(mask & ~before or mask, mask, True))
            self._marked |= mask & ~before or mask
        elif repeat is None and mask & ~self._marked:
            # An output that has been on beside these before has had its lead time then.
            self._add(Lead(mask, partners, False))

    def _add(self, new: Lead) -> None:
        """Of equal lead times only the longest is kept, so that a loop takes no more heap."""
        same = [
            lead for lead in self._leads if (lead.pins, lead.allowed) == (new.pins, new.allowed)
        ]
        if len(same) > 1:
            self._leads.remove(min(same, key=lambda lead: (lead.is_marked, lead.owed_ms)))
        self._leads.append(new)
        self._current = new  # type: ignore[assignment, unused-ignore]

    def _note_partners(self, mask: int) -> int:
        """Returns the outputs that have been on beside each of these, since that went on."""
        before, self._partners, common, rest = self._partners, {}, -1, mask
        while rest:
            bit = rest & -rest
            self._partners[bit] = before.get(bit, 0) | mask
            common &= self._partners[bit]
            rest -= bit
        return common

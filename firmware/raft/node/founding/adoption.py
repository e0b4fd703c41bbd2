"""The cases in which a node takes the id of another founding.

1. Founders with empty logs agree on one. Once an election has begun, that id prevails, so an
   interrupted founding goes on. A founder that has met a peer with entries takes no part in this.
2. An empty node joins a founding that has entries. Each node stores which founders it has met, and
   passes that on. A founder that a majority has never met keeps its vote. Any other node waits for
   a leader. It is then untrusted until it has caught up, and the leader has committed a later entry
   without it or has heard from all other voters. That includes a founder that had left this id for
   another one during the first election and has restarted since, and a late founder of a cluster
   with the id 0, which has no such record. A late founder that reaches the leader but no majority
   joins in that way too, but only once the leader has proved to have a majority without it.
3. A peer vouches for its log. It does so for a member that has joined before, and whose log has
   lost its id in a rollback, or has the id from before the last `recover`. A survivor that was off
   during two recoveries is refused, and has to be erased.

Only a majority without it can restore the vote of an untrusted founder. So a late one waits until a
leader knows of an earlier log of it, or has gone on leading for longer than one without a majority
can. Until then it stays `late`, and no node records it as met. The wait gives no node a vote: to
the others it is the same as lost hellos. If the founder reaches no majority for all that time, and
the leader then loses its own, the founder stays untrusted until an intact majority runs again.
"""

from raft.interpreter import ticks_diff
from raft.node.founding.claims import (
    FRESH,
    LATE,
    LEADING,
    MAX_ID,
    PARTNER,
    UNMARKED,
    VOTING,
    WRITTEN,
    Claim,
    own_claim,
    record_of,
)
from raft.node.founding.voting import AWAITED, EMPTY, MET, NOT_MET

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from raft.node.founding import FoundingNode

MAX_STEP = 1 << 16  # by which an id falls when founders begin again
MAX_LEFT_IDS = 6
# A leader without a majority steps down at its second quorum check, so within two of the longest
# election timeouts. Twice that allows for a slow leader, and for hellos that get lost.
LEADER_TIMEOUTS = 4


def consider(node: "FoundingNode", own: Claim, peer: int, theirs: Claim) -> None:
    """The peer has another founding. Join that if it is safe."""
    core = node.core
    if core.log.last:
        if theirs.vouches and own.id in (UNMARKED, theirs.former):
            _adopt(node, theirs, LATE)
    elif theirs.stage >= WRITTEN:
        if not core.leader:
            _join(node, own, peer, theirs)
    elif _has_lost_its_vote(node, own, theirs):
        node.greeter.replies[peer] = MET
    else:
        node.greeter.replies[peer] = EMPTY
        if LATE < own.stage < WRITTEN and theirs.stage != LATE and not node.greeter.foreign:
            # The candidate that it has voted for may have won, unless that is this peer.
            if core.vote in (0, node.id, peer):
                _agree(node, own, peer, theirs)


def _join(node: "FoundingNode", own: Claim, peer: int, theirs: Claim) -> None:
    """An empty node joins a founding that has entries, with a vote if it can have lost none."""
    members, replies = node.core.members, node.greeter.replies
    is_founder = LATE < own.stage < WRITTEN
    has_majority = _keeps_leading(node, peer, theirs)
    # A founding that this very log has left for another has met no log that is lost.
    has_lost_nothing = node.id in theirs.absent or theirs.id in node.greeter.left_ids
    replies[peer] = NOT_MET if is_founder and has_lost_nothing else MET
    heard = [id for id in members.voters if replies.get(id, AWAITED) != AWAITED]
    is_pair = theirs.vouches == PARTNER and heard == [peer] and len(members.ids) == 2
    if is_pair and node.core.doubt:
        _adopt(node, theirs, LATE)
    elif is_pair and is_founder:
        # Of two members, each has every acknowledged write. A leader still counts on the lost
        # log, but soon steps down without this node.
        if theirs.stage != LEADING:
            _adopt(node, theirs, WRITTEN)
    elif MET not in replies.values() and len(heard) + 1 >= members.quorum:
        _adopt(node, theirs, WRITTEN)
    elif theirs.stage == LEADING and (has_majority or replies[peer] == MET):
        node.core.recovery.withhold_vote(True)
        _adopt(node, theirs, LATE)


def _keeps_leading(node: "FoundingNode", peer: int, theirs: Claim) -> bool:
    """Note whether the peer leads. Returns whether it has done so for too long to lack a majority.

    A founder that joins without a vote counts as met from then on, and only a majority without it
    can restore that vote.
    """
    greeter = node.greeter
    leader, since = greeter.first_led
    if theirs.stage != LEADING:
        if peer == leader:
            greeter.first_led = 0, 0
    elif peer != leader:
        greeter.first_led = peer, node.now
    else:  # The difference turns negative after six days.
        return abs(ticks_diff(node.now, since)) >= LEADER_TIMEOUTS * node.core.election_high
    return False


def _has_lost_its_vote(node: "FoundingNode", own: Claim, theirs: Claim) -> bool:
    """Whether this log is new, although the node took part in a founding that held an election.

    A third member may have won that election, and have committed entries with the lost log.
    """
    is_new = own.stage == FRESH and len(own.absent) + 1 == len(node.core.members.ids) > 2
    was_met = theirs.id != UNMARKED and node.id not in theirs.absent
    return is_new and was_met and theirs.stage == VOTING


def _agree(node: "FoundingNode", own: Claim, peer: int, theirs: Claim) -> None:
    """Founders with empty logs settle on one id: that of the later stage, or else the lower one.

    A founder that has lost an id may have lost entries with it, so it proposes a lower one. After
    an election it can't, because some node may have entries with that id.
    """
    if (theirs.stage, -theirs.id) <= (own.stage, -own.id):
        return
    if own.id != UNMARKED:
        node.greeter.left_ids = (own.id,) + node.greeter.left_ids[: MAX_LEFT_IDS - 1]
    if theirs.stage == VOTING or theirs.id == UNMARKED or node.id in theirs.absent:
        _adopt(node, theirs, theirs.stage)
    elif peer in node.core.members.ids:
        own.id = max(1, theirs.id - node.draw(1, MAX_STEP))
        own.absent = list(node.core.members.ids)
        _adopt(node, own, FRESH)


def refound(node: "FoundingNode") -> None:
    """Call it right after `Raft.recover`, so that the nodes that were left out become foreign."""
    own = own_claim(node)
    own.id, own.former = node.draw(1, MAX_ID), own.id
    own.joined = list(node.core.members.others)
    _adopt(node, own, LATE)


def _adopt(node: "FoundingNode", claim: Claim, stage: int) -> None:
    """A new incarnation ends all sessions, so each peer is checked against the new id."""
    if stage not in (FRESH, VOTING):
        node.greeter.left_ids = ()
    claim.absent = [id for id in claim.absent if id != node.id]
    save(node, claim, stage)
    if not node.core.log.last:
        node.core.give_way()  # The votes that it has collected are of the other founding.
    node.greeter.foreign.clear()
    node.seal.begin("trial" in node.about)
    node.greeter.look()


def save(node: "FoundingNode", claim: Claim, stage: int) -> None:
    """Make that the record of the node's founding."""
    try:
        node.store.save_founding(record_of(claim, stage))
    except MemoryError as e:  # The service would drop the hello, and go on with half a write.
        raise RuntimeError(repr(e))

"""Whether a configuration may follow on the present one. Loaded when a leader is to change it."""

from raft.consensus.rpc import CONFIG
from raft.members import Members
from raft.refusals import Busy, Refused


def change(leading, data):
    """See `Reconfiguring.change`."""
    core, log = leading.core, leading.log
    if leading.changes() or leading.successor:
        raise Busy("another change of members or leader is under way: try again")
    new = Members(data)
    before = core.members.voters
    moved = [node for node in before if node not in new.voters]
    moved += [node for node in new.voters if node not in before]
    if len(moved) > 1 or not new.voters:
        raise Refused("one voter at a time comes or goes, and the last one stays")
    if moved and not _is_heard(leading, new):
        raise Refused("of the voters that there would be, no majority is heard just now")
    if not log.has_room(len(data)):
        raise Busy("the flash log is being compacted: try again")
    leading.append(CONFIG, data)
    core.adopt(log.last, new)
    return log.last


def _is_heard(leading, members):
    """Whether a majority of these voters is there, and what it says counts."""
    heard = 0
    for node in members.voters:
        peer = leading.peers.get(node)
        heard += node == leading.core.node or bool(peer and peer.is_fit())
    return heard >= members.quorum

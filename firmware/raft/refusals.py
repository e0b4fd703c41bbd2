"""Why a proposal was not taken, or the flash log can't be used."""


class StoreError(Exception):
    """The flash doesn't hold what it should: damage, a wrong device, another node's log."""


class Compacted(StoreError):
    """The entry has left the log: only a snapshot stands for it."""


class Refused(Exception):
    """A proposal was not taken and has no effect."""


class Busy(Refused):
    """Too many bytes wait for commit, or for room in the flash; or a change is under way."""


class Full(Refused):
    """The state machine has no room for the command."""


class HandingOver(Refused):
    """Another node is about to lead: wait for it."""


class TooLong(Refused):
    """The data don't fit into an entry."""


class NotLeader(Refused):
    """Another node leads, or none."""

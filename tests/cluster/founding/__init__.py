"""An exhaustive search of foundings, with the shipped core and the shipped `raft.founding`.

A step is a restart, an erasure, a reply to a hello, or a whole term. A term has one candidate and
any set of peers that it can reach. It may be cut short after each round of messages, and may change
the members. A node that takes no step is late, is off, or can't be heard. Terms that overlap are
left to `tests.cluster.model` and to the simulators.
"""

"""An exhaustive search of foundings, with the shipped core and the shipped `raft.node.founding`.

A step is a restart, an erasure, a reply to a hello, or a whole term. A term has one candidate and
any set of peers that it can reach. It may be cut short after each round of messages, and may change
the members. A node that takes no step is late, is off, or can't be heard.

walk.py adds what is too large to search: four and five nodes, damaged logs, terms that overlap,
and leaders that outlive a step.
"""

"""What the members agree on besides the state: their capacities, their versions and the epoch.

A member announces its capacity in the log (table.py), and `raftctl add` does so for a node that may
not run yet. A version on trial announces no more than the one before it, which may return, and
doesn't raise its version of the state either. A member that was downgraded lowers its version as
soon as it is met. For one that announces no version, the features in its announcement stand in.

A leader holds clients' writes until it has applied all earlier terms, and so knows the epoch. While
a member runs a version without epochs, sessions get plain ids, and that cluster keeps accepting
those. A cluster with another machine in the store's place has no table, and so no epoch.
"""

"""Tests of the flash log: power cuts, torn writes and damage, snapshots, bad sectors and wear.

`make test` tries a sample of power cuts. `make test-power` cuts at every page write and sector
erase of whole workloads. A cut changes an arbitrary subset of the bits being written or erased. The
test then opens the flash as a restart would, and every acknowledged record must be there. After
some cuts the node continues and loses power again.
"""

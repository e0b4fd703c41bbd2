"""The model in which elections are timed.

As in the paper, heartbeats go to all nodes at half the minimum timeout, and the leader crashes at a
random time between two. Logs differ in length, so two of the four survivors can't win. Timeouts are
whole milliseconds. The measurement ends when the other nodes receive the new leader's first
heartbeat. The shipped core, log and store run under a test driver on a virtual clock. A message
takes 0.05 to 1 ms, and a write blocks its node for 0 to 6 ms.

These delays were fitted so that plain Raft (the shipped core without pre-vote) reproduces the
paper's curves. The command checks that the medians agree within 15 % for timeout ranges at least 5
ms wide. The paper's own figure, "roughly 15 ms" for a round trip with a write, doesn't fit its
curves: some of its elections ended 15.3 ms after the crash, including at least 6 ms of timeout and
two writes.
"""

"""Lab 3 of MIT 6.5840, on real nodes with a simulated network and flash.

- Faults. Where the course restarts a process from its persisted state, a node here loses power; in
  the figure 8 scenarios, even during a page write or while sending a command. The unreliable
  network loses a tenth of all datagrams, duplicates some and delays them by up to 26 ms. With long
  reordering, two of three replies take 0.2 to 2.2 s.
- Invariants of the simulator are checked after every step, and all nodes must converge at the end.
- RPCs are counted as in the course: requests between nodes, answered or not. Commit notices count;
  handshakes don't. The course allows 30 RPCs to elect one of three nodes, (n + 4) x 3 for n
  entries, and 60 per idle second. `TestCount3B` needs 18, 6 and 36.
- Late commits, in the output, are commits of entries from an earlier term than the leader's, the
  subject of the paper's figure 8.
"""

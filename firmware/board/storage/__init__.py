"""The board's side of the Raft log: its partition, its records in NVS, and its replay."""

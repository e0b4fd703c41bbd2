"""The model of an ESP32, for local nodes, the simulator and virtual boards (manual/desk.md).

A `Spec` says which chip it is. A `Circuit` is what is wired to a board, and outlives its resets. A
`Chip` is one run of the board; each of the three derives its own, which supplies time, storage and
transport. `modules.py` makes `machine` and the other modules for a chip.
"""

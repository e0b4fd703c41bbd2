"""An ESP32's peripherals, for local nodes and the simulator (host_tools/DESK.md).

A `Circuit` is what is wired to a board, and outlives its resets. A `Chip` is one run of the board;
a local node and the simulator each derive their own, which supplies time and power. `modules.py`
makes `machine` and the other modules for a chip.
"""

"""The model of a board, for local nodes and all simulators: its chip, flash and network.

Runs under CPython and MicroPython from one source, as firmware/ does.
"""

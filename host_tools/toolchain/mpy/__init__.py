"""Compiles, reads and optimizes MicroPython's bytecode (.mpy files)."""

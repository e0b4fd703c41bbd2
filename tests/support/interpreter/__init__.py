"""Runs portable tests under each MicroPython.

Features that the ESP32 port of the same version lacks are removed before a test starts; `beyond.py`
lists those that can't be.

The WebAssembly port runs in Node with 32-bit objects, like a board. Its files, sockets and asyncio
loop are stubs (`webassembly/lib/`). It collects garbage only between tests, so heap limits are
tested on the Unix port. To save time, the newest version skips a few slow modules, and
`cluster/under_faults/test_long_log.py` runs under no MicroPython but the oldest.
"""

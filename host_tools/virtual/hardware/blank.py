"""Imported whenever an empty module is needed: MicroPython has no other way to make one."""

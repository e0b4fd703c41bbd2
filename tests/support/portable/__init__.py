"""Helpers that run under MicroPython too."""

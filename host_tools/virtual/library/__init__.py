"""MicroPython's library as an app under CPython gets it. The firmware keeps CPython's own."""

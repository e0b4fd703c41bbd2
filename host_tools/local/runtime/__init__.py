"""The process of a node on a computer, under CPython or MicroPython. Start reading at run.py."""

"""MicroPython's own `os`, and what an ESP32 has beyond WebAssembly. A desk has an environment."""

from desk import random
from uos import *

_environment = {}

getenv = _environment.get
putenv = _environment.__setitem__


def urandom(size):
    return bytes.fromhex(random(size))

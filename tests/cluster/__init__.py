# Imported first: at the end of the simulator's chain of imports it overflows MicroPython's stack.
from tests.support.portable import flash  # noqa: F401

"""What a desk's MicroPython has beyond an ESP32's of the same version, and how that is taken away.

Found by comparing what each port's mpconfigport.h makes of py/mpconfig.h. The rest stays, for it
can't be taken away, and nobody uses it: floats of double precision, what `gc.collect` returns,
`__code__` of functions, t-strings, and compression by `deflate`. `ffi` and the environment of `os`
are for the desk's own code; in the firmware `make lint` finds them.
"""

import sys

ALL = ("*",)
NAMES = {
    "js": ALL,
    "jsffi": ALL,
    "micropython": ("mem_current", "mem_peak", "mem_total"),
    "os": ("system", "unsetenv"),
    "sys": ("atexit", "exc_info", "executable"),
    "termios": ALL,
    "time": ("clock",),
    "weakref": ALL,
}


class Module:
    """In the place of one of the interpreter's own, which nobody can change."""


def take_away() -> None:
    """From all that is imported later."""
    for name, gone in NAMES.items():
        try:
            real = __import__(name)
        except ImportError:
            continue
        kept = Module()
        for attribute in dir(real) if gone is not ALL else ():
            if attribute not in gone and attribute[:2] != "__":
                setattr(kept, attribute, getattr(real, attribute))
        sys.modules[name] = kept  # type: ignore[assignment]

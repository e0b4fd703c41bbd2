"""Converts arguments as MicroPython's C code does."""


def integer(value) -> int:
    """As `mp_obj_get_int` with 32 bits."""
    if not isinstance(value, int):
        raise TypeError("can't convert %s to int" % type(value).__name__)
    if value >> 31 not in (0, -1):
        raise OverflowError("overflow converting long int to machine word")
    return value


def as_bytes(data) -> bytes:
    """As `mp_get_buffer`, which takes a text too."""
    return data.encode() if isinstance(data, str) else bytes(memoryview(data))

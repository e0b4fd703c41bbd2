"""Makes CPython's garbage collector run less often.

Imports and syntax trees make many objects and little garbage. At CPython's default, the search for
it takes a tenth of `deploy --check`.
"""

import gc
from collections.abc import Iterator
from contextlib import contextmanager

NEW_OBJECTS = 20_000  # between two collections


@contextmanager
def collected_seldom() -> Iterator[None]:
    usual = gc.get_threshold()
    gc.set_threshold(NEW_OBJECTS)
    try:
        yield
    finally:
        gc.set_threshold(*usual)

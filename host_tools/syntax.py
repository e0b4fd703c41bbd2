"""Parses Python's source in any thread.

A deployment has a thread for each board. CPython 3.11 counts the depth of all syntax trees in one
variable, and raises SystemError if two threads build one at once (CPython's issue 106905).
"""

import ast
import threading
from typing import Any

_parsing = threading.RLock()  # A finalizer that runs during a parse may import a simulated module.


def parse(source: str | bytes, name: str = "<unknown>") -> ast.Module:
    with _parsing:
        return ast.parse(source, name)


def literal(text: str) -> Any:
    with _parsing:
        return ast.literal_eval(text)

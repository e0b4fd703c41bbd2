"""Skips a test if the computer lacks what it needs. In CI the test fails instead."""

import os
from functools import cache
from typing import NoReturn

import pytest

from host_tools import micropython

_interpreters = cache(micropython.interpreters)


def is_ci() -> bool:
    return os.environ.get("CI", "").lower() in ("1", "true")


def lacking(what: str, how_to_get: str) -> NoReturn:
    """End the current test. pytest's summary has one line for all that lack the same thing."""
    end = pytest.fail if is_ci() else pytest.skip
    end(f"needs {what}: {how_to_get}")


def need_micropython() -> list[str]:
    """Return the command of MicroPython's Unix port, preferring a 32-bit build."""
    if not _interpreters():
        lacking("MicroPython", how_to_install(micropython.expected()[-1]))
    return list(_interpreters()[0].argv)


def need_32_bits() -> None:
    """Virtual boards and heap measurements need the word size of an ESP32."""
    if not any(found.bits == 32 for found in _interpreters()):
        name = micropython.name_for_boards()
        advice = how_to_install(name) if name else "use Linux on x86"
        lacking("a 32-bit MicroPython", advice)


def how_to_install(name):
    """Whoever runs the tests has the Makefile, unlike other users of raftctl."""
    if micropython.has_apt():
        return "run `make micropython`, which downloads it from Debian"
    return micropython.how_to_install(name)

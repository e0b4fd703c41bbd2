"""Portable tests have of MicroPython what an ESP32 has, and no more."""

import sys

from tests.support.interpreter import beyond

PORTABLE = True
LINKED = False  # it looks at modules by their names

IS_MICROPYTHON = sys.implementation.name == "micropython"


def test_what_an_esp32_lacks_is_missing() -> None:
    for name, gone in beyond.NAMES.items() if IS_MICROPYTHON else ():
        try:
            module = __import__(name)
        except ImportError:
            continue
        there = [attribute for attribute in dir(module) if attribute[:2] != "__"]
        assert not [a for a in there if a in gone or gone is beyond.ALL], name
        assert there or gone is beyond.ALL, name


def test_next_has_a_default_from_the_version_on_in_which_an_esp32_has_it() -> None:
    has_default = not IS_MICROPYTHON or sys.implementation.version >= (1, 25)
    try:
        assert next(iter(()), 1) == 1 and has_default
    except TypeError:
        assert not has_default

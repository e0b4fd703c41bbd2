"""Messages that keep their texts read the same when they are linked, and take less heap."""

from host_tools.toolchain.mpy.bytecode import Module
from host_tools.toolchain.mpy.compiler import compiled
from tests.host_tools.linker import running
from tests.host_tools.linker.test_error_codes import PROGRAM

MIXED = """
import sys

class Outage(Exception):
    pass

def check(name, size):
    if size < 0:
        raise Outage("no leader has answered in time")
    if size > 8:
        raise ValueError("%s has at most 8 bytes, not %d" % (name, size))
    return size

def sizes(name):
    for size in 1, 9, 2:
        try:
            yield check(name, size)
            if size == 2:
                raise TypeError("%s has at most 8 bytes, not %d" % (name, size * 5))
        except ValueError as e:
            yield "%s, as %s %d" % (e, name, size)

try:
    check("a key", -1)
except Outage as e:
    print(e, "mistakes" in sys.modules)
try:
    for found in sizes("a key"):
        print(found)
except TypeError as e:
    print(e)
"""


def texts_in(linked, name):
    return Module(compiled(name, linked.sources[name])).texts


def test_texts_that_stay_become_one_constant(tmp_path):
    said, linked = running.compare(tmp_path, {"main": PROGRAM}, told=["main"])

    assert said.splitlines()[1] == "only 1 of them are there"
    assert len(texts_in(linked, "main")) == 1


def test_the_texts_of_mistakes_are_loaded_only_for_their_raise(tmp_path):
    said, linked = running.compare(tmp_path, {"main": MIXED}, told=["main"], mistakes="mistakes")

    assert said.splitlines() == [
        "no leader has answered in time False",
        "1",
        "a key has at most 8 bytes, not 9, as a key 9",
        "2",
        "a key has at most 8 bytes, not 10",
    ]
    assert texts_in(linked, "mistakes") == ["%s has at most 8 bytes, not %d"]
    assert "at most" not in linked.sources["main"]


def test_a_message_with_a_name_stays_resident(tmp_path):
    source = """
        import sys
        BAD = "the stored value is not %s"
        def read():
            raise ValueError(BAD % "a number")
        try:
            read()
        except ValueError as e:
            print(e, "mistakes" in sys.modules)
        """

    said, _ = running.compare(tmp_path, {"main": source}, told=["main"], mistakes="mistakes")

    assert said == "the stored value is not a number False\n"


def test_a_program_without_such_texts_gets_no_module_for_them(tmp_path):
    _, linked = running.compare(tmp_path, {"main": "print(1)"}, told=["main"], mistakes="mistakes")

    assert list(linked.sources) == ["main"]

"""The linker gives attributes one name if no object has both."""

import ast

import pytest

from host_tools.toolchain import linker
from tests.host_tools.linker import running

CLASSES = """
class Lamp:
    def __init__(self):
        self.glow = len("a")
class Pump:
    def __init__(self):
        self.gush = len("ab")
lamp, pump = Lamp(), Pump()
"""


def test_attributes_of_different_classes_share_a_name(tmp_path):
    (tmp_path / "main.py").write_text(CLASSES + "print(lamp.glow, pump.gush)\n")

    source = linker.link([tmp_path], {"main": ["main"]}, []).sources["main"]

    nodes = ast.walk(ast.parse(source))
    assert len({node.attr for node in nodes if isinstance(node, ast.Attribute)}) == 1


@pytest.mark.slow_variants
@pytest.mark.parametrize(
    "receiver",
    ["lamp", "[lamp][0]", "(lambda thing: thing)(lamp)", "Lamp", "type(lamp)", "max([lamp])"],
)
def test_an_attribute_that_others_store_in_an_object_leaves_its_own_alone(same, receiver):
    store = f"{receiver}.gush = 3\n"

    same("1 3 2", main=CLASSES + store + "print(lamp.glow, lamp.gush, pump.gush)\n")


def test_an_object_of_a_class_that_a_function_makes(same):
    made = """
def make():
    class Valve(Lamp):
        def __init__(self):
            super().__init__()
            self.turn = 4
    return Valve()
valve = make()
valve.gush = 3
print(valve.glow, valve.gush, valve.turn, pump.gush)
"""

    same("1 3 4 2", main=CLASSES + made)


def lazy_module(result: str) -> str:
    return f"def first():\n    return {result}\ndef second():\n    return {result} + 1\n"


LAZY = {
    "main": CLASSES
    + """
def main():
    from one import first, second
    print(first(), second(), lamp.glow, pump.gush)
    from two import first, second
    print(first(), second(), [1, 2].count(1), [1, 2].index(2))
main()
""",
    "one": lazy_module("10"),
    "two": lazy_module("20"),
}


def test_globals_of_different_pieces_share_the_names_of_attributes(tmp_path):
    said, linked = running.compare(tmp_path, LAZY)

    def defined(module: str) -> set[str]:
        return {node.name for node in ast.parse(linked.sources[module]).body}

    assert said == "10 11 1 2\n20 21 1 1\n"
    assert defined("one") == defined("two") and len(defined("one")) == 2


def test_an_attribute_gets_the_name_of_a_builtin_that_the_code_uses(tmp_path):
    fields = "".join(f"        self.field{n} = {n} + size\n" for n in range(20))
    shown = ", ".join(f"box.field{n}" for n in range(20))
    source = f"class Box:\n    def __init__(self, size):\n{fields}box = Box(1)\n"

    _, linked = running.compare(tmp_path, {"main": f"{source}print({shown}, isinstance(box, Box))"})

    assert ".isinstance" in linked.sources["main"]

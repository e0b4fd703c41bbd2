"""The linker gives attributes one name if no object has both."""

import ast

import pytest

from host_tools.toolchain import linker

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

"""host_tools/toolchain/linker/passes/flatten.py: classes that are one."""

import ast

from tests.host_tools.linker.running import compare

BOTTOM = """
from heapq import heappush
ROOM = 3
class Bottom:
    kind = "bottom"
    depth = 1
    def __init__(self, size):
        self.size = size
        self.found = []
        self.take(ROOM)
    def take(self, number):
        heappush(self.found, number)
    def told(self):
        return self.size, self.depth, self.kind
    def only_below(self):
        return "never"
"""
MIDDLE = """
from bottom import Bottom
class Middle(Bottom):
    depth = 2
    def take(self, number):
        super().take(-number)
    def told(self):
        return ("middle",) + super().told()
"""
TOP = """
from middle import Middle
class Top(Middle):
    def __init__(self, size, name):
        super().__init__(size)
        self.name = name
    def take(self, number):
        super().take(number + 1)
    def told(self):
        return (self.name,) + super().told()
"""


def test_layers_become_one_class(same) -> None:
    linked = same(
        "me middle 7 2 bottom [-9, -4]",
        bottom=BOTTOM,
        middle=MIDDLE,
        top=TOP,
        main="""
        from top import Top
        one = Top(7, "me")
        one.take(8)
        print(*one.told(), one.found)
        """,
    )
    (found,) = [node for node in ast.walk(ast.parse(linked)) if isinstance(node, ast.ClassDef)]
    assert not found.bases


def test_overriding_one_name_of_a_chained_assignment_keeps_the_others(same) -> None:
    same(
        "None 2 own",
        main="""
        class Bottom:
            first = second = third = None
        class Top(Bottom):
            second = 2
            def third(self):
                return "own"
        one = Top()
        print(one.first, one.second, one.third())
        """,
    )


def test_what_a_layer_has_from_its_own_base(same) -> None:
    same(
        "7 is gone",
        main="""
        class Problem(Exception):
            def told(self):
                return str(self)
        class Gone(Problem):
            def __init__(self, index):
                super().__init__("%d is gone" % index)
        try:
            raise Gone(7)
        except Exception as e:
            print(e.told())
        """,
    )


def test_a_base_that_others_name_stays_one(same) -> None:
    linked = same(
        "True False 4 2",
        base="""
        class Base:
            def __init__(self):
                self.size = 2
        """,
        main="""
        from base import Base
        class One(Base):
            def double(self):
                return 2 * self.size
        class Other(Base):
            def double(self):
                return self.size
        print(isinstance(One(), Base), isinstance(One(), Other), One().double(), Other().double())
        """,
    )
    assert linked.count("class ") == 3


def test_a_layer_of_another_piece(tmp_path) -> None:
    how = {"heads": {"bottom": ["bottom"], "main": ["main"]}}
    main = """
    from middle import Middle
    one = Middle(1)
    print(*one.told(), one.found)
    """
    said, linked = compare(tmp_path, {"bottom": BOTTOM, "middle": MIDDLE, "main": main}, **how)
    assert said.split() == ["middle", "1", "2", "bottom", "[-3]"]
    assert "class" not in linked.sources["bottom"] and "class" in linked.sources["main"]

"""Which modules a linked program has, and when they are loaded."""

from host_tools.toolchain import linker

PIECES = {"heads": {"first": ["first"], "main": ["main"]}}


def test_branches_of_other_interpreters_are_gone(tmp_path, same) -> None:
    linked = same(
        "here 1 2 3",
        main='''
        """What nobody needs to know."""
        import sys
        TYPE_CHECKING = False
        if TYPE_CHECKING:
            from absent import Thing
        if sys.implementation.name == "micropython" or True:
            where: str = "here"
        def sizes(of: "Thing" = 1) -> "Thing":
            """Nor this."""
            if not TYPE_CHECKING:
                return of, 2, 3
            return 9
        print(where, *sizes())
        ''',
    )
    assert "absent" not in linked and "need" not in linked and "Thing" not in linked


def test_one_interpreter_has_its_branch(tmp_path) -> None:
    (tmp_path / "main.py").write_text(
        "import sys\n"
        "if sys.implementation.name == 'micropython':\n    print('small')\n"
        "else:\n    import absent\n    print(absent)\n"
        "print('a' if sys.implementation.name != 'micropython' else 'b')\n"
    )

    source = linker.link([tmp_path], {"main": ["main"]}, ()).sources["main"]

    assert "absent" not in source and "small" in source and "'a'" not in source


def test_imports_under_other_names_and_of_modules(same) -> None:
    same(
        "7 7 12 3 8",
        **{
            "lib.__init__": "",
            "lib.sums": "from lib import small\ndef add(a, b):\n    return a + b + small.ZERO\n",
            "lib.small": "ZERO = 0\nfrom struct import calcsize as size_of\n",
            "main": """
            from lib.sums import add
            from lib.sums import add as plus
            from lib import sums, small as tiny
            import math as numbers
            print(add(3, 4), plus(3, 4), sums.add(5, 7), numbers.floor(3.5), tiny.size_of("<II"))
            """,
        },
    )


def test_modules_run_in_the_order_of_their_imports(same) -> None:
    same(
        "c b a main",
        a="import sys\nfrom b import b\nprint('a')\na = b",
        b="from c import c\nprint('b')\nb = c",
        c="print('c')\nc = []",
        main="from c import c\nfrom b import b\nfrom a import a\nprint('main')",
    )


def test_a_conditional_import(same) -> None:
    same(
        "None 3 4 1",
        main="""
        import sys
        try:
            import absent_module
        except ImportError:
            absent_module = None
        if len(sys.path) > 0:
            from math import floor
            import math as numbers
        else:
            floor = None
        def later(x):
            if x:
                from other import ONE
            return ONE
        print(absent_module, floor(3.2), numbers.ceil(3.2), later(True))
        """,
        other="ONE = len('1')",
    )


def test_pieces_are_loaded_one_after_the_other(same) -> None:
    same(
        "first 6 3",
        how=PIECES,
        first="""
        from common import Base, LIMIT
        print("first")
        class First(Base):
            def size(self):
                return self.half() * 2
        """,
        common="""
        LIMIT = 3
        class Base:
            def half(self):
                return LIMIT
        """,
        main="""
            from first import First
            from common import Base
            print(First().size(), Base().half())
        """,
    )


def test_what_functions_import_is_loaded_when_they_run(same) -> None:
    same(
        "begin loading 5 7 again 5 7 end",
        main="""
        print("begin")
        def rare(x):
            from rare import Helper, AGAIN
            from rare import total as sum_of
            return Helper(x).twice() + 1, sum_of(AGAIN)
        print(*rare(2))
        print("again", *rare(2))
        print("end")
        """,
        rare="""
        print("loading")
        AGAIN = [3, 4]
        class Helper:
            def __init__(self, x):
                self._x = x
            def twice(self):
                return self._x * 2
        def total(values):
            return sum(values)
        """,
    )


def test_it_is_loaded_no_earlier_than_where_it_is_imported(same) -> None:
    same(
        "quick quick loading loading-too 1 2",
        main="""
        def find(known, x):
            while x not in known:
                from rare import make
                known.append(make(x))
            if x > 1:
                from other import told
                return told(x)
            return "quick"
        print(find([1], 1), find([1], 1), end=" ")
        print(find([], 1) and 1, find([2], 2))
        """,
        rare="""
        print("loading", end=" ")
        def make(x):
            return x
        """,
        other="""
        print("loading-too", end=" ")
        def told(x):
            return x
        """,
    )


def test_lazy_modules_that_import_each_other(same) -> None:
    same(
        "main two one 12 two 2",
        main="""
        print("main")
        def ask():
            from one import first
            return first(10)
        def ask_two():
            from two import second
            return second()
        print(ask())
        print("two", ask_two())
        """,
        one="from two import second\nprint('one')\ndef first(x):\n    return x + second()\n",
        two="print('two')\ndef second():\n    return len([1, 2])\n",
    )


def test_a_module_used_as_an_object(same) -> None:
    same(
        "5 5 True 6",
        **{
            "store.__init__": "",
            "store.memory": """
            _kept = [5]
            def load():
                return _kept[0]
            def save(value):
                _kept[0] = value
            """,
            "main": """
            class Node:
                def open(self, memory):
                    self.memory = memory
                    return memory.load()
            def start():
                from store import memory
                node = Node()
                print(node.open(memory), memory.load(), hasattr(memory, "save"))
                node.memory.save(6)
                print(memory.load())
            start()
            """,
        },
    )


def test_a_stand_in_for_what_is_not_loaded_yet_is_no_circle(same) -> None:
    """A method that only `first` calls asks for what is loaded later."""
    same(
        "[3] 1",
        how=PIECES,
        first="""
        class Runner:
            def __init__(self, flash):
                self.flash = flash
            def run(self):
                self.flash.program_page(3)
        """,
        main="""
        from first import Runner
        programmed = []
        class Flash:
            def program_page(self, page):
                programmed.append(page)
                note(page)
        notes = []
        def note(page):
            notes.append(page)
        Runner(Flash()).run()
        print(programmed, len(notes))
        """,
    )


def test_constants_stand_where_they_are_asked_for(tmp_path, same) -> None:
    linked = same(
        "1 2 1 b'ab' b'ab' (3, 4) 16s b'\\x07' a text of some length\nTrue (5, 6)",
        main="""
        FIRST, SECOND = 1, 2
        ZERO, ONE = range(2)
        SHORT = b"ab"
        PAIR = 3, 4
        FORMAT = "%ds" % 16
        SEVEN = bytes((7,))
        LONG = "a text of some length"
        ITSELF = 5, 6
        def is_itself(it):
            return it is ITSELF
        print(FIRST, SECOND, ONE, SHORT, SHORT, PAIR, FORMAT, SEVEN, LONG)
        print(is_itself(ITSELF), ITSELF)
        """,
    )
    gone = "FIRST", "SECOND", "ZERO", "ONE", "SHORT", "PAIR", "FORMAT", "SEVEN", "LONG"
    assert not any(name in linked for name in gone)
    assert linked.count("(5, 6)") == 1


def test_a_method_of_a_module_that_is_loaded_on_demand_stays_there(tmp_path):
    (tmp_path / "rare.py").write_text(
        "class Rare:\n    def report(self, n):\n        if n:\n            print('seldom', n)\n"
    )
    (tmp_path / "main.py").write_text(
        "def main(n):\n    from rare import Rare\n    Rare().report(n)\nmain(1)\nmain(2)\n"
    )

    sources = linker.link([tmp_path], {"main": ["main"]}, ()).sources

    assert "seldom" in sources["rare"] and "seldom" not in sources["main"]


def test_a_function_can_free_one_that_it_has_called(tmp_path):
    source = "def step():\n    pass\ndef start():\n    step()\n    free_code(CODE)\nstart()\n"
    (tmp_path / "main.py").write_text(source + "assert step is None\n")

    linked = linker.link([tmp_path], {"main": ["main"]}, (), freed={"CODE": "main:step"})

    exec(linked.sources["main"], {})

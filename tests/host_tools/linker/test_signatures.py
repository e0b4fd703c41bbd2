"""Each form of a signature, in each place where a pass moves, merges or rewrites a function."""

import pytest

from host_tools.toolchain.linker import Layout, LinkError
from host_tools.toolchain.linker.passes.overlays import ONCE
from tests.host_tools.linker.running import compare

# The parameters, what the function returns, and the arguments of two calls
FORMS = {
    "plain": ("one, two", "one, two", "1, 2", "3, 4"),
    "constant default": ("one, two=7", "one, two", "1", "3, 4"),
    "computed default": ("one, two=start()", "one, two", "1", "3"),
    "mutable default": ("one, seen=[]", "seen.append(one), seen[:]", "1", "3"),
    "called by keyword": ("one, two=7", "one, two", "two=2, one=1", "3"),
    "called with stars": ("one, two=7", "one, two", "*[1, 2]", "3, **dict(two=4)"),
    "keyword only": ("one, *, two", "one, two", "1, two=2", "3, two=4"),
    "keyword only, default": ("one, *, two=start()", "one, two", "1, two=2", "3"),
    "more positions": ("one, *rest", "one, rest", "1", "3, 4, 5"),
    "more keywords": ("one, **rest", "one, rest", "1", "3, four=4"),
    "all": (
        "one, two=7, *rest, three=8, **more", "one, two, rest, three, more",
        "1", "3, 4, 5, three=6, four=7",
    ),
}  # fmt: skip
MAIN = """
    from parts import Owner, start
    def once({0}):
        print("inlined")
        return {1}
    def expression({0}):
        return {1}
    def small({0}):
        found = {1}
        print(found)
    def last({0}):
        print({1})
    def tail():
        print("tail")
        last({2})
        last({3})
    def for_lazy({0}):
        print("relocated")
        return {1}
    class Base:
        def layered(self, {0}):
            return {1}
    class Derived(Base):
        def layered(self):
            return super().layered({2}), super().layered({3})
    class First:
        def namesake(self, {0}):
            return 1, {1}
        @staticmethod
        def static({0}):
            return {1}
    class Second:
        def __init__(self, {0}):
            self.kept = {1}
        def namesake(self, {0}):
            return 2, {1}
    def later():
        from lazy import run
        run()
    print(once({3}), expression({2}), expression({3}), Derived().layered())
    small({2})
    small({3})
    tail()
    later()
    print(First().namesake({2}), Second({2}).namesake({3}), Second({3}).kept, First().static({3}))
    owner = Owner()
    print(owner.part.merged({2}), owner.part.merged({3}))
    print(owner.part.moved({2}), owner.part.moved({3}))
"""
LAZY = """
    from main import for_lazy
    def run():
        print(for_lazy({2}), for_lazy({3}))
"""
PARTS = """
    def start():
        return 70
    class Part:
        def __init__(self, owner{constructor}):
            self.owner = owner
        def merged(self, {0}):
            return self.owner.number, {1}
        {before}
        {definition} moved(self, {0}):
            return self.owner.number, {1}
    class Owner:
        def __init__(self):
            self.number = start()
            self.part = Part(self)
"""
LAYOUT = Layout("none:alias", ["parts:Owner"], {"seldom": {"parts:Part.moved": ONCE}}, "none:keep")


def linked(folder, form, constructor="", before="", definition="def"):
    parts = PARTS.format(*form, constructor=constructor, before=before, definition=definition)
    sources = {"main": MAIN.format(*form), "lazy": LAZY.format(*form), "parts": parts}
    return compare(folder, sources, layout=LAYOUT)


@pytest.mark.parametrize("form", FORMS.values(), ids=list(FORMS))
def test_every_pass_keeps_the_meaning_of_a_signature(tmp_path, form):
    printed, result = linked(tmp_path, form)

    assert "Error" not in printed and printed.splitlines()[-1].startswith("(70, ")
    assert "def " in result.sources["seldom"]


@pytest.mark.parametrize(
    "form, changes, reason",
    [
        (("one, /, two", *FORMS["plain"][1:]), {}, "no `/` in a signature"),
        (FORMS["plain"], {"definition": "async def"}, "or is async"),
        (FORMS["plain"], {"before": "@property"}, "has a decorator"),
        (FORMS["plain"], {"constructor": ", size=1"}, "must take only its owner"),
        (FORMS["plain"], {"constructor": ", *, size=1"}, "must take only its owner"),
        (FORMS["plain"], {"constructor": ", *rest"}, "must take only its owner"),
        (FORMS["plain"], {"constructor": ", **rest"}, "must take only its owner"),
    ],
)
def test_a_signature_that_a_pass_would_break_is_refused(tmp_path, form, changes, reason):
    with pytest.raises(LinkError, match=reason):
        linked(tmp_path, form, **changes)

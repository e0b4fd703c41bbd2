"""The passes that lay out the consensus core: aliases.py, embed.py and overlays.py."""

import ast

import pytest

from host_tools.toolchain.linker import Layout, LinkError
from host_tools.toolchain.linker.passes.overlays import KEEP, ONCE, RELEASE
from tests.host_tools.linker.running import compare

SOURCES = {
    "keeper": """
        import sys
        def keep(name, is_needed=True):
            if is_needed:
                sys.path.append(name)
            else:
                sys.path.remove(name)
    """,
    "core.__init__": "",
    "core.wire": """
        def alias(field):
            return property(lambda m: getattr(m, field), lambda m, v: setattr(m, field, v))
        NUMBER = alias("number")
        class Note:
            granted = NUMBER
            held = NUMBER
            def __init__(self):
                self.number = 0
    """,
    "core.parts": """
        class Votes:
            limit = 2
            def __init__(self, owner):
                self.owner = owner
                self.total = 0
                for step in range(3):
                    self.add(step)
            def add(self, more):
                self.total += more + self.owner.total
            def grant(self, note):
                note.granted = self.total > self.limit
                return self.owner.chunks.report(note)
        class Chunks:
            def __init__(self, owner):
                self.boss = owner
                self.total = 100
            def report(self, note):
                return note.held, self.total, self.boss.votes.total, self.boss.total
            def finish(self):
                self.total += self._rare(self.total) + self._rare(1)
            def _rare(self, number):
                print("rare", number)
                return number
    """,
    "core.node": """
        from core.parts import Chunks, Votes
        class Owner:
            def __init__(self):
                step = self.total = 10
                self.votes = Votes(self)
                self.chunks = Chunks(self)
                self.total += step
    """,
    "main": """
        from core.node import Owner
        from core.wire import Note
        from keeper import keep
        first, second, note = Owner(), Owner(), Note()
        first.votes.limit = 50
        print(first.votes.grant(note), second.votes.grant(note), note.number)
        first.chunks.finish()
        print(first.chunks.total, second.chunks.total)
    """,
}
PRINTED = "(False, 100, 33, 20) (True, 100, 33, 20) True\nrare 100\nrare 1\n201 100\n"
OVERLAYS = {
    "core.seldom": {
        "core.parts:Votes.grant": KEEP,
        "core.parts:Chunks.report": ONCE,
        "core.parts:Chunks.finish": RELEASE,
    }
}


def linked(folder, overlays=None, **added):
    sources = {
        name: text + "\n" + " " * 8 + added.get(name.replace(".", "_"), "")
        for name, text in SOURCES.items()
    }
    layout = Layout("core.wire:alias", ["core.node:Owner"], overlays or {}, "keeper:keep")
    return compare(folder, sources, layout=layout)


def test_parts_and_aliases_leave_nothing_behind(tmp_path):
    printed, result = linked(tmp_path)

    assert printed == PRINTED
    classes = [
        node for node in ast.parse(result.sources["main"]).body if type(node) is ast.ClassDef
    ]
    assert len(classes) == 2 and "property" not in result.sources["main"]


def test_listed_methods_move_with_what_only_they_call(tmp_path):
    printed, result = linked(tmp_path, OVERLAYS)

    assert printed == PRINTED
    moved = result.sources["core.seldom"]
    assert "'rare'" in moved and "'rare'" not in result.sources["main"]
    assert moved.count("(__name__, True)") == moved.count("(__name__, False)") == 1


@pytest.mark.parametrize(
    "added, reason",
    [
        ({"main": "votes = first.votes"}, "`votes` is the name of a part"),
        ({"main": "print(first.votes.owner)"}, "`votes` is the name of a part"),
        ({"main": "note.chunks = 1"}, "`chunks` is the name of a part"),
        ({"core_parts": "    def me(self): return [self]"}, "can't pass `self` on"),
        ({"main": "first.held = 1"}, "main has `held`, an alias"),
        ({"core_parts": "    granted = 1"}, "core.parts has `granted`, an alias"),
    ],
)
def test_a_use_that_the_layout_would_break_is_refused(tmp_path, added, reason):
    with pytest.raises(LinkError, match=reason):
        linked(tmp_path, **added)


def test_a_listed_method_has_to_exist(tmp_path):
    with pytest.raises(LinkError, match="gone, which doesn't exist"):
        linked(tmp_path, {"core.seldom": {"core.parts:Votes.gone": ONCE}})

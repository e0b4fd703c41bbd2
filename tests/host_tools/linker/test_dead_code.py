"""What the linker leaves out of a program, and what it must not."""

from pathlib import Path

from host_tools.toolchain import linker

ASKED = """
class Asked:
    def query(self):
        return "answer"

    def other(self):
        return "nobody asks for it"
"""
ASKING = """
class Asking:
    def __init__(self, asked):
        self._asked = asked

    def query(self):
        return self._asked.query()
"""
MAIN = """
from asked import Asked
from asking import Asking

made = Asking(Asked())
print(made.query())
"""


def test_a_method_stays_if_one_that_is_asked_for_later_asks_for_it(tmp_path: Path) -> None:
    for name, text in (("asked", ASKED), ("asking", ASKING), ("main", MAIN)):
        (tmp_path / f"{name}.py").write_text(text)

    namesakes = {"asked:Asked.query": ("made",)}
    linked = linker.link([tmp_path], {"main": ["main"]}, (), namesakes=namesakes)

    text = linked.sources["main"]
    assert "nobody" not in text
    printed: list[str] = []
    exec(text, {"__name__": "main", "print": printed.append})
    assert printed == ["answer"]

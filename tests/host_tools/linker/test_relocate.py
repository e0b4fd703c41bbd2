"""The linker moves what only one lazy module calls into that module."""

from tests.host_tools.linker import running

MAIN = """
class Pump:
    def __init__(self):
        self.litres = 0
    def rarely(self, more=1):
        self.litres += more * doubled(3) + doubled(0)
        return "marker"
    def often(self):
        self.litres += 1
        return "stays"
def doubled(number):
    print("helper")
    return 2 * number
def run(pump):
    pump.often()
    from later import use
    print(use(pump), pump.often(), pump.litres)
run(Pump())
"""
LATER = """
def use(pump):
    pump.often()
    pump.rarely()
    return pump.rarely(more=2)
"""


def test_a_method_and_its_helper_move_and_what_others_call_too_stays(tmp_path):
    said, linked = running.compare(tmp_path, {"main": MAIN, "later": LATER})

    assert said.split() == ["helper"] * 4 + ["marker", "stays", "21"]
    moved, resident = linked.sources["later"], linked.sources["main"]
    assert "marker" in moved and "helper" in moved and "stays" in resident
    assert "marker" not in resident and "helper" not in resident


def test_each_lazy_caller_gets_a_copy(tmp_path):
    main = MAIN + "def again():\n    from other import use\n    print(use(Pump()))\nagain()\n"
    _, linked = running.compare(tmp_path, {"main": main, "later": LATER, "other": LATER})

    for text in ("marker", "helper"):
        assert {name for name, code in linked.sources.items() if text in code} == {"later", "other"}


def test_a_generator_that_imports_moves_too(tmp_path):
    main = """
    def counted():
        from other import WORDS
        yield "marker"
        yield from WORDS
    def run():
        from later import use
        use()
    run()
    """
    later = "from main import counted\ndef use():\n    print(*counted())\n"
    said, linked = running.compare(tmp_path, {"main": main, "later": later, "other": "WORDS = [1]"})

    assert said == "marker 1\n" and "marker" not in linked.sources["main"]

"""Short functions are copied into several callers, and calls get shorter."""

import pytest

from tests.host_tools.linker import running
from tests.host_tools.linker.test_inline import functions

SHORT = """
def note(value, scale=2):
    print(value)
    return value * scale
def first():
    print(note(1))
def second():
    %s
for function in first, second:
    function()
"""


def test_a_short_function_is_copied_into_both_callers(same):
    assert functions(same("1 2 3 12", main=SHORT % "print(note(3, 4))")) == 2


def test_no_caller_gets_a_copy_unless_all_can(same):
    linked = same("1 2 3 12", main=SHORT % "print((lambda: note(3, 4))())")

    assert functions(linked) == 3
    assert linked.count("*") == 1
    assert "=2" not in linked  # The first call has the default now.


def test_defaults_stay_for_a_call_with_a_keyword(same):
    assert "=2" in same("1 2 3 6", main=SHORT % "print(note(value=3))")


def test_an_import_on_demand_is_inlined_into_a_function_but_not_into_a_generator(tmp_path):
    main = "def load():\n from rare import f\n f()\ndef run():\n load()\n %s ()\nlist(run())"
    for word, count in ("return", 1), ("yield", 2):
        sources = {"main": main % word, "rare": "def f():\n print('loaded')"}
        said, linked = running.compare(tmp_path / word, sources)

        assert (said, functions(linked.sources["main"])) == ("loaded\n", count)


@pytest.mark.parametrize(
    "use, is_cleared",
    [("f()", True), ("f(); later.append(f)", False), ("later.append(lambda: f())", False)],
)
def test_an_import_in_a_loop_is_cleared_after_its_only_use(tmp_path, use, is_cleared):
    main = (
        f"later = []\ndef load():\n from rare import f\n {use}\n"
        "def run():\n for _ in range(2):\n  load()\nrun()\nfor call in later:\n call()"
    )
    said, linked = running.compare(tmp_path, {"main": main, "rare": "def f():\n print('loaded')"})

    assert said.startswith("loaded\nloaded\n")
    assert (" = None" in linked.sources["main"]) == is_cleared


def test_another_piece_sees_a_global_that_has_changed(tmp_path):
    sources = {
        "state": "n = 0\ndef add():\n global n\n n += 1\ndef show():\n print(n)\n print(n)",
        "main": "from state import add, show\ndef run():\n show()\n add()\n show()\nrun()",
    }
    said, _ = running.compare(tmp_path, sources, heads={"state": ["state"], "main": ["main"]})

    assert said.split() == ["0", "0", "1", "1"]


def test_an_argument_is_evaluated_before_the_expression_that_it_changes(same):
    main = """
    state = [1]
    def change():
        state[0] += 1
        return 10
    def early(value):
        return value + state[0]
    def late(value):
        return state[0] + value
    print(early(change()), late(change()))
    """
    assert functions(same("12 13", main=main)) == 2


def test_a_frequent_function_of_struct_is_imported_by_its_name(same):
    linked = same("4 4 4 4 4", main="import struct\n" + "print(struct.calcsize('<I'))\n" * 5)

    assert "struct." not in linked

"""Shortened bytecode does what its source does. `running.compare` checks that for every program."""

from host_tools.toolchain.mpy import bytecode, compiler, peephole
from tests.host_tools.linker import running

MAIN = """
class Box:
    count = 0
def branches(box, a, b):
    from math import ceil, floor
    box.count += a & 1073741823
    box.count -= (b or 1073741823) & 1073741823 | -1073741823 & 1073741823
    if a:
        flag = True
    else:
        flag = b
    if flag:
        print("first", ceil(a))
        return box.count, a
    for step in (0, 1, 2):
        if step == a:
            continue
        if step > b:
            print("second", floor(b))
            return box.count, a
def blocks(box, a, b):
    for step in (0, 1, 2):
        try:
            if step == a:
                continue
            if step == b:
                break
            return box.count // b
        except ZeroDivisionError:
            print("caught")
        finally:
            print("finally", step)
    return box.count // b
for function in (branches, blocks):
    for number in range(9):
        try:
            print(function(Box(), number // 3, number % 3))
        except ZeroDivisionError:
            print("raised")
"""
MAIN += "".join(f"print('name{number}')\n" for number in range(128))  # so it gets constants


def test_branches_loops_and_handlers_get_shorter_and_do_the_same(tmp_path):
    said, _ = running.compare(tmp_path, {"main": MAIN})
    data = compiler.compiled("main", MAIN)

    assert all(word in said for word in ("first", "second", "caught", "raised"))
    assert len(peephole.optimize(data)) <= len(data) - 20


def test_a_file_may_end_with_a_jump():
    data = peephole.optimize(compiler.compiled("main", "def spin():\n while True:\n  print()"))

    assert bytecode.Module(data).functions[-1].code[-1].code == peephole.JUMP


TEMPORARIES = """
def handler_reads(a, b):
    value = "old"
    try:
        value = a + 1
        return value // b
    except ZeroDivisionError:
        return value
def swapped(a, b):
    value = a * 3
    return b - value
def tested(a, b):
    either = a or b
    if either:
        print("either")
    both = a and b
    if both:
        print("both")
    lacks = not a
    if lacks:
        print("lacks")
for function in (handler_reads, swapped, tested):
    for number in range(4):
        print(function(number // 2, number % 2))
"""


def test_temporaries_are_dropped_unless_a_handler_reads_them(tmp_path):
    running.compare(tmp_path, {"main": TEMPORARIES})
    shortened = bytecode.Module(peephole.optimize(compiler.compiled("main", TEMPORARIES)))

    stores = [sum(i.code in peephole.STORE_FAST for i in f.code) for f in shortened.functions[1:]]
    assert stores == [2, 0, 0]


STRINGS = """
class Box:
    label = "in_class"
def pair(*, first):
    return first, "only_here", "°C", "in_class", "also_kept"
def main():
    print(pair(first={"only_here": 1}["only_here"]), getattr(Box, "label"))
main()
"""


def test_a_module_that_is_unloaded_interns_only_the_strings_that_it_must(tmp_path):
    data = compiler.compiled("main", STRINGS)
    optimized = peephole.optimize(data, interned={"also_kept"})
    (tmp_path / "main.mpy").write_bytes(optimized)

    gone = set(bytecode.Module(data).names) - set(bytecode.Module(optimized).names)
    assert gone == {"only_here", "°C"}
    for command in list(running.commands())[1:]:
        said = running.printed(command, tmp_path)
        assert said == "(1, 'only_here', '\\xb0C', 'in_class', 'also_kept') in_class\n"

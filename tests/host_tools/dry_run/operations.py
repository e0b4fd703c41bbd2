"""Tries operations on samples of each type. It runs under CPython and under MicroPython.

As a program it prints a line for each operation, with a `!` for each case that raises.
"""

import sys


class Object:
    pass


def function(*arguments):
    return 1


async def coroutine():
    pass


# Each has its type, and those of its items.
SAMPLES = {
    "NoneType": "None", "bool": "True False", "int": "0 2 -1", "float": "0.0 0.5",
    "str": "'' 'a' 'ab' '12' '%d' '%s%s' '%x' '%c' '%f' '{}' '{a}'", "list": "[]",
    "int+list": "[1] [1,2]", "list+str": "['a'] ['a','ab']", "NoneType+list": "[None]",
    "float+list": "[0.5]", "list+object": "[Object()]", "int+list+str": "[1,'a']", "tuple": "()",
    "int+tuple": "(1,) (1,2)", "str+tuple": "('a',)", "float+tuple": "(0.5,)",
    "NoneType+tuple": "(None,)", "bool+tuple": "(True,)", "dict": "{}", "dict+int+str": "{'a':1}",
    "object": "Object()", "function": "function [].append", "coroutine": "coroutine()",
}  # fmt: skip
SIGNS = {
    "Add": "+", "Sub": "-", "Mult": "*", "Div": "/", "FloorDiv": "//", "Mod": "%", "Pow": "**",
    "LShift": "<<", "RShift": ">>", "BitAnd": "&", "BitOr": "|", "BitXor": "^",
}  # fmt: skip
COMPARING = {"Lt": "<", "LtE": "<=", "Gt": ">", "GtE": ">=", "In": " in ", "NotIn": " not in "}
# These are named like their nodes in `ast`.
STATEMENTS = {
    "USub": ["-a"], "Invert": ["~a"], "Call": ["a()"], "For": ["for x in a: break"],
    "Unpack": ["x, = a", "x, y = a", "x, y, z = a"], "With": ["with a: pass"],
    "Await": ["async def f(): await a\n    for x in Steps(f()): pass"],
    "SubscriptLoad": ["a[b]"], "SubscriptStore": ["a[b] = 1"], "SubscriptDel": ["del a[b]"],
}  # fmt: skip
FUNCTIONS = """
    abs chr divmod enumerate float hex int len list max min ord range round sorted sum
    dict.get dict.items dict.keys dict.pop dict.values list.append list.extend list.insert list.pop
    list.sort str.endswith str.format str.join str.lower str.replace str.split str.startswith
    str.strip str.upper
"""
# CPython doesn't import these here, so each case that MicroPython accepts is recorded.
IMITATED = "asyncio.create_task asyncio.sleep asyncio.sleep_ms time.sleep time.sleep_ms"


class Steps:
    def __init__(self, started):
        self.started = started

    def __iter__(self):
        return self

    def __next__(self):
        return self.started.send(None)


def operations():
    """Yields the name, the statement, and the number of operands."""
    for name, sign in sorted(SIGNS.items()):
        yield name, "a" + sign + "b", 2
        yield "Aug" + name, "a" + sign + "=b", 2
    for name, sign in sorted(COMPARING.items()):
        yield name, "a" + sign + "b", 2
    for name, statements in sorted(STATEMENTS.items()):
        for statement in statements:
            yield name, statement, 1 + ("[b]" in statement)
    for name in FUNCTIONS.split():
        owner, _, own = name.rpartition(".")
        for count in range(3):
            if owner:
                text = "type(a) is %s and a.%s(%s)" % (owner, own, ",".join("bc"[:count]))
            else:
                text = "%s(%s)" % (own, ",".join("ab"[:count]))
            if count + bool(owner) < 3:
                yield name, text, count + bool(owner)
    for name in IMITATED.split():
        yield name, name + "(a)", 1


def cases(count):
    """The types, and functions that make the operands."""
    samples = [
        (types, eval("lambda:" + text))
        for types in sorted(SAMPLES)
        for text in SAMPLES[types].split()
    ]
    found = [("", [])]
    for _ in range(count):
        found = [(a + "+" + b, made + [make]) for a, made in found for b, make in samples]  # noqa: RUF005
    return found


def errors(statement, cases):
    """For each case what it raises, or None."""
    variables = dict(globals())
    exec("def run(a=0, b=0):\n    " + statement, variables)
    for _, makers in cases:
        try:
            variables["run"](*[make() for make in makers])
            yield None
        except Exception as error:
            yield error


def main():
    import asyncio
    import time

    globals().update(asyncio=asyncio, time=time)
    by_count = [cases(count) for count in range(3)]
    for _, statement, count in operations():
        print("".join([".!"[error is not None] for error in errors(statement, by_count[count])]))
        yield


if __name__ == "__main__":
    steps = main()  # Under WebAssembly, garbage is only collected between these.
    if sys.platform not in ("javascript", "webassembly"):
        list(steps)

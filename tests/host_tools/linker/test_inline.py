"""The linker puts functions where they are called."""

import ast

import pytest

from tests.host_tools.linker import random_programs, running
from tests.support.runner import sample


def functions(source: str) -> int:
    return sum(isinstance(node, ast.FunctionDef) for node in ast.walk(ast.parse(source)))


def test_a_function_that_is_called_once_is_put_there(same) -> None:
    linked = same(
        "3 9",
        main="""
        def step(values):
            total = 0
            for value in values:
                total += value
            return total
        def run(values):
            result = step(values)
            print(result, result * result)
        run([1, 2])
        """,
    )
    assert functions(linked) == 1


def test_what_a_function_imports_for_itself_comes_along(same) -> None:
    linked = same(
        "3 9",
        main="""
        def step(values):
            import math
            total = 0
            for value in values:
                total += math.floor(value)
            return total
        def run(values):
            result = step(values)
            print(result, result * result)
        run([1.5, 2.5])
        """,
    )
    assert functions(linked) == 1


def test_a_function_that_is_forgotten_has_been_one(same) -> None:
    same(
        "3 None",
        main="""
        def run(value):
            print(value, end=" ")
        run(3)
        run = None
        print(run)
        """,
    )


def test_returns_in_the_middle_and_in_loops_and_in_try(same) -> None:
    same(
        "neg zero pos 2 -1 ok bad done done None 5",
        main="""
        def sign(x):
            if x < 0:
                return "neg"
            if x == 0:
                return "zero"
            return "pos"
        def find(values, wanted):
            for i, value in enumerate(values):
                if value == wanted:
                    return i
            return -1
        def guarded(x):
            try:
                if x:
                    return "ok"
                raise ValueError
            except ValueError:
                return "bad"
            finally:
                done.append("done")
        def nothing(x):
            if x:
                return
            print("never")
        def deep(x):
            if x > 1:
                if x > 2:
                    return 5
                x += 1
            else:
                x = 0
            return x
        done = []
        def run():
            signs = []
            for x in (-1, 0, 1):
                name = sign(x)
                signs.append(name)
            at = find([5, 6, 7], 7)
            none = find([5], 7)
            results = []
            for x in (1, 0):
                result = guarded(x)
                results.append(result)
            ended = nothing(1)
            last = deep(3)
            print(*signs, at, none, *results, *done, ended, last)
        run()
        """,
    )


def test_arguments_that_are_assigned_leave_the_caller_alone(same) -> None:
    same(
        "[0, 6] 3 3",
        main="""
        def used_up(n):
            total = 0
            while n:
                total += n
                n -= 1
            return [n, total]
        def run(n):
            result = used_up(n)
            print(result, n, n)
        run(3)
        """,
    )


def test_an_argument_whose_variable_changes_meanwhile(same) -> None:
    same(
        "[1, 1] 2 5 [1, 5]",
        main="""
        class Place:
            def __init__(self):
                self.at = 1
                self.seen = []
            def _move(self, at):
                self.at += 1
                self.seen.append(at)
                self.seen.append(at)
            def run(self):
                self._move(self.at)
                return self.seen, self.at
        def swap(a, b):
            old = a
            a = b
            b = old
            return [a, b]
        def rebind(x):
            global level
            level = 5
            return x
        level = 1
        def run():
            before = rebind(level)
            both = swap(level, before)
            print(*Place().run(), level, both)
        run()
        """,
    )


def test_the_order_in_which_things_are_evaluated(same) -> None:
    same(
        "a b c d 6 x e y 3 left right True 1 right left",
        main="""
        def say(text, value):
            print(text)
            return value
        def first():
            print("a")
            return 1
        def second(x, y):
            print("d")
            return x + y
        def exclaim():
            print("e")
            return 2
        def left():
            print("left")
            return 1
        def right():
            print("right")
            return 1
        def third():
            print("right")
            return [7]
        def run():
            print(first() + second(say("b", 2), say("c", 3)))
            total = say("x", 1) + exclaim()
            say("y", 0)
            print(total)
            print(left() == right())
            values = {0: 1}
            print(values[0])
            say("left", [0])[0] = third()
        run()
        """,
    )


def test_what_was_looked_up_before_a_call_that_changes_it(same) -> None:
    same(
        "11 2 1 [1, 2]",
        main="""
        class Count:
            def __init__(self):
                self.value = 1
                self.steps = [1]
            def _up(self):
                self.value = self.value + 1
                return 10
            def _more(self):
                self.steps = self.steps + [2]
                return 0
            def run(self):
                total = self.value + self._up()
                print(total, self.value)
                print(self.steps[self._more()], self.steps)
        Count().run()
        """,
    )


def test_calls_behind_and_or_and_conditions_are_made_only_then(same) -> None:
    same(
        "0 [] None yes 1 asked",
        main="""
        asked = []
        def ask():
            asked.append("asked")
            return 1
        def ask_too():
            asked.append("asked too")
            return 1
        def ask_never():
            asked.append("never")
            return 1
        def run(no, yes):
            a = no and ask_too()
            b = ask_never() if no else None
            print(a, asked, b, "yes" if yes or ask_never() else "no")
            c = yes and ask()
            print(c, *asked)
        run(0, 1)
        """,
    )


def test_recursion(same) -> None:
    same(
        "120 True False 8",
        main="""
        def factorial(n):
            return n * factorial(n - 1) if n else 1
        def is_even(n):
            return True if n == 0 else is_odd(n - 1)
        def is_odd(n):
            return False if n == 0 else is_even(n - 1)
        class Tree:
            def __init__(self, *parts):
                self.parts = parts
            def size(self):
                total = 1
                for part in self.parts:
                    total += part.size()
                return total
        leaf = Tree()
        print(factorial(5), is_even(4), is_odd(4))
        print(Tree(leaf, leaf, Tree(leaf, Tree(leaf, leaf))).size())
        """,
    )


def test_variables_of_one_name_in_functions_within_each_other(same) -> None:
    same(
        "1 12 [1, 2] 3 [0, 2, 4]",
        main="""
        def inner(value):
            result = value + 1
            i = result
            return i
        def outer(value):
            i = value * 10
            result = inner(value)
            return i + result
        def listed(n):
            i = 1
            return [i + x for x in range(n)]
        def doubled(n):
            k = 2
            values = [k * i for i in range(n)]
            return values
        def run():
            i = 1
            result = outer(i)
            values = listed(2)
            more = doubled(3)
            print(i, result, values, i + 2, more)
        run()
        """,
    )


def test_short_functions_give_their_expressions(same) -> None:
    linked = same(
        "True False 4 2 [2, 3] 9",
        main="""
        class Queue:
            def __init__(self, items):
                self.items = items
            def is_empty(self):
                return not self.items
            def first(self, by=2):
                return self.items[0] * by
            def run(self):
                return len(self.items) if not self.is_empty() else 0
        def twice(x):
            return x + x
        def next_to(x):
            return [x, x + 1]
        def run(queue, other):
            print(queue.is_empty(), other.is_empty(), other.first(), other.run(), next_to(2),
                  twice(4) + other.first(1) - 1)
        run(Queue([]), Queue([2, 1]))
        """,
    )
    assert "return not" not in linked


def test_an_expression_is_evaluated_once(same) -> None:
    same(
        "next 2 next 4 16",
        main="""
        def following():
            print("next")
            return 2
        def twice(x):
            return x * x // 2
        def negative(a, b):
            return a - b
        def power(x):
            return x * x
        def run():
            print(twice(following()))
            print(power(following()), power(negative(5, 1)))
        run()
        """,
    )


def test_precedence_stays(same) -> None:
    same(
        "20 -6 True 9 (1, 2)",
        main="""
        def add(a, b):
            return a + b
        def either(a, b):
            return a or b
        def pair(a, b):
            return a, b
        def run(x, y):
            print(add(x, y) * 4, -add(x, y + 1), not either(x - x, y - y), add(x, y) + x + x,
                  pair(1, 2))
        run(2, 3)
        """,
    )


def test_a_method_that_an_object_of_others_has_too(same) -> None:
    same(
        "[3, 1] 2 got",
        main="""
        class Shelf:
            def __init__(self):
                self.rows = [3, 1]
            def pop(self):
                return "got"
            def index(self, x):
                return self.rows.index(x) + 1
        shelf = Shelf()
        def run():
            rows = [3, 1, 2]
            last = rows.pop()
            print(rows, last if shelf.index(1) == 2 else 0, shelf.pop())
        run()
        """,
    )


def test_functions_that_are_handed_on_or_decorated_stay(same) -> None:
    same(
        "[2, 3] 6 4 [3, 2, 1]",
        main="""
        def up(x):
            return x + 1
        def twice(function):
            def both(x):
                return function(function(x))
            return both
        @twice
        def double(x):
            return x + 2
        def key(x):
            return -x
        def run():
            print(list(map(up, [1, 2])), double(2), (lambda f: f(3))(up))
            print(sorted([1, 2, 3], key=key))
        run()
        """,
    )


def test_an_exception_within_is_caught_around_the_call(same) -> None:
    same(
        "caught 3 4 after",
        main="""
        class Stop(Exception):
            pass
        def check(x):
            if x > 2:
                raise Stop(x)
            return x
        def run():
            for x in (1, 3):
                try:
                    value = check(x)
                except Stop as e:
                    print("caught", e.args[0], value + 3)
                else:
                    value = 1
            print("after")
        run()
        """,
    )


def test_unreturned_and_unwanted_results(same) -> None:
    same(
        "None 1 [1] None",
        main="""
        seen = []
        def note(x):
            seen.append(x)
        def see(x):
            x = [x]
            seen.append(x[0])
            return len(seen)
        def empty(x):
            pass
        def run():
            a = note(1)
            del seen[0]
            see(1)
            b = empty(2)
            print(a, len(seen), seen, b)
        run()
        """,
    )


def test_a_coroutine_that_is_awaited_at_one_place_is_put_there(same) -> None:
    linked = same(
        "begun 0 1 2 first 3 True handed on None 7",
        main="""
        import asyncio
        async def wait(n):
            for i in range(n):
                print(i, end=" ")
                await asyncio.sleep(0)
                if i == 5:
                    return "late"
            return "first"
        async def is_third(value):
            await asyncio.sleep(0)
            return value == 3
        async def task(told):
            print(told, end=" ")
        async def nothing():
            await asyncio.sleep(0)
        async def make():
            return 7
        async def run():
            print("begun", end=" ")
            print(await wait(3), end=" ")
            value = 3
            if value and await is_third(value):
                print(value, True, end=" ")
            await asyncio.create_task(task("handed on"))
            waits = make()
            print(await nothing(), await waits)
        asyncio.run(run())
        """,
    )
    coroutines = [n for n in ast.walk(ast.parse(linked)) if isinstance(n, ast.AsyncFunctionDef)]
    assert len(coroutines) == 3  # run, and those that are handed on


def test_calls_in_the_midst_of_conditions_and_loops(same) -> None:
    linked = same(
        "ask 1 ask 2 ask 3 both none 4 later 1 7 None",
        main="""
        asked = []
        def is_done(most):
            asked.append("ask")
            print("ask", len(asked), end=" ")
            return len(asked) == most
        def both(a):
            for value in a:
                if value > 2:
                    return True
            return False
        def none(a):
            if a:
                if a > 5:
                    return 5
                a += 1
            return a
        def many(a):
            for b in a:
                for c in b:
                    if c == 7:
                        return c
        def add(a):
            return sum([b for b in a if b])
        def quiet(a):
            if a:
                return 1
            print("never")
        def run(values):
            while not is_done(3):
                pass
            if values and both(values):
                print("both", end=" ")
            number = none(3) if values else 0
            if not values or number == 4:
                print("none", number, end=" ")
            total = 0
            total += add(values) and 1
            for part in ("later", total):
                print(part, end=" ")
            print(many([[1], [7]]), end=" ")
            ended = quiet(values)
            print(None if ended == 1 else ended)
        run([1, 3])
        """,
    )
    assert functions(linked) <= 2  # of eight


def test_a_call_that_changes_what_its_result_is_added_to(same) -> None:
    same(
        "3 12",
        main="""
        total = 1
        def change(values):
            values.append(10)
            for value in values:
                reset(value)
            return 2
        def reset(value):
            global total
            total = value
        def run(values):
            global total
            total += change(values)
            print(total, end=" ")
            reset(10)
            total += 2
            print(total)
        run([])
        """,
    )


def test_a_method_that_is_asked_for_by_a_function_from_elsewhere(same) -> None:
    things = """
        class Thing:
            def tell(self, text):
                for part in text:
                    print(part, end=" ")
                    if part == "c":
                        return
        thing = Thing()
        def tell_all(texts):
            for text in texts:
                thing.tell(text)
                thing.tell("b")
        """
    main = """
        from things import tell_all
        def run(texts):
            if len(texts) == 1:
                tell_all(texts)
                print("end")
        run(["a"])
        """
    same("a b end", things=things, main=main)


@pytest.mark.slow
@pytest.mark.parametrize("seed", (*range(sample.seeds(20)), 2242, 2276, 3238))
def test_random_programs_do_the_same_when_they_are_linked(tmp_path, seed) -> None:
    running.compare(tmp_path, random_programs.Writer(seed).sources)

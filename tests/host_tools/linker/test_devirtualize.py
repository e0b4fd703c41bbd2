"""The linker tells methods of one name apart by the class of their receiver."""

import pytest

from tests.host_tools.linker import random_objects, running
from tests.support.runner import sample


def test_methods_that_are_called_from_one_place_each_are_put_there(same) -> None:
    linked = same(
        "3 open 4 shut",
        main="""
        class Door:
            def __init__(self, size):
                self.size = size
            def look_at(self):
                print(self.size, "open")
        class Gate:
            def __init__(self, size):
                self.size = size
            def look_at(self):
                print(self.size, "shut")
        class House:
            def __init__(self, door):
                self.door = door
                self.gate = Gate(4)
            def show(self):
                self.door.look_at()
                self.gate.look_at()
        House(Door(3)).show()
        """,
    )
    assert linked.count("def ") == 4, linked  # the constructors, and `show`


def test_tuples_and_attributes_of_classes_do_not_hide_the_receiver(same) -> None:
    linked = same(
        "open shut",
        main="""
        class Door:
            def look_at(self):
                print("open")
        class Gate:
            def look_at(self):
                print("shut")
        class House:
            def __init__(self, door):
                self.door, self.gate = door, Gate()
        House.size = [Door(), Gate()]
        house = House(Door())
        def show():
            house.door.look_at()
            house.gate.look_at()
        show()
        """,
    )
    assert linked.count("def ") == 2, linked


def test_what_any_of_them_may_be_asked_keeps_one_name(same) -> None:
    same(
        "cat dog cat bird dog cat",
        main="""
        class Dog:
            def call_out(self):
                return "dog"
        class Cat:
            def call_out(self):
                return "cat"
        class Bird:
            def call_out(self):
                return "bird"
        def pick(number):
            return Dog() if number else Cat()
        def each(animals):
            for animal in animals:
                yield animal.call_out()
        class Pet:
            pass
        pet = Pet()
        pet.own = Bird()
        kept = {1: Dog()}
        print(pick(0).call_out(), pick(1).call_out(), *each([Cat()]), pet.own.call_out(),
              kept.get(1, pet).call_out(), (lambda x=Cat(): x)().call_out())
        """,
    )


def test_classes_that_a_function_makes(same) -> None:
    same(
        "inner outer",
        main="""
        class Outer:
            def tell_name(self):
                return "outer"
        class Third:
            def tell_name(self):
                return "third"
        def make():
            class Inner:
                def tell_name(self):
                    return "inner"
            return Inner()
        print(*[found.tell_name() for found in (make(), Outer())])
        """,
    )


def test_what_an_exception_brings_along(same) -> None:
    same(
        "one two",
        main="""
        class One:
            def tell_name(self):
                return "one"
        class Two:
            def tell_name(self):
                return "two"
        class Found(Exception):
            pass
        def search(what):
            try:
                raise Found(what)
            except Found as e:
                return e.args[0].tell_name()
        print(search(One()), Two().tell_name())
        """,
    )


@pytest.mark.slow
@pytest.mark.parametrize("seed", (*range(sample.seeds(20)), 30, 33, 129))
def test_objects_that_go_from_hand_to_hand(tmp_path, seed) -> None:
    running.compare(tmp_path, {"main": random_objects.Writer(seed).source})

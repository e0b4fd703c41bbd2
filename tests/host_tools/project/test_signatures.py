"""The pages of the four things that an app declares have one form, and the code's signatures."""

import inspect
import re

import pytest

from host_tools import manual
from raft import Node

METHODS = "output", "schedule", "setting", "reading"


def without_annotations(function: object) -> list[tuple[str, object, object]]:
    assert callable(function)
    return [(p.name, p.kind, p.default) for p in inspect.signature(function).parameters.values()]


def signature_in(text: str, method: str) -> list[tuple[str, object, object]]:
    (arguments,) = re.findall(rf"node\.{method}\((.*?)\)", text, re.S)
    return without_annotations(eval(f"(lambda self, {arguments}: None)"))


@pytest.mark.parametrize("method", METHODS)
def test_a_page_shows_the_signature_and_explains_each_argument(method: str) -> None:
    text = manual.markdown(f"{method}s", "arguments")
    _, signature, explanations, *_ = text.split("\n\n")
    actual = without_annotations(getattr(Node, method))

    assert signature_in(signature, method) == actual
    explained = re.findall(r"\w+", " ".join(re.findall(r"^- (.+?):", explanations, re.M)))
    assert sorted(explained) == sorted(name for name, _, _ in actual[1:])


@pytest.mark.parametrize("method", METHODS)
def test_a_page_begins_with_an_example_and_the_arguments(method: str) -> None:
    _, example, arguments, *_ = manual.sections(f"{method}s")

    assert (example.heading, arguments.heading) == ("Example", "Arguments")
    assert f"node.{method}(" in example.source

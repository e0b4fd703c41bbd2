"""Shared values are written and read alike by CPython and MicroPython."""

import json
import random

from raft.app.data.shared import decoded, encoded
from raft.state.json_text import read_value
from tests.support.portable.asserts import raises

PORTABLE = True

SPROUT = "\U0001f331"
INFINITY = float("inf")


def test_values_are_written_alike_and_come_back() -> None:
    for value, text in (
        ([SPROUT, "\xe4\ud55c"], '["%s", "\xe4\ud55c"]' % SPROUT),
        ({SPROUT: '\\ud83c\n\0"'}, '{"%s": "\\\\ud83c\\n\\u0000\\""}' % SPROUT),
        ([INFINITY, -INFINITY, 1.5, True, None], "[1e999, -1e999, 1.5, true, null]"),
        (INFINITY, "1e999"),
    ):
        assert encoded(value) == text.encode() and decoded(text.encode()) == value, text
    assert encoded({1: (b"a",)}) == b'{"1": ["a"]}'
    assert encoded(json.loads('"\\ud83c\\udf31"')) == encoded(SPROUT)


def test_nan_comes_back() -> None:
    nan = float("nan")
    for value in decoded(encoded(nan)), decoded(encoded([nan]))[0], decoded(b"[nan]")[0]:
        assert value != value


def test_what_earlier_versions_have_stored_reads_rightly() -> None:
    for data, value in (
        (b'"\\ud83c\\udf31"', SPROUT),
        (b'{"\\uD83C\\uDF31": ["\\u00e4"]}', {SPROUT: ["\xe4"]}),
        (b'["\xed\xa0\xbc\xed\xbc\xb1", "Shed"]', [SPROUT, "Shed"]),
        (b"[Infinity, -inf]", [INFINITY, -INFINITY]),
        (b'"a\nb"', "a\nb"),
        (b"[ 1.50 ,\n{ } , 1E2 ]", [1.5, {}, 100]),
    ):
        assert decoded(data) == value, data


def test_what_is_no_json_is_text() -> None:
    for text in [
        "[1 2]",
        "[12:30]",
        "[1,]",
        "{1:2}",
        "[[1]",
        '{"a"}',
        "[06]",
        "1.",
        "-.5",
        '"C:\\data"',
        '"\\u00zz"',
    ]:
        assert decoded(text.encode()) == text, text


def test_what_json_cannot_say_is_refused() -> None:
    for value in {1}, [bytearray(1)], {"a": object()}, range(2):
        raises(TypeError, encoded, value)
    raises(ValueError, encoded, b"\xff")


def test_the_short_path_agrees_with_the_parser_on_damaged_json() -> None:
    random.seed(1)
    whole = '[10, {"a": [true, -2.5], "b\\n": null}, "\\ud83c\\udf31"]', '{"k": [0, "v"]}'
    for _ in range(500):
        text = random.choice(whole)
        at = random.randint(1, len(text) - 1)
        text = text[:at] + random.choice(' ,:[]{}"0.\\') + text[at + random.randint(0, 2) :]
        assert decoded(text.encode()) == read_value(text.encode()), text

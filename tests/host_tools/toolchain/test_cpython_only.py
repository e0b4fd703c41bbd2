"""Names that only CPython has."""

import ast

import pytest

from host_tools.toolchain.analysis import app_warnings, cpython_only, estimate


def test_a_name_of_a_recent_micropython_is_given_with_its_version():
    assert "MicroPython 1.30" in cpython_only.Use("a.py", 1, 1, "asyncio.Queue").advice


@pytest.mark.parametrize(
    "source, names",
    [
        ("str(7).zfill(2).title()", "title zfill"),
        ("try: f()\nexcept FileNotFoundError: pass", "FileNotFoundError"),
        ("import uasyncio as aio\naio.Queue()", "asyncio.Queue"),
        ("from math import hypot, sqrt", "math.hypot"),
        ("import random\nrandom.shuffle(x)", ""),  # the app supplies that module
        ("def zfill(text): pass\nhelper.zfill(x)", ""),
        ("page.title, menu.title('Pump')", ""),
        ("from asyncio import TimeoutError\nraise TimeoutError", ""),
        ("try: from math import gcd\nexcept ImportError: pass", ""),
        ("if hasattr(x, 'bit_length'): x.bit_length()", ""),
        ("if sys.implementation.name != 'micropython': x.zfill(2)", ""),
        ("import asyncio\ndef f(queue: asyncio.Queue): pass", ""),
    ],
)
def test_names(source, names):
    trees = {"mine.py": ast.parse(source), "lib/random.py": ast.parse("")}

    assert [use.name for use in cpython_only.find(trees)] == names.split()


def test_the_warning_has_the_line_and_advice(tmp_path):
    (tmp_path / "mine.py").write_text("print(\n    '7'.zfill(2))")

    assert app_warnings.find(estimate.describe(tmp_path / "mine.py", {}, 1)) == [
        'apps/mine.py, line 2: MicroPython has no `zfill`: write "%02d" % number'
    ]

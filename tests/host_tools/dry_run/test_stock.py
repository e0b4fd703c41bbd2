"""The records of what MicroPython has and accepts are true, and as generated."""

import pytest

from host_tools.dry_run import stock
from tests.host_tools.dry_run import records
from tests.support.runner import needs

pytestmark = pytest.mark.slow


def test_the_names_include_those_of_the_stubs_that_lint_uses():
    recorded, published = stock.read(stock.NAMES_FILE), records.names([*records.TYPINGS.iterdir()])

    assert "sleep_ms" in published["time"] and "measure" in published["DHT22"]
    assert not {key: lack for key in published if (lack := published[key] - recorded[key])}


def test_no_interpreter_accepts_more_than_is_recorded():
    needs.need_micropython()

    accepted = records.accepted(records.interpreters())

    assert accepted.keys() == stock.read(stock.OPERATIONS_FILE).keys()
    for operation, cases in accepted.items():
        assert not any(stock.fails_too(operation, one.split("+"), TypeError()) for one in cases)
    assert stock.fails_too("Add", ["int", "str"], TypeError())

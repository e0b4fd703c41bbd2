"""Two portable tests, of which one fails: `test_portable.py` checks how that is reported."""

PORTABLE = True


def check(value: int) -> None:
    assert value == 2, "two expected"


def test_that_passes() -> None:
    check(2)


def test_that_fails() -> None:
    check(1)

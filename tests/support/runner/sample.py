"""Lets a test run fewer random seeds under `--sample`; portable."""

is_on = False  # conftest.py sets it before the tests are imported


def seeds(count: int) -> int:
    """Return how many of `count` seeds to run. Use it only where no single seed is needed."""
    return max(1, count // 4) if is_on else count

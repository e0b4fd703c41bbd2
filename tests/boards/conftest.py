"""What tests of boards leave behind."""

from collections.abc import Iterator

import pytest

from tests.boards import callers
from tests.support.release import release  # noqa: F401


@pytest.fixture(autouse=True)
def own_world() -> Iterator[None]:
    """Clients of later tests are no part of a world that one has made."""
    yield
    callers.give_back()

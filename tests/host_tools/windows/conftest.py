from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.host_tools.windows import wine


@pytest.fixture(scope="session", autouse=True)
def windows() -> Iterator[None]:
    with wine.booted():
        yield


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """Its name has a space, and letters that code page 1252 lacks."""
    made = tmp_path / "szklarnia Łódź"
    made.mkdir()
    return made


def pytest_terminal_summary(terminalreporter):
    terminalreporter.write_line(f"Wine: {len(wine.second_tries)} commands were started again")
    for command in wine.second_tries:
        terminalreporter.write_line(command)

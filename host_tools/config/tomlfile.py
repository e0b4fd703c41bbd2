"""Files that users edit, as their tools save them; settings in TOML.

What is wrong in one is reported by its line if it is syntax, and else by section and key.
"""

import json
import re
import tomllib
from pathlib import Path
from typing import Any, NoReturn

# What two characters between double quotes make, \b \t \n \f \r and \e: nobody means that
ESCAPED = re.compile("[\b\t\n\f\r\x1b]")
LONG_KEY = re.compile(r"""^[ \t\[]*+(?:[\w"' \t-]++\.){200}""", re.M)
USE_SINGLE = "between double quotes a backslash changes what follows: use single quotes, 'so'"
VALUES = ': text needs straight quotes, "so", and true and false are in lower case'
ROOT = "the file"
NOT_TEXT = (
    "{}: line {}: this is not UTF-8, perhaps an old code page: save the file as UTF-8 in your "
    "editor"
)
MAX_BYTES = 512 * 1024
MAX_DEPTH = 16  # of tables and arrays within each other; a board reads them recursively


class FileError(Exception):
    """A file can't be used; the message names the file, the key and the remedy."""


class Table:
    """A section of the file `path`, whose `title` is for error messages, of the type `error`."""

    def __init__(
        self, path: Path, title: str, values: dict[str, Any], error: type[FileError]
    ) -> None:
        self.path = path
        self.title = title
        self.values = values
        self._error = error

    def fail(self, key: str, problem: str) -> NoReturn:
        raise self._error(self.message(key, problem))

    def message(self, key: str, problem: str) -> str:
        return f"{self.path}: {self.title}: {key} {problem}"

    def known(self, *keys: str) -> None:
        for key in self.values:
            if key not in keys:
                self.fail(key, f"is not known here: remove it, or is it one of {', '.join(keys)}?")

    def table(self, key: str, default: dict[str, Any] | None = None) -> "Table":
        value = self.values.get(key, default)
        if not isinstance(value, dict):
            self.fail(key, f"is missing: add a section [{key}]")
        return Table(self.path, f"[{key}]", value, self._error)

    def inner(self, key: str) -> "Table":
        """A table within this section."""
        return Table(self.path, self.title, self.values[key], self._error)

    def entries(self, key: str) -> list["Table"]:
        """The sections [[key]], of which there is at least one."""
        entries = self.values.get(key)
        if not isinstance(entries, list) or not all(isinstance(e, dict) for e in entries):
            self.fail(key, f"is missing: add a section [[{key}]] for each {key}")
        return [
            Table(self.path, f"[[{key}]] number {position}", values, self._error)
            for position, values in enumerate(entries, 1)
        ]

    def text(self, key: str, such: str = "") -> str:
        """such: an example, for who gives none."""
        value = self.values.get(key)
        if not isinstance(value, str) or not value:
            self.fail(key, f"is {'missing' if value is None else repr(value)}: give a string{such}")
        self.check_escapes(key)
        return value

    def check_escapes(self, key: str) -> None:
        """No backslash may have made something else of that text, which isn't told."""
        value = self.values.get(key)
        if isinstance(value, str) and ESCAPED.search(value):
            self.fail(key, f"has a line end, a tab or the like in it: {USE_SINGLE}")

    def number(self, key: str, low: int, high: int, default: int | None = None) -> int:
        value = self.values.get(key, default)
        if value is None:
            self.fail(key, f"is missing: set it to a number from {low} to {high}")
        if not isinstance(value, int) or isinstance(value, bool) or not low <= value <= high:
            self.fail(key, f"is {value!r}, and must be a number from {low} to {high}")
        return value

    def flag(self, key: str, default: bool = False) -> bool:
        value = self.values.get(key, default)
        if not isinstance(value, bool):
            self.fail(key, f"is {value!r}, and must be true or false")
        return value

    def election_ms(
        self, heartbeat_ms: int, default: tuple[int, int] | None = None
    ) -> tuple[int, int]:
        match self.values.get("election_ms", default and list(default)):
            case [int(low), int(high)] if 2 * heartbeat_ms < low <= high <= 60_000:
                return low, high
        self.fail(
            "election_ms",
            "must be two numbers such as [150, 300], the first more than twice heartbeat_ms "
            f"({heartbeat_ms}) and not above the second",
        )


def read(path: Path, absent: str, error: type[FileError]) -> Table:
    """The whole file as a table. absent: what to do if there is none. Raises `error`."""
    return parse(path, read_text(path, absent, error), error)


def parse(path: Path, text: str, error: type[FileError]) -> Table:
    """The same for a text that is to be that file's. Raises `error`."""
    too_deep = error(f"{path} has tables or arrays more than {MAX_DEPTH} deep: flatten them")
    if LONG_KEY.search(text):  # which takes tomllib time and memory by its square
        raise too_deep
    try:
        values = tomllib.loads(text)
    except RecursionError:
        raise too_deep from None
    except ValueError as e:  # a TOMLDecodeError, or a number of thousands of digits
        hint = VALUES if "Invalid value" in str(e) else ""
        raise error(f"{path} is not valid TOML: {e}{hint}") from e
    if _is_deeper(values, MAX_DEPTH):
        raise too_deep
    return Table(path, ROOT, values, error)


def _is_deeper(value: Any, depth: int) -> bool:
    if not isinstance(value, dict | list):
        return False
    inner = value.values() if isinstance(value, dict) else value
    return depth < 0 or any(_is_deeper(item, depth - 1) for item in inner)


def read_text(path: Path, absent: str, error: type[FileError]) -> str:
    """What is in a file that somebody has edited, with line ends as Python has them.

    absent: what to do if there is none. Raises `error`.
    """
    try:
        with path.open("rb") as file:
            data = file.read(MAX_BYTES + 1)
    except FileNotFoundError:
        raise error(f"{path} does not exist: {absent}") from None
    except OSError as e:
        raise error(f"{path} can't be read ({e.strerror}): it must be a file, and yours") from e
    if len(data) > MAX_BYTES:
        raise error(f"{path} has more than {MAX_BYTES >> 10} KB: is it the right file?")
    return decode(path, data, error)


def decode(path: Path | str, data: bytes, error: type[FileError]) -> str:
    """The same for the bytes of a file. Raises `error`."""
    try:
        text = data.decode(json.detect_encoding(data))
    except UnicodeDecodeError as e:
        raise error(NOT_TEXT.format(path, e.object.count(b"\n", 0, e.start) + 1)) from None
    if "\0" in text:  # as when PowerShell's >> has appended UTF-16 to UTF-8
        raise error(NOT_TEXT.format(path, text.count("\n", 0, text.index("\0")) + 1))
    return text.replace("\r\n", "\n").replace("\r", "\n")

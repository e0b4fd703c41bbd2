"""Finds the files that MicroPython compiles and this Python doesn't, so that no test runs them."""

import sys
import warnings
from collections.abc import Iterator
from pathlib import Path

from host_tools import syntax
from host_tools.toolchain.analysis import conflicts
from host_tools.toolchain.apps import app_folder

F_STRING = "inside an f-string's braces, use the other kind of quotes, and no backslash"


def mistakes(main: Path) -> Iterator[str]:
    """main: of an app that MicroPython compiles. Raises BuildError."""
    for path, file in conflicts.sources_beside(main).items():
        source = app_folder.source(file).decode(errors="replace")
        try:
            with warnings.catch_warnings(action="ignore"):
                compile(syntax.parse(source), path, "exec", dont_inherit=True)
        except SyntaxError as e:
            remedy = F_STRING if "f-string" in e.msg else "write it as both Pythons accept it"
            yield (
                f"{app_folder.APPS}/{path}, line {e.lineno}: Python 3.{sys.version_info.minor} "
                f"can't compile this ({e.msg}), so no check or test can run it: {remedy}"
            )

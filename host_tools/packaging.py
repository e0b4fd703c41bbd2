"""Puts what the host tools run and deploy into their package; setuptools calls it.

In the repository `firmware/` and `boards/` lie beside `host_tools/`, where an editable install
leaves them. `folders.py` finds them in either place.
"""

import os
import shutil
from pathlib import Path

from setuptools.command.build_py import build_py

FOLDERS = ("firmware", "boards")
SUFFIXES = (".py", ".pyi", ".typed", ".toml", ".csv")
SHIPPED = Path("host_tools", "shipped")
LIBRARY = Path("firmware", "raft")


def files() -> list[Path]:
    """What goes into the package beside its modules, by its place in the repository."""
    found = [file for folder in FOLDERS for file in Path(folder).rglob("*")]
    manual = [Path("README.md"), *Path("host_tools", "manual").glob("*.md")]
    return sorted([file for file in found if file.suffix in SUFFIXES] + manual)


class BuildWhole(build_py):  # type: ignore[misc]
    """Builds the package with all that it needs."""

    def run(self) -> None:
        if self.editable_mode:
            super().run()
            self._write_paths()
        else:
            self._remove_earlier_build()
            super().run()
            for file in files():
                self._copy(file, SHIPPED / file)
                if file.is_relative_to(LIBRARY):  # for `import raft`, in an editor or a test
                    self._copy(file, file.relative_to(LIBRARY.parent))

    def _remove_earlier_build(self) -> None:
        """pip builds inside a checkout, and would also install what an older version left there."""
        for package in SHIPPED.parent.name, LIBRARY.name:
            if (folder := Path(self.build_lib, package)).exists():
                shutil.rmtree(folder)

    def _write_paths(self) -> None:
        """Name the checkout in a .pth file: type checkers can't follow setuptools' import hook."""
        # An installer copies the wheel's folder NAME.data/purelib into site-packages.
        folder = Path(self.get_finalized_command("install").install_data).with_name("purelib")
        folder.mkdir(parents=True, exist_ok=True)
        paths = f"{Path.cwd()}\n{LIBRARY.parent.resolve()}\n"
        (folder / "raft_esp32.pth").write_text(paths, encoding="locale")

    def _copy(self, file: Path, place: Path) -> None:
        to = Path(self.build_lib) / place
        to.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(file, to)

    def get_source_files(self) -> list[str]:
        """Of the sdist, too."""
        return [*super().get_source_files(), *map(os.fspath, files())]

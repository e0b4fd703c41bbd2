"""A Windows with the project installed as README says: a virtual environment, and pip."""

import os
import re
import shutil
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from typing import TypeVar

from tests.host_tools.installation import ways
from tests.host_tools.windows.downloads import (
    CIPHER_FOR_WINE,
    FOLDER,
    PYTHON,
    WHEELS,
    is_made,
    mark_made,
    wine_programs,
)
from tests.support.processes.terminals import Shown, on_terminal

T = TypeVar("T")

PREFIX = FOLDER / "prefix"
VENV = PREFIX / "drive_c" / "Raft für Windows"  # as many users' folders, it has a space and more
PYTHON_EXE, RAFTCTL = VENV / "Scripts" / "python.exe", VENV / "Scripts" / "raftctl.exe"
PATIENCE_S = 600.0
LOOK_S = 0.05
PATIENT = "--timeout", "120"  # options of raftctl
PROGRAMS = Path(__file__).with_name("programs")
# A session's leader gets Ctrl-C from the first terminal that it opens.
TAKE_TERMINAL = "sh", "-c", ': < "$(tty)"; exec "$@"', "sh"
CTRL_C = b"\x03"
SITECUSTOMIZE = PROGRAMS / "sitecustomize.py"

second_tries: list[str] = []  # the summary names them, lest they hide a fault of raftctl


def command(program: str | Path, *arguments: str | Path) -> list[str]:
    """Paths among the arguments become those of Windows."""
    programs = wine_programs()
    assert programs, "run `make test-windows`"
    words = [path(w) if isinstance(w, Path) else w for w in (program, *arguments)]
    return [*_fixed_addresses(), programs[0], *words]


@cache
def _fixed_addresses() -> list[str]:
    """Debian's Wine has no preloader, so a random layout may take addresses that Windows needs."""
    prefix = ["setarch", "-R"]
    is_allowed = shutil.which("setarch") and not subprocess.call([*prefix, "true"])
    return prefix if is_allowed else []


def path(file: Path) -> str:
    drive = PREFIX / "drive_c"
    text = f"C:/{file.relative_to(drive)}" if file.is_relative_to(drive) else f"Z:{file}"
    return text.replace("/", "\\")


def environment(**more: str) -> dict[str, str]:
    """With little of ours: no setting of Python or pip, and no display."""
    return {
        "PATH": os.defpath,
        "HOME": str(FOLDER),
        "LC_ALL": "C.UTF-8",  # of arguments and file names; Windows' code page is still 1252
        "WINEPREFIX": str(PREFIX),
        "WINEDEBUG": "-all,err+virtual",
        "WINEDLLOVERRIDES": "mscoree,mshtml,winemenubuilder.exe=",  # no .NET, browser or menus
        **more,
    }


def until(look: Callable[[], T], told: Callable[[], object] = str) -> T:
    """The first true result. told: what to show if there is none."""
    end = time.monotonic() + PATIENCE_S
    while not (found := look()):
        assert time.monotonic() < end, told()
        time.sleep(LOOK_S)
    return found


class Program:
    """A running program of Windows; a context manager that kills it.

    Its output goes to pipes: under Wine, CPython doesn't start with a file of Linux there.
    """

    def __init__(self, *words: str | Path, folder: Path, **variables: str) -> None:
        self.process = subprocess.Popen(
            command(*words), cwd=folder, env=environment(**variables), start_new_session=True,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
        )  # fmt: skip
        assert self.process.stdout and self.process.stderr
        self._pipes = self.process.stdout, self.process.stderr
        self._received = bytearray(), bytearray()
        for pipe in self._pipes:
            os.set_blocking(pipe.fileno(), False)
        self._is_over = threading.Event()
        self._lock = threading.Lock()
        self._reader = threading.Thread(target=self._keep_reading)
        self._reader.start()

    def __enter__(self) -> "Program":
        return self

    def __exit__(self, *exc_info: object) -> None:
        self.kill()
        self._is_over.set()
        self._reader.join()
        self._read()
        for pipe in self._pipes:
            pipe.close()

    def __str__(self) -> str:
        head = f"{self.process.args}, status {self.process.poll()}"
        return f"{head}:\n{self.out[-4000:]}\n{self.err[-4000:]}"

    def _keep_reading(self) -> None:
        """Never up to their end: Wine's own background processes may keep the pipes open."""
        while not self._is_over.wait(LOOK_S):
            self._read()

    def _read(self) -> list[str]:
        with self._lock:
            for pipe, received in zip(self._pipes, self._received):
                while not pipe.closed and (data := pipe.read()):
                    received += data
            return [data.decode(errors="replace").replace("\r\n", "\n") for data in self._received]

    @property
    def out(self) -> str:
        return self._read()[0]

    @property
    def err(self) -> str:
        return self._read()[1]

    @property
    def lines(self) -> list[str]:
        """Those that are complete."""
        return self.out.split("\n")[:-1]

    def kill(self) -> None:
        """As Task Manager does: only this process, which gets no notice."""
        self.process.kill()
        self.process.wait()

    def until(self, look: Callable[[], T]) -> T:
        def checked() -> T:
            has_ended = self.process.poll() is not None
            found = look()
            assert found or not has_ended, str(self)
            return found

        return until(checked, self.__str__)

    def until_printed(self, text: str) -> None:
        self.until(lambda: text in self.out)

    def wait(self) -> int:
        until(lambda: self.process.poll() is not None, self.__str__)
        return self.process.returncode


def run(*words: str | Path, folder: Path = FOLDER, status: int = 0, **variables: str) -> str:
    """The output of a program that must end with that status; with its errors unless that is 0."""
    began = time.monotonic()
    with Program(*words, folder=folder, **variables) as program:
        has_failed = program.wait() != status
    if has_failed and not program.out + program.err:
        # Seen under Wine once in some hundred starts; Python itself never fails without a word.
        second_tries.append(str(program))
        with Program(*words, folder=folder, **variables) as program:
            program.wait()
    assert program.wait() == status, str(program)
    print(f"{time.monotonic() - began:5.1f} s", *words[1:5])
    return program.out + (program.err if status else "")


def _server(option: str) -> None:
    programs = wine_programs()
    assert programs, "run `make test-windows`"
    subprocess.run(
        [programs[1], option], env=environment(), timeout=PATIENCE_S,
        stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
    )  # fmt: skip


def _shut_down() -> None:
    """End every process of this prefix."""
    _server("-k")
    _server("-w")


@contextmanager
def booted() -> Iterator[None]:
    """Wine's server opens all sockets, so it has to be started in the tests' own network."""
    source = wine_programs(), PYTHON.stat().st_mtime, WHEELS.stat().st_mtime
    is_new = not is_made(PREFIX, source)
    if PREFIX.exists():
        _shut_down()  # what an interrupted run has left
        if is_new:
            shutil.rmtree(PREFIX)
    PREFIX.mkdir(exist_ok=True)
    _server("-p")
    try:
        run("winecfg", "-v", "win10")
        if is_new:
            run(PYTHON / "python.exe", "-m", "venv", VENV)
        shutil.copy(SITECUSTOMIZE, VENV / "Lib" / "site-packages")
        _install()
        mark_made(PREFIX, source)
        yield
    finally:
        _shut_down()


def _install() -> None:
    pip = (PYTHON_EXE, "-m", "pip", "--disable-pip-version-check")
    with tempfile.TemporaryDirectory() as folder:
        wheel = Path(ways.wheel(Path(folder), "--no-build-isolation", "--no-index"))
        run(*pip, "uninstall", "--yes", "raft-esp32")
        run(*pip, "install", "--no-index", "--find-links", WHEELS, path(wheel), "pytest")
        run(*pip, "install", "--no-index", "--find-links", WHEELS, "--no-deps", CIPHER_FOR_WINE)


@contextmanager
def on_console(
    *words: str | Path, folder: Path
) -> Iterator[tuple[Shown, "subprocess.Popen[bytes]"]]:
    """A program in a console of its own, which Wine draws on a terminal."""
    with on_terminal([*TAKE_TERMINAL, *command(*words)], environment(), folder) as (shown, process):
        try:
            yield shown, process
        finally:
            process.kill()


def until_shown(shown: Shown, pattern: str) -> "re.Match[str]":
    """The console writes blanks as movements of the cursor, so the pattern must have none."""

    def look() -> "re.Match[str] | None":
        while shown.read(0):
            pass
        return re.search(pattern, re.sub(r"\x1b\[[0-9;?]*[a-zA-Z]|[ \r\n]", "", shown.text))

    match = until(look, lambda: shown.text[-4000:])
    assert match
    return match


def until_ended(shown: Shown, process: "subprocess.Popen[bytes]") -> int:
    """Its exit status. The terminal is read meanwhile, or the program would wait for that."""

    def look() -> bool:
        while shown.read(0):
            pass
        return process.poll() is not None

    until(look, lambda: shown.text[-4000:])
    return process.returncode

"""The project as it gets onto other machines: into a virtual environment, without the checkout."""

import shutil
import subprocess
import sys
import sysconfig
import venv
from collections.abc import Callable, Sequence
from pathlib import Path

from host_tools.local.supervisor import PROJECT

# Of a checkout, what isn't in git
LEFT_OUT = (".git", ".venv", ".tools", "build", "*.egg-info", "__pycache__", ".*_cache")
SDIST = "import sys; from setuptools import build_meta; print(build_meta.build_sdist(sys.argv[1]))"
EDITABLE = SDIST.replace("build_sdist", "build_editable")


def run(
    *command: str | Path, cwd: Path | None = None, status: int = 0, with_stderr: bool = False
) -> str:
    done = subprocess.run(command, cwd=cwd, capture_output=True, text=True)
    assert done.returncode == status, (command, done.stdout[-3000:], done.stderr[-3000:])
    return done.stdout + done.stderr * with_stderr


def copied(folder: Path) -> Path:
    """The sources, where a build may leave what it likes."""
    to = folder / "sources"

    def left_out(folder, names):
        logs = ["state"] if Path(folder) == PROJECT else []  # of local nodes
        return shutil.ignore_patterns(*LEFT_OUT, *logs)(folder, names)

    shutil.copytree(PROJECT, to, ignore=left_out)
    return to


def wheel(folder: Path, *options: str) -> str:
    return wheel_of(copied(folder), folder, *options)


def wheel_of(sources: Path, folder: Path, *options: str) -> str:
    pip = (sys.executable, "-m", "pip", "wheel", "--quiet", "--no-deps", *options)
    run(*pip, "--wheel-dir", folder, sources)
    return str(next(folder.glob("*.whl")))


def sdist(folder: Path, *options: str) -> str:
    return str(folder / run(sys.executable, "-c", SDIST, folder, cwd=copied(folder)).split()[-1])


def editable(folder: Path, *options: str) -> str:
    return str(folder / run(sys.executable, "-c", EDITABLE, folder, cwd=copied(folder)).split()[-1])


def git(folder: Path, *options: str) -> str:
    """What is committed."""
    return f"git+{PROJECT.as_uri()}"


WAYS: dict[str, Callable[..., str]] = {"wheel": wheel, "sdist": sdist, "git": git}


def install(way: str, folder: Path, is_offline: bool = False) -> Path:
    """Install it that way into an environment of its own in `folder`; gives its `raftctl`.

    is_offline: the packages that it needs are those of this environment.
    """
    own: Sequence[str] = ("--no-build-isolation", "--no-index") if is_offline else ()
    what = (WAYS | {"editable": editable})[way](folder, *own)
    place = folder / "environment"
    venv.create(place)
    python = place / "bin" / "python"
    pip = (sys.executable, "-m", "pip", "--python", python, "install", "--quiet", *own)
    run(*pip, *(("--no-deps",) if is_offline else ()), what)
    if is_offline:
        packages = run(python, "-c", "import sysconfig; print(sysconfig.get_path('purelib'))")
        others = Path(packages.strip(), "others.pth")
        others.write_text(sysconfig.get_path("purelib"), encoding="utf-8")
    return place / "bin" / "raftctl"

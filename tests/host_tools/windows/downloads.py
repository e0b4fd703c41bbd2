"""Gets CPython and the project's dependencies for Windows into .tools/windows/.

It is a step of its own because the tests have no network.
"""

import platform
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

from host_tools.local.supervisor import PROJECT

FOLDER = PROJECT / ".tools" / "windows"
PYTHON, WHEELS = FOLDER / "python", FOLDER / "wheels"
# Later builds need bcryptprimitives.dll, which every Windows has and Wine 8 lacks.
CIPHER_FOR_WINE = "cryptography==42.0.5"
VERSION = "3.11"  # Wine 8 lacks what `platform` calls from 3.12 on
WITHOUT_WHEEL = "esptool"
# pip chooses dependencies by the system that it runs on, even with --platform.
ONLY_ON_WINDOWS = ("colorama",)
DEBIAN = Path("/usr/lib/wine")
PATIENCE_S = 900
ATTEMPTS = 3


def wine_programs() -> tuple[str, str] | None:
    """Wine and its server."""
    if (DEBIAN / "wine64").exists():
        return str(DEBIAN / "wine64"), str(DEBIAN / "wineserver")
    wine, server = shutil.which("wine64") or shutil.which("wine"), shutil.which("wineserver")
    return (wine, server) if wine and server else None


def requirements() -> list[str]:
    project = tomllib.loads((PROJECT / "pyproject.toml").read_text("utf-8"))["project"]
    return [*project["dependencies"], *ONLY_ON_WINDOWS, "pytest"]


def is_made(folder: Path, source: object) -> bool:
    """Whether the folder was completed, and from that source."""
    stamp = folder / ".made"
    return stamp.exists() and stamp.read_text("utf-8") == repr(source)


def mark_made(folder: Path, source: object) -> None:
    (folder / ".made").write_text(repr(source), "utf-8")


def missing() -> list[str]:
    if (sys.platform, platform.machine()) != ("linux", "x86_64"):
        return ["Linux on x86-64"]
    needed = []
    if not wine_programs():
        needed.append("Wine 8 or later; on Debian and Ubuntu: sudo apt install wine64")
    if not is_made(PYTHON, VERSION) and not shutil.which("micromamba"):
        needed.append("micromamba on PATH, to get conda-forge's CPython for Windows")
    return needed


def download(folder: Path, *commands: list[str | Path]) -> None:
    for _ in range(ATTEMPTS):
        shutil.rmtree(folder, ignore_errors=True)
        for command in commands:
            done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S)
            if done.returncode:
                break
        else:
            return
    sys.exit(f"{done.stdout}{done.stderr}{folder} could not be downloaded: is the network there?")


def main() -> None:
    if needed := missing():
        sys.exit("\n  ".join(["`make test-windows` needs:", *needed]))
    FOLDER.mkdir(parents=True, exist_ok=True)
    if not is_made(PYTHON, VERSION):
        print(f"Getting CPython {VERSION} for Windows into {PYTHON.relative_to(PROJECT)}/ ...")
        download(PYTHON, [
            "micromamba", "create", "--yes", "--root-prefix", FOLDER / "mamba", "--prefix", PYTHON,
            "--platform", "win-64", "--override-channels", "--channel", "conda-forge",
            f"python={VERSION}",
        ])  # fmt: skip
        mark_made(PYTHON, VERSION)
    wanted = requirements()
    if not is_made(WHEELS, [*wanted, CIPHER_FOR_WINE]):
        print(f"Getting packages for Windows into {WHEELS.relative_to(PROJECT)}/ ...")
        pip = [sys.executable, "-m", "pip"]
        sources = [one for one in wanted if one.startswith(WITHOUT_WHEEL)]
        target = ["--platform", "win_amd64", "--python-version", VERSION, "--only-binary", ":all:"]
        download(
            WHEELS,
            [*pip, "wheel", "--no-deps", "--wheel-dir", WHEELS, *sources],
            [*pip, "download", *target, "--find-links", WHEELS, "--dest", WHEELS, *wanted],
            [*pip, "download", *target, "--no-deps", "--dest", WHEELS, CIPHER_FOR_WINE],
        )
        mark_made(WHEELS, [*wanted, CIPHER_FOR_WINE])


if __name__ == "__main__":
    main()

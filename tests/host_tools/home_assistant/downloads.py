"""Gets Home Assistant, and the CPython that it needs, into .tools/home-assistant/.

It is a step of its own because the tests have no network.
"""

import shutil
import sys

from host_tools.local.supervisor import PROJECT
from tests.boards.apps import broker
from tests.host_tools.windows.downloads import download, is_made, mark_made

FOLDER = PROJECT / ".tools" / "home-assistant"
PREFIX = FOLDER / "python"
PYTHON = PREFIX / "bin" / "python"
VERSION = "3.14"
# The last two are what the manifests of its integrations `mqtt` and `hassio` name.
PACKAGES = "homeassistant==2026.12.2", "paho-mqtt==2.1.0", "aiohasupervisor==0.11.0"


def is_installed() -> bool:
    return is_made(PREFIX, (VERSION, PACKAGES))


def missing() -> list[str]:
    if sys.platform != "linux":
        return ["Linux, for a network namespace"]
    needed = []
    if not broker.IS_INSTALLED:
        needed.append("Mosquitto; on Debian: sudo apt install mosquitto mosquitto-clients")
    if not is_installed() and not shutil.which("micromamba"):
        needed.append(f"micromamba on PATH, to get conda-forge's CPython {VERSION}")
    return needed


def main() -> None:
    if needed := missing():
        sys.exit("\n  ".join(["`make test-home-assistant` needs:", *needed]))
    if not is_installed():
        print(f"Getting {PACKAGES[0]} into {FOLDER.relative_to(PROJECT)}/ ...", flush=True)
        FOLDER.mkdir(parents=True, exist_ok=True)
        create = [
            "micromamba", "create", "--yes", "--root-prefix", FOLDER / "mamba", "--prefix", PREFIX,
            "--override-channels", "--channel", "conda-forge", f"python={VERSION}", "pip",
        ]  # fmt: skip
        download(PREFIX, create, [PYTHON, "-I", "-m", "pip", "install", *PACKAGES])
        mark_made(PREFIX, (VERSION, PACKAGES))


if __name__ == "__main__":
    main()

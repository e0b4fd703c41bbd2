"""The real umqtt.simple for virtual boards; an ESP32's MicroPython has it built in.

    python -m tests.boards.apps.umqtt

puts micropython-lib's own release from PyPI into `.tools/`: pip can't install it. Like the
umqtt.simple of MicroPython 1.22, it has no timeout for `connect`.
"""

import hashlib
import sys
import tarfile
from http.client import HTTPException
from urllib.request import urlopen

from host_tools.micropython import TOOLS
from host_tools.toolchain.mpy.compiler import compiled

NAME = "micropython-umqtt.simple-1.3.4"
FILE = TOOLS / f"{NAME}.tar.gz"
URL = (
    "https://files.pythonhosted.org/packages/bd/cf/"
    f"697e3418b2f44222b3e848078b1e33ee76aedca9b6c2430ca1b1aec1ce1d/{FILE.name}"
)
SHA256 = "b6a2520239e3992c63a7de9370ee9b3d9d27819a90359c521f1c0f7ccab8d12f"
TIMEOUT_S = 30


def files():
    """By their paths on a board."""
    with tarfile.open(FILE) as archive:
        source = archive.extractfile(f"{NAME}/umqtt/simple.py").read().decode()
    return {"lib/umqtt/simple.mpy": compiled("umqtt.simple", source)}


def download():
    with urlopen(URL, timeout=TIMEOUT_S) as answer:
        data = answer.read()
    if hashlib.sha256(data).hexdigest() != SHA256:
        raise OSError("it has another hash")
    TOOLS.mkdir(exist_ok=True)
    FILE.write_bytes(data)


if __name__ == "__main__" and not FILE.exists():
    try:
        download()
    except (OSError, HTTPException) as error:
        print(f"{NAME} is missing, and tests with MQTT need it: {error}", file=sys.stderr)

"""The modules that a board has by itself: built in, or installed there with `mip`."""

from collections.abc import Collection, Sequence
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from host_tools.device.repl import Repl

# What stock MicroPython has on an ESP32: `help("modules")` of 1.22 to 1.26. Many of them have an
# older name, too, with a `u` before it.
BUILT_IN = frozenset(
    (
        "__main__", "_asyncio", "_boot", "_espnow", "_onewire", "_thread", "_webrepl", "aioespnow",
        "apa106", "array", "asyncio", "binascii", "bluetooth", "btree", "builtins", "cmath",
        "collections", "cryptolib", "deflate", "dht", "ds18x20", "errno", "esp", "esp32", "espnow",
        "flashbdev", "framebuf", "gc", "hashlib", "heapq", "inisetup", "io", "json", "machine",
        "math", "micropython", "mip", "neopixel", "network", "ntptime", "onewire", "os", "platform",
        "random", "re", "requests", "select", "socket", "ssl", "struct", "sys", "time", "tls",
        "uctypes", "umqtt", "upysh", "vfs", "webrepl", "webrepl_setup", "websocket",
    )
)  # fmt: skip
ON_BOARD = """
def without_file(names):
    import os, sys
    left = []
    for name in names:
        for folder in sys.path:
            try:
                path = (folder + "/" if folder else "") + name.replace(".", "/")
                folder, _, file = path.rpartition("/")
                if {file, file + ".py", file + ".mpy"} & set(os.listdir(folder or "/")):
                    break
            except OSError:
                pass
        else:
            left.append(name)
    print(repr(left))
"""


def absent(repl: "Repl", modules: Collection[str]) -> list[str]:
    """Those of these modules that the board has neither built in nor among its files.

    None is loaded: who knows what it does then. Raises ReplError.
    """
    if not modules:
        return []
    repl.run(ON_BOARD)
    left: list[str] = repl.value(f"without_file({list(modules)!r})")
    known = repl.run("help('modules')").split() if left else []
    return [module for module in left if module.replace(".", "/") not in known]


def remedy(port: str, absent: Sequence[str], asking: str) -> str:
    """What to do about modules that a board lacks, in one line. asking: imports the first."""
    names = " and ".join(absent)
    files = " and ".join(f"{name.split('.')[-1]}.py" for name in absent)
    packages = " ".join(name for name in absent if not name.startswith("apps."))
    said = f"{asking} imports {names}, which is missing: put {files} beside it"
    if packages:
        said += (
            ", or if it is a package of micropython-lib, get it onto the board with `mpremote "
            f"connect {port} mip install {packages}` (a blank board needs `raftctl flash` first)"
        )
    return f"{said}; then deploy again"

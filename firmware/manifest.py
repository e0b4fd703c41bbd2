"""The library raft, for those who freeze it into a MicroPython for the ESP32 of their own:

FROZEN_MANIFEST=/path/to/firmware/manifest.py, or `include` of it in another manifest.
"""

import json

with open("package.json") as f:
    _package = json.load(f)
_files = [name.partition("/")[2] for name, _ in _package["urls"]]

metadata(version=_package["version"])  # type: ignore[name-defined] # noqa: F821
# FROZEN_MANIFEST replaces the port's manifest, which has _boot.py and asyncio.
include("$(PORT_DIR)/boards/manifest.py")  # type: ignore[name-defined] # noqa: F821
# What is machine code isn't for every port: seal.py has the same as Python.
package("raft", files=[name for name in _files if name != "wire/native.py"])  # type: ignore[name-defined] # noqa: F821

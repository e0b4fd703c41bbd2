"""Where the parts of the project lie: in its checkout, or in what was installed of it.

Needs no other package: MicroPython is got before there are any.
"""

from pathlib import Path

PACKAGE = Path(__file__).resolve().parent
SHIPPED = PACKAGE / "shipped"  # what packaging.py puts into the package
IS_CHECKOUT = not SHIPPED.is_dir()
FIRMWARE = (PACKAGE.parent if IS_CHECKOUT else SHIPPED) / "firmware"
BOARDS = FIRMWARE.parent / "boards"
MANUAL_FOLDER = FIRMWARE.parent / "host_tools" / "manual"


def own(in_checkout: str) -> Path:
    """Where to keep what was downloaded: that folder of the checkout, or one of the user's."""
    if IS_CHECKOUT:
        return PACKAGE.parent / in_checkout
    import platformdirs

    return platformdirs.user_cache_path("raftctl") / Path(in_checkout).name

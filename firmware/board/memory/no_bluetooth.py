"""Takes the place of `bluetooth` where its memory was released: the real one would panic there."""

import sys


class NoBluetooth:
    def __getattr__(self, name: str):
        raise OSError(
            "Bluetooth's memory was released on this board: set `keep_bluetooth = true` in "
            "cluster.toml, and run `raftctl up`"
        )


def refuse_bluetooth() -> None:
    for name in "bluetooth", "ubluetooth":
        sys.modules[name] = NoBluetooth()  # type: ignore[assignment]

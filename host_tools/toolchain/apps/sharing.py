"""The modules by which a board shares its radio, RTC memory, timers and files with an app.

Each takes the place of a built-in module (board/app/app_*.py). They cost heap, so a board gets
only those that its app is seen to need.
"""

from collections.abc import Iterable, Mapping
from contextlib import suppress
from functools import cache
from pathlib import Path

from host_tools.config.target import Target
from host_tools.folders import FIRMWARE
from host_tools.toolchain.apps.usage import Usage
from host_tools.toolchain.mpy import compiler

WIFI, RTC, FILES, TIMER = ALL = "wifi", "rtc", "files", "timer"
CHANGING_THE_LINK = {"active", "connect", "disconnect", "config"}
OFFERING_FILES = {"listdir", "ilistdir", "start_server", "listen"}


def needed(usage: Usage, has_unknown_modules: bool, board: Target) -> tuple[str, ...]:
    """has_unknown_modules: it imports libraries that only the board has."""
    named = usage.read | usage.own | usage.loaded | usage.opaque
    named |= {name for name, _ in usage.aliases}
    uses_link = "WLAN" in named and bool(CHANGING_THE_LINK & named) or has_unknown_modules
    reads_files = "open" in named or has_unknown_modules
    wanted = {
        WIFI: uses_link and not board.is_offline,
        RTC: {"RTC", "memory"} <= named,
        TIMER: {"Timer", "callback"} <= named | usage.texts,
        FILES: has_unknown_modules or reads_files and bool(OFFERING_FILES & named),
    }
    return tuple(name for name in ALL if wanted[name])


def on_a_desk(sources: Mapping[str, Path]) -> list[str]:
    """The same for an app that runs from its sources. It has its own radio and files there."""
    has_timers = all(_mentions(sources, word) for word in ("machine", "Timer", "callback"))
    return [RTC] * _mentions(sources, ".memory(") + [TIMER] * has_timers


def simulated(sources: Mapping[str, Path]) -> list[str]:
    """The same in the simulator, whose nodes have a link to keep."""
    changes = any(_mentions(sources, f".{name}(") for name in CHANGING_THE_LINK)
    return [WIFI] * (changes and _mentions(sources, "WLAN")) + on_a_desk(sources)


def _mentions(sources: Mapping[str, Path], text: str) -> bool:
    for file in sources.values():
        with suppress(OSError):
            if text.encode() in file.read_bytes():
                return True
    return False


def files(names: Iterable[str]) -> dict[str, bytes]:
    """By their paths on a board."""
    return {f"board/app_{name}.mpy": _compiled(name) for name in names}


@cache
def _compiled(name: str) -> bytes:
    source = (FIRMWARE / "board" / "app" / f"app_{name}.py").read_text("utf-8")
    return compiler.compiled(f"board/app_{name}.py", source)

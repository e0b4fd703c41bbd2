"""Links the server of the owner's page (firmware/raft_page/), for a board that is to serve it.

It is linked apart from the node, which treats it as a part of the app. So the firmware of every
other board stays as it is.
"""

import shutil
import tempfile
from dataclasses import replace
from functools import cache
from pathlib import Path

from host_tools import page
from host_tools.folders import FIRMWARE
from host_tools.page import refusals
from host_tools.toolchain import linker
from host_tools.toolchain.apps import usage
from host_tools.toolchain.apps.app import App
from host_tools.toolchain.apps.usage import Usage
from host_tools.toolchain.errors import BuildError
from host_tools.toolchain.firmware import features
from host_tools.toolchain.firmware.linked_firmware import Firmware, told_apart
from host_tools.toolchain.symbols import Symbols

PACKAGE, START = "raft_page", "raft_page.start"
MODULE, CODE, REPLY = "board.page", "board/page.mpy", "board/page.http"  # on a board
NO_APP = FIRMWARE / PACKAGE / "no_app.py"
TASKS = frozenset({"page_server", "page_request", "page_health"})  # events name them

# All that it uses of the node
AWAITED = {"health", "history", "pause", "run", "set", "state", "stop", "unpause"}
ATTRIBUTES = AWAITED | {
    "cluster", "declaration", "declared", "from_config", "job_control", "local_age_s", "name",
    "settings", "page_status", "task", "value", "id", "is_owner", features.PAGE,
}  # fmt: skip
OF_READINGS = {"readings", "row"}
OF_CATALOG = OF_READINGS | {"is_schedule", "page_catalog", "peer_rows", "reading", "setting"}
IMPORTS = {
    "raft": {"Node"},
    "raft.heap_gate": {"PAGE", "RADIO_BYTES", "Busy", "make_room", "optional", "take_turn"},
    "raft.interpreter": {"sleep_ms", "ticks_diff", "ticks_ms"},
    "raft.requests": {"ClusterError", "NotCommitted"},
}


def added_to(app: App) -> App:
    """The app, as if it used what the server does too. Raises BuildError."""
    own = app.usage
    bases = own.bases | {name for name, alias in own.aliases if alias in own.bases}
    if "Node" in bases or "from_config" not in own.read | own.opaque:
        raise BuildError(
            "the page needs an app that gets its node from `Node.from_config()`, without a "
            "subclass; `page = false` in cluster.toml does without it"
        )
    modules = sorted({*app.firmware, *IMPORTS})
    imports = {name: {*app.firmware.get(name, ()), *IMPORTS.get(name, ())} for name in modules}
    read = ATTRIBUTES | (OF_READINGS if _has_readings(app) else set())
    read |= set() if _is_own(app) else OF_CATALOG
    read |= set() if "job_control" in own.read | own.opaque else {features.LENT_CONTROL}
    whole = usage.joined([own, Usage(read=read, awaited=set(AWAITED))])
    return replace(app, usage=whole, firmware=imports)


def _is_own(app: App) -> bool:
    return NO_APP not in app.sources.values()


def _has_readings(app: App) -> bool:
    return "reading" in app.usage.read | app.usage.opaque


def linked_for(app: App) -> Firmware:
    """app: as `added_to` returns it."""
    return linked(_is_own(app), _has_readings(app))


def replies() -> dict[str, bytes]:
    """The page and the refusals, by their paths on a board."""
    refused = {f"{REPLY}{status}": refusals.http_reply(status) for status in refusals.SENTENCES}
    return {REPLY: page.http_reply(), **refused}


@cache
def linked(has_own_app: bool = True, has_readings: bool = False) -> Firmware:
    """Its code, and its replies."""
    known = linker.MICROPYTHON | {"HAS_OWN_APP": has_own_app, "HAS_READINGS": has_readings}
    with tempfile.TemporaryDirectory(prefix="raftctl-build-") as folder:
        # Alone in a folder, so that the linker takes `raft` for a module of the board.
        copy = shutil.copytree(FIRMWARE / PACKAGE, Path(folder, PACKAGE))
        modules = [f"{PACKAGE}.{file.stem}" for file in copy.glob("*.py")]
        made = linker.link(
            [Path(folder)], {START: [START]}, (), told=modules, seldom=modules, known=known,
            outside=linker.Outside({}, TASKS | features.FOR_PAGE, frozenset(), frozenset()),
        )  # fmt: skip
    code, functions = told_apart(MODULE, made.sources[START], made.origins[START], made.positional)
    files = {CODE: code, **replies()}
    return Firmware(files, (CODE,), Symbols({MODULE: functions}, ()))

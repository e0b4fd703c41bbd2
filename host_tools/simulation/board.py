"""A simulated board: what it keeps between boots, and what can happen to it."""

import json
import math
import shutil
from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path
from random import Random
from typing import Any

from host_tools.config.cluster import Member
from host_tools.folders import FIRMWARE
from host_tools.simulation.boot import Boot
from host_tools.simulation.flash import Flash
from host_tools.simulation.hardware import EPOCH_UTC
from host_tools.simulation.loop import Halt
from host_tools.simulation.network import Network
from host_tools.simulation.pins import Pins
from host_tools.simulation.system import Files
from host_tools.simulation.time_server import TimeServer
from host_tools.toolchain.analysis import opened_keys, timing
from host_tools.toolchain.apps import app_folder
from host_tools.virtual.habits import BEFORE_WRAP_MS
from host_tools.virtual.hardware.chip import (
    DEEPSLEEP_RESET,
    HARD_RESET,
    PIN_WAKE,
    PWRON_RESET,
    TIMER_WAKE,
    Chip,
)
from host_tools.virtual.hardware.circuit import Circuit
from host_tools.virtual.hardware.specs import Spec

BOOT_MS = 300
TEAR_MS = 1000  # that a power cut waits for a write to tear
CONFIG_FILE = "raft-node.json"
VERSIONS = "versions/a/", "versions/b/"  # as in firmware/board/versions.py
NOW, NEW = "versions/now", 1


class Board:
    """A node or a client board. It starts without power, and with nothing deployed.

    These take effect at the next boot. habits: see virtual/habits.py. has_small_heap: it has the
    limits of a board without PSRAM. clock_rate: 1.0 if its clock is exact. modules: by name, what
    makes a module for its app; called with the `Boot`. edit: gets the name and the text of each
    module, and returns the text to run. fakes: the user's folder of fake modules and devices.

    on_line: gets the board, each line that it prints, and the time. on_node: gets the board and its
    node, before that is opened. on_import: by name, gets the boot and that module as soon as it
    is loaded. after_step: called after each callback of its event loop. boot_ms: from a reset to
    `main.py`. on_error: gets the board and each exception, in place of a printed traceback.
    pins: its outputs' levels; circuit: all else that is wired to it. spec: which chip it has.
    has_router: false while it reaches other boards but no servers. join_ms: for its Wi-Fi.
    """

    def __init__(
        self,
        member: Member,
        network: Network,
        time_server: TimeServer,
        folder: Path,
        flash_kb: int,
        random: Random,
    ) -> None:
        self.member = member
        self.id = member.id
        self.host = member.host
        self.network = network
        self.timeline = network.timeline
        self.random = random
        self.habits: set[str] = set()
        self.spec = Spec()
        self.has_router = True
        self.join_ms = Chip.JOIN_MS
        self.has_small_heap = True
        self.clock_rate = 1.0
        self.wraps_after_ms = BEFORE_WRAP_MS  # from a boot until its ticks do, if it has that quirk
        self.modules: dict[str, Callable[[Boot], Any]] = {}
        self.edit: Callable[[str, str], str] = lambda name, text: text
        self.on_line: Callable[[Board, str, int], None] | None = None
        self.on_error: Callable[[Board, BaseException], object] | None = None
        self.fakes: Path | None = None
        self.on_node: Callable[[Board, Any], None] | None = None
        self.on_boot: Callable[[Boot], None] | None = None  # before it runs any code
        self.on_import: dict[str, Callable[[Boot, Any], None]] = {}
        self.after_step: Callable[[], None] | None = None
        self.files = Files(folder)
        self.firmware: dict[str, Path] = {}
        self.app_module = ""
        self.flash = Flash(flash_kb, random)
        self.nvs: dict[str, dict[str, Any]] = {}
        self.rtc = b""
        self.pins = Pins()
        self.circuit = Circuit(self.id)
        self.wake_reason = 0
        self.stalled_at = -math.inf  # when `stall` was called last
        self.boot_ms = BOOT_MS
        self.boot: Boot | None = None
        self.is_on = False
        self._time_server = time_server
        self._ended: list[Boot] = []
        self._resets = self._deployments = 0
        self._unlinked_until = 0
        network.boards[self.host] = self

    @property
    def node(self) -> Any:
        """The firmware's node while it is open; otherwise None."""
        node = self.boot and self.boot.node
        return node if node and node.core else None

    # Deploying

    def deploy(
        self, config: Mapping[str, Any], app: Path | None = None, firmware: Path = FIRMWARE
    ) -> None:
        """As by cable: the board restarts if it has power.

        config: its `raft-node.json`. app: the app's file, in its folder. firmware: the sources.
        """
        shutil.rmtree(self.files.locate("/versions"), ignore_errors=True)
        self.firmware.clear()
        self._install("", config, app, firmware)
        self.restart()

    def update(
        self, config: Mapping[str, Any], app: Path | None = None, firmware: Path = FIRMWARE
    ) -> None:
        """As over the network: the board runs the version on trial, and may roll back."""
        now = self.files.locate("/" + NOW)
        running = now.read_text("utf-8").split("\n")[0] if now.exists() else ""
        folder = VERSIONS[running == VERSIONS[0]]
        self._install(folder, config, app, firmware)
        now.write_bytes(f"{folder}\n{NEW}\n{running}\n{self._deployments}".encode())
        if self.node and self.boot and self.boot.can_stop():
            self.boot.loop.call_soon(self.boot.stop_and_reset)
        else:
            self.restart()

    def _install(
        self, folder: str, config: Mapping[str, Any], app: Path | None, firmware: Path
    ) -> None:
        root = self.files.locate("/" + folder)
        shutil.rmtree(root / "apps" if not folder else root, ignore_errors=True)
        root.mkdir(parents=True, exist_ok=True)
        if app:
            _copy_app(app.parent, root)
            self.app_module = f"apps.{app.stem}"
            config = {**config, "app": {**config.get("app", {}), "name": app.stem}}
            config |= {"source": app_folder.source_id(app, None)}
            config |= timing.started_clock(config, app) | opened_keys.followed(config, app)
        if server := config.get("clock", {}).get("server"):
            self._time_server.listen(*server)
        self._deployments += 1
        config = {**config, "deployed": str(self._deployments)}
        (root / CONFIG_FILE).write_text(json.dumps(config), "utf-8")
        self.firmware[folder.rstrip("/")] = firmware

    def restart(self) -> None:
        """On purpose, if it has power."""
        if self.is_on:
            self.rtc = b""  # a reset that is wanted counts as no crash
            self.press_reset()

    def erase(self) -> None:
        """Erase its log and NVS, as `raftctl erase` does. The board must have no power."""
        assert not self.is_on
        self.flash.wipe()
        self.nvs.clear()

    # Faults

    def restore_power(self) -> None:
        self.flash.on_tear = None
        if not self.is_on:
            self.is_on = True
            self.circuit.clock_s = EPOCH_UTC - self.timeline.utc()
            self.reset(PWRON_RESET)

    def cut_power(self) -> None:
        self._end_boot()
        self.is_on = False
        self.flash.on_tear = None
        self.rtc = b""
        self.pins.float_all(self.timeline.now)
        self.circuit.chip = None

    def cut_power_in_a_write(self, whole_writes: int = 0) -> None:
        """During the write to its flash that follows so many, or after TEAR_MS if there is none."""

        def tear() -> None:
            self.cut_power()
            self.network.count("writes torn")
            raise Halt

        def give_up() -> None:
            if self.flash.on_tear is tear:
                self.cut_power()

        self.flash.on_tear, self.flash.whole_writes = tear, whole_writes
        self.timeline.at(self.timeline.now + TEAR_MS, give_up)

    def reset(self, cause: int = HARD_RESET, after_ms: int = 0) -> None:
        """Restart it, with the RTC's memory intact. after_ms: of deep sleep."""
        now = self.boot.loop.now() if self.boot else self.timeline.now
        self._end_boot()
        self.wake_reason = 0
        self.timeline.at(now + after_ms + self.boot_ms, self._start, cause, self._resets)
        if cause == DEEPSLEEP_RESET:
            self.pins.float_all(now)
            self.wake_reason = TIMER_WAKE
            if self.circuit.chip:
                self.wake_if_due(self.circuit.chip)

    def wake_if_due(self, chip: Chip) -> None:
        """End a deep sleep if an input of the chip that began it says so."""
        if self.is_on and not self.boot and self.wake_reason == TIMER_WAKE and chip.is_woken():
            self._resets += 1
            self.wake_reason = PIN_WAKE
            self.timeline.at(
                self.timeline.now + self.boot_ms, self._start, DEEPSLEEP_RESET, self._resets
            )

    def press_reset(self) -> None:
        """Reset it from outside: now, also while its code blocks."""
        if self.boot:
            self.boot.loop.busy_until = 0
        self.pins.undo_after(self.timeline.now)
        self.reset()

    def interrupt(self, after_reads: int = 0) -> None:
        """Press Ctrl-C. after_reads: if not 0, it comes amid a step, at that read of the clock."""
        if self.boot and after_reads:
            self.boot.reads_until_interrupt = after_reads
        elif self.boot:
            self.boot.loop.call_soon(self.boot.press_ctrl_c)

    def stall(self, ms: int) -> None:
        """Its code stands still for that long. The watchdog doesn't."""
        self.stalled_at = self.timeline.now
        if self.boot:
            self.boot.loop.stall(ms)

    def lose_link(self, ms: int) -> None:
        """Its access point is out of reach for that long."""
        self._unlinked_until = self.timeline.now + ms
        if self.boot:
            self.boot.chip.radio.poll()

    def regain_link(self) -> None:
        self._unlinked_until = 0

    def break_radio(self, fault: str) -> None:
        """fault: one of hardware.RADIO_FAULTS. With all but NO_JOIN, it still seems connected."""
        if self.boot:
            self.boot.radio_faults.add(fault)
            self.boot.chip.radio.poll()

    # What the network and the boot ask

    def is_in_range(self) -> bool:
        return self.timeline.now >= self._unlinked_until

    def is_deaf(self) -> bool:
        boot = self.boot
        if not boot or not boot.chip.radio.has_link:
            return True
        return bool(boot.radio_faults) or boot.idf_free <= 0

    def is_saving(self) -> bool:
        return bool("powersave" in self.habits and self.boot and self.boot.chip.radio.saves_power())

    def stand_ins(self, boot: Boot) -> dict[str, Callable[[], Any]]:
        return {name: partial(make, boot) for name, make in self.modules.items()}

    def print(self, line: str, time: int) -> None:
        if self.on_line:
            self.on_line(self, line, time)

    def unwind(self) -> None:
        """End the threads and coroutines of earlier boots."""
        while self._ended:
            self._ended.pop().unwind()

    def _start(self, cause: int, resets: int) -> None:
        if resets == self._resets and self.is_on:
            self.files.folder = "/"
            if "nvs" in self.habits:
                self.nvs.clear()
            self.boot = Boot(self, cause)
            if self.on_boot:
                self.on_boot(self.boot)
            self.boot.start()

    def _end_boot(self) -> None:
        self._resets += 1
        self.circuit.outputs.clear()
        if self.boot:
            self.boot.end()
            self._ended.append(self.boot)
            self.boot = None
            self.timeline.at(0, self.unwind)


def _copy_app(folder: Path, root: Path) -> None:
    """With the list of its data files, which the firmware copies to where the app reads them."""
    listed = []
    for path, file in app_folder.files(folder).items():
        is_code = path.endswith(".py")
        if is_code or file.stat().st_size <= app_folder.MAX_BYTES:  # a deploy leaves the others out
            data = app_folder.source(file) if is_code else app_folder.read(file)
            place = f"{app_folder.APPS}/{path}"
            (root / place).parent.mkdir(parents=True, exist_ok=True)
            (root / place).write_bytes(data)
            if not is_code and path.partition("/")[0] not in app_folder.RESERVED:
                listed.append((data, place, path))
    if listed:
        (root / app_folder.DATA_LIST).write_bytes(app_folder.data_list(listed))

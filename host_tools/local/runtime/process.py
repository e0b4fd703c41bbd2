"""The chip of a process: time from the computer, storage in files, and loopback for a network.

A reset starts main.py again in the same process. The end of the process is a power cut, unless it
dies of SIGALRM: then the watchdog has bitten, and whoever starts it again sets RAFT_DESK_RESET=3.
"""

import gc
import os
import sys
import time

from host_tools.local.runtime import access_point
from host_tools.virtual import config, habits, system
from host_tools.virtual.flash import Flash
from host_tools.virtual.hardware.chip import PWRON_RESET, WDT_RESET, Chip
from host_tools.virtual.hardware.circuit import Circuit
from host_tools.virtual.hardware.clocks import EPOCH_S
from host_tools.virtual.hardware.specs import COMPUTER, Spec
from host_tools.virtual.nvs_file import NvsFile

FLASH_FILE = "raft.flash"
RTC_FILE = "rtc.bin"  # for the boot after a bite of the watchdog, which comes unforeseen
CAUSE, RTC = "RAFT_DESK_RESET", "RAFT_DESK_RTC"  # in the environment, which outlives a reset
RESERVE_BYTES = 4096

before_reset: list = []  # of functions; one may end the process instead

_chips: list = []


def chip() -> "ProcessChip":
    """The one behind stubs/: the first that was made, or else a plain one."""
    return _chips[0] if _chips else ProcessChip(Circuit(0), Spec(COMPUTER))


def overwrite(path: str, data: bytes) -> None:
    """Write a file in place, padded with spaces to its former size.

    Truncating it would wait for the disk, within a step of an app's task.
    """
    try:
        size = os.stat(path)[6]
    except OSError:
        size = 0
        system.create_private(path)
    with open(path, "r+b" if size else "wb") as file:
        file.write(data + b" " * (size - len(data)))


class ProcessChip(Chip):
    """Its timers never call back, unless a subclass calls `run_due`."""

    JOIN_MS = 100

    def __init__(self, circuit: Circuit, spec: Spec) -> None:
        super().__init__(circuit, spec, system.mac())
        self.cause = int(os.getenv(CAUSE) or PWRON_RESET)
        self.nvs = NvsFile()
        self.rtc = self.load_rtc()
        self._began = time.time()
        self._is_watched = self._is_rtc_failing = False
        self._reserve = [bytearray(RESERVE_BYTES)]  # a board's reset takes no memory; this one does
        _chips.append(self)

    def now(self) -> int:
        return int((time.time() - self._began) * 1000)

    def real_time(self) -> float:
        return time.time() - EPOCH_S

    def sleep(self, ms: int) -> None:
        time.sleep(ms / 1000)

    def input(self, pin: int) -> int:
        """High, unless a file `pin-N.low` lies in the working directory."""
        return int("pin-%d.low" % pin not in os.listdir())

    def reset(self, cause: int) -> None:
        self._reserve.clear()
        gc.collect()
        system.kill_after(0)  # a watchdog has to be set up again
        for prepare in before_reset:
            prepare()
        os.putenv(CAUSE, str(cause))
        os.putenv(RTC, self.rtc.hex())
        state, lock, interpreter = sys.argv[1], sys.argv[2], sys.argv[3:]
        system.replace_process(interpreter + [sys.argv[0], state, lock] + interpreter, int(lock))

    def reset_after(self, ms: int) -> None:
        if not self._is_watched:
            self._is_watched = True
            self.save_rtc()
        system.kill_after(ms)

    def rtc_memory(self, data: bytes | None) -> bytes | None:
        if data is None:
            return self.rtc
        self.rtc = data
        self.save_rtc()
        return None

    def load_rtc(self) -> bytes:
        memory = os.getenv(RTC)
        if self.cause != WDT_RESET or memory:
            return bytes.fromhex(memory or "")
        try:
            with open(RTC_FILE, "rb") as file:
                return file.read(int.from_bytes(file.read(2), "little"))
        except OSError:
            return b""

    def save_rtc(self) -> None:
        """A real one never fails. Without the file, only a watchdog's bite is miscounted."""
        try:
            if self._is_watched:
                overwrite(config.path(RTC_FILE), len(self.rtc).to_bytes(2, "little") + self.rtc)
            self._is_rtc_failing = False
        except OSError as e:
            if not self._is_rtc_failing:
                print("%s can't be written: %r" % (config.path(RTC_FILE), e))
            self._is_rtc_failing = True

    def nvs_get(self, namespace: str, key: str) -> int | bytes | None:
        return self.nvs.get(namespace, key)

    def nvs_put(self, namespace: str, key: str, value: int | bytes | None) -> None:
        self.nvs.put(namespace, key, value)

    def partitions(self, is_wanted) -> list:
        if not is_wanted(Flash.label, Flash.kind):
            return []
        return [Flash(config.path(FLASH_FILE), "flash" in habits.wanted())]

    def link_failure(self) -> int:
        return access_point.failure(self.radio)

    def signals(self) -> list:
        return access_point.signals() or super().signals()

    def address(self) -> str:
        address = access_point.given_address()
        self.on_address(address)
        return address

    def on_address(self, address: str) -> None:
        """Called whenever the radio reads its address. The owner of the sockets replaces it."""

    def on_radio(self, event: str) -> None:
        if event == "started":
            self.address()  # a board's sockets can be bound before it has joined

"""How the lives of a board have ended, as board/supervision/safe_mode.py keeps it over resets."""

import struct
from dataclasses import dataclass

from host_tools.text import times

# Of its record in the RTC's memory: "raft", bad ends in a row, how this life ends, how the one
# before has (a place in CAUSES of that file; 0 for none, and for what older firmware has kept)
HEAD = struct.Struct("<4sHBB")
MAGIC = b"raft"
CRASHES = 3  # in a row, and soon after each other, are safe mode
SAGGED = "brown_out"
CAUSES = ("", "crash", "watchdog", "panic", SAGGED, "memory", "clock")
WORDS = {
    "": "its node has failed",
    "crash": "its node has failed",
    "watchdog": "its app or node has hung",
    "panic": "ESP-IDF has panicked, or the app has reset the board,",
    SAGGED: "its supply voltage has fallen",
    "memory": "its heap has run out",
    "clock": "its clock has stopped",
}


@dataclass(frozen=True)
class Ends:
    """count: of bad ends in a row, when the board came to its REPL. cause: of the last one."""

    count: int = 0
    cause: str = ""

    @classmethod
    def of(cls, record: bytes) -> "Ends":
        """Of what the RTC's memory holds."""
        if len(record) < HEAD.size:
            return cls()
        magic, count, _, cause = HEAD.unpack_from(record)
        if magic != MAGIC:
            return cls()
        return cls(count, CAUSES[cause] if cause < len(CAUSES) else "")

    @property
    def why(self) -> str:
        """For people; empty if nothing was wrong."""
        return f"{WORDS[self.cause]} {times(self.count)} in a row" if self.count else ""

    @property
    def remedy(self) -> str:
        if self.cause == SAGGED:
            return "give it a better power supply and a short cable, then press RESET"
        if self.count >= CRASHES:
            return "press RESET, or wait: it tries again within 15 minutes"
        return "press RESET"


NO_ENDS = Ends()

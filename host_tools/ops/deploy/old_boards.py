"""Recognizes firmware that is too old to run beside this version (manual/upgrades.md).

Such boards get this version only by cable and all at once, so that old and new nodes never meet.
"""

from collections.abc import Collection

from host_tools import text
from host_tools.client.status import Status
from host_tools.device.repl import Repl
from host_tools.raftlib import CLIENT

OLDEST = "0.8.0"  # of the versions that upgrade while their cluster runs
OLD_CHECKPOINT_BYTES = 12  # of checkpoint 1, which all versions before it write (manual/storage.md)
CHECKPOINT_BYTES = """
import esp32
try:
    print(esp32.NVS("raft").get_blob("commit", bytearray(64)))
except OSError:
    print(0)
"""


def is_old(status: Status) -> bool:
    """status: a whole one."""
    if status.role == CLIENT:  # It reports no version. Those that lack this field can't be updated.
        return "app" not in status.fields
    return _numbers(status.version or "0") < _numbers(OLDEST)


def has_old_checkpoint(repl: Repl) -> bool:
    """For a stopped node whose status was out of reach. Raises ReplError.

    Its files don't name its version, but each orderly stop writes a checkpoint in its own format.
    """
    return bool(repl.value(CHECKPOINT_BYTES) == OLD_CHECKPOINT_BYTES)


def refusal(boards: Collection[int]) -> str:
    return (
        f"the firmware of {text.nodes(boards)} is older than {OLDEST}, and can't run beside this "
        "version. Plug all old boards in, or switch off those that must wait, and run `raftctl "
        "deploy --at-once`, which keeps their data (`raftctl manual upgrades`)"
    )


def _numbers(version: str) -> list[int]:
    return [int(part) for part in version.split(".") if part.isdecimal()]

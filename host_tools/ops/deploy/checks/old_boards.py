"""Recognizes firmware that is too old to run beside this version (manual/upgrades.md).

Such boards get this version only by cable and all at once, so that old and new nodes never meet.
"""

from collections.abc import Collection

from host_tools import text
from host_tools.client.status import Status
from host_tools.config.cluster import Cluster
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


def refusal(described: Cluster, old: Collection[int], has_new_nodes: bool) -> str:
    """has_new_nodes: the rest of the cluster is recent enough, and needn't restart."""
    computers = [id for id, member in described.everyone.items() if id in old and not member.mac]
    boards = sorted({*old} - {*computers})
    steps = [f"stop `raftctl node` for {text.nodes(computers)}"] if computers else []
    if not has_new_nodes:
        steps += ["plug in all of the cluster's boards", "run `raftctl deploy --at-once`"]
    elif boards:
        ids = " ".join(map(str, boards))
        steps += [f"plug in {text.nodes(boards)}", f"run `raftctl deploy {ids} --at-once`"]
    return (
        f"the firmware of {text.nodes(sorted(old))} is older than {OLDEST}, and can't run beside "
        f"this version: {', then '.join(steps)}. The data is kept (`raftctl manual upgrades`)"
    )


def _numbers(version: str) -> list[int]:
    return [int(part) for part in version.split(".") if part.isdecimal()]

"""Recognizes firmware that is too old to run beside this version (manual/upgrades.md).

Such boards get this version only by cable and all at once, so that old and new nodes never meet.
"""

from collections.abc import Collection, Mapping

from host_tools import text
from host_tools.client.reports.status import Status, Statuses
from host_tools.config.cluster import Cluster
from host_tools.device.detect import Asked
from host_tools.device.repl import Repl
from host_tools.device.romfs import ROM
from host_tools.ops.deploy.job import Job, NotTried
from host_tools.raftlib import CLIENT
from host_tools.toolchain import archive

OLDEST = "0.9.0"  # of the versions that upgrade while their cluster runs
OLD_CHECKPOINT_BYTES = 12  # of checkpoint 1, which versions before 0.8.0 write (design/storage.md)
CHECKPOINT_BYTES = """
import esp32
try:
    print(esp32.NVS("raft").get_blob("commit", bytearray(64)))
except OSError:
    print(0)
"""
OLD_VERSIONS = ("0.8.0",)  # the releases before OLDEST that write today's checkpoint
# How an .mpy file holds a short text: twice its length, the text, and a zero.
OLD_VERSION_TEXTS = [b"%c%s\0" % (2 * len(one), one.encode()) for one in OLD_VERSIONS]
CODE_BYTES = 512 << 10  # more than a node's code takes
# A version without an archive uses the one at the root, and a board without that has ROMFS.
HAS_OLD_VERSION = f"""
import os

def code_files():
    try:
        with open("versions/now") as f:
            folder = f.readline().strip()
    except OSError:
        folder = ""
    for path in (folder + {archive.PATH!r}, {archive.PATH!r}):
        try:
            os.stat(path)
            return [path]
        except OSError:
            pass
    try:
        return ["{ROM}/raft/" + name for name in os.listdir("{ROM}/raft")]
    except OSError:
        return []

def has_old_version(path):
    data = b""
    with open(path, "rb") as f:
        while chunk := f.read(1024):
            data = data[-16:] + chunk
            if any(text in data for text in {OLD_VERSION_TEXTS!r}):
                return True
    return False

print(any(has_old_version(path) for path in code_files()))
"""


class OldBoards:
    """Collects the old boards that one deployment meets.

    refusal: why no board may get the new version; empty if they may.
    """

    def __init__(self, described: Cluster, at_once: bool) -> None:
        self.refusal = ""
        self._cluster = described
        self._at_once = at_once
        self._cabled: dict[int, Asked] = {}  # the nodes' boards on USB
        self._has_new_nodes = False  # whether a status has shown a version that isn't too old
        self._known: set[int] = set()  # the nodes whose status has told their version
        self._replaced: set[int] = set()  # those that are deployed to by cable, all at once

    def learn(self, jobs: list[Job], statuses: Statuses, asked: Mapping[str, Asked]) -> None:
        """From the nodes' statuses. asked: the boards on USB, by MAC."""
        nodes = self._cluster.nodes
        self._cabled = {id: asked[nodes[id].mac] for id in nodes if nodes[id].mac in asked}
        known = {**statuses, **{job.member.id: job.status for job in jobs if job.status}}
        self._known = set(known)
        if self._at_once:
            self._replaced = {job.member.id for job in jobs if job.asked and not job.problem}
        old = {node for node, status in known.items() if is_old(status)}
        self._has_new_nodes = len(old) < len(known)
        self._note(old)

    def check(self) -> None:
        """Raises NotTried if an old node would run beside new ones."""
        if self.refusal:
            raise NotTried(f"it was left as it is: {self.refusal}")

    def check_reached(self, job: Job) -> None:
        """The same, also for a client board, and for a node that was busy at first."""
        if job.status and is_old(job.status):
            self._note({job.member.id})
            self.check()

    def check_stopped(self, job: Job, repl: Repl) -> None:
        """The same, also for a board whose status was out of reach. Raises ReplError too."""
        node, asked = job.member.id, job.asked
        # Another node's former board is no part of this cluster, and its start will say so.
        if node not in self._known and asked and asked.node == node and has_old_firmware(repl):
            running = {id: one.deployed for id, one in self._cabled.items() if one.is_running}
            self._note({node, *(id for id in running if running[id] == asked.deployed)})
            self.check()

    def _note(self, old: set[int]) -> None:
        if left := old - self._replaced:
            self.refusal = refusal(self._cluster, left, self._has_new_nodes)


def is_old(status: Status) -> bool:
    """status: a whole one."""
    if status.role == CLIENT:  # It reports no version. Those that lack this field can't be updated.
        return "app" not in status.fields
    return _numbers(status.version or "0") < _numbers(OLDEST)


def has_old_firmware(repl: Repl) -> bool:
    """For a stopped node whose status was out of reach. Raises ReplError.

    Its configuration doesn't name its version. But each orderly stop writes a checkpoint in its own
    format, and its compiled code has the version as a text.
    """
    has_old_checkpoint = repl.value(CHECKPOINT_BYTES) == OLD_CHECKPOINT_BYTES
    return has_old_checkpoint or bool(repl.value(HAS_OLD_VERSION, CODE_BYTES))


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

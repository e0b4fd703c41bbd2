"""How the linker lays out raft/consensus/, which knows nothing of a board's heap."""

from host_tools.toolchain.linker import Layout
from host_tools.toolchain.linker.passes.overlays import KEEP, ONCE, RELEASE

_DOUBT = "raft.consensus.doubt:Recovery"
_NON_VOTERS = "raft.consensus.non_voters:NonVoters"
_RECONFIGURATION = "raft.consensus.membership:Reconfiguration"
_SNAPSHOTS = "raft.consensus.snapshots:Snapshots"

CORE_LAYOUT = Layout(
    alias="raft.consensus.rpc:_alias",
    owners=("raft.consensus.raft:Raft", "raft.consensus.leader:Leading"),
    keep="raft.loader:keep",
    # Each of these modules is also in ON_DEMAND, in raft/loader.py.
    overlays={
        "raft.consensus.conf_change": {f"{_RECONFIGURATION}.propose": ONCE},
        "raft.consensus.conflicts": {
            "raft.consensus.forwarding:Forwarding.rescue": ONCE,
            "raft.consensus.leader:Leading.handle_rejection": KEEP,
            "raft.consensus.leader:Leading.track_members": ONCE,
            "raft.storage.log:Log.conflict": KEEP,
            "raft.storage.log:Log.truncate": ONCE,
        },
        "raft.consensus.snapshot_in": {
            f"{_SNAPSHOTS}.handle_chunk": KEEP,
            f"{_SNAPSHOTS}.on_installed": RELEASE,  # Restoring the state needs the heap.
            f"{_DOUBT}.lose_uncommitted": ONCE,
        },
        "raft.consensus.snapshot_out": {
            f"{_SNAPSHOTS}.send_to_peer": KEEP,
            f"{_SNAPSHOTS}.fill": KEEP,
            f"{_SNAPSHOTS}.handle_chunk_reply": ONCE,
        },
        "raft.consensus.trust": {f"{_DOUBT}._restore_vote": KEEP},
        "raft.consensus.upkeep": {
            f"{_RECONFIGURATION}._start_next_change": KEEP,
            f"{_RECONFIGURATION}._leave": ONCE,
            f"{_NON_VOTERS}.send_due": KEEP,
            f"{_NON_VOTERS}.send_paced": KEEP,
        },
    },
)

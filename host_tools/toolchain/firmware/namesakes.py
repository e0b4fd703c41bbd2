"""Where the firmware uses a name of the API for something else (see toolchain/linker/).

Without its entry here, a member would stay in the heap of apps that don't use it.
"""

from host_tools.toolchain.linker.passes.references import ASSIGNED, NOT_AWAITED, Namesakes

NAMESAKES: Namesakes = {
    "raft.program:Node.machine": ("sessions",),
    "raft.program:Node.members": ("core",),
    "raft.program:Node.nodes": (ASSIGNED, "key"),
    "raft.program:Node.schedule": ("job",),
    "raft.program:Node.serve": ("super", "board", "clients", "endpoint", "board.start:node"),
    "raft.program:Node.status": ("wlan",),
    "raft.program:Node.takings": (ASSIGNED,),
    "raft.program:Node.task": ("job",),
    "raft.program:Node.utc": ("clock", "view"),
    "raft.client:Client.command": ("connection", "session"),
    "raft.client:Client.query": ("connection", "machine", "store"),
    "raft.custom:Machine.command": ("client", "lock_session"),
    "raft.schedules.controller:Control.pause": ("connection",),
    "raft.lock:Lock.disarm": ("super", "taking", "raft.api.release:lock"),
    "raft.lock:Lock.left_ms": ("former", "job_taking", "taking"),
    "raft.shared:Counter.value": ("button", "pin", "reading"),
    "raft.shared:Dict.changes": ("cache", "cached", "node"),
    "raft.shared:Dict.keys": (NOT_AWAITED, "node", "seal"),
    # Built-in dicts, sets, hashes and events have methods of these names.
    "raft.client:Client.add": (NOT_AWAITED, "changes"),
    "raft.client:Client.get": (NOT_AWAITED,),
    "raft.settings.setting:Setting.get": (NOT_AWAITED, "client"),
    "raft.settings.setting:Setting.set": (NOT_AWAITED,),
    "raft.shared:Counter.add": (NOT_AWAITED, "changes"),
    "raft.shared:Counter.get": (NOT_AWAITED, "client"),
    "raft.shared:Dict.get": (NOT_AWAITED, "client"),
    "raft.shared:Dict.items": (NOT_AWAITED,),
    "raft.shared:Dict.set": (NOT_AWAITED,),
    "raft.shared:Dict.update": (NOT_AWAITED,),
    "raft.shared:Dict.values": (NOT_AWAITED,),
}

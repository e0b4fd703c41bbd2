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
    "raft.app.data.client:Client.command": ("connection", "session"),
    "raft.app.data.client:Client.query": ("connection", "machine", "store"),
    "raft.app.data.custom:Machine.command": ("client", "lock_session"),
    "raft.app.job_control.controller:Control.pause": ("connection",),
    "raft.lock:Lock.disarm": ("super", "taking", "raft.app.locks.release:lock"),
    "raft.lock:Lock.left_ms": ("former", "job_taking", "life", "taking"),
    "raft.app.data.shared:Counter.value": ("button", "pin", "reading", "raft.heap_gate:e"),
    "raft.app.data.shared:Dict.changes": ("cache", "cached", "node"),
    "raft.app.data.shared:Dict.keys": (NOT_AWAITED, "node", "seal"),
    # Built-in dicts, sets, hashes and events have methods of these names.
    "raft.app.data.client:Client.add": (NOT_AWAITED, "changes"),
    "raft.app.data.client:Client.get": (NOT_AWAITED,),
    "raft.app.settings.setting:Setting.get": (NOT_AWAITED, "client"),
    "raft.app.settings.setting:Setting.set": (NOT_AWAITED,),
    "raft.app.data.shared:Counter.add": (NOT_AWAITED, "changes"),
    "raft.app.data.shared:Counter.get": (NOT_AWAITED, "client"),
    "raft.app.data.shared:Dict.get": (NOT_AWAITED, "client"),
    "raft.app.data.shared:Dict.items": (NOT_AWAITED,),
    "raft.app.data.shared:Dict.set": (NOT_AWAITED,),
    "raft.app.data.shared:Dict.update": (NOT_AWAITED,),
    "raft.app.data.shared:Dict.values": (NOT_AWAITED,),
}

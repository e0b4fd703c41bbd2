"""The library of the firmware, for the host.

Every command imports this, so it leaves out the modules that import asyncio, which takes long.
"""

import ast
import sys
from functools import cache

from host_tools import syntax
from host_tools.folders import FIRMWARE

sys.path.insert(0, str(FIRMWARE))

from board.ota import excuses
from raft import interpreter, kv, limits, loader, members, requests, shared, verdict, version
from raft.capacity import table as capacity
from raft.consensus.state import ROLES
from raft.daytime import clock, spelling, timetable
from raft.fsm import expiry, machines, sessions
from raft.fsm.machines import EXPIRING, Machines
from raft.interpreter import draw, sync, sync_folder
from raft.locks import hold_format
from raft.locks import holds as hold_review
from raft.refusals import StoreError
from raft.schedules import control, decision, history, interval, leads, ledger
from raft.server import admin, watchers
from raft.settings import entry as setting_entry
from raft.settings import form as setting_form
from raft.settings import publish as setting_publish
from raft.settings import reading_form, reading_keys, sensors
from raft.settings import rules as setting_rules
from raft.storage import files as log_files
from raft.storage import repair, sector
from raft.storage.compaction import Compaction, sectors_needed
from raft.storage.log import Log
from raft.storage.note_file import NOTE_FILE, NoteFile
from raft.storage.recovery import read_note
from raft.storage.store import Store
from raft.values import counters, listing, padded, records, summaries
from raft.values import restarts as restart_rules
from raft.wire import access, board_requests, client_codec, handshake, messages, seal, udp

LEARNER, OUT = "learner", "out"  # what a node without a vote, and a removed one, call their roles
CLIENT = "client"  # the same of a client board

__all__ = [
    "CLIENT",
    "EXPIRING",
    "FIRMWARE",
    "LEARNER",
    "NOTE_FILE",
    "OUT",
    "ROLES",
    "Compaction",
    "Log",
    "Machines",
    "NoteFile",
    "Store",
    "StoreError",
    "access",
    "admin",
    "board_requests",
    "capacity",
    "client_codec",
    "clock",
    "control",
    "counters",
    "decision",
    "draw",
    "excuses",
    "expiry",
    "handshake",
    "history",
    "hold_format",
    "hold_review",
    "interpreter",
    "interval",
    "kv",
    "leads",
    "ledger",
    "limits",
    "listing",
    "loader",
    "log_files",
    "machines",
    "members",
    "messages",
    "node_parameters",
    "padded",
    "read_note",
    "reading_form",
    "reading_keys",
    "records",
    "repair",
    "requests",
    "restart_rules",
    "seal",
    "sector",
    "sectors_needed",
    "sensors",
    "sessions",
    "setting_entry",
    "setting_form",
    "setting_publish",
    "setting_rules",
    "shared",
    "spelling",
    "summaries",
    "sync",
    "sync_folder",
    "timetable",
    "udp",
    "verdict",
    "version",
    "watchers",
]


def node_parameters(method: str) -> tuple[str, ...]:
    """The named parameters of that method of an app's node; empty if there is no such method."""
    return _parameters().get(method, ())


@cache
def _parameters() -> dict[str, tuple[str, ...]]:
    found: dict[str, tuple[str, ...]] = {}
    for node in ast.walk(syntax.parse((FIRMWARE / "raft" / "program.py").read_bytes())):
        if isinstance(node, ast.FunctionDef):
            named = node.args.args[1:] + node.args.kwonlyargs
            found.setdefault(node.name, tuple(arg.arg for arg in named))
    return found

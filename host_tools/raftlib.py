"""The library of the firmware, for the host."""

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
from raft.locks import hold_format, locking
from raft.locks import holds as hold_review
from raft.refusals import StoreError
from raft.schedules import control, decision, history, interval, leads, ledger
from raft.server import admin, watchers
from raft.settings import entry as setting_entry
from raft.settings import form as setting_form
from raft.settings import publish as setting_publish
from raft.settings import reading, reading_form, reading_keys, sensors
from raft.settings import rules as setting_rules
from raft.storage import files as log_files
from raft.storage import repair, sector
from raft.storage.compaction import Compaction, sectors_needed
from raft.storage.log import Log
from raft.storage.note_file import NOTE_FILE, NoteFile
from raft.storage.recovery import read_note
from raft.storage.store import Store
from raft.values import counters, listing, padded, records, summaries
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
    "locking",
    "log_files",
    "machines",
    "members",
    "messages",
    "node_parameters",
    "padded",
    "read_note",
    "reading",
    "reading_form",
    "reading_keys",
    "records",
    "repair",
    "requests",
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


@cache
def node_parameters(method: str) -> tuple[str, ...]:
    """The named parameters of that method of an app's node; empty if there is no such method."""
    for node in ast.walk(syntax.parse((FIRMWARE / "raft" / "program.py").read_bytes())):
        if isinstance(node, ast.FunctionDef) and node.name == method:
            return tuple(arg.arg for arg in node.args.args[1:] + node.args.kwonlyargs)
    return ()

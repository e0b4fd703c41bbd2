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
from raft import interpreter, limits, loader, members, requests, version
from raft.app.data import shared
from raft.app.daytime import clock, spelling, timetable
from raft.app.job_control import control, job_state
from raft.app.locks import hold_format, overruns
from raft.app.locks import holds as hold_review
from raft.app.schedules import decision, history, interval, leads, ledger
from raft.app.settings import entry as setting_entry
from raft.app.settings import form as setting_form
from raft.app.settings import publish as setting_publish
from raft.app.settings import reading_form, reading_keys, sensors
from raft.app.settings import rules as setting_rules
from raft.consensus.constants import ROLES
from raft.health import board_problems, input_problems, job_problems, summaries, verdict
from raft.health import restarts as restart_rules
from raft.interpreter import draw, sync, sync_folder
from raft.node.capacity import table as capacity
from raft.node.server import admin, watchers
from raft.refusals import StoreError
from raft.standalone.preload import preload
from raft.state import counters, expiry, job_keys, kv, listing, machines, padded, records, sessions
from raft.state.machines import EXPIRING, Machines
from raft.storage import files as log_files
from raft.storage import repair, sector
from raft.storage.compaction import Compaction, sectors_needed
from raft.storage.log import Log
from raft.storage.note_file import NOTE_FILE, NoteFile
from raft.storage.recovery import read_note
from raft.storage.store import Store
from raft.wire import access, batches, board_requests, client_codec, handshake, messages, seal, udp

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
    "batches",
    "board_problems",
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
    "input_problems",
    "interpreter",
    "interval",
    "job_keys",
    "job_problems",
    "job_state",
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
    "overruns",
    "padded",
    "preload",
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

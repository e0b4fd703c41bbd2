"""Decides how long each module stays in a small heap.

Firmware loads code with a plain import inside a function. The tables below say what follows:

- A module that no table lists is *resident*: once it is imported, it stays.
- A module *for the start* is emptied when its stage of the board's start has ended.
- A module *on demand* leaves `sys.modules` at the node's next tick, or when heap_gate.py needs its
  heap. The garbage collector frees its code when no object or coroutine uses it any more. Such a
  module must keep no state in its globals. One that is imported at short intervals calls `keep`,
  and then stays until the gate evicts it.
  The memory plan counts it for the activities that host_tools/toolchain/memory/activities.py names.
  Those of raft.consensus have no source file: the linker makes them of the core's methods, as
  host_tools/toolchain/firmware/core_layout.py lists them. Unlinked, the whole core is resident.
  raft.app.mistakes has no source either: the linker moves the messages of an app's errors there.
- A function or method that only a start needs is set to None afterwards, in a heap of any size.

A large heap keeps modules. Each table is one string, with a space after each name, because a
tuple of names would take twice the heap. Only the last part of a name is compared, so the linker
leaves out the packages, and the spaces: its tables end with a dot.
"""

import gc
import sys

from raft.interpreter import SMALL_HEAP, forget, ticks_diff, ticks_ms, unload

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable

# For the start: until the node's code is loaded, for the steps until its log is opened, until an
# empty log gets its founding, and until it runs
BEFORE_NODE = "board.levels board.memory.heap_loan board.memory.tls_heap board.supervision.blame "
BEFORE_OPEN = (
    "board.app.launch board.app.making board.boot board.levels board.supervision.halt raft.config "
    "raft.app.schedules.declare raft.app.settings.form raft.app.settings.new_reading "
    "raft.app.settings.reading_form "
)
BEFORE_FOUNDING = "raft.storage.recovery "
BEFORE_RUN = (
    "board.radio.setup board.storage.flash "
    "board.storage.identity board.storage.kept_time raft.storage.recovery "
)

ON_DEMAND = (
    "board.levels board.logs board.versions "
    "board.app.failed_load board.app.probation board.app.scale board.app.waiting "
    "board.ota.acceptance board.ota.excuses board.ota.facts board.ota.orders board.ota.reuse "
    "board.ota.trial board.ota.update "
    "board.radio.channels board.radio.heal board.radio.retry board.radio.roaming "
    "board.radio.statuses board.radio.strongest "
    "board.serial.introduction board.serial.links "
    "board.storage.replay "
    "board.supervision.blocked board.supervision.dead_tasks board.supervision.halt "
    "board.supervision.reboot board.supervision.self_restart "
    "raft.app.mistakes "
    "raft.app.data.contract raft.app.data.first_copy raft.app.data.local_keys "
    "raft.app.data.opening raft.app.data.preview raft.app.data.session "
    "raft.app.daytime.readings raft.app.daytime.sntp_query raft.app.daytime.spelling "
    "raft.app.job_control.commands raft.app.job_control.control raft.app.job_control.controller "
    "raft.app.job_control.job_state "
    "raft.app.locks.backoff raft.app.locks.holds raft.app.locks.overruns "
    "raft.app.schedules.declare raft.app.schedules.detour raft.app.schedules.due "
    "raft.app.schedules.history raft.app.schedules.holder "
    "raft.app.schedules.leads raft.app.schedules.losses raft.app.schedules.recorder "
    "raft.app.schedules.replay raft.app.schedules.slack "
    "raft.app.schedules.takeover raft.app.schedules.transitions "
    "raft.app.settings.entry raft.app.settings.form raft.app.settings.new_reading "
    "raft.app.settings.publish raft.app.settings.reading_form raft.app.settings.sensors "
    "raft.app.settings.stale "
    "raft.consensus.conf_change raft.consensus.conflicts raft.consensus.snapshot_in "
    "raft.consensus.snapshot_out raft.consensus.trust raft.consensus.upkeep "
    "raft.health.board_problems raft.health.input_problems raft.health.job_problems "
    "raft.health.restarts raft.health.spares raft.health.survey raft.health.verdict "
    "raft.node.capacity.overfull raft.node.capacity.publisher raft.node.capacity.review "
    "raft.node.capacity.table "
    "raft.node.founding.adoption raft.node.founding.claims raft.node.founding.first_id "
    "raft.node.founding.meeting raft.node.founding.voting "
    "raft.node.report.app_fields raft.node.report.fixed_fields raft.node.report.incidents "
    "raft.node.report.job_fields raft.node.report.machine_fields raft.node.report.member_states "
    "raft.node.report.node_fields raft.node.report.page_reply raft.node.report.pages "
    "raft.node.report.peer_fields raft.node.report.status raft.node.report.store_fields "
    "raft.node.report.task_fields "
    "raft.node.server.admin raft.node.server.crowd raft.node.server.handover "
    "raft.node.server.reaper raft.node.server.steady raft.node.server.stuck raft.node.server.texts "
    "raft.node.server.vetoes raft.node.server.watchers "
    "raft.remote.agent "
    "raft.state.changes raft.state.expiry raft.state.json_text raft.state.listing "
    "raft.storage.damage raft.storage.journal raft.storage.mending raft.storage.read_back "
    "raft.storage.reclaim raft.storage.repair raft.storage.snapshot_start raft.storage.write_out "
    "raft.wire.client_codec raft.wire.hellos raft.wire.questions "
)

# These are kept while a task or an outer call still runs their code. To evict one would free
# nothing, and the next import would load a second copy.
SHARED = (
    "board.ota.orders board.supervision.reboot raft.app.locks.backoff raft.app.schedules.leads "
    "raft.app.schedules.replay raft.app.schedules.transitions raft.node.capacity.review "
    "raft.node.capacity.table raft.node.founding.claims raft.wire.hellos raft.wire.questions "
)

# The tables for `free_code`. The linker finds them by the end of their names.
# This code has prepared the board. It goes before the log is opened, which takes the most heap.
PREPARATION_CODE = (
    "board.start:may_start board.start:prepared "
    "board.start:Board.__init__ board.start:Board.make_output "
)
# This code has made the node and its outputs. It goes then too, but by a call that is freed itself.
MAKING_CODE = (
    "board.app.guard:Guard.__init__ board.app.guard:Guard.add_proof "
    "board.app.limited:Limits.__init__ board.app.outputs:Output.__init__ "
    "board.radio.wifi:Wifi.__init__ board.supervision.tasks:Tasks.__init__ "
    "board.supervision.watchdog:Watchdog.__init__ "
    "raft.node.node:Node.__init__ raft.program:Node.__init__ "
)
# This code goes once the node or the client is open.
START_CODE = (
    "board.stages:_start_parts board.stages:_watch_links board.stages:_connect_parts "
    "board.stages:_wait_for_network board.stages:_recall_failure board.stages:_start_app "
    "board.stages:_end_start board.stages:_hold_app "
    "raft.program:Node.begin raft.app.settings.declared:Declared.__init__ "
    "board.radio.espnow:EspNow.__init__ board.radio.health:Health.__init__ "
    "board.radio.link:Link.__init__ board.serial.console:Console.__init__ "
    "raft.remote.driver:Driver.__init__ board.led:Led.__init__ "
)
CLIENT_START_CODE = "board.stages:open_client "
# A node frees this too. A client board still makes some of these objects later.
NODE_START_CODE = (
    "board.stages:open_node board.stages:_open_log board.stages:_limit_pauses "
    "board.stages:_limit_replay raft.node.node:Node.open raft.node.node:Node._use_blobs "
    "raft.consensus.raft:Raft.__init__ raft.consensus.ready:Ready.__init__ "
    "raft.state.machines:Machines.__init__ raft.state.machines:Machines.max_bytes "
    "raft.state.sessions:Sessions.__init__ raft.state.sessions:Sessions.max_bytes "
    "raft.node.capacity.capacities:Capacities.__init__ raft.state.kv:KeyValue.__init__ "
    "raft.node.report.reporter:Reporter.__init__ raft.node.server.service:Service.__init__ "
    "raft.storage.compaction:Compaction.__init__ "
    "raft.storage.log:Log.__init__ raft.storage.log:Log.configurations "
    "raft.storage.ring:Snapshot.copy "
    "raft.storage.sector:Reader.__init__ raft.storage.sector:Reader.before "
    "raft.storage.sector:Reader.numbers "
    "raft.storage.store:Store.__init__ "
    "raft.state.blobs:Blobs.__init__ "
    "raft.wire.access:Gate.__init__ raft.wire.handshake:Greeter.__init__ "
    "raft.wire.messages:Codec.__init__ raft.wire.seal:Key.__init__ raft.wire.seal:Seal.__init__ "
)
# This code goes once the guard of the outputs feeds the watchdog.
WATCHDOG_CODE = "board.supervision.watchdog:Watchdog.step "

KEEP_MS = 3000
ALL = ""  # As the name for `keep`, it keeps all modules, but only until `unload_now`.

_kept: dict = {}  # by the name of a module: the ticks of the last call of `keep`
_checked = 0  # the length of `sys.modules` when it last had nothing to unload


def keep(name: str, is_needed: bool = True) -> None:
    """Keep that on-demand module for KEEP_MS from now, or no longer if it isn't needed."""
    global _checked
    if SMALL_HEAP and is_needed:
        _kept[name] = ticks_ms()
    elif name in _kept:
        del _kept[name]
        _checked = 0


def unload_idle() -> None:
    """Unload the on-demand modules that aren't kept. It allocates nothing if there are none."""
    for name in _kept:
        if ticks_diff(ticks_ms(), _kept[name]) >= KEEP_MS:
            keep(name, False)
            break
    if len(sys.modules) != _checked and ALL not in _kept:
        _remove(ON_DEMAND, forget)


def unload_now() -> None:
    """The same, also between two ticks or during an import."""
    global _checked
    _kept.pop(ALL, None)
    _remove(ON_DEMAND, forget)
    _checked = 0  # The modules whose import is under way have stayed.


def evict_kept() -> bool:
    """The last resort of the heap's gate. Returns whether any such module was kept."""
    names = [name for name in _kept if not _is_listed(name, SHARED)]
    for name in names:
        del _kept[name]
    return bool(names)


def end_stage(table: str) -> None:
    """Unload the modules of that stage of the start, and the idle on-demand ones.

    The former are emptied too, because the frames of the start stay on the stack for ever, and the
    garbage collector takes their stale words for pointers.
    """
    _remove(table, unload)
    _remove(ON_DEMAND, forget)
    if SMALL_HEAP:
        gc.collect()  # so that what comes next fills their place, and leaves no holes


def free_code(table: str) -> None:
    """Set the table's functions and methods to None, as far as their modules are loaded.

    Only unlinked firmware runs this. The linker replaces each call by those assignments.
    """
    for entry in table.split():
        module, _, path = entry.partition(":")
        if module in sys.modules:
            owner, _, name = path.rpartition(".")
            loaded = sys.modules[module]
            setattr(getattr(loaded, owner) if owner else loaded, name, None)


def _is_listed(name: str, table: str) -> bool:
    is_firmware = name.startswith("raft.") or name.startswith("board.")
    return is_firmware and name[name.rfind(".") :] + table[-1] in table


def _remove(table: str, remove: "Callable[[str, str], None]") -> None:
    global _checked
    if SMALL_HEAP:
        for name in [name for name in sys.modules if _is_listed(name, table) and name not in _kept]:
            package, _, module = name.rpartition(".")
            remove(package, module)
    _checked = len(sys.modules)

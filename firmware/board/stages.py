"""The stages in which a board opens its node or its client, and starts the parts around it.

The last stage frees all these functions, so list a new one in raft/loader.py.
"""

import sys

import machine

from board.memory.heap import collections
from board.radio.health import Health
from board.record import FAILURE_FILE
from board.storage.checkpoint import save_checkpoints
from raft.heap_gate import footprints, make_room, tenants
from raft.interpreter import (
    APP_CREATES_TASKS,
    IS_CLIENT,
    MAY_JOIN,
    MAY_SHARE,
    MAY_USE_CLOCK,
    MAY_USE_ESPNOW,
    SMALL_HEAP,
    WAKES_LATE,
    collect_early,
    free_heap,
    sleep_ms,
)
from raft.loader import (
    BEFORE_RUN,
    CLIENT_START_CODE,
    MAKING_CODE,
    NODE_START_CODE,
    START_CODE,
    end_stage,
    free_code,
)

if IS_CLIENT:
    from board.sleep import deep_sleep, follow_again

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from board.start import Board
    from board.supervision.tasks import Tasks
    from raft.program import Node

# A start takes about 7 ms to read and apply an entry, so these take no longer than an election.
REPLAYED_ENTRIES = 200
BACKLOG = 100  # entries; with more left to apply, a board lets the others campaign first
CLIENT_GARBAGE = 8192  # bytes between two collections on a client board
JOIN_MS = 45_000  # for all that radio/retry.py tries with one access point
JOIN_POLL_MS = 20


async def open_node(board: "Board", node: "Node", has_app: bool) -> None:
    """Raises what `Node.open` raises."""
    parts = _start_parts(board, node)
    if not (APP_CREATES_TASKS and node.core):  # see board/app/hosted.py
        _open_log(board, node)  # The radio joins its network meanwhile.
    if MAY_SHARE and has_app and (node.core.doubt or not node.core.log.last):
        _hold_app(board.tasks, node)
    _watch_links(board, node)
    await _wait_for_network(board, node)
    is_chip = WAKES_LATE and free_heap() is not None
    if is_chip:
        _limit_pauses(node)
    if SMALL_HEAP or is_chip:  # A simulated board does this too.
        _limit_replay(board.tasks, node)
    if SMALL_HEAP:
        tenants.extend((node.service.evict_watches, node.gate.evict_channels, node.evict_changes))
    _connect_parts(board, node, parts)
    if board.wifi:
        board.lives.checkpoint = save_checkpoints(node, board.tasks)
        board.wifi.on_address = node.greeter.look
    if has_app:
        _start_app(board.tasks, node)
    _end_start(board)
    if not IS_CLIENT:  # The linker checks this table before it drops unused functions.
        free_code(NODE_START_CODE)


async def open_client(board: "Board", node: "Node", has_app: bool) -> None:
    tasks = board.tasks
    parts = _start_parts(board, node)
    node.open(board.lives.saved)
    node.on_sleep = lambda ms: deep_sleep(node, tasks, ms)  # type: ignore[assignment]
    if MAY_SHARE and has_app:
        _hold_app(tasks, node)
    _watch_links(board, node)
    await _wait_for_network(board, node)
    collect_early(CLIENT_GARBAGE)
    _connect_parts(board, node, parts)
    if has_app:
        _start_app(tasks, node)
    _end_start(board)
    free_code(CLIENT_START_CODE)
    follow_again(node, tasks)


def _start_parts(board: "Board", node: "Node") -> list:
    """Start the parts that run before the node is open. Returns those that need it afterwards."""
    free_code(MAKING_CODE)
    tasks, lives, wifi = board.tasks, board.lives, board.wifi
    hardware, parts = board.config.get("board", {}), []
    footprints[:] = board.config.get("footprints", footprints)
    node.events = board.events
    node.facts.append(lives.facts)
    node.about["deployed"] = board.config.get("deployed", "")
    if "source" in board.config:
        node.about["source"] = board.config["source"]
    # Older chips name a watchdog when the power comes, and `cause` has a real one.
    is_power_on = machine.reset_cause() in (machine.PWRON_RESET, machine.WDT_RESET)
    if cause := lives.facts.get("healed", lives.cause) or is_power_on and "power":
        node.about["started_by"] = cause
    if board.gone_back:
        node.about["gone_back"] = board.gone_back
    if lives.trial:
        lives.trial.tasks, lives.trial.wifi = tasks, wifi
        parts.append(lives.trial)
        node.about["trial"] = True
    if board.watchdog:
        parts.append(board.watchdog)
    tasks.start("beat", tasks.beat)
    if MAY_JOIN and wifi:
        tasks.start("wifi", wifi.run)
    if hardware:
        from board.serial.console import Console

        console = Console(board.events, node.about["deployed"], wifi, lives.facts, tasks)
        if "usb" in hardware:
            console.writer = board.events.write
        parts.append(console)
    if "led" in hardware:
        from board.led import Led

        parts.append(Led(hardware, wifi))
    tasks.parts += [lives] + parts
    return parts


def _open_log(board: "Board", node: "Node") -> None:
    from board.storage import identity
    from board.storage.flash import raft_partition

    node.events = board.events  # A read of the app may come before `_start_parts`.
    node.open(getattr(node, "log_device", None) or raft_partition(), identity, identity)
    identity.restore_commit(node)


def _hold_app(tasks: "Tasks", node: "Node") -> None:
    """Call it on a board that may have no stored values."""
    if node._is_loading:
        from board.app.waiting import hold_app

        hold_app(tasks, node)


def _watch_links(board: "Board", node: "Node") -> None:
    """Add ESP-NOW if it is configured, and check the radio's health if there is a radio."""
    link = None
    if MAY_USE_ESPNOW and "espnow" in board.config.get("board", {}):
        from board.radio.setup import second_link

        node.endpoint = link = second_link(node, board.config, board.wifi)
        board.tasks.parts.append(link)
    if board.wifi:
        board.tasks.parts.append(Health(board.tasks, node, board.wifi, link))


async def _wait_for_network(board: "Board", node: "Node") -> None:
    """Wait until the board has joined, because an app's tasks expect the network.

    Only a version on trial waits for ever: a task's failure would roll it back.
    """
    wifi = board.wifi
    while wifi and not wifi.has_joined:
        if wifi.reason and not board.lives.trial:
            has_espnow = MAY_USE_ESPNOW and "channel" in wifi.facts
            if has_espnow or wifi.reason == "no_ap_found" or wifi.events.uptime() > JOIN_MS:
                break
        node.is_offline = True
        await sleep_ms(JOIN_POLL_MS)
    node.is_offline = False


def _limit_pauses(node: "Node") -> None:
    """Keep garbage collections from stalling the cluster."""
    node.facts.append({"gc": 0, "gc_ms": 0})
    node.idle = collections(node, node.facts[-1])


def _limit_replay(tasks: "Tasks", node: "Node") -> None:
    """Keep the log short, and the replay of a long one from stalling the cluster."""
    node.compaction.most_entries = REPLAYED_ENTRIES
    if node.store.last - node.store.snapshot.index > BACKLOG:
        from board.storage.replay import Replay

        tasks.parts.append(Replay(node, tasks.parts, BACKLOG))


def _connect_parts(board: "Board", node: "Node", parts: list) -> None:
    """Give the open node to the parts, and accept updates from now on."""
    for part in parts + [board.tasks]:
        part.node = node
    if board.wifi:
        board.wifi.node = node
        node.facts.append(board.wifi.facts)
    _recall_failure(node)
    node.on_update = board.serve_admin
    if board.lives.is_updating:
        from board.ota.update import start_update

        start_update(board.tasks, node, "app" in board.config)
    if board.watchdog:
        board.watchdog.step()  # This sets its short timeout, before the app can block.


def _recall_failure(node: "Node") -> None:
    """Let the status name the last failure before this boot (board/supervision/failure.py)."""
    try:
        with open(FAILURE_FILE, encoding="utf-8") as file:
            task, error = file.readline()[:-1].split("\t", 1)
        node.about["last_failure"] = [task, error]
    except (OSError, ValueError):
        pass


def _start_app(tasks: "Tasks", node: "Node") -> None:
    """Restore the time of day from before the restart, and start the app's tasks."""
    if MAY_USE_CLOCK and node.time_of_day:
        from board.storage.kept_time import restore

        restore(node.time_of_day, tasks.lives)
        save_checkpoint = tasks.after_stop

        def save() -> None:
            save_checkpoint()
            from board.storage import kept_time

            kept_time.save(node.time_of_day)

        tasks.after_stop = save  # type: ignore[method-assign]
    node.begin(tasks)


def _end_start(board: "Board") -> None:
    """Free the configuration and the code that only a start needs, which take some KB of heap."""
    board.config.clear()
    end_stage(BEFORE_RUN)
    setattr(sys.modules["board"], "callback", make_room)  # noqa: B010 (archive.py isn't linked)
    free_code(START_CODE)

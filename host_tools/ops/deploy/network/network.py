"""Carries out a plan over the network. The board tries the version, and keeps it or goes back."""

# mypy: allow-untyped-calls

import json
from collections.abc import Callable, Iterable, Mapping
from contextlib import ExitStack, suppress
from dataclasses import replace
from typing import Any, NamedTuple

from host_tools.client.reports.status import Status
from host_tools.client.transport import busy
from host_tools.client.transport.pending import text
from host_tools.config.cluster import Cluster
from host_tools.config.tomlfile import FileError
from host_tools.device.flashing import Report
from host_tools.device.messages.log_parser import Item
from host_tools.ops.deploy import plan, runs
from host_tools.ops.deploy.network.transfer import Transfer, room_for
from host_tools.ops.deploy.outcome import Deployed, DeployError, Heap, ProgramError, VersionInDoubt
from host_tools.ops.deploy.route import Turn
from host_tools.ops.memory import capacity
from host_tools.ops.ota import ANSWER_S, Reached, UpdateError, Updater
from host_tools.raftlib import board_requests as wire
from host_tools.toolchain import archive
from host_tools.toolchain.firmware.linked_firmware import MAIN

LOOK_S = 3.0  # for its status
PAUSE_S = 0.25  # between two looks
SWITCH_S = 2 * ANSWER_S  # until a board has started anew, if it has heard that it should
QUICK_ENTRIES = 100  # A board's start applies so many in about a second.
ENTRY_BYTES = 100  # of a snapshot take as long to write as one entry to apply
TRIAL_S = 150.0  # until every trial has ended, and freed the heap that an order needs
GOOD = 0  # the state of an accepted version (firmware/board/versions.py)
BACK_S = 300.0  # until a board has tried a version, and gone back (firmware/board/ota/trial.py)
# The file with the reason is empty if the board has crashed or lost power while it wrote that.
NO_REASON = "it has recorded no reason, as after a power cut or when it runs out of memory"
SILENT = (
    "it has the new version, and isn't heard since: check its power, and see what it says on its "
    "serial line with `raftctl monitor`"
)
SMALL_UPDATE_HEAP_BYTES = 14_000  # Its code and a status then still have room together.
SMALL_UPDATE_S = 5  # Its files are written within this time.
EXCUSED = "raft-excused.txt"  # See firmware/board/ota/trial.py.


class TrialEnd(NamedTuple):
    """How a board was when the wait for its trial ended."""

    heap: Heap | None  # None if the board hasn't reported it
    is_on_trial: bool = False


class GoneBack(Exception):
    """The new version has failed there, and the one before runs again."""


def await_trial(
    places: Iterable[Cluster],
    node: int,
    mark: str,
    switched: float,
    may_leave: Callable[[Status], bool] = lambda status: False,
) -> TrialEnd:
    """Wait until the node has accepted the version of that mark, or `may_leave`.

    places: where it may be. switched: when it was told to start that one (s).
    Raises GoneBack, UpdateError, VersionInDoubt.
    """
    was_busy = False
    with ExitStack() as stack:
        asking = [stack.enter_context(Updater(place, LOOK_S)) for place in places]
        while (passed := asking[0].now() - switched) < BACK_S:
            for asks in asking:
                asks.expect_start(node)
                status = asks.statuses([node]).get(node)
                if status is None and passed >= TRIAL_S:
                    was_busy = was_busy or node in asks.busy_nodes
                    facts = _facts(asks, node)
                    if facts.get("deployed") == mark and facts["state"] == GOOD:
                        return TrialEnd(Heap(facts["heap"], 0) if facts["heap"] else None)
                if status is None or status.uptime_ms > 1000 * passed and passed < SWITCH_S:
                    continue  # it has yet to start anew
                if status.rolled_back_mark == mark:  # With --force, the old mark may be the same.
                    raise GoneBack
                if status.mark == mark and not status.is_on_trial:
                    at_end = status.start_heap
                    return TrialEnd(Heap(*at_end, at_trial_end=True) if at_end else None)
                if status.mark == mark and status.leader and not status.lacks_pages:
                    if may_leave(status) and (heap := _facts(asks, node).get("heap")):
                        return TrialEnd(Heap(heap, 0, during_trial=True), is_on_trial=True)
                if status.mark != mark:
                    raise UpdateError(
                        f"node {node} has not started the new version, and goes on with what it "
                        "has: deploy again"
                    )
            asking[0].pause(PAUSE_S)
    if was_busy:
        raise UpdateError(busy.explained([node], "it is unknown whether it kept the new version"))
    raise VersionInDoubt(SILENT)


def await_earlier_trials(place: Cluster, boards: Iterable[int], report: Report) -> None:
    """A board on trial can take neither an update, nor the jobs of a board that restarts."""
    left = set(boards)
    with suppress(OSError, FileError), Updater(place, LOOK_S) as asks:
        end = asks.now() + TRIAL_S
        left = {board for board, status in asks.statuses(left).items() if status.is_on_trial}
        while left and asks.now() < end:
            report("waiting for the last update's trial to end", None)
            asks.pause(PAUSE_S)
            left -= {board for board, one in asks.statuses(left).items() if not one.is_on_trial}


def roll_back(reached: Reached, node: int, mark: str) -> bool:
    """End the trial of that version as a failure. Returns whether the board has rolled back."""
    with Updater(reached.places[0], LOOK_S) as asks:
        asks.ask(node, wire.ROLL_BACK, mark.encode())
        long_ago = asks.now() - SWITCH_S
    try:
        await_trial(reached.places, node, mark, long_ago)
    except (GoneBack, UpdateError, VersionInDoubt) as e:
        return isinstance(e, GoneBack)
    return False


def shorten_start(reached: Reached, node: int) -> None:
    """Let the node write a snapshot: applying a long log is most of a restart."""
    status = reached.status
    # The update may be the one that corrects the snapshots of the app's own state machine.
    if status.has_own_machine or status.is_stopped_for_update or "flash" not in status.fields:
        return
    replayed = status.applied - status.flash.snapshot_index
    if replayed >= QUICK_ENTRIES + status.flash.snapshot_bytes // ENTRY_BYTES:
        capacity.compact(reached.described, node)


def keep(reached: Reached, node: int, mark: str) -> None:
    """Return when no power cut can undo that version. Raises what `await_trial` does."""
    with Updater(reached.places[0]) as asks:
        long_ago = asks.now() - SWITCH_S
        with suppress(UpdateError):  # Its trial may be over, either way.
            asks.order(node, wire.KEEP, mark.encode())
            return
    await_trial(reached.places, node, mark, long_ago)


def why_rolled_back(
    places: Iterable[Cluster], config: Mapping[str, Any], described: Cluster
) -> str:
    """The reason that the board has recorded, which may be a traceback. Raises DeployError."""
    node, known = config["id"], plan.built(config, described).symbols
    for place in reversed(list(places)):  # The version before is at the last.
        with suppress(UpdateError), Updater(place) as asks:
            why = _why(asks, node)
            return known.read(Item(0, "", node, "traceback", why, raw=why.encode())).text
    raise VersionInDoubt("it has rolled back, and doesn't reply why: deploy again")


def free_heap(place: Cluster, node: int) -> int:
    """The board's free bytes after a garbage collection; 0 if it doesn't report them."""
    with suppress(OSError, FileError), Updater(place, LOOK_S) as asks:
        return _facts(asks, node).get("heap") or 0
    return 0


def _facts(asks: Updater, node: int) -> dict[str, Any]:
    """They take less of the board's heap than a status. Empty if it doesn't send them."""
    try:
        return dict(json.loads(asks.order(node, wire.FACTS)))
    except UpdateError:
        return {}


def _why(asks: Updater, node: int) -> str:
    return text(asks.order(node, wire.WHY)).strip() or NO_REASON


def check(reached: Reached, config: Mapping[str, Any], described: Cluster, force: bool) -> None:
    """Raises DeployError if the board can't run the files. Its app isn't disturbed.

    force: accept an app that seems too large.
    """
    node = config["id"]
    if not (reached.deployed or reached.is_busy):
        raise DeployError(
            f"node {node} has a firmware that can't be replaced over the network yet: plug its "
            "board in this time, and deploy again"
        )
    if reached.is_foreign and not reached.status.leader:
        raise DeployError(
            f"node {node} has the log of another founding, so it would find no leader and roll "
            "the update back: `raftctl status` shows what to do"
        )
    if "offline" in config["board"]:
        raise DeployError(
            f'node {node} would leave the network with link = "espnow": plug its board in, and '
            "deploy again"
        )
    if not force and (why := plan.too_large(config, described)):
        raise ProgramError(why)
    if reached.is_busy:  # Its files depend on its MicroPython, which a short status doesn't name.
        return
    # A board that is short of heap may refuse this order. `deploy` checks the same once more.
    with suppress(UpdateError), Updater(reached.described) as asks:
        facts = json.loads(asks.order(node, wire.FACTS))
        _check_facts(node, facts, _contents(reached, config, described)[1])


def without_app(reached: Reached, node: int) -> Reached:
    """Begin a busy board's update, which frees its app's heap for a whole status.

    Unless an update follows, the board runs its app again after a minute. Raises DeployError.
    """
    try:
        with Updater(reached.described) as asks:
            asks.order(node, wire.BEGIN)
            status = asks.statuses([node]).get(node)
    except UpdateError as e:
        raise DeployError(busy.explained([node], f"it may need a cable ({e})")) from e
    if not status:
        raise DeployError(busy.explained([node], "it needs a cable"))
    return replace(reached, status=status, is_busy=False)


def _check_facts(node: int, facts: Mapping[str, Any], files: Mapping[str, bytes]) -> None:
    plan.check_format(f"node {node}", facts["interpreter"], facts["mpy"], files)
    if facts["rom"]:
        raise DeployError(
            f"node {node} runs its code from ROMFS, which only a cable can change: plug it in"
        )


def _contents(
    reached: Reached, config: Mapping[str, Any], described: Cluster
) -> tuple[str, dict[str, bytes]]:
    """The new version's mark, and its files."""
    firmware_mark = reached.deployed.partition(".")[2]
    mark, files = plan.contents(config, reached.micropython, firmware_mark, described)
    del files[MAIN]  # it finds the version that runs, and stays
    return mark, files


def send_ahead(
    reached: Reached,
    config: Mapping[str, Any],
    described: Cluster,
    turn: Turn,
    check_levels: Callable[[list[int]], None],
    cleanup: ExitStack,
) -> Transfer | None:
    """Give a board its files before its turn, if that disturbs neither its app nor the cluster.

    The board keeps them for a minute. cleanup: gets the connection. See `deploy`.
    """
    node, asks = config["id"], cleanup.enter_context(Updater(reached.described))
    status = asks.statuses([node]).get(node)
    if not status or status.role == "leader" or not _can_keep_app(asks, node, None):
        return None
    transfer = _transfer(asks, reached, config, described, turn)[1]
    cleanup.callback(transfer.abandon)
    if _bring_small(transfer, check_levels, turn.report):
        return transfer
    transfer.abandon()
    return None


def deploy(
    reached: Reached,
    config: Mapping[str, Any],
    described: Cluster,
    turn: Turn,
    check_levels: Callable[[list[int]], None],
    ahead: Transfer | None,
) -> Deployed:
    """Let the node run with that `raft-node.json` and its files; whole, or as it was.

    check_levels: gets the safe levels in the board's NVS. ahead: from `send_ahead`.
    Call `check` first. Raises DeployError.
    """
    node, report = config["id"], turn.report
    try:
        with Updater(reached.described) as asks:
            mark, transfer = _transfer(asks, reached, config, described, turn)
            if ahead and ahead.files == transfer.files and ahead.keep_open():
                transfer = ahead
            elif ahead:
                ahead.abandon()

            def report_wait(step: str, share: float | None) -> None:
                report(step, share)
                transfer.keep_open()  # If that fails, so does the switch, which is reported.

            try:
                if transfer is not ahead:
                    _send(asks, node, transfer, turn, check_levels)
                turn.wait(report_wait)
            except BaseException:  # also Ctrl-C
                transfer.abandon()
                raise
            switched = transfer.switch(mark)
        sent = tuple(path for path in transfer.sent if path != EXCUSED)
        report("trying the new version", None)
        end = await_trial(reached.places, node, mark, switched, turn.may_leave)
    except GoneBack:
        return Deployed(sent, (), True, "", why_rolled_back(reached.places, config, described))
    except UpdateError as e:
        raise DeployError(str(e)) from e
    return Deployed(sent, (), True, "", heap=end.heap, mark=mark, is_on_trial=end.is_on_trial)


def _transfer(
    asks: Updater, reached: Reached, config: Mapping[str, Any], described: Cluster, turn: Turn
) -> tuple[str, Transfer]:
    """The new version's mark, and its transfer, which hasn't begun."""
    mark, files = _contents(reached, config, described)
    if excused := turn.excused():
        files[EXCUSED] = "\n".join(excused).encode()
    members = archive.members(plan.built(config, described).files)
    return mark, Transfer(asks, config["id"], files, members)


def _send(
    asks: Updater,
    node: int,
    transfer: Transfer,
    turn: Turn,
    check_levels: Callable[[list[int]], None],
) -> None:
    is_able = _can_keep_app(asks, node, lambda: turn.wait(turn.report))
    if not (is_able and _bring_small(transfer, check_levels, turn.report)):
        turn.wait(turn.report)
        turn.report("making room", None)
        facts = transfer.facts()
        check_levels(facts["levels"])
        _bring(transfer, node, facts, transfer.files, turn.report)


def _can_keep_app(asks: Updater, node: int, await_turn: Callable[[], object] | None) -> bool:
    """Whether the board has the heap for an update beside its app, and has no output on.

    Even a small write may make littlefs compact a folder, which would delay the switching off.
    """

    def is_idle(for_s: int) -> bool:
        status = asks.statuses([node]).get(node)
        if not status or status.lacks_pages or status.is_stopped_for_update:
            return False
        held = [job for job in status.jobs.values() if job.state == "running"]
        if any(job.due_s is not None and job.due_s < for_s for job in held):
            return False
        return not status.has_output_on

    facts = _facts(asks, node)
    if (facts.get("heap") or 0) < SMALL_UPDATE_HEAP_BYTES:
        return False
    if is_idle(runs.SOON_S):
        return True
    if not await_turn:
        return False
    await_turn()
    return is_idle(SMALL_UPDATE_S)


def _bring_small(
    transfer: Transfer, check_levels: Callable[[list[int]], None], report: Report
) -> bool:
    """Whether the board has all files. If not, the long way copes or finds the cause."""
    with suppress(UpdateError):
        report("comparing files", None)
        check_levels(transfer.begin_small()["levels"])
        return transfer.bring_small(lambda share: report("sending files", share))
    return False


def _bring(
    transfer: Transfer,
    node: int,
    facts: Mapping[str, Any],
    files: Mapping[str, bytes],
    report: Report,
) -> None:
    """Give these files to a node that runs without its app."""
    if facts["free"] < room_for(files):
        transfer.clear()
        facts = transfer.facts()
    _check_facts(node, facts, files)
    if facts["free"] < room_for(files):
        raise DeployError(
            f"node {node} has {facts['free'] >> 10} KB left for files, and a new version beside "
            f"the one that runs takes {room_for(files) >> 10}: remove files of yours there, or "
            "plug it in"
        )
    report("comparing files", None)
    transfer.bring(lambda share: report("sending files", share))

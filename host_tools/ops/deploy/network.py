"""Carries out a plan over the network. The board tries the version, and keeps it or goes back."""

# mypy: allow-untyped-calls

import json
from collections.abc import Callable, Iterable, Mapping
from contextlib import ExitStack, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from host_tools.client import busy
from host_tools.client.pending import text
from host_tools.config.cluster import Cluster
from host_tools.device.flashing import Report
from host_tools.device.log_parser import Item
from host_tools.ops.deploy import plan
from host_tools.ops.deploy.outcome import Deployed, DeployError, Heap, ProgramError
from host_tools.ops.deploy.transfer import Transfer, room_for
from host_tools.ops.ota import ANSWER_S, BEGIN, FACTS, WHY, BrokenOff, Reached, UpdateError, Updater
from host_tools.toolchain import archive
from host_tools.toolchain.firmware.linked_firmware import MAIN

LOOK_S = 3.0  # for its status
PAUSE_S = 0.5  # between two looks
SWITCH_S = 2 * ANSWER_S  # until a board has started anew, if it has heard that it should
TRIAL_S = 150.0  # until every trial has ended, and freed the heap that an order needs
GOOD = 0  # the state of an accepted version (firmware/board/versions.py)
BACK_S = 300.0  # until a board has tried a version, and gone back (firmware/board/ota/trial.py)
# The file with the reason is empty if the board has crashed or lost power while it wrote that.
NO_REASON = "the board has rolled back without recording why, as it does when it runs out of memory"


class GoneBack(Exception):
    """The new version has failed there, with this; the one before runs again."""


def await_trial(places: Iterable[Cluster], node: int, mark: str, switched: float) -> dict[str, Any]:
    """Wait until the node has found the version of that mark good; its status then.

    places: where it may be. switched: when it was told to start that one (s).
    Of a node without the heap for a status, only `start_heap` is known.
    Raises GoneBack, UpdateError.
    """
    was_busy = False
    with ExitStack() as stack:
        asking = [stack.enter_context(Updater(place, LOOK_S)) for place in places]
        while (passed := asking[0].now() - switched) < BACK_S:
            for asks in asking:
                status = asks.statuses([node]).get(node)
                if status is None and passed >= TRIAL_S:
                    was_busy = was_busy or node in asks.busy_nodes
                    facts = _facts(asks, node)
                    if facts.get("deployed") == mark and facts["state"] == GOOD:
                        return {"start_heap": (facts["heap"], 0)} if facts["heap"] else {}
                if status is None or status["uptime_ms"] > 1000 * passed and passed < SWITCH_S:
                    continue  # it has yet to start anew
                if status.get("deployed") == mark and "trial" not in status:
                    return status
                if status.get("gone_back") == mark:
                    raise GoneBack(_why(asks, node))
                if status.get("deployed") != mark:
                    raise UpdateError(
                        f"node {node} has not started the new version, and goes on with what it "
                        "has: deploy again"
                    )
            asking[0].pause(PAUSE_S)
    if was_busy:
        raise UpdateError(busy.explained([node], "it is unknown whether it kept the new version"))
    raise UpdateError(
        f"node {node} has the new version, and isn't heard since: see what it says on its serial "
        "line, with `raftctl monitor`"
    )


def _facts(asks: Updater, node: int) -> dict[str, Any]:
    """They take less of the board's heap than a status. Empty if it doesn't send them."""
    try:
        return dict(json.loads(asks.order(node, FACTS)))
    except UpdateError:
        return {}


def _why(asks: Updater, node: int) -> str:
    asks.timeout = ANSWER_S
    try:
        reason = asks.order(node, WHY)
    except BrokenOff:  # firmware before layout 3 takes this order only during an update
        asks.order(node, BEGIN)
        reason = asks.order(node, WHY)
    return text(reason).strip() or NO_REASON


def check(reached: Reached, config: Mapping[str, Any], folder: Path, force: bool) -> None:
    """Raises DeployError if the board can't run the files. Its app isn't disturbed.

    force: accept an app that seems too large.
    """
    node = config["id"]
    if not (reached.deployed or reached.is_busy):
        raise DeployError(
            f"node {node} has a firmware that can't be replaced over the network yet: plug its "
            "board in this time, and deploy again"
        )
    if reached.is_foreign and not reached.status["leader"]:
        raise DeployError(
            f"node {node} has the log of another founding, so it would find no leader and roll "
            "the update back: `raftctl status` shows what to do"
        )
    if "offline" in config["board"]:
        raise DeployError(
            f'node {node} would leave the network with link = "espnow": plug its board in, and '
            "deploy again"
        )
    if not force and (why := plan.too_large(config, folder)):
        raise ProgramError(why)
    if reached.is_busy:  # Its files depend on its MicroPython, which a short status doesn't name.
        return
    # Firmware before layout 3 refuses this order. `deploy` checks the same once more.
    with suppress(UpdateError), Updater(reached.described) as asks:
        facts = json.loads(asks.order(node, FACTS))
        _check_facts(node, facts, _contents(reached, config, folder)[1])


def without_app(reached: Reached, node: int) -> Reached:
    """Begin a busy board's update, which frees its app's heap for a whole status.

    Unless an update follows, the board runs its app again after a minute. Raises DeployError.
    """
    try:
        with Updater(reached.described) as asks:
            asks.order(node, BEGIN)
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
    reached: Reached, config: Mapping[str, Any], folder: Path
) -> tuple[str, dict[str, bytes]]:
    """The new version's mark, and its files."""
    firmware_mark = reached.deployed.partition(".")[2]
    mark, files = plan.contents(config, reached.micropython, firmware_mark, folder)
    del files[MAIN]  # it finds the version that runs, and stays
    return mark, files


def deploy(
    reached: Reached,
    config: Mapping[str, Any],
    report: Report,
    folder: Path,
    await_gap: Callable[[Report], object],
    check_levels: Callable[[list[int] | None], None],
) -> Deployed:
    """Let the node run with that `raft-node.json` and its files; whole, or as it was.

    folder: where cluster.toml is, for the board's symbols. await_gap: returns when the board may
    restart (runs.py). check_levels: gets the safe levels in the board's NVS, or None from an
    earlier version, before any file changes. Call `check` first. Raises DeployError.
    """
    node = config["id"]
    mark, files = _contents(reached, config, folder)
    try:
        with Updater(reached.described) as asks:
            members = archive.members(plan.built(config, folder).files)
            transfer = Transfer(asks, node, files, members)

            def report_wait(step: str, share: float | None) -> None:
                report(step, share)
                transfer.keep_open()

            try:
                report("making room", None)
                facts = transfer.facts()
                check_levels(facts.get("levels"))
                sent = _bring(transfer, node, facts, files, report)
                await_gap(report_wait)  # firmware before layout 3 keeps its jobs until the switch
            except BaseException:  # also Ctrl-C
                transfer.abandon()
                raise
            switched = transfer.switch(mark)
        report("trying the new version", None)
        status = await_trial(reached.places, node, mark, switched)
    except GoneBack as e:
        why, known = str(e), plan.built(config, folder).symbols
        told = known.read(Item(0, "", node, "traceback", why, raw=why.encode())).text
        return Deployed(sent, (), True, "", told)
    except UpdateError as e:
        raise DeployError(str(e)) from e
    plan.record(folder, config, mark)
    heap = Heap(*status["start_heap"]) if "start_heap" in status else None
    return Deployed(sent, (), True, "", heap=heap)


def _bring(
    transfer: Transfer,
    node: int,
    facts: Mapping[str, Any],
    files: Mapping[str, bytes],
    report: Report,
) -> tuple[str, ...]:
    """Give the node these files; the paths of those that travelled."""
    if "reuses" not in facts or facts["free"] < room_for(files):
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
    return tuple(transfer.sent)

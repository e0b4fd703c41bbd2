"""Chooses the ports that a command touches when the user has named none.

Zigbee sticks and 3D printers have the same USB bridges as boards, and some restart when their port
is merely opened. So a search widens in steps, and ends as soon as no wanted board is missing:

1. The ports at which the wanted boards were last seen get Enter, and those that reply as a board
   does are identified. Another device may have taken such a socket, and have the same USB id.
2. The others get Enter. Running nodes reply to that, and blank chips print their boot errors.
3. The rest are interrupted, and reset if the command allows that: first those that have replied
   as a board does, then those of step 1, and then the others.

Steps 2 and 3 are announced. `doctor` resets only what is in a missing board's socket. A device
whose USB id can't be an ESP32's is opened only if it is named. `ports.open_port` refuses a port
that another program has open; on Linux and macOS it notices a program of another user only if that
has locked the port.
"""

from collections.abc import Callable, Collection, Iterable, Sequence
from pathlib import Path

from host_tools.config.cluster import Cluster
from host_tools.device import detect, last_seen, ports, usb
from host_tools.device.detect import Asked, Silent
from host_tools.terminal import notify

Found = list[Asked | Silent]


def everything(named: Sequence[str], are_new: bool = False) -> Found:
    """Identify the named ports, or else all on USB. Raises PortError if there are none."""
    names = named or ports.candidates()
    if not named:
        _announce(names, may_reset=True)
    return detect.ask_all(names, are_new=are_new)


def members(
    described: Cluster,
    ids: Iterable[int],
    names: Sequence[str],
    may_reset: bool = True,
    are_new: bool = False,
    are_online: Callable[[list[int]], bool] = lambda ids: False,
    spares_strangers: bool = False,
) -> Found:
    """Find these members at some of the ports. The result may have other boards too.

    may_reset, are_new: see `detect.ask`.
    are_online: whether the network reaches all of the given members, so that they need no cable.
    spares_strangers: see `until`.
    """
    wanted = {mac: id for id in ids if (mac := described.everyone[id].mac)}
    names = [usb.pin(name) for name in names]
    first = last_seen.among(names, described.folder, wanted)
    rest = [name for name in names if name not in first]

    def missing(found: Found) -> list[int]:
        macs = {board.mac for board in found if isinstance(board, Asked)}
        return [id for mac, id in wanted.items() if mac not in macs]

    def is_enough(more: Found) -> bool:
        return not (absent := missing(found + more)) or are_online(absent)

    # New boards have factory firmware, which may be silent.
    heard = detect.Heard([], [], first, []) if are_new else detect.listen(first)
    found: Found = [*heard.nodes, *detect.ask_all(heard.blank + heard.boards, may_reset, are_new)]
    if missing(found):
        found += until(is_enough, rest, may_reset, are_new, heard.unknown, spares_strangers)
    else:  # A rollout counts the other running nodes towards the majority.
        found += detect.listen(last_seen.among(rest, described.folder, _macs(described))).nodes
    remember(described, found)
    return detect.each_once(sorted(found, key=lambda board: board.port))


def until(
    is_enough: Callable[[Found], bool],
    names: Sequence[str],
    may_reset: bool = True,
    are_new: bool = False,
    likely: Sequence[str] = (),
    spares_strangers: bool = False,
) -> Found:
    """Take step 2, and then step 3 unless enough was found.

    likely: the ports that step 1 has left. spares_strangers: of the others, interrupt only those
    that reply as a board does, and reset none.
    """
    names = [usb.pin(name) for name in names]
    _note_looking(names)
    heard = detect.listen(names)
    found: Found = [*heard.nodes, *detect.ask_all(heard.blank, may_reset, are_new)]
    steps = [(heard.boards, may_reset and not spares_strangers), (likely, may_reset)]
    steps += [] if spares_strangers else [(heard.unknown, may_reset)]
    for some, resets in [step for step in steps if step[0]]:
        if is_enough(found):
            return detect.each_once(found)
        _announce(some, resets)
        found += detect.ask_all(some, resets, are_new)
    if spares_strangers and heard.unknown and not is_enough(found):
        _note_left_alone(heard.unknown, "no board replies there (`--port` examines one)")
    return detect.each_once(found)


def to_watch(described: Cluster | None, is_online: Callable[[], bool] = lambda: False) -> list[str]:
    """Return the ports for a monitor.

    If no board replies on USB, and the cluster `is_online`, there are none.
    """
    present = ports.found()
    names = ports.unused(present)
    _note_left_alone([name for name in present if name not in names], "another program has it open")
    if not (described and (macs := _macs(described))):
        return names
    known = last_seen.among(names, described.folder, macs)
    others = [name for name in names if name not in known]
    unknown = detect.listen(known).unknown
    if len(known) - len(unknown) >= len(macs):
        _note_left_alone(others, "the boards were seen elsewhere")
        return known
    _note_looking(others)
    unknown += detect.listen(others).unknown
    if names and len(unknown) == len(names) and is_online():
        _note_left_alone(unknown, "no board replies there (name a port to watch it)")
        return []
    return names


def resting(project: Path, macs: Collection[str]) -> list[Asked]:
    """Return boards that wait at their REPL. A health check runs often, so it doesn't search."""
    names = ports.found()
    if all(last_seen.load(project, mac) for mac in macs):
        names = last_seen.among(names, project, macs)
    return detect.resting(names)


def remember(described: Cluster, found: Iterable[Asked | Silent]) -> None:
    for board in found:
        if isinstance(board, Asked) and board.mac in _macs(described):
            last_seen.save(described.folder, board.mac, board.port)


def _macs(described: Cluster) -> set[str]:
    return {member.mac for member in described.everyone.values() if member.mac}


def _note_looking(names: Sequence[str]) -> None:
    if unused := ports.unused(names):
        notify(f"Looking for boards at {', '.join(unused)}.")


def _note_left_alone(names: Sequence[str], reason: str) -> None:
    if names:
        notify(f"Left alone, because {reason}: {', '.join(names)}.")


def _announce(names: Sequence[str], may_reset: bool) -> None:
    if unused := ports.unused(names):
        action = "interrupted and reset" if may_reset else "interrupted"
        notify(
            f"Anything but a running node will be {action} at {', '.join(unused)}.\n"
            "To spare another device, press Ctrl-C and name the boards' ports."
        )

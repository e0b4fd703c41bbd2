"""Guides a user who has fewer cables than boards through `init`, `flash` and `up`."""

from collections.abc import Collection, Mapping, Sequence

import click

from host_tools.config.cluster import Cluster
from host_tools.device import ports, search
from host_tools.device.detect import Asked, Silent
from host_tools.ops import ota
from host_tools.toolchain import symbols

AT_ONCE = " --at-once"


def collect(
    named: Sequence[str], wanted: int, ignored: Collection[str]
) -> tuple[list[Asked], list[Silent]]:
    """Identify boards, and prompt for the next one until there are `wanted` or the user is done.

    named: their ports; empty for all on USB. ignored: the MACs of boards that don't count.
    Returns the boards, and the ports that didn't reply when they were last tried.
    """
    boards: dict[str, Asked] = {}
    silent: dict[str, Silent] = {}
    while True:
        count = len(boards)
        if names := named or ports.found():
            click.echo(f"Asking the boards at {', '.join(names)} ...")
        for board in search.everything(named, are_new=True) if names else ():
            if isinstance(board, Silent):
                silent[board.port] = board
                click.echo(board.problem, err=True)
            elif board.mac not in ignored:
                silent.pop(board.port, None)
                boards.setdefault(board.mac, board)
        if len(boards) >= wanted:
            break
        news = ", ".join([*boards][count:]) or "no new board"
        click.echo(f"Found {news}. That makes {len(boards)} of {wanted}.")
        click.echo("Plug in the next board. You can take the cable of one that was found.")
        if not click.confirm("Look for it now? Answer n if you have no more", default=True):
            break
    return [*boards.values()], [*silent.values()]


def first_step(found: Mapping[int, Asked], is_named: bool, at_once: bool) -> str:
    """The command that follows `init`. is_named: the user has named the boards' ports."""
    # One cable gives its boards the same port, or ports that vanish when it is moved.
    seen = {board.port for board in found.values()}
    present = seen if is_named else seen & {*ports.found()}
    if len(present) == len(found):
        return f"raftctl up{AT_ONCE * at_once}"
    first = min(found)
    arguments = f"{first}{AT_ONCE * at_once}"
    return f"raftctl up {arguments:<7}  with {found[first].mac} plugged in; it names the next board"


def next_step(described: Cluster, found: Sequence[Asked | Silent], at_once: bool = False) -> str:
    """Name the next board that is neither plugged in nor set up; empty if there is none."""
    plugged_in = {board.mac for board in found if isinstance(board, Asked)}
    last = max((m.id for m in described.everyone.values() if m.mac in plugged_in), default=0)
    # Deployments are recorded by id, so the record of a later node may be that of a former board.
    later = {id for id in described.nodes if id > last}
    absent = [
        member
        for member in described.everyone.values()
        if member.mac not in ("", *plugged_in)
        and (member.id in later or not symbols.was_deployed(described.folder, member.id))
    ]
    # A node may have been set up from another computer.
    nodes = [member.id for member in absent if not member.is_client]
    running = ota.reach(described, nodes) if nodes else {}
    for member in absent:
        if member.id not in running:
            return (
                f"Next is {member.title} ({member.mac}): plug it in, and run `raftctl up "
                f"{member.id}{AT_ONCE * at_once}`. Finished boards need only power."
            )
    return ""

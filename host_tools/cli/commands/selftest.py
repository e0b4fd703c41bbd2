"""`raftctl selftest`"""

from functools import partial
from pathlib import Path

import click

from host_tools.cli.options import NEGATIVE, NOT_POSSIBLE, Failure, cluster_option, ports_option
from host_tools.config import cluster
from host_tools.config.model import ESPNOW
from host_tools.device import detect, ports, search
from host_tools.device.detect import Asked
from host_tools.device.flashing import FlashError
from host_tools.device.ports import PortError
from host_tools.device.probe import examine
from host_tools.device.repl import ReplError
from host_tools.ops import hardware_report
from host_tools.ops.selftest import KEY, SelfTest
from host_tools.terminal import is_somebody_there

WARNING = (
    "The boards will be reset several times, and at last all together. Their apps restart, their "
    f"outputs are off or float meanwhile, and the key {KEY} is written."
)


@click.command()
@cluster_option
@ports_option
@click.option(
    "--rounds",
    type=click.IntRange(1, 1000),
    default=3,
    show_default=True,
    metavar="N",
    help="How often to reset the leader and a follower.",
)
@click.option("--by-hand", is_flag=True, help="Also ask you to pull a plug and the router's.")
@click.option("--yes", is_flag=True, help="Don't ask for confirmation.")
def selftest(
    cluster_file: Path, names: tuple[str, ...], rounds: int, by_hand: bool, yes: bool
) -> None:
    """Reset your boards under writes, and check that none is lost.

    Resets the nodes on USB through their cables, which takes some minutes. It writes one key of its
    own, and deletes that at the end, also after Ctrl-C. The report is Markdown, without names,
    addresses or keys, so you can publish it.

    The exit status is 1 if a write was lost, or the cluster didn't recover.
    """
    described = cluster.load(cluster_file)
    if described.link == ESPNOW:
        raise Failure('with link = "espnow" this computer can\'t write to the nodes', NOT_POSSIBLE)
    if (by_hand or not yes) and not is_somebody_there():
        raise Failure("no terminal to ask on: pass --yes, and omit --by-hand", NOT_POSSIBLE)
    say = partial(click.echo, err=True)
    say(WARNING)
    if not yes:
        click.confirm("Go on?", abort=True, err=True)
    ids = {member.mac: member.id for member in described.nodes.values()}
    try:
        if names:
            found = detect.ask_all(names, may_reset=False)
        else:  # Only running nodes are tested, and they reply without an interruption.
            found = search.members(
                described, described.nodes, ports.candidates(), False, are_online=lambda ids: True
            )
        running = [b for b in found if isinstance(b, Asked) and b.takes_part and b.mac in ids]
        if not running:
            raise Failure(
                f"no node of {cluster_file} runs on USB: plug the boards in, and `raftctl up`",
                NOT_POSSIBLE,
            )
        examined = examine(running, say)
        ask = (lambda what: click.pause(f"{what}, then press a key", err=True)) if by_hand else None
        test = SelfTest(described, {ids[board.mac]: board.port for board in running}, say, ask)
        figures = test.run(rounds)
    except (PortError, ReplError, FlashError) as e:
        raise Failure(str(e), NOT_POSSIBLE) from e
    for line in (*hardware_report.boards_and_links(examined, described), "", *figures.lines()):
        click.echo(line)
    if not figures.is_good:
        raise SystemExit(NEGATIVE)

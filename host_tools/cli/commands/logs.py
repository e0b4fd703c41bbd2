"""`raftctl logs`"""

import sys
import time
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

import click

from host_tools.cli import completion
from host_tools.cli.options import NOT_COMMITTED, NOT_POSSIBLE, Failure, cluster_option, json_option
from host_tools.compat import is_terminal
from host_tools.config import cluster, keys
from host_tools.config.cluster import Cluster, Member
from host_tools.ops.remote_logs import ANSWER_S, Readers
from host_tools.ui.monitor import JsonLines, Lines

LOOK_S = 0.1
LISTEN_S = ANSWER_S + 1  # without --follow

words_option = click.option(
    "--words/--raw",
    "in_words",
    default=None,
    callback=lambda context, option, value: is_terminal(sys.stdout) if value is None else value,
    help="Show events as sentences, or with all of their fields.  [default: words on a terminal]",
)


@click.command()
@click.argument("nodes", nargs=-1, type=int, metavar="[NODES]", shell_complete=completion.nodes)
@cluster_option
@click.option("--follow", "-f", is_flag=True, help="Go on until Ctrl-C, also across restarts.")
@words_option
@json_option
def logs(
    nodes: tuple[int, ...], cluster_file: Path, follow: bool, in_words: bool, as_json: bool
) -> None:
    """Show what boards print, over the network.

    Shows each board's last failure with its traceback, and then for a few seconds what its app
    prints and its node's events. A board keeps lines only while somebody reads them. If it prints
    faster than they can be sent, the number of dropped lines is shown.

    NODES are ids; the default is all nodes and client boards, except those that sleep. To wait
    for one of those, name it and pass --follow. Reading needs the cluster's key.

    The exit status is 3 if no board answers.
    """
    described = cluster.load(cluster_file)
    readers = Readers(described, members_named(described, nodes))
    screen = JsonLines(sys.stdout) if as_json else Lines(readers.names, sys.stdout, in_words)
    end = time.monotonic() + LISTEN_S
    with suppress(KeyboardInterrupt), readers:
        while follow or time.monotonic() < end:
            screen.show([item for item in readers.items(LOOK_S) if item.what != "stat"])
        if not any(reader.has_answered for reader in readers.readers):
            raise Failure("no board's log could be read: see `raftctl status`", NOT_COMMITTED)


def members_named(described: Cluster, ids: Iterable[int]) -> list[Member]:
    """Those with these ids, or else all that don't sleep. Raises Failure, SecretsError."""
    keys.of(described.path)
    named = list(dict.fromkeys(ids))
    for id in named:
        if id not in described.everyone:
            known = ", ".join(map(str, sorted(described.everyone)))
            raise Failure(f"{described.path} has no node {id}: its nodes are {known}", NOT_POSSIBLE)
    awake = [member for member in described.everyone.values() if not member.sleeps]
    return [described.everyone[id] for id in named] or awake

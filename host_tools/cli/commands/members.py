"""`raftctl members`, `add`, `remove`, `replace` and `promote`: who belongs to the cluster."""

import dataclasses
import json
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import click
from rich.table import Table

from host_tools import dry_run
from host_tools.cli import completion, prompts
from host_tools.cli.commands.values import connected
from host_tools.cli.options import (
    NOT_COMMITTED,
    NOT_POSSIBLE,
    Failure,
    cluster_option,
    json_option,
    timeout_option,
)
from host_tools.client import Client, NotCommitted, Unknown
from host_tools.client.finding.resolver import Names
from host_tools.client.reports.membership import Known, Membership
from host_tools.client.transport.busy import explained
from host_tools.config import cluster, edit
from host_tools.config.cluster import AUTO, MAX_NODE, Cluster, Member
from host_tools.device import last_seen, ports, search
from host_tools.device.detect import Asked
from host_tools.ops.deploy.checks import apps
from host_tools.ops.membership import members as procedures
from host_tools.ops.membership import quorum
from host_tools.text import UNTOLD, duration
from host_tools.toolchain import symbols
from host_tools.ui import tables

LOOK_UP_S = 2.0  # for the name of a new member

node_argument = click.argument(
    "node", type=click.IntRange(1, MAX_NODE), metavar="ID", shell_complete=completion.nodes
)


def new_node_options(command: Callable[..., None]) -> Callable[..., None]:
    """What cluster.toml is to say of a node that it doesn't know yet."""
    port = click.IntRange(1, cluster.MAX_PORT)
    for option in (
        click.option(
            "--host",
            metavar="ADDRESS",
            help="Address or host name, or auto for discovery by broadcast.  [default: auto for "
            "a board, or this machine]",
        ),
        click.option(
            "--port",
            type=port,
            metavar="N",
            help="UDP port for peers.  [default: 7100, plus ID unless the host is auto]",
        ),
        click.option(
            "--client-port",
            type=port,
            metavar="N",
            help="UDP port for clients.  [default: likewise]",
        ),
        click.option(
            "--mac",
            metavar="MAC",
            help="The board's MAC address.  [default: the one new board on USB]",
        ),
        click.option("--board", metavar="NAME", help="The board's kind, a folder in boards/."),
        click.option("--voter/--learner", default=None, help="Whether the node votes."),
        click.option(
            "--priority",
            type=click.IntRange(0, cluster.MAX_PRIORITY),
            metavar="N",
            help="The eligible node with the highest priority leads.",
        ),
    )[::-1]:
        command = option(command)
    return command


@click.command()
@cluster_option
@timeout_option
@json_option
def members(cluster_file: Path, timeout: float, as_json: bool) -> None:
    """List the cluster's members, as the leader knows them.

    \b
      role      voter; standby: becomes one when it has caught up; learner: has a
                copy and never votes; dead: was a voter, and no longer replies
      state     how it gets the log: probe, replicate, snapshot
      behind    entries that it lacks
      heard     time since its last message

    The exit status is 3 if no leader answers, or it is too busy to list them.
    """
    with connected(cluster_file, timeout) as client:
        described = client.cluster
        told = _placed(client.members(), described)
    if as_json:
        nodes = {str(i): _as_object(told, i) for i in told.nodes}
        click.echo(json.dumps({"index": told.index, "leader": told.leader or None, "nodes": nodes}))
    else:
        tables.console().print(_table(told))
        for sentence in _remarks(told, described):
            click.echo(sentence)
    if not told.leader:
        if leaders := [node for node, leader in client.busy_nodes.items() if node == leader]:
            whose = "these are the members as its followers know them"
            raise Failure(explained(leaders, whose), NOT_COMMITTED)
        raise Failure(
            "no leader answers: these are the members as other nodes know them", NOT_COMMITTED
        )


@click.command()
@node_argument
@cluster_option
@new_node_options
@click.option(
    "--wait", is_flag=True, help="Wait until it has caught up and, unless a learner, votes."
)
@timeout_option
def add(node: int, cluster_file: Path, wait: bool, timeout: float, **facts: Any) -> None:
    """Make node ID a member of the running cluster.

    It joins as a standby, and becomes a voter once it has caught up; with --learner it never votes.
    A node that isn't in cluster.toml is added to it. For an existing member, this applies the
    address and priority in cluster.toml. A node with too little capacity for the stored data is
    refused.
    """
    with _written(cluster_file, node, facts) as member, connected(cluster_file, timeout) as client:
        unlisted = _unlisted(_membership_for(member, client), client.cluster)
        was_in = _add(client, member)
    if not was_in:
        edit.note_cluster_exists(cluster_file)
    if wait:
        _tell_waiting(member)
        with connected(cluster_file, timeout) as client:
            procedures.await_caught_up(client, member)
    if was_in and not wait:
        click.echo(
            f"Node {node} is already a member; it now has the address and priority in cluster.toml."
        )
    elif wait:
        click.echo(f"Node {node} has caught up{', and votes' if member.voter else ''}.")
    else:
        until = ", a standby until it has caught up" if member.voter else ", a learner"
        click.echo(f"Node {node} is a member{until}. If it doesn't run yet:")
        click.echo(f"  {_start(member)}")
    for sentence in unlisted:
        click.echo(f"warning: {sentence}", err=True)


@click.command()
@node_argument
@cluster_option
@click.option("--keep", is_flag=True, help="Leave it in cluster.toml.")
@timeout_option
def remove(node: int, cluster_file: Path, keep: bool, timeout: float) -> None:
    """Remove node ID from the cluster, and from cluster.toml.

    Works even if the node is down, or leads: then another node takes over. A running node shows the
    role `out` afterwards. Refused if the remaining members would have no reachable majority.
    """
    with connected(cluster_file, timeout) as client:
        member = client.cluster.nodes.get(node)
        told = procedures.deciding(client, node)
        if node in told.nodes:
            procedures.remove(client, node)
        elif member is None:
            known = ", ".join(map(str, told.nodes))
            raise Failure(f"there is no node {node}: the members are {known}", NOT_POSSIBLE)
    edit.note_cluster_exists(cluster_file)
    if member and not keep:
        edit.remove_node(cluster_file, node)
    click.echo(f"Node {node} is {'no member any more' if node in told.nodes else 'no member'}.")
    if member:
        click.echo(_farewell(member))


@click.command()
@click.argument("old", type=int, shell_complete=completion.nodes)
@click.argument("new", type=click.IntRange(1, MAX_NODE))
@cluster_option
@new_node_options
@timeout_option
def replace(old: int, new: int, cluster_file: Path, timeout: float, **facts: Any) -> None:
    """Replace node OLD, which may be dead, with node NEW.

    Adds NEW, and removes OLD once NEW has caught up: start NEW meanwhile. It inherits OLD's vote
    and priority.
    """
    if old == new:
        raise Failure(f"node {old} can't replace itself: give NEW another id", NOT_POSSIBLE)
    described = cluster.load(cluster_file)
    leaving = described.nodes.get(old)
    if leaving and new not in described.nodes:
        facts["voter"] = leaving.voter if facts["voter"] is None else facts["voter"]
        facts["priority"] = facts["priority"] or leaving.priority
    with connected(cluster_file, timeout) as client:
        told = procedures.deciding(client, old)
    if old not in told.nodes:
        known = ", ".join(map(str, told.nodes))
        raise Failure(f"node {old} is no member: the members are {known}", NOT_POSSIBLE)
    with _written(cluster_file, new, facts) as member, connected(cluster_file, timeout) as client:
        _add(client, member)
    edit.note_cluster_exists(cluster_file)
    _tell_waiting(member)
    with connected(cluster_file, timeout) as client:
        procedures.await_caught_up(client, member)
        procedures.remove(client, old)
    if leaving:
        edit.remove_node(cluster_file, old)
    click.echo(f"Node {new} has taken the place of node {old}, which is no member any more.")
    if leaving:
        click.echo(_farewell(leaving))


@click.command()
@node_argument
@cluster_option
@timeout_option
def promote(node: int, cluster_file: Path, timeout: float) -> None:
    """Promote learner ID to a voter.

    It gets its vote once it has caught up.
    """
    with connected(cluster_file, timeout) as client:
        was_voter = node in quorum.membership(client).voters
        client.promote(node)
    if not was_voter:
        edit.note_cluster_exists(cluster_file)
    if node in client.cluster.nodes:
        edit.make_voter(cluster_file, node)
    is_voter = "is a voter already" if was_voter else "becomes a voter once it has caught up"
    click.echo(f"Node {node} {is_voter}.")


def _add(client: Client, member: Member) -> bool:
    """Return whether it was a member already."""
    described = client.cluster
    if member.mac:  # Its capacity depends on what its app declares.
        described = apps.record(described, dry_run.run)[0]
    return procedures.add(client, described, member)


def _membership_for(new: Member, client: Client) -> Membership:
    """The members that a node is about to join. Raises NotCommitted.

    If none replies, the usual reason is that the new board has taken a member's cable.
    """
    try:
        return quorum.membership(client)
    except NotCommitted as e:
        described = client.cluster
        if not new.mac or client.busy_nodes:
            raise
        advice = (
            "no node answers, and only a running cluster can add one: power its boards, and run "
            f"`raftctl add {new.id} --mac {new.mac} --board {new.board}`, which needs no cable. "
        )
        if any(symbols.was_deployed(described.folder, node) for node in described.nodes):
            raise NotCommitted(advice + "If they have power, see `raftctl status`") from e
        raise NotCommitted(
            advice + "If the cluster never ran, `raftctl init --force` on a terminal writes a new "
            "cluster.toml for all its boards, also with one cable"
        ) from e


# What cluster.toml says of a node


@contextmanager
def _written(cluster_file: Path, node: int, facts: dict[str, Any]) -> Iterator[Member]:
    """The node as cluster.toml describes it, to be added.

    It is written there if it is new, and taken out again if it certainly was not added.
    """
    is_new = node not in cluster.load(cluster_file).nodes
    member = _described(cluster_file, node, facts)
    try:
        yield member
    except (NotCommitted, Failure):
        if is_new:
            edit.remove_node(cluster_file, node)
        raise
    except Unknown:
        edit.note_cluster_exists(cluster_file)
        raise
    if not (member.host == AUTO or cluster.is_address(member.host)):
        names = Names()
        names.look_up([member.host])
        names.wait(LOOK_UP_S)
        if member.host not in names.found:
            click.echo(
                f"Its host {member.host!r} doesn't resolve here; the nodes will keep trying."
            )


def _described(cluster_file: Path, node: int, facts: dict[str, Any]) -> Member:
    """The node as cluster.toml describes it, where it is written first if it isn't there."""
    described = cluster.load(cluster_file)
    told = {key: value for key, value in facts.items() if value is not None}
    if node in described.clients:
        raise Failure(
            f"{node} is a client board in {cluster_file}: choose another id for the node",
            NOT_POSSIBLE,
        )
    if node not in described.nodes:
        if described.has_boards and "host" not in told and not told.get("mac"):
            told["mac"], told["board"] = _new_board(described, told.get("board", ""))
        edit.add_node(cluster_file, procedures.new_member(node, told))
    elif any(getattr(described.nodes[node], key) != value for key, value in told.items()):
        raise Failure(
            f"{cluster_file} describes node {node} already: edit it there, then run "
            f"`raftctl add {node}`",
            NOT_POSSIBLE,
        )
    return cluster.load(cluster_file).nodes[node]


def _new_board(described: Cluster, kind: str) -> tuple[str, str]:
    """MAC and kind of the one board that is plugged in, and not yet described."""
    known = {member.mac for member in described.everyone.values()}

    def has_blank_board(found: search.Found) -> bool:
        return any(isinstance(b, Asked) and b.is_blank and b.mac not in known for b in found)

    try:
        plugged_in = search.until(has_blank_board, ports.candidates(), are_new=True)
    except ports.PortError as e:
        raise Failure(
            "no board is plugged in: plug the new one in, or pass --mac; or --host, for a computer",
            NOT_POSSIBLE,
        ) from e
    found = [board for board in plugged_in if isinstance(board, Asked) and board.mac not in known]
    for board in plugged_in:
        if not isinstance(board, Asked):
            click.echo(board.problem, err=True)
    if len(found) != 1:
        which = f", one of {', '.join(board.mac for board in found)}" if found else ""
        raise Failure(
            f"{len(found)} boards are plugged in that {described.path} doesn't know: pass "
            f"--mac{which}; or --host, for a computer",
            NOT_POSSIBLE,
        )
    last_seen.save(described.folder, found[0].mac, found[0].port)
    if prompts.is_strange(found[0]):
        click.echo(prompts.notice(found[0]))
    return found[0].mac, prompts.kind_of(found[0], kind or None, described.folder).name


def _start(member: Member) -> str:
    return f"raftctl up {member.id}" if member.mac else f"raftctl node --id {member.id}"


def _farewell(member: Member) -> str:
    if member.mac:
        return "If its board still works, `raftctl erase` removes the cluster key and data from it."
    return f"If it still runs, stop it. Its data is in state/node-{member.id}, or its script's log."


def _tell_waiting(member: Member) -> None:
    click.echo(
        f"Node {member.id} is a member. Waiting until it has caught up; if it doesn't run:\n"
        f"  {_start(member)}",
        err=True,
    )


# How it looks


def _placed(told: Membership, described: Cluster) -> Membership:
    """With the places that cluster.toml names: the log may have older ones."""
    nodes = dict(told.nodes)
    for node in nodes.keys() & described.nodes.keys():
        at = described.nodes[node]
        nodes[node] = dataclasses.replace(
            nodes[node], host=at.host, port=at.port, client_port=at.client_port
        )
    return dataclasses.replace(told, nodes=nodes)


def _table(told: Membership) -> Table:
    made = tables.plain_table(
        "node", "role", "priority", "state", "behind", "heard", "host",
        left=("role", "state", "host"),
    )  # fmt: skip
    for node, member in told.nodes.items():
        is_leader = node == told.leader
        behind = told.behind(node)
        made.add_row(
            str(node),
            member.role,
            str(member.priority),
            "leader" if is_leader else member.state or UNTOLD,
            UNTOLD if behind is None else str(behind),
            _heard(member, is_leader),
            f"{member.host}:{member.port}",
            style="bold green" if is_leader else "red" if member.role == "dead" else None,
        )
    return made


def _heard(member: Known, is_leader: bool) -> str:
    if is_leader or member.heard_ms is None:
        return UNTOLD
    return "now" if member.heard_ms < 1000 else duration(member.heard_ms)


def _remarks(told: Membership, described: Cluster) -> list[str]:
    found = [
        f"node {node} is no member: `raftctl add {node}`"
        for node in sorted(described.nodes)
        if node not in told.nodes
    ]
    return found + _unlisted(told, described)


def _unlisted(told: Membership, described: Cluster) -> list[str]:
    return [
        f"node {node} is a member, and {described.path} doesn't know it: if it is gone or has a "
        f"new id, run `raftctl remove {node}`"
        for node in told.nodes
        if node not in described.nodes
    ]


def _as_object(told: Membership, node: int) -> dict[str, Any]:
    return {**dataclasses.asdict(told.nodes[node]), "behind": told.behind(node)}

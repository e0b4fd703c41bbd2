"""Adds and removes the members of a running cluster, with the checks that keep it working."""

import time
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from host_tools.client import Client, NotCommitted, Refused
from host_tools.client.reports.membership import Membership
from host_tools.client.transport import busy
from host_tools.config import cluster
from host_tools.config.cluster import AUTO, CLIENT_PORT, LOOPBACK, PORT, Cluster, Member
from host_tools.config.tomlfile import FileError
from host_tools.ops.membership import quorum
from host_tools.ops.memory import capacity

WAIT_S = 600.0  # until a new member has caught up: its board may have to be plugged in
LOOK_S = 0.2


def new_member(node: int, fields: Mapping[str, Any]) -> Member:
    """A node with those of its keys in cluster.toml, and defaults for the rest. Raises Refused."""
    mac, kind = fields.get("mac", ""), fields.get("board", "")
    if mac and not kind:
        raise Refused(f"give the kind of the board {mac} with --board")
    host = fields.get("host", AUTO if mac else LOOPBACK)
    problem = cluster.host_problem(host)
    if problem:
        raise Refused(f"node {node}'s host {host!r} can't be found: it {problem}")
    offset = 0 if host == AUTO else node
    return Member(
        node,
        host,
        fields.get("port", PORT + offset),
        fields.get("client_port", CLIENT_PORT + offset),
        mac.lower(),
        kind,
        fields.get("voter", True),
        fields.get("priority", 0),
        join=True,
    )


def add(client: Client, described: Cluster, member: Member) -> bool:
    """Returns whether it was a member already. Raises Refused if it is too small."""
    told = quorum.membership(client)
    if member.id not in told.nodes:
        try:
            capacity.admit(described, member, told, client.timeout)
        except (capacity.TooSmall, FileError) as e:
            raise Refused(str(e)) from e
    client.add_member(member)
    return member.id in told.nodes


def apply_priorities(described: Cluster, told: Membership) -> None:
    """Give the members the priorities that cluster.toml has for them. Raises ClusterError."""
    if not told.index:  # see `quorum.Inferred`
        raise busy.TooBusy(told.nodes, "the present ones are unknown")
    for node, known in told.nodes.items():
        listed = described.nodes.get(node)
        if listed and known.host and listed.priority != known.priority:
            with Client(described.path) as client:
                client.add_member(
                    replace(listed, host=known.host, port=known.port, client_port=known.client_port)
                )


def await_caught_up(client: Client, member: Member) -> None:
    """Until it has caught up, and votes if it is to. Raises NotCommitted."""
    end = time.monotonic() + WAIT_S
    while time.monotonic() < end:
        told = quorum.membership(client)
        known = told.nodes.get(member.id)
        if known is None and told.leader and not isinstance(told, quorum.Inferred):
            raise NotCommitted(f"node {member.id} was removed meanwhile")
        if known and (known.role == "voter" or not member.voter and known.state == "replicate"):
            return
        is_close = known and known.match and (told.behind(member.id) or 0) <= quorum.CLOSE
        if isinstance(told, quorum.Inferred) and not member.voter and is_close:
            return
        time.sleep(LOOK_S)
    raise NotCommitted(
        f"node {member.id} is a member, and has not caught up within {WAIT_S:g} s: does it run "
        "(`raftctl status`)?"
    )


def deciding(client: Client, node: int) -> Membership:
    """The members, if they show for certain whether that node is one. Raises NotCommitted."""
    told = quorum.membership(client)
    if node not in told.nodes and not told.index and client.busy_nodes:
        raise busy.TooBusy(client.busy_nodes, f"it is unknown whether node {node} is a member")
    return told


def remove(client: Client, node: int) -> None:
    """Raises Refused if the remaining voters would have no majority, or if that is unknown."""
    told = quorum.membership(client)
    if not told.leader and client.busy_nodes:
        unknown = f"it is unknown whether a majority runs without node {node}"
        raise Refused(busy.explained(client.busy_nodes, unknown))
    _check_removal(told, node)
    client.remove_member(node)


def _check_removal(told: Membership, node: int) -> None:
    """A majority of the rest must answer, or else nothing can be done from then on."""
    rest = [voter for voter in told.voters if voter != node]
    if not rest:
        raise Refused(f"node {node} is the last voter: add another one first")
    if not told.leader or node not in told.voters:
        return
    standing = quorum.voters(told).standing - {node}
    needed = len(rest) // 2 + 1
    if len(standing) < needed:
        silent = next(voter for voter in rest if voter not in standing)
        raise Refused(
            f"without node {node}, {len(standing)} of {len(rest)} voters answer, and {needed} are "
            f"needed: remove node {silent} first, which doesn't follow the leader "
            "(`raftctl status` shows why)"
        )

"""`raftctl key`: the cluster's key, and how it gets another one."""

import json
from pathlib import Path

import click

from host_tools import text
from host_tools.cli import wifi_prompt
from host_tools.cli.commands.values import connected
from host_tools.cli.options import (
    NOT_COMMITTED,
    NOT_POSSIBLE,
    Failure,
    cluster_option,
    json_option,
    tell_openness,
    timeout_option,
)
from host_tools.client import Client
from host_tools.client.transport import busy
from host_tools.config import cluster, keys, secrets_file
from host_tools.config.cluster import Cluster
from host_tools.config.keys import label
from host_tools.config.model import ESPNOW
from host_tools.ops import client_boards
from host_tools.ops.membership import key_rotation
from host_tools.ops.membership.key_rotation import Rotation
from host_tools.terminal import is_somebody_there
from host_tools.ui import tables

ANEW = "Then clients with a credential need a new one: `raftctl credential`."


@click.group()
def key() -> None:
    """Show or change the cluster's key.

    Nodes ignore datagrams that aren't authenticated with the key, which is in secrets.toml. To
    rotate it without downtime:

    \b
      raftctl key rotate    puts a new key into secrets.toml, beside the old one
      raftctl deploy        gives both to the boards, by cable (nodes on a desk:
                            restart each)
      raftctl key finish    drops the old one, once all nodes have the new one
      raftctl deploy        removes it from the boards

    If a step is interrupted, repeat it. After a theft, no board may hold both keys, since the old
    one gives full control: see `raftctl manual security rotation`.
    """


@key.command()
@cluster_option
@timeout_option
@json_option
def show(cluster_file: Path, timeout: float, as_json: bool) -> None:
    """Show which keys secrets.toml and each node have.

    Keys are shown by a public number that doesn't reveal them.
    """
    with connected(cluster_file, timeout) as client:
        found = key_rotation.look(client)
        described = client.cluster
    if as_json:
        nodes = {str(node): held for node, held in found.held.items()}
        click.echo(json.dumps({"keys": found.own, "nodes": nodes}))
    else:
        rows = tables.plain_table("node", "keys", left=("keys",))
        for node, held in found.held.items():
            absent = tables.BUSY if node in found.busy else tables.UNREACHABLE
            rows.add_row(str(node), absent if held is None else _listed(held))
        tables.console().print(rows)
        for line in _state(found, described):
            click.echo(line)
    _check_heard(found, client)


@key.command()
@cluster_option
def new(cluster_file: Path) -> None:
    """Create a key for a cluster that has none.

    Use it if secrets.toml is lost, or for a cluster from a version without keys, whose logs must
    also be emptied because of their older format. For a new cluster, `raftctl init` creates the
    key.
    """
    described = cluster.load(cluster_file)
    secrets = secrets_file.path_beside(cluster_file)
    if not keys.ensure(cluster_file, described.name):
        raise Failure(
            f"{secrets} has the key of the cluster already: `raftctl key rotate` changes it",
            NOT_POSSIBLE,
        )
    tell_openness(secrets)
    if described.has_boards and described.link != ESPNOW and not secrets_file.load(secrets).wifi:
        if is_somebody_there():
            secrets_file.save(secrets, secrets_file.Secrets(wifi=wifi_prompt.ask(None)))
        else:
            click.echo(f"{secrets} {secrets_file.NO_WIFI}.")
    click.echo(f"{secrets} has a new key, {label(keys.numbers(described)[0])}. All nodes need it:")
    _tell_restart(described, list(described.nodes), at_once=True)


@key.command()
@cluster_option
def rotate(cluster_file: Path) -> None:
    """Add a new key beside the old one.

    Writes it to secrets.toml and prints the next steps. A node with both keys accepts either. If
    there are two keys already, nothing changes.
    """
    described = cluster.load(cluster_file)
    if len(keys.of(cluster_file)) == 1:
        key_rotation.begin(described)
    newest, old = map(label, keys.numbers(described))
    click.echo(
        f"{secrets_file.path_beside(cluster_file)} has the new key {newest}, and still {old}. Now"
    )
    _tell_restart(described, list(described.nodes))
    click.echo("  raftctl key finish")
    if described.has_boards:
        click.echo(
            "`deploy` needs the boards on USB. After a theft: `raftctl manual security rotation`."
        )


@key.command()
@cluster_option
@click.option(
    "--force", is_flag=True, help="Finish even if nodes lack the new key, which locks them out."
)
@timeout_option
def finish(cluster_file: Path, force: bool, timeout: float) -> None:
    """Remove the old key.

    Removes it from secrets.toml, provided all members have the new one. If a member is gone for
    good, `raftctl remove` it first.
    """
    with connected(cluster_file, timeout) as client:
        found = key_rotation.look(client)
        described = client.cluster
    if len(found.own) > 1:
        if not force:
            _check(found, described)
            _check_clients(described, found.own[0])
        key_rotation.finish(described)
    elif not force:
        _check_heard(found, client)
    click.echo(f"{secrets_file.path_beside(cluster_file)} has {label(found.own[0])} alone.")
    left = sorted(found.behind if len(found.own) == 1 else found.held)
    if len(found.own) == 1 and found.silent:
        click.echo(f"No answer from {text.nodes(found.silent)}, whose keys are therefore unknown.")
    if len(found.own) == 1 and found.busy:
        click.echo(_too_busy(found))
    if left:
        click.echo("Until this is done, nodes still accept the old one:")
        _tell_restart(described, left, at_once=bool(found.lacking))
        click.echo(ANEW)


def _check_heard(found: Rotation, client: Client) -> None:
    """Raises Failure if nobody has answered, so that nothing is known."""
    if found.busy and not any(found.held.values()):
        raise Failure(busy.explained(found.busy, "no node's keys are known"), NOT_COMMITTED)
    if len(found.silent) == len(found.held):
        raise Failure(f"no node answers: {client.advice}", NOT_COMMITTED)


def _check(found: Rotation, described: Cluster) -> None:
    """Raises Failure where a node would be shut out."""
    newest = label(found.own[0])
    if found.lacking:
        how = ", and ".join(
            _quoted(line) for line in key_rotation.restart(found.lacking, described)
        )
        raise Failure(
            f"the key {newest} is missing at {text.nodes(found.lacking)}: {how}", NOT_POSSIBLE
        )
    if found.busy:
        unknown = f"it is unknown whether all nodes have the key {newest}"
        raise Failure(busy.explained(found.busy, unknown), NOT_POSSIBLE)
    if found.silent:
        raise Failure(
            f"no answer from {text.nodes(found.silent)}: start nodes that are down, `raftctl "
            f"remove` those gone for good, or lock out those without the key {newest} with --force",
            NOT_POSSIBLE,
        )


def _check_clients(described: Cluster, newest: int) -> None:
    """Raises Failure where a client board would be shut out."""
    if lacking := " ".join(map(str, client_boards.lacking_key(described, newest))):
        raise Failure(
            f"client boards may lack the key {label(newest)}: `raftctl deploy {lacking}`, by "
            "cable. Those that sleep aren't asked: once they have it, finish with --force",
            NOT_POSSIBLE,
        )


def _state(found: Rotation, described: Cluster) -> list[str]:
    """What there is to be done, if anything."""
    newest, *older = map(label, found.own)
    lines = [f"secrets.toml has {' and '.join([newest, *older])}."]
    if not (older or found.silent or found.busy or found.lacking or found.behind):
        return [f"secrets.toml has {newest}, as all nodes do."]
    if found.silent:
        lines.append(f"No answer from {text.nodes(found.silent)}: down, or with another key.")
    if found.busy:
        lines.append(_too_busy(found))
    if found.lacking:
        lines.append(f"The key {newest} is missing at {text.nodes(found.lacking)}:")
        lines += _indented(found.lacking, described)
    elif older and not (found.silent or found.busy):
        lines.append(f"All nodes have {newest}: `raftctl key finish` drops {older[0]}.")
    if found.behind:
        lines.append(f"An old key is still accepted by {text.nodes(found.behind)}:")
        lines += _indented(found.behind, described)
    return lines


def _too_busy(found: Rotation) -> str:
    return f"Too busy to list the keys: {text.nodes(found.busy)}. See `raftctl status`."


def _tell_restart(described: Cluster, nodes: list[int], at_once: bool = False) -> None:
    for line in _indented(nodes, described, at_once):
        click.echo(line)


def _indented(nodes: list[int], described: Cluster, at_once: bool = False) -> list[str]:
    return [f"  {line}" for line in key_rotation.restart(nodes, described, at_once)]


def _quoted(line: str) -> str:
    return f"`{line}`" if line.startswith("raftctl") else line


def _listed(numbers: list[int]) -> str:
    return " ".join(map(label, numbers))

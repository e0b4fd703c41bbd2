"""`raftctl init`"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from host_tools import starter
from host_tools.cli import completion, one_cable, prompts, targets, wifi_prompt
from host_tools.cli.options import (
    NOT_POSSIBLE,
    Failure,
    cluster_option,
    ports_option,
    tell_openness,
)
from host_tools.cli.wifi_prompt import PASSWORD_VARIABLE
from host_tools.config import boards, cluster, edit, keys, new_clock, secrets_file, to_boards
from host_tools.config.boards import Board
from host_tools.config.cluster import AUTO, CLIENT_PORT, PORT, Cluster, Member
from host_tools.config.model import CHANNEL, ESPNOW, LINKS, MAX_CHANNEL, WIFI
from host_tools.config.secrets_file import Secrets, Wifi
from host_tools.device import ports, search
from host_tools.device.detect import Asked
from host_tools.ops.deploy import early_link
from host_tools.terminal import is_somebody_there
from host_tools.toolchain import symbols
from host_tools.ui import tables
from host_tools.virtual.hardware.specs import Spec

MAX_NODES = 9
DEFAULT_NODES = 3
ONE_BOARD = (
    "warning: a cluster of one board survives no failure. If you have more boards but one cable, "
    "run `raftctl init --force` on a terminal, which collects them one after another. It "
    "overwrites cluster.toml, so repeat your options."
)
FROM_ELSEWHERE = """\
These boards were set up from another folder. Nodes with different keys can't reach each other, so
they must restart together. To keep that cluster as it is, work in its folder instead."""
STARTER_STEPS = """\
Wrote the app {} and its test {}; .gitignore keeps the secrets out of git.
Try it without boards:
  raftctl view --desk    shows the boards in a browser, where you can pull their plugs
  raftctl simulate       runs the app through an hour of faults
  pytest                 runs the test; it needs the package pytest"""


@click.command()
@cluster_option
@click.option(
    "--name", default="demo", show_default=True, metavar="NAME", help="The cluster's name."
)
@click.option("--desk", is_flag=True, help="Use local nodes, even if boards are plugged in.")
@click.option(
    "--nodes",
    type=click.IntRange(1, MAX_NODES),
    default=DEFAULT_NODES,
    show_default=True,
    metavar="N",
    help="Number of local nodes, or of boards to ask for on a terminal; an even number survives "
    "no more failures than one less.",
)
@ports_option
@click.option(
    "--board",
    "kind",
    metavar="NAME",
    shell_complete=completion.kinds,
    help="Kind of all the boards, a folder in boards/.  [default: by chip and PSRAM]",
)
@click.option(
    "--ssid",
    metavar="NAME",
    help=f"Wi-Fi name; the password is read from ${PASSWORD_VARIABLE}.  [default: prompt]",
)
@click.option(
    "--link",
    type=click.Choice(LINKS),
    default=WIFI,
    show_default=True,
    help="How boards reach each other: through the router, also by ESP-NOW when that fails, or "
    "by ESP-NOW alone.",
)
@click.option(
    "--channel",
    type=click.IntRange(1, MAX_CHANNEL),
    default=CHANNEL,
    show_default=True,
    metavar="N",
    help="Wi-Fi channel for --link espnow, which takes 1 to 11.",
)
@click.option(
    "--starter", "has_starter", is_flag=True,
    help="Also write an app to start from, which runs a pump on one board at a time, and its test.",
)  # fmt: skip
@click.option("--force", is_flag=True, help="Overwrite an existing file, and lose its settings.")
def init(
    cluster_file: Path,
    name: str,
    desk: bool,
    nodes: int,
    names: tuple[str, ...],
    kind: str | None,
    ssid: str | None,
    link: str,
    channel: int,
    has_starter: bool,
    force: bool,
) -> None:
    """Write a cluster.toml for the boards here, or for this machine.

    Detects the boards on USB and asks for the Wi-Fi name and password. These go into secrets.toml,
    which only you can read, along with a new cluster key unless the file has one. Keep a backup of
    it; a .gitignore keeps it out of git. Without boards, the nodes are processes on this machine.

    The section [clock] gets this computer's time zone, and for boards a public time server. They
    ask that only if their app uses the time of day.

    With fewer cables than boards, run it on a terminal: it asks for one board after another. A
    board that is a node already keeps its id.

    If cluster.toml has only local nodes, the boards take their places. The app, your settings and
    your comments stay, and the old file is kept as cluster-desk.toml.

    In a project without an app, --starter adds its app and changes nothing else.

    On a terminal, it goes on to build the boards' firmware in the background, for `raftctl up`.
    """
    named, names = names, () if desk else names or tuple(ports.found())
    if not named and not desk and (others := ports.left_alone()):
        click.echo(others, err=True)
    is_kept = cluster_file.exists() and not force
    if has_starter and (files := starter.existing(cluster_file.parent)):
        raise Failure(f"{files[0]} exists: move it away, or use an empty folder", NOT_POSSIBLE)
    existing = targets.project(cluster_file) if is_kept and has_starter else None
    if existing and not (names and to_boards.is_local(existing)):
        if not _given(name=name, nodes=nodes, kind=kind, ssid=ssid, link=link, channel=channel):
            return _add_starter(existing)
    local = _local_project(cluster_file, names, desk) if is_kept else None
    if not names and not desk and (kind or ssid or link != WIFI):
        raise Failure(
            "--board, --ssid and --link are for boards, and none is plugged in: plug them in, or "
            "pass --desk",
            NOT_POSSIBLE,
        )
    try:
        if names:
            found = _collected(named, nodes, local)
            _for_boards(cluster_file, name, found, kind, ssid, link, channel, has_starter, local)
            at_once = any(
                board.node is not None and not symbols.was_deployed(cluster_file.parent, id)
                for id, board in found.items()
            )
            click.echo(f"  {one_cable.first_step(found, bool(named), at_once)}")
            if at_once:
                click.echo(FROM_ELSEWHERE)
        else:
            _for_desk(cluster_file, name, nodes, desk, has_starter)
    except OSError as e:
        raise Failure(f"{e.filename} can't be written: {e.strerror}", NOT_POSSIBLE) from e
    written = cluster.load(cluster_file)
    _link_early(written)
    if written.clock.timezone and not (local and local.clock.timezone):
        click.echo(f"Times of day are those of {written.clock.timezone}, as on this computer.")
    size = len(written.nodes)
    if size == 1 and names and nodes != 1:
        click.echo(ONE_BOARD, err=True)
    if size % 2 == 0:
        survived = (size - 1) // 2
        what = f"as many failures as {size - 1} do" if survived else "no failure"
        click.echo(
            f"warning: {size} nodes survive {what}, because a majority of them is "
            f"{size // 2 + 1}: use {size + 1}",
            err=True,
        )
    if has_starter:
        click.echo(STARTER_STEPS.format(*starter.FILES))


def _add_starter(existing: Cluster) -> None:
    if any(map(existing.app_of, existing.everyone.values())):
        raise Failure(
            f"{existing.path} exists, and has an app: use an empty folder for the starter",
            NOT_POSSIBLE,
        )
    edit.set_app(existing.path, starter.write(existing.path.parent, _free_pins(existing)))
    starter.write_gitignore(existing.path.parent)
    click.echo(STARTER_STEPS.format(*starter.FILES))
    if existing.has_boards:
        click.echo("`raftctl up` puts it on the boards.")
    _link_early(existing)


def _link_early(written: Cluster) -> None:
    """Use the time in which a person reads and types. A script gets no process left behind."""
    if written.has_boards and is_somebody_there():
        early_link.start(written.path)


def _local_project(file: Path, names: Sequence[str], desk: bool) -> Cluster:
    """The existing cluster, if it can move to the boards at those ports. Raises Failure."""
    advice = "give another name with --cluster, or --force to overwrite it and lose its settings"
    try:
        existing = cluster.load(file)
    except cluster.ClusterFileError as e:
        raise Failure(f"{file} exists: correct it ({e}), {advice}", NOT_POSSIBLE) from e
    if not to_boards.is_local(existing):
        raise Failure(f"{file} exists: add a node with `raftctl add`, {advice}", NOT_POSSIBLE)
    if not names and not desk:
        raise Failure(
            f"{file} exists, and no board was found on USB to move it to: plug the boards in with "
            "cables that carry data, and check that their USB serial driver is installed",
            NOT_POSSIBLE,
        )
    if not names:
        raise Failure(f"{file} exists: {advice}", NOT_POSSIBLE)
    return existing


def _given(**options: Any) -> dict[str, Any]:
    """Those of the options that the user has passed."""
    source = click.get_current_context().get_parameter_source
    return {key: value for key, value in options.items() if source(key) != ParameterSource.DEFAULT}


def _move(local: Cluster, described: Cluster, has_starter: bool) -> None:
    """Put the boards of `described` in the places of the local nodes."""
    app = starter.write(local.path.parent, _free_pins(described)) if has_starter else {}
    given = _given(name=described.name, link=described.link, channel=described.channel)
    link = given.get("link", local.link)
    clock = new_clock.for_cluster(replace(described, link=link), local.clock).table()
    clock = {key: clock[key] for key in clock if key not in local.clock.table()}
    text = to_boards.converted(local, described, {"cluster": given, "app": app, "clock": clock})
    copy = to_boards.save(local.path, text)
    click.echo(
        "The boards replace the local nodes. The app and your settings stay; stored keys and "
        f"values aren't copied. The old file is now {copy}."
    )
    for id in sorted(local.nodes.keys() - described.nodes.keys()):
        click.echo(f"There is no board for node {id}, so it is left out.")


def _save(described: Cluster, has_starter: bool) -> None:
    app = starter.write(described.path.parent, _free_pins(described)) if has_starter else None
    cluster.save(replace(described, clock=new_clock.for_cluster(described, described.clock)), app)


def _free_pins(described: Cluster) -> set[int]:
    """Those that can drive a relay on all of its boards."""
    names = [node.board for node in described.nodes.values() if node.board]
    kinds = [boards.load(name, project=described.folder) for name in names]
    free = [
        {*kind.spec.free_outputs()} - {kind.button, kind.led and kind.led.pin} for kind in kinds
    ]
    return set.intersection(*free) if free else {*Spec().free_outputs()}


def _for_desk(file: Path, name: str, nodes: int, is_wanted: bool, has_starter: bool) -> None:
    wrote = _with_key(file, name, None)
    _save(replace(cluster.on_desk(file, nodes), name=name), has_starter)
    if not is_wanted:
        click.echo("No board is plugged in, so this is a cluster on this machine.")
    how = "" if has_starter else f" Start each of its {nodes} nodes with\n  raftctl node --id N"
    click.echo(f"{wrote}.{how}")


def _collected(named: Sequence[str], nodes: int, local: Cluster | None) -> dict[int, Asked]:
    """The boards of the cluster, by node id. Raises Failure."""
    if not _given(nodes=nodes):  # A list of ports is taken for complete.
        nodes = 0 if len(named) > 1 else len(local.nodes) if local else nodes
    clients = {client.mac for client in local.clients.values()} if local else set()
    answered, silent = one_cable.collect(named, nodes if is_somebody_there() else 0, clients)
    if not 1 <= len(answered) <= MAX_NODES:
        raise Failure(
            f"{len(answered)} boards have answered, and 1 to {MAX_NODES} make a cluster: choose "
            "them with --port",
            NOT_POSSIBLE,
        )
    if silent:
        click.echo(
            f"warning: only {len(answered)} of {len(answered) + len(silent)} ports have answered, "
            f"so the cluster goes without {', '.join(board.port for board in silent)}",
            err=True,
        )
    return dict(zip(to_boards.ids_for([b.node for b in answered], local), answered, strict=True))


def _for_boards(
    file: Path,
    name: str,
    found: Mapping[int, Asked],
    kind: str | None,
    ssid: str | None,
    link: str,
    channel: int,
    has_starter: bool,
    local: Cluster | None,
) -> None:
    answered = [*found.values()]
    found_kinds = [prompts.kind_of(board, kind, file.parent) for board in answered]
    secrets = secrets_file.path_beside(file)
    is_known = secrets.exists() and secrets_file.load(secrets).wifi is not None
    wifi = None if (is_known or link == ESPNOW) and ssid is None else wifi_prompt.ask(ssid)
    described = replace(_described(file, name, found, found_kinds), link=link, channel=channel)
    wrote = _with_key(file, local.name if local and not _given(name=name) else name, wifi)
    if local:
        _move(local, described, has_starter)
    else:
        _save(described, has_starter)
    described = cluster.load(file)
    search.remember(described, answered)
    rows = tables.plain_table("node", "board", "MAC", "seen at", left=("board", "MAC", "seen at"))
    for id, board in found.items():
        rows.add_row(str(id), described.nodes[id].board, board.mac, board.port)
    tables.console().print(rows)
    for id, board in found.items():
        if board.node == id:
            click.echo(
                f"{board.mac} was node {id} of a cluster, and keeps that id. Its raft log will "
                "carry over into this one: to prevent that, `raftctl erase` that board first."
            )
        elif board.node is not None:
            click.echo(
                f"warning: {board.mac} was node {board.node} of a cluster, but another board has "
                f"that id. Its raft log can't serve node {id}: `raftctl erase {id}` first.",
                err=True,
            )
        if prompts.is_strange(board):
            click.echo(prompts.notice(board))
    similar = (other for k in found_kinds for other in boards.named_like(k, file.parent))
    named = [] if kind else [other.name for other in similar]
    if named:
        listed = ", ".join(dict.fromkeys(named))
        click.echo(f"If a board is one of {listed}, set its `board` in the file to that.")
    if described.link == WIFI and len(described.nodes) > 1:
        click.echo('With link = "both" in the file, the cluster goes on when its router fails.')
    click.echo(f"{wrote}. Then")
    if any(board.needs_flashing for board in answered):
        click.echo(
            "  raftctl firmware    downloads MicroPython; or use `raftctl up --firmware FILE`"
        )


def _with_key(file: Path, name: str, wifi: Wifi | None) -> str:
    """Let secrets.toml have a key, and the Wi-Fi; what is written, as people are told it."""
    secrets = secrets_file.path_beside(file)
    is_new = keys.ensure(file, name)
    starter.write_gitignore(file.parent)
    if wifi:
        secrets_file.save(secrets, Secrets(wifi=wifi))
    tell_openness(secrets)
    if is_new:
        return f"Wrote {file} and {secrets}, with a new key"
    return f"Wrote {file}; {secrets} {'keeps' if wifi else 'was there, with'} its key"


def _described(
    file: Path, name: str, found: Mapping[int, Asked], types: Sequence[Board]
) -> Cluster:
    members = [
        Member(id, AUTO, PORT, CLIENT_PORT, board.mac, kind.name)
        for (id, board), kind in zip(found.items(), types, strict=True)
    ]
    return Cluster(
        file,
        name,
        {member.id: member for member in sorted(members, key=lambda member: member.id)},
        # The slowest board sets the pace.
        max(kind.heartbeat_ms for kind in types),
        max(kind.election_ms for kind in types),
    )

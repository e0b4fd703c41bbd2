"""`raftctl credential`"""

import json
import re
from pathlib import Path

import click

from host_tools.cli.options import NOT_POSSIBLE, Failure, cluster_option, tell_openness
from host_tools.config import cluster, edit, keys, secrets_file
from host_tools.config.secrets_file import Secrets
from host_tools.files import make_folder, write_whole
from host_tools.raftlib import access

FOLDER = "credentials"
JSON_FILE = "raft-client.json"
NAME = re.compile(r"\w[\w.-]*")
MAY = {
    "read": "read, watch and query node status",
    "write": "read and write",
    "admin": "read, write and change the members and the leader",
}


@click.command()
@click.argument("name")
@cluster_option
@click.option(
    "--role",
    type=click.Choice(access.ROLES[1:]),
    required=True,
    help="read: get, watch, status. write: also change values. admin: also change members and "
    "leader.",
)
@click.option(
    "--micropython",
    is_flag=True,
    help=f"Also write {JSON_FILE}, for the client library (`raftctl manual apps client-boards`).",
)
def credential(name: str, cluster_file: Path, role: str, micropython: bool) -> None:
    """Create a credential for a client on another machine.

    The cluster key in secrets.toml grants full control; a credential grants only its role. This
    writes a cluster.toml and a secrets.toml for the client into credentials/NAME. The same NAME and
    role always give the same credential. Only a key rotation revokes it: see `raftctl key --help`.
    """
    if not NAME.fullmatch(name):
        raise click.BadParameter("give letters, digits, - and _ alone", param_hint="NAME")
    described = cluster.load(cluster_file)
    folder = cluster_file.parent / FOLDER / name
    one = keys.issued(described, name, role)
    try:
        make_folder(folder)
        edit.copy_without_apps(cluster_file, folder / cluster.DEFAULT_FILE)
        secrets_file.save(folder / secrets_file.FILE, Secrets(credential=one))
        if micropython:
            config = described.client_config(keys.for_micropython(one))
            write_whole(folder / JSON_FILE, json.dumps(config, ensure_ascii=False).encode())
    except OSError as e:
        raise Failure(f"{e.filename} can't be written: {e.strerror}", NOT_POSSIBLE) from e
    files = JSON_FILE if micropython else "both files"
    click.echo(f"Wrote {folder}: copy {files} to where {name} runs, over a secure channel.")
    click.echo(f"It may {MAY[role]}, until the cluster key is rotated.")
    tell_openness(folder / secrets_file.FILE)
    newest, *older = keys.numbers(described)
    if older:
        click.echo(
            f"It is derived from the key {keys.label(newest)}: nodes without that key don't "
            "accept it yet (`raftctl key show`)."
        )

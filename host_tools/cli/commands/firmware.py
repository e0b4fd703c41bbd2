"""`raftctl firmware`"""

import json
from collections.abc import Sequence
from pathlib import Path

import click

from host_tools.cli import completion
from host_tools.cli.options import NOT_POSSIBLE, Failure, cluster_option, json_option
from host_tools.config import boards, cluster
from host_tools.config.boards import Board
from host_tools.device import downloads, heaps
from host_tools.device.downloads import DownloadError
from host_tools.device.flashing import FlashError
from host_tools.device.images import known_faults


@click.command()
@click.argument("names", nargs=-1, metavar="[BOARDS]", shell_complete=completion.kinds)
@cluster_option
@click.option(
    "--version",
    default=known_faults.DEFAULT_VERSION,
    show_default=True,
    metavar="VERSION",
    help="MicroPython version, such as 1.26.1, stable or preview.",
)
@json_option
def firmware(names: tuple[str, ...], cluster_file: Path, version: str, as_json: bool) -> None:
    """Download the MicroPython image for boards, with mpflash.

    BOARDS are kinds (folders in boards/); the default is those in cluster.toml.

    The files go into build/firmware/, each with its SHA-256 beside it. `raftctl up` uses the latest
    download for each kind, and refuses it if it has changed since.
    """
    named = [boards.load(name, project=cluster_file.parent) for name in names]
    wanted = named or _of_cluster(cluster_file)
    if not as_json:
        listed = ", ".join(sorted({board.micropython for board in wanted}))
        click.echo(f"Getting {listed} ({version}) from micropython.org ...")
    try:
        files = downloads.download(wanted, version)
    except (DownloadError, FlashError) as e:
        raise Failure(str(e), NOT_POSSIBLE) from e
    except OSError as e:
        raise Failure(f"{e.filename} can't be written: {e.strerror}", NOT_POSSIBLE) from e
    if as_json:
        click.echo(json.dumps([_as_object(b, f) for b, f in zip(wanted, files, strict=True)]))
    else:
        _show(wanted, files)


def _of_cluster(file: Path) -> list[Board]:
    """The kinds of its boards."""
    described = cluster.load(file)
    found = [heaps.kind_of(described, m) for m in described.everyone.values() if m.board]
    kinds = {(kind.name, kind.micropython): kind for kind in found}
    if not kinds:
        raise Failure(
            f"{file} is a cluster of this machine: name kinds of boards, such as "
            f"{', '.join(boards.names(file.parent))}",
            NOT_POSSIBLE,
        )
    return [kinds[key] for key in sorted(kinds)]


def _show(wanted: Sequence[Board], files: Sequence[Path]) -> None:
    for board, file in zip(wanted, files, strict=True):
        click.echo(f"{board.name}: {file}")
        click.echo(f"  SHA-256 {downloads.sha256(file)}")


def _as_object(board: Board, file: Path) -> dict[str, str]:
    return {"board": board.name, "file": str(file), "sha256": downloads.sha256(file)}

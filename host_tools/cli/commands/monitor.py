"""`raftctl monitor`"""

import os
import re
import sys
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path

import click

from host_tools.cli import completion, targets
from host_tools.cli.commands.logs import members_named, words_option
from host_tools.cli.options import NOT_POSSIBLE, Failure, cluster_option, json_option, ports_of
from host_tools.config import cluster
from host_tools.device import ports, search
from host_tools.device.messages.story import Story
from host_tools.ops import remote_logs
from host_tools.ops.memory import capacity
from host_tools.terminal import has_keyboard
from host_tools.ui import tables
from host_tools.ui.monitor import (
    Filter,
    Glance,
    JsonLines,
    Lines,
    LogError,
    Logs,
    Terminal,
    Watcher,
    saved,
)
from host_tools.ui.screens import Keyboard

QUIT_KEYS = b"\x1d"  # Ctrl-], as with miniterm, idf.py and mpremote
LOOK_S = 0.1  # between two looks at the keyboard, and of the screen


@click.command()
@click.argument(
    "names", nargs=-1, metavar="[NODES|PORTS|FILES]", shell_complete=completion.found_ports
)
@cluster_option
@words_option
@json_option
@click.option(
    "--filter",
    "pattern",
    default="",
    metavar="REGEX",
    help="Show only lines that match in words, or raw, like 'n2 leader term=4'.",
)
@click.option(
    "--log-dir",
    type=click.Path(path_type=Path, file_okay=False),
    metavar="DIR",
    help="Append all lines to a file per node, as they come.",
)
def monitor(
    names: tuple[str, ...],
    cluster_file: Path,
    in_words: bool,
    as_json: bool,
    pattern: str,
    log_dir: Path | None,
) -> None:
    """Watch all boards, over serial ports or the network.

    NODES are ids, PORTS /dev/ttyUSB0, COM3, socket://host:port or rfc2217://host:port; without one,
    the boards of cluster.toml are watched where they were last seen, or else all boards on USB. It
    sends no reset, and waits for a port that disappears. If no board is on USB, those of
    cluster.toml are watched over the network.

    FILES are those that --log-dir has saved, or their folder. They are retold at once.

    Tracebacks get their names and messages back from symbols/ beside cluster.toml, for boards that
    were deployed from here.

    On a terminal, each board's status stays in a table, and elections and the app's lines scroll
    above it. Ctrl-] quits. --raw also prints the status, which boards send every two seconds.
    After five seconds without one, a row shows only how long its board has been silent.

    \b
      --filter '^n2 '                          only node 2
      --filter ' (leader|candidate) |Error'    elections and errors
    """
    try:
        chosen = Filter(pattern, in_words and not as_json)
        if files := _saved_files(names):
            if log_dir:
                raise click.UsageError("these lines are saved already: leave out --log-dir")
            return retell(files, in_words, as_json, chosen)
        on_usb = ports.unused(ports.found()) if names else _boards_on_usb(cluster_file)
        if all(map(str.isdecimal, names)) and cluster_file.exists() and not on_usb:
            described = cluster.load(cluster_file)
            readers = remote_logs.Readers(described, members_named(described, map(int, names)))
            watch(readers.names, readers, in_words, as_json, chosen, log_dir)
        else:
            found = ports_of(names, may_reset=False) or on_usb or ports.candidates()
            watch(found, Watcher(found, cluster_file.parent), in_words, as_json, chosen, log_dir)
    except re.error as e:
        raise click.BadParameter(f"{pattern!r} is not a valid regular expression: {e}") from e
    except (ports.PortError, LogError) as e:
        raise Failure(str(e), NOT_POSSIBLE) from e
    except KeyboardInterrupt:
        return  # as Ctrl-]


def _saved_files(names: Sequence[str]) -> list[Path]:
    """Empty if the names are nodes or ports."""
    paths = [Path(name) for name in names if not name.isdecimal()]
    if not any(os.path.isdir(path) or path.suffix == ".log" for path in paths):
        return []
    files = [one for path in paths for one in (sorted(path.glob("*.log")) or [path])]
    if len(paths) < len(names) or not all(map(os.path.isfile, files)):
        raise LogError(f"not all of {', '.join(names)} are saved logs, or folders that have any")
    return list(dict.fromkeys(files))


def retell(files: Sequence[Path], in_words: bool, as_json: bool, chosen: Filter) -> None:
    stems, at = [file.stem for file in files], 0.0
    screen = JsonLines(sys.stdout) if as_json else Lines(stems, sys.stdout, in_words)
    story = Story(len(files), lambda: at) if in_words and not as_json else None
    for item in saved(files):
        at = item.at
        screen.show(
            [*filter(chosen.passes, story.told([]) + story.told([item]) if story else [item])]
        )
    screen.show([*filter(chosen.passes, story.told([], hold_s=0) if story else [])])


def _boards_on_usb(cluster_file: Path) -> list[str]:
    described = targets.project(cluster_file)

    def is_online() -> bool:
        return described is not None and any(capacity.replies(described, described.nodes))

    return search.to_watch(described, is_online)


def watch(
    names: Sequence[str],
    watcher: Watcher | remote_logs.Readers,
    in_words: bool,
    as_json: bool,
    chosen: Filter,
    log_dir: Path | None,
) -> None:
    """Until Ctrl-] is pressed."""
    glance, console = Glance(), tables.console()
    with ExitStack() as stack:
        logs = Logs(log_dir) if log_dir else None
        stack.enter_context(watcher)
        keyboard = None
        if console.is_terminal and has_keyboard():
            keyboard = stack.enter_context(Keyboard())
        screen: Lines | JsonLines | Terminal
        if as_json:
            screen = JsonLines(sys.stdout)
        elif keyboard:
            screen = stack.enter_context(Terminal(names, glance, console, in_words))
        else:
            screen = Lines(names, sys.stdout, in_words)
        story = Story(len(names)) if in_words and not as_json else None
        if story:  # What is still held back at the end
            stack.callback(lambda: screen.show([*filter(chosen.passes, story.told([], hold_s=0))]))
        while not (keyboard and keyboard.pressed(QUIT_KEYS)):
            items = watcher.items(LOOK_S)
            if logs:
                logs.write(items)
            for item in items:
                glance.take(item)
            told = story.told(items) if story else items
            screen.show([*filter(chosen.passes, told)])
